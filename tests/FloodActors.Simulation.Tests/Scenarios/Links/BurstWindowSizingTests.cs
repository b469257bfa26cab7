namespace FloodActors.Simulation.Tests;

/// <summary>Tests how the flow-control window of a high-latency link adapts to occasional large bursts.</summary>
public sealed class BurstWindowSizingTests
{
    [Fact]
    public void Flow_control_windows_grow_during_bursts_and_shrink_afterwards_without_closing_the_link()
    {
        var seen = new SendWindowResizeCounter();
        for (var seed = 1UL; seed <= 20; seed++)
            Simulator.Run(RandomSchedule.Bursts(seed, new SeededRandom(seed)), seen).Verify();
        Assert.InRange(seen.Grew, 10, 20 * 6);
        Assert.InRange(seen.Shrank, 10, seen.Grew);
    }

    private sealed class SendWindowResizeCounter : Mutation
    {
        // For each node with an enlarged flow-control window, the link that was open when the window grew.
        private readonly Dictionary<SimNode, SimLink> _large = [];

        public int Grew { get; private set; }

        public int Shrank { get; private set; }

        public override void Ticking(SimNode node)
        {
            var link = node.Links.OfType<SimLink>().FirstOrDefault(link => link.State.IsUp);
            if (node.Node.Reassembly.Windows!.ReservedBytes > 0)
            {
                if (link is not null && _large.TryAdd(node, link)) Grew++;
            }
            else if (_large.Remove(node, out var before) && before == link)
            {
                Shrank++;
            }
        }
    }
}
