using FloodActors.Nodes;
using static FloodActors.Tests.InMemoryNodeNetwork;

namespace FloodActors.Tests.Nodes;

/// <summary>The readiness and the warnings of a replica whose service lists addresses that it cannot reach.</summary>
public sealed class AbsentReplicaTests
{
    private static readonly FloodSettings Shop =
        new() { Seeds = [$"{ServiceName}:4053"], MessageId = MessageIdMode.Sequence, StayReady = true };

    private readonly InMemoryNodeNetwork _network = new(seed: 1);

    public AbsentReplicaTests() => List(1, 2, 3);

    [Theory]
    [InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public void Survivor_that_restarts_with_its_store_is_ready_after_45_seconds(bool usesDiscovery, bool hasMessages)
    {
        RunAndKillAll(usesDiscovery, hasMessages);
        var survivor = Start(1, usesDiscovery);
        _network.Advance(44);
        Assert.False(survivor.Node.HasCaughtUp);
        _network.Advance(2);
        Assert.True(survivor.Node.HasCaughtUp);
        _network.Advance(100, tickMs: 1000);
        Assert.True(survivor.Node.HasCaughtUp && !survivor.HasLoggedError);
        Assert.Contains("flood.stay-ready", Assert.Single(survivor.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Survivor_expects_the_stores_of_its_previous_run_for_an_hour_if_others_are_listed(bool areListed)
    {
        RunAndKillAll();
        if (!areListed) List(1);
        var stores = Start(1, usesDiscovery: false).Node.Expected.PeerStores;
        _network.Advance(3500, tickMs: 10_000);
        Assert.Equal(areListed ? PeerStoreState.Unreachable : PeerStoreState.None, stores.State);
        _network.Advance(200, tickMs: 10_000);
        Assert.Equal(PeerStoreState.None, stores.State);
    }

    [Theory]
    [InlineData(false, 0), InlineData(true, 200)]
    public void Survivor_keeps_waiting_without_stay_ready_or_with_a_longer_alone_after(bool staysReady, int seconds)
    {
        RunAndKillAll();
        var settings = Shop with { StayReady = staysReady, AloneAfter = TimeSpan.FromSeconds(seconds) };
        var survivor = _network.StartReplica(1, settings);
        _network.Advance(150, tickMs: 1000);
        Assert.False(survivor.Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public void Restarted_replica_stays_unready_while_a_peer_rejects_it(bool usesDiscovery, bool failsTls)
    {
        RunAndKillAll(usesDiscovery);
        _network.ValidatesHostNames = failsTls;
        Start(2, usesDiscovery, label: "shop");
        var restarted = Start(1, usesDiscovery, label: failsTls ? "shop" : "wrong");
        _network.Advance(150, tickMs: 1000);
        Assert.False(restarted.Node.HasCaughtUp);
        Assert.True(restarted.HasLoggedError);

        _network.Kill(2);
        _network.Advance(40);
        Assert.False(restarted.Node.HasCaughtUp);
        _network.Advance(15);
        Assert.True(restarted.Node.HasCaughtUp);
    }

    /// <summary>If the peer first ignores hellos for 200 s, the replica has already warned of its address.</summary>
    [Theory]
    [InlineData(false, 0), InlineData(true, 0), InlineData(false, 200)]
    public void Restarted_replica_is_ready_once_a_peer_that_rejected_it_has_frozen(bool usesDiscovery, int seconds)
    {
        RunAndKillAll(usesDiscovery);
        Start(2, usesDiscovery, label: "shop");
        var restarted = Start(1, usesDiscovery, label: "wrong");
        _network.IgnoringHellos.Add(2);
        _network.Advance(seconds, tickMs: 1000);
        _network.IgnoringHellos.Clear();
        _network.Advance(60);

        _network.Kill(2);
        _network.Frozen.Add(2);
        _network.Advance(44);
        Assert.False(restarted.Node.HasCaughtUp);
        _network.Advance(8);
        Assert.True(restarted.Node.HasCaughtUp);
    }

    [Fact]
    public void Restarted_replica_stays_unready_while_a_rejecting_peer_freezes_only_briefly()
    {
        RunAndKillAll();
        var restarted = Start(1, label: "wrong");
        _network.Frozen.Add(2);
        for (var i = 0; i < 4; i++)
        {
            Start(2, label: "shop");
            _network.Advance(10);
            _network.Kill(2);
            _network.Advance(30);
        }
        Assert.False(restarted.Node.HasCaughtUp);
    }

    [Fact]
    public void Stranger_at_an_address_that_is_no_longer_listed_does_not_delay_a_survivor()
    {
        RunAndKillAll();
        var survivor = Start(1, label: "shop");
        _network.Advance(5);
        List(1, 3);
        _network.Advance(5);
        _network.StartReplica(2, Shop with { Seeds = [], Label = "staging" });
        _network.Advance(36);
        Assert.True(survivor.Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Replica_that_is_starting_or_has_left_is_not_reported_as_refusing(bool usesDiscovery)
    {
        _network.Refusing.Add(3);
        var replica = Start(1, usesDiscovery);
        Start(2, usesDiscovery);
        _network.Advance(20);
        Assert.Empty(replica.Node.Stats().RefusingAddresses);
        Start(3, usesDiscovery);
        _network.Advance(20);
        _network.Leave(3);
        _network.Advance(75);
        Assert.Empty(replica.Node.Stats().RefusingAddresses);
        Assert.Empty(replica.Warnings);
    }

    [Fact]
    public void Replica_that_has_met_only_other_waiting_replicas_keeps_waiting_after_a_restart()
    {
        List(1, 2, 3, 9);
        RunAndKillAll();
        var restarted = Start(1);
        _network.Advance(150, tickMs: 1000);
        Assert.True(restarted.HasLoggedError && !restarted.Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public void Refusing_address_is_reported_until_it_answers_or_is_no_longer_listed(bool usesDiscovery, bool answers)
    {
        List(1, 2);
        _network.Refusing.Add(2);
        var replica = Start(1, usesDiscovery);
        _network.Advance(29);
        Assert.Empty(replica.Warnings);
        _network.Advance(150, tickMs: 1000);
        Assert.Equal(3, replica.Warnings.Count);
        Assert.All(replica.Warnings, text => Assert.Matches("192.0.2.2:4053.*network policy.*sidecar", text));
        Assert.Equal("192.0.2.2:4053", replica.Node.Stats().RefusingAddresses);
        Assert.Matches("lost if.*StatefulSet", Assert.Single(replica.Events.OfType<PeerRefused>()).Reason);

        if (answers) Start(2, usesDiscovery);
        else List(1);
        _network.Advance(15);
        Assert.Empty(replica.Node.Stats().RefusingAddresses);
        _network.Advance(100, tickMs: 1000);
        Assert.Equal(3, replica.Warnings.Count);
    }

    private void RunAndKillAll(bool usesDiscovery = false, bool hasMessages = true)
    {
        var replicas = Enumerable.Range(1, 3).Select(id => Start(id, usesDiscovery)).ToList();
        _network.Advance(10);
        var writer = replicas[1].Node;
        if (hasMessages) writer.State.Append(PayloadKind.Text, "a"u8.ToArray(), default, _network.At, out _);
        writer.ProcessAppends(_network.At);
        _network.Advance(30);
        replicas.ForEach(replica => _network.Kill(replica.Id));
    }

    private void List(params int[] answer) => _network.Dns = (_, _) => answer;

    private Instance Start(int id, bool usesDiscovery = false, string label = "")
    {
        if (!_network.Stores.ContainsKey(id)) _network.AddStore(id);
        return usesDiscovery
            ? _network.StartReplica(id, Shop with { Seeds = [], Label = label }).Discover()
            : _network.StartReplica(id, Shop with { Label = label });
    }
}
