using FloodActors.Peers;
using FloodActors.Wire;
using static FloodActors.Simulation.Tests.StoreScenarios;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Simulates a publisher that makes 100 appends a second and waits for two of its peers. Only the peers that it needs
/// should sync their disks for each append, and a peer that fails should delay the appends only briefly.
/// </summary>
public sealed class ReplicaSelectionTests
{
    private const int Appends = 400;
    private const int Replicas = 2;

    private static readonly TimeSpan FaultAt = 2.5 * Second;

    [Theory]
    [InlineData(5)]
    [InlineData(12)]
    public void Only_the_required_peers_are_asked_between_selections(int nodes)
    {
        var observed = Observe(Publisher(nodes));

        // Each of the four selections asks every peer once or twice.
        Assert.InRange(observed.Requests.Values.Sum(), Replicas * Appends / 2, (Replicas * Appends) + (8 * nodes));
        Assert.InRange(observed.MostWaiting, 1, 2);
    }

    [Fact]
    public void Peers_that_answer_first_are_selected()
    {
        var longer = TimeSpan.FromMilliseconds(30);
        var observed = Observe(Publisher(5) with
        {
            Faults =
            [
                new SlowLinkFault(TimeSpan.Zero, 9 * Second, Node: 0, Neighbour: 1, longer),
                new SlowLinkFault(TimeSpan.Zero, 9 * Second, Node: 0, Neighbour: 2, longer),
            ],
        });

        Assert.InRange(observed.Requests["n1"] + observed.Requests["n2"], 2, 16);
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData("crash")]
    [InlineData("freeze")]
    [InlineData("full disk")]
    [InlineData("slow disk")]
    public void Failed_peer_delays_appends_by_about_a_tenth_of_a_second(string kind)
    {
        var delays = Enumerable.Range(1, 4).Select(peer => Observe(Publisher(5) with
        {
            Faults =
            [
                kind switch
                {
                    "crash" => new CrashFault(FaultAt, 9 * Second, peer, Restarts: true),
                    "freeze" => new FreezeFault(FaultAt, 3 * Second, peer),
                    "full disk" => new FullDiskFault(FaultAt, 3 * Second, peer),
                    _ => new SlowDiskFault(FaultAt, 3 * Second, peer, Longer: 3 * Second),
                },
            ],
        }).MostWaiting);

        Assert.InRange(delays.Max(), 2, 13);
    }

    [Fact]
    public void Append_with_a_short_timeout_turns_to_other_peers_in_time()
    {
        var until = DurabilityLevel.OnPeers(Replicas) with { Timeout = TimeSpan.FromMilliseconds(80) };
        var delays = Enumerable.Range(1, 4).Select(peer =>
            Observe(Publisher(5, until) with { Faults = [new FreezeFault(FaultAt, 3 * Second, peer)] }).MostWaiting);

        Assert.InRange(delays.Max(), 1, 4);
    }

    [Fact, Trait("Tier", "Integration")]
    public void Append_that_needs_more_replicas_than_the_earlier_ones_is_not_delayed()
    {
        var options = Publisher(5);
        var observed = Observe(options with
        {
            Appends = [.. options.Appends.Select(
                (one, i) => i == 150 ? one with { Until = DurabilityLevel.OnPeers(4) } : one)],
        });

        Assert.InRange(observed.LongestWaitMs, 1, 20);
    }

    private static SimulationOptions Publisher(int nodes, DurabilityLevel? until = null)
    {
        var options = WithStores(Topology.Star(nodes), Appends, [.. Enumerable.Range(0, nodes)]);
        return options with
        {
            Settings = new FloodSettings { MessageId = MessageIdMode.Sequence },
            Appends = [.. options.Appends.Select(
                append => append with { Until = until ?? DurabilityLevel.OnPeers(Replicas) })],
        };
    }

    private static PublisherObserver Observe(SimulationOptions options)
    {
        var observer = new PublisherObserver();
        new SimWorld(options, observer).Run().Verify();
        return observer;
    }

    /// <summary>Observes the publisher, and changes nothing.</summary>
    private sealed class PublisherObserver : Mutation
    {
        private long _waitingSince = long.MaxValue;

        /// <summary>The number of <c>Sync</c> requests to each peer.</summary>
        public Dictionary<string, int> Requests { get; } = [];

        /// <summary>The most appends that waited at once. Each one stands for a delay of 10 ms.</summary>
        public int MostWaiting { get; private set; }

        /// <summary>The longest time for which some append was always waiting.</summary>
        public long LongestWaitMs { get; private set; }

        public override void Sending(Peer cursor, List<LinkRecord> records) => Requests[cursor.Id] =
            Requests.GetValueOrDefault(cursor.Id) + records.Count(record => record.Type == RecordType.Sync);

        public override void Stepped(SimNode node)
        {
            if (node.Name != "n0") return;
            var (waiting, now) = (node.Node.WriteScheduler.Count, node.Node.At.Now);
            MostWaiting = Math.Max(MostWaiting, waiting);
            if (waiting == 0) _waitingSince = long.MaxValue;
            else LongestWaitMs = Math.Max(LongestWaitMs, now - (_waitingSince = Math.Min(_waitingSince, now)));
        }
    }
}
