namespace FloodActors.Simulation.Tests;

/// <summary>
/// Minimal reproductions of bugs in keyed values that randomized simulations found. The simulator's invariant checkers
/// make the assertions.
/// </summary>
public sealed class KeyRegressionTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static readonly FloodSettings Narrow =
        new() { KeysMaxCount = 1, Window = 4096, MaxFrame = 4096, MaxMessageSize = 2048 };

    [Fact]
    public void Old_values_and_their_tombstones_do_not_circulate_forever()
    {
        // Each node has room for one key. Four updates travel around the ring: a value, its tombstone, a value of
        // another key, and that key's tombstone. Each could replace its predecessor, and the first could replace the
        // last.
        Run(new SimulationOptions
        {
            Topology = Topology.Ring(5),
            Settings = new FloodSettings { KeysMaxCount = 1 },
            Keys =
            [
                new SimulatedKeyWrite(3 * Second, Node: 0, Key: 0, Size: 1),
                new SimulatedKeyWrite(3.001 * Second, Node: 1, Key: 0, Size: 0),
                new SimulatedKeyWrite(3 * Second, Node: 2, Key: 1, Size: 1),
                new SimulatedKeyWrite(3.001 * Second, Node: 3, Key: 1, Size: 0),
            ],
            Network = new NetworkConditions { Latency = TimeSpan.FromMilliseconds(20) },
        });
    }

    [Fact]
    public void Flush_does_not_report_success_for_a_tombstone_evicted_before_it_was_sent()
    {
        // During the flush, the tombstone of another key evicts the first tombstone.
        Run(WithFrozenPeer(
            new SimulatedKeyWrite(3.2 * Second, Node: 0, Key: 0, Size: 0),
            new SimulatedKeyWrite(3.4 * Second, Node: 0, Key: 1, Size: 0)));
    }

    [Fact]
    public void Flush_completes_when_a_pending_keyed_value_is_overwritten_and_the_peer_refuses_the_new_value()
    {
        // Another key fills the peer's quota, so the peer refuses the second value and is never sent the first.
        Run(WithFrozenPeer(
            new SimulatedKeyWrite(2.5 * Second, Node: 1, Key: 1, Size: 1),
            new SimulatedKeyWrite(3.2 * Second, Node: 0, Key: 0, Size: 1),
            new SimulatedKeyWrite(3.4 * Second, Node: 0, Key: 0, Size: 1)) with
        {
            NodeSettings = new Dictionary<int, FloodSettings> { [0] = Narrow with { KeysMaxCount = 2 } },
        });
    }

    [Fact]
    public void Node_that_restarts_within_a_second_does_not_trip_its_peers_rate_limit()
    {
        // The restarted node's rate limiter has forgotten the first append and accepts a second one within the same
        // second. The peer's limiter still remembers the first.
        Run(new SimulationOptions
        {
            Topology = Topology.Complete(2),
            MostInASecond = 1,
            BothEndsDial = true,
            Disks = new HashSet<int> { 1 },
            Keys =
            [
                new SimulatedKeyWrite(3.1 * Second, Node: 1, Key: 0, Size: 1),
                new SimulatedKeyWrite(3.6 * Second, Node: 1, Key: 0, Size: 2),
            ],
            Faults = [new LeaveFault(3.3 * Second, 0.1 * Second, Node: 1, Restarts: true)],
        });
    }

    [Fact]
    public void Key_convergence_check_tolerates_a_link_failure_that_only_one_end_has_detected()
    {
        // Node 1 allows one link. It loses the link to node 0, fails to dial node 2, and appends a key. Node 0 notices
        // the loss only after its timeout.
        Run(new SimulationOptions
        {
            Topology = Topology.Line(3),
            Settings = new FloodSettings { MaxPeers = 1 },
            Faults = [new LinkFailureFault(5 * Second, Node: 1, Neighbour: 0)],
            Absent = [2],
            Keys = [new SimulatedKeyWrite(5.1 * Second, Node: 1, Key: 0, Size: 1)],
        });
    }

    /// <summary>
    /// Two nodes, of which node 1 freezes. Messages fill the link's flow-control window, so the given key updates must
    /// wait behind them. Node 0 flushes at 3.3 s.
    /// </summary>
    private static SimulationOptions WithFrozenPeer(params SimulatedKeyWrite[] keys) => new()
    {
        Topology = Topology.Line(2),
        Settings = Narrow,
        Faults = [new FreezeFault(3 * Second, Second, Node: 1)],
        Appends = [.. Enumerable.Range(0, 10).Select(i => new SimulatedAppend(3.1 * Second, Node: 0, 1000, i))],
        Keys = keys,
        Uses = [new FlushUse(3.3 * Second, 9 * Second, Node: 0)],
    };

    private static void Run(SimulationOptions options) => new SimWorld(options).Run().Verify();
}
