namespace FloodActors.Simulation.Tests;

/// <summary>
/// Gives each simulated process a share of a core. A process runs at full speed for a time slice, and then stands
/// still until its share has paid for that work, as a container with a CPU limit does.
/// </summary>
/// <param name="coresOf">The share of a node at the current time.</param>
/// <param name="messageBytes">The size of the messages.</param>
internal sealed class CpuBudgets(Func<SimNode, double> coresOf, int messageBytes) : Mutation
{
    private const int SliceMicros = 1000;

    private readonly Dictionary<SimNode, (double Counted, double Unpaid)> _micros = [];

    /// <summary>The work of sending, receiving or decoding one message.</summary>
    public double MicrosPerCopy { get; } = 2 + (messageBytes / 500.0);

    public override void Stepped(SimNode node)
    {
        var counters = node.Node.State.Counters;
        var copies = counters.Appended + counters.Delivered + counters.Duplicates + counters.Forwarded;
        var total = (copies * MicrosPerCopy) + (counters.IdsTold / 4.0);
        var (counted, unpaid) = _micros.GetValueOrDefault(node);
        _micros[node] = (total, unpaid);
        Charge(node, 1 + total - counted);
    }

    public void Charge(SimNode node, double micros)
    {
        var (counted, unpaid) = _micros.GetValueOrDefault(node);
        unpaid += micros;
        var mustStop = unpaid >= SliceMicros && !node.Process.IsFrozen;
        _micros[node] = (counted, mustStop ? 0 : unpaid);
        if (!mustStop) return;
        node.Process.IsFrozen = node.WasStalled = true;
        node.World.Later((long)(unpaid / coresOf(node)), () => Resume(node));
    }

    /// <summary>Continues a process, with the timers that it has missed.</summary>
    private static void Resume(SimNode node)
    {
        node.Process.IsFrozen = false;
        foreach (var link in node.Links.OfType<SimLink>()) link.Post(link.Tick);
        node.Post(() => node.Node.Tick(node.Time));
        node.Process.Run();
    }
}
