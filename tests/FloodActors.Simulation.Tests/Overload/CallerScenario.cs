using System.Text;
using FloodActors.Nodes;

namespace FloodActors.Simulation.Tests;

/// <summary>Requests that each publish one message to the same topic, without waiting for each other.</summary>
internal sealed record Callers(int Node, double PerSecond, int Bytes, double Seconds)
{
    /// <summary>Whether the callers send through an adapter, such as the SignalR backplane.</summary>
    public bool UseAdapter { get; init; }
}

/// <summary>What a <see cref="CallerScenario"/> has measured.</summary>
/// <param name="LongestWaitMs">The longest wait of a caller.</param>
/// <param name="RoomUsed">The largest backlog, as a fraction of <c>max-lag</c>.</param>
/// <param name="Lost">The deliveries that did not happen.</param>
internal sealed record CallerResult(long LongestWaitMs, double RoomUsed, long Lost);

/// <summary>
/// Independent callers, as in a web service. A pause delays only their return, so the messages follow the same schedule
/// as without pacing, and one run gives both the backlog of that schedule and the waits.
/// </summary>
internal sealed record CallerScenario(int Nodes, params Callers[] Loads)
{
    private const long PollMs = 10;

    public FloodSettings Settings { get; init; } = new() { Capacity = 4 };

    public bool HasStores { get; init; }

    /// <summary>Whether the flood has the records of a consumer group.</summary>
    public bool HasGroups { get; init; }

    /// <summary>The bandwidth of each link; 0 for no limit.</summary>
    public long BytesPerSecond { get; init; }

    /// <summary>The last node's share of a core.</summary>
    public double CoresOfLast { get; init; } = 1;

    /// <summary>Draws up to a third of the room, in bursts or spread out, for narrow lines or a slow node.</summary>
    public static CallerScenario Draw(int seed)
    {
        var random = new Random(seed);
        var (nodes, hasStores, isNarrow) = (Math.Max(2, random.Next(6)), random.Next(3) == 0, random.Next(3) > 0);
        var loads = new Callers[random.Next(2, 5)];
        for (var i = 0; i < loads.Length; i++)
        {
            var (bytes, seconds) = (4000 << random.Next(4), random.Next(3) == 0 ? 0.1 : random.Next(1, 8));
            var count = (random.Next(4, 11) << 20) / loads.Length / bytes;
            loads[i] = new(random.Next(nodes), count / seconds, bytes, seconds) { UseAdapter = random.Next(4) == 0 };
        }
        return new(nodes, loads)
        {
            HasStores = hasStores,
            BytesPerSecond = isNarrow ? 250_000 << random.Next(3) : 0,
            CoresOfLast = isNarrow ? 1 : 0.001 * random.Next(3, 8),
            HasGroups = hasStores && random.Next(2) == 0,
        };
    }

    public CallerResult Run()
    {
        var calls = Loads.SelectMany((load, topic) => Enumerable.Range(0, (int)(load.PerSecond * load.Seconds)).Select(
            i => (Load: load, Topic: $"t{topic}", At: TimeSpan.FromSeconds(3 + (i / load.PerSecond))))).ToList();
        var cpu = new CpuBudgets(node => node.Index == Nodes - 1 ? CoresOfLast : 1, Loads[0].Bytes);
        var options = new SimulationOptions
        {
            Topology = Topology.Parse("complete", Nodes, seed: 1),
            Settings = Settings,
            Network = new() { BytesPerSecond = BytesPerSecond },
            Disks = Enumerable.Range(0, HasStores ? Nodes : 0).ToHashSet(),
            Keys = HasGroups ? [new(TimeSpan.FromSeconds(1), 0, 0, 100) { Topic = ConsumerGroupKeyFormat.Topic }] : [],
            Appends = [.. calls.Select((call, i) => new SimulatedAppend(call.At, call.Load.Node, call.Load.Bytes, i))],
        };
        var world = new SimWorld(options, cpu);
        List<BudgetedSubscriber> subscribers = [];
        world.Later(1_500_000, () =>
        {
            foreach (var node in world.Alive)
            {
                node.Unsubscribe(node.Subscribers[0]);
                subscribers.Add(new(node, cpu));
                node.Subscribe(subscribers[^1]);
            }
        });
        var filters = Enumerable.Range(0, Nodes).Select(_ => new LightPublisherFilter()).ToList();
        long published = 0, backlog = 0, longestWaitMs = 0;
        foreach (var (load, topic, at) in calls) world.Later(SimWorld.Micros(at), () => Call(load, topic));
        world.Run().Verify();
        return new CallerResult(
            longestWaitMs, (double)backlog / Settings.MaxLag,
            subscribers.Sum(subscriber => calls.Count - subscriber.Received));

        // Waits as PublisherThrottle does.
        void Call(Callers load, string topic)
        {
            var node = world.Nodes[load.Node]!;
            published += load.Bytes + FloodMessage.Overhead;
            backlog = Math.Max(backlog, published - subscribers.Min(subscriber => subscriber.ReceivedBytes));
            backlog = Math.Max(backlog, node.Node.State.Retention.LagBytes);
            Wait(node, PublisherKind.Paced, node.Publisher.PauseOf(PublisherKind.Paced));
            if (load.UseAdapter)
                Wait(node, PublisherKind.LinkBound, node.Publisher.WaitLimitOf(PublisherKind.LinkBound));
            if (node.Publisher.PauseOf(PublisherKind.Bulk) > 0
                && !filters[load.Node].TryPass(Encoding.UTF8.GetBytes(topic), load.Bytes, node.Now))
                Wait(node, PublisherKind.Bulk, node.Publisher.WaitLimitOf(PublisherKind.Bulk));
        }

        void Wait(SimNode node, PublisherKind kind, long limitMs, long waitedMs = 0)
        {
            longestWaitMs = Math.Max(longestWaitMs, waitedMs);
            var stepMs = Math.Min(Math.Min(PollMs, node.Publisher.PauseOf(kind)), limitMs - waitedMs);
            if (stepMs > 0) world.Later(stepMs * 1000, () => Wait(node, kind, limitMs, waitedMs + stepMs));
        }
    }
}
