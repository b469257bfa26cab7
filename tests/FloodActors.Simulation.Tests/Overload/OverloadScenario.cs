using FloodActors.Nodes;

namespace FloodActors.Simulation.Tests;

/// <summary>What an <see cref="OverloadScenario"/> has measured.</summary>
/// <param name="Lost">The deliveries that did not happen.</param>
/// <param name="PublishSeconds">The time until the last message was published.</param>
/// <param name="DrainSeconds">The time from then until every node was idle.</param>
/// <param name="DeliveredPerSecond">The messages that an average subscriber received in each second.</param>
/// <param name="Fairness">The progress of the slowest publisher when the fastest had finished, from 0 to 1.</param>
/// <param name="Duplicates">The surplus copies for each delivery.</param>
/// <param name="LongestSilenceSeconds">The longest time in which a node that lacked messages received none.</param>
/// <param name="LossNotices">The number of <see cref="MessagesMissed"/> notices that subscribers received.</param>
/// <param name="TraceHash">Identifies the run's events, which a refactoring must not change.</param>
internal sealed record OverloadResult(
    long Lost, double PublishSeconds, double DrainSeconds, double DeliveredPerSecond, double Fairness,
    double Duplicates, double LongestSilenceSeconds, int LossNotices, ulong TraceHash);

/// <summary>
/// A burst of four times <c>max-lag</c> from publishers that await each call, on nodes with CPU budgets.
/// </summary>
internal sealed record OverloadScenario(string Shape, int Nodes, int Publishers)
{
    public const int BurstBytes = 32 << 20;

    public static readonly TimeSpan Start = TimeSpan.FromSeconds(3);

    private const long SampleMicros = 20_000;

    public int MessageBytes { get; init; } = 8000;

    /// <summary>
    /// The size of the buffers in quarters of their default, and of the burst in <see cref="BurstBytes"/>. Small
    /// buffers keep a run short, but a window of only a few messages limits the rate before the CPU does.
    /// </summary>
    public int Scale { get; init; } = 1;

    public ulong Seed { get; init; } = 1;

    /// <summary>Each node's share of a core. With 0.08, a node reads at about the floor of the pacing.</summary>
    public Func<SimNode, double> Cores { get; init; } = _ => 0.03;

    public Func<int, long> HandlerMicros { get; init; } = _ => 0;

    /// <summary>Whether <see cref="HandlerMicros"/> is spent in the codec, so that it is not handler time.</summary>
    public bool WaitsInCodec { get; init; }

    public int DecodingFactor { get; init; } = 1;

    /// <summary>The total rate at which the application offers messages.</summary>
    public double OfferedPerSecond { get; init; } = double.PositiveInfinity;

    public Func<SimulationOptions, SimulationOptions> Adjust { get; init; } = options => options;

    private int Count => Scale * BurstBytes / MessageBytes / Publishers * Publishers;

    /// <summary>Draws a flood in which no node can read at the floor, and the fastest has twice the budget.</summary>
    public static OverloadScenario Draw(int seed)
    {
        var random = new Random(seed);
        var (nodes, lowest) = (random.Next(2, 13), 0.015 + (0.015 * random.NextDouble()));
        var cores = Enumerable.Range(0, nodes).Select(_ => lowest * (1 + random.NextDouble())).ToArray();
        var shape = nodes < 5 ? "complete" : random.GetItems(["complete", "random", "ring", "star"], length: 1)[0];
        var (publishers, bytes) = (random.Next(2, nodes + 1), 4000 << random.Next(4));
        return new(shape, nodes, publishers)
        {
            Seed = (ulong)seed,
            MessageBytes = bytes,
            Scale = bytes > 16_000 ? 4 : 1,
            DecodingFactor = random.Next(1, 4),
            Cores = node => cores[node.Index],
        };
    }

    public OverloadResult Run(Action<SimWorld>? prepare = null)
    {
        var cpu = new CpuBudgets(Cores, MessageBytes);
        var world = new SimWorld(Adjust(CreateOptions()), cpu);
        List<BudgetedSubscriber> subscribers = [];
        world.Later(SimWorld.Micros(Start / 2), () =>
        {
            foreach (var node in world.Alive)
            {
                node.Unsubscribe(node.Subscribers[0]);
                subscribers.Add(new(node, cpu)
                {
                    HandlerMicros = HandlerMicros(node.Index),
                    WaitsInCodec = WaitsInCodec,
                    DecodingFactor = DecodingFactor,
                });
                node.Subscribe(subscribers[^1]);
            }
        });
        double publishedAt = 0, deliveredAt = 0, busyAt = 0, fairness = 0, silence = 0;
        var last = new (long Received, double At)[Nodes];
        world.Later(SimWorld.Micros(Start), Sample);
        prepare?.Invoke(world);
        var report = world.Run();
        report.Verify();
        var received = subscribers.Sum(subscriber => subscriber.Received);
        return new OverloadResult(
            ((long)world.Options.Appends.Count * Nodes) - received, publishedAt, busyAt - publishedAt,
            received / deliveredAt / Nodes, fairness,
            world.Alive.Sum(node => node.Node.State.Counters.Duplicates) / (double)received, silence,
            subscribers.Sum(subscriber => subscriber.LossNotices), report.TraceHash);

        void Sample()
        {
            var now = (TimeSpan.FromMicroseconds(world.Time) - Start).TotalSeconds;
            var appended = world.Alive.Take(Publishers).Select(node => node.Node.State.Counters.Appended).ToList();
            if (appended.Sum() < Count) publishedAt = now;
            if (appended.Max() < Count / Publishers) fairness = appended.Min() / (appended.Max() + 1.0);
            foreach (var (index, subscriber) in subscribers.Index())
            {
                var hasReceived = subscriber.Received > last[index].Received;
                if (hasReceived) (deliveredAt, silence) = (now, Math.Max(silence, now - last[index].At));
                if (hasReceived || subscriber.Received >= appended.Sum()) last[index] = (subscriber.Received, now);
            }
            if (deliveredAt == now || world.Alive.Any(node => !node.Node.Flow.IsIdle)) busyAt = now;
            world.Later(SampleMicros, Sample);
        }
    }

    private SimulationOptions CreateOptions() => new()
    {
        Seed = Seed,
        Topology = Shape == "random"
            ? Topology.RandomConnected(Nodes, Nodes, Seed) : Topology.Parse(Shape, Nodes, Seed),
        Settings = new() { MaxLag = Scale * (8 << 20), Window = Scale * (128 << 10), Capacity = 4, ListenerBatch = 16 },
        Network = new() { Latency = TimeSpan.FromMicroseconds(100) },
        Appends =
        [
            .. Enumerable.Range(0, Count).Select(i => new SimulatedAppend(
                Start + TimeSpan.FromSeconds(i / OfferedPerSecond), i % Publishers, MessageBytes, i)
            {
                Publisher = PublisherKind.Paced,
            }),
        ],
        // The flush keeps the simulation running until the burst has ended.
        Uses = [new FlushUse(TimeSpan.FromSeconds(60 + (60 * Scale)), TimeSpan.Zero, 0)],
    };
}
