using System.Text;
using FloodActors.Nodes;
using static FloodActors.Tests.InMemoryNodeNetwork;

namespace FloodActors.Tests.Nodes;

/// <summary>A flood forms whatever the start order, and waits only for an address that may have its data.</summary>
public sealed class FormationTests
{
    private static readonly FloodSettings Shop = new() { Seeds = [$"{ServiceName}:4053"] };
    private static readonly FloodSettings OneSeed =
        new() { Seeds = ["192.0.2.1:4053"], MessageId = MessageIdMode.Sequence };

    private readonly InMemoryNodeNetwork _network = new(seed: 1);

    public FormationTests() => _network.Dns = (_, _) => [.. _network.Running.Keys];

    public static TheoryData<FormationLayout> Layouts => [.. Enum.GetValues<FormationLayout>()];

    [Theory, MemberData(nameof(Layouts))]
    [Trait("Tier", "Integration")]
    public void Every_node_is_linked_and_ready_once_the_faults_stop(FormationLayout layout)
    {
        var schedules = int.TryParse(Environment.GetEnvironmentVariable("FLOOD_FORMATIONS"), out var n) ? n : 20;
        for (var seed = 1; seed <= schedules; seed++) new FormationSimulation(layout, seed).Run();
    }

    [Theory]
    [InlineData(false, 1, 3), InlineData(false, 3, 3), InlineData(false, 2, 30), InlineData(true, 1, 3)]
    public void First_rollout_continues_with_a_warning_when_the_old_pods_have_refused_for_30_seconds(
        bool usesDiscovery, int newPods, int oldPods)
    {
        _network.Refusing.UnionWith(Enumerable.Range(100, oldPods));
        _network.Dns = (_, _) => [.. _network.Running.Keys, .. _network.Refusing];
        var pods = Enumerable.Range(1, newPods).Select(id => Start(id, usesDiscovery)).ToList();
        _network.Advance(29);
        Assert.All(pods, pod => Assert.False(pod.Node.HasCaughtUp));
        _network.Advance(7);
        Assert.All(pods, pod => Assert.True(pod.Node.HasCaughtUp && !pod.HasLoggedError));
        Assert.Contains(Refusals(pods[0]), refused => refused.Peer.Contains("192.0.2.100:4053"));
    }

    [Theory]
    [InlineData(9), InlineData]
    public void Refusals_end_no_wait_while_the_lookup_fails_or_omits_the_replica(params int[] answer)
    {
        _network.Refusing.Add(9);
        List(1, 9);
        var pod = Start(1);
        _network.Advance(20);
        List(answer);
        _network.Advance(100);
        Assert.False(pod.Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Replica_keeps_waiting_for_a_silent_address_and_logs_the_way_out(bool usesDiscovery)
    {
        _network.Refusing.Add(8);
        List(1, 8, 9);
        var pod = Start(1, usesDiscovery);
        _network.Advance(300, tickMs: 1000);
        Assert.True(pod.HasLoggedError && !pod.Node.HasCaughtUp);
        Assert.Equal("192.0.2.9:4053", Assert.Single(Refusals(pod)).Peer);
        Assert.Contains("Flood__AloneAfter=30s", Refusals(pod)[0].Reason, StringComparison.Ordinal);
        List(1, 7);
        _network.Advance(70, tickMs: 1000);
        Assert.Equal("192.0.2.7:4053", Refusals(pod)[^1].Peer);

        _network.Leave(1);
        pod = Start(1, usesDiscovery, Shop with { AloneAfter = TimeSpan.FromSeconds(30) });
        _network.Advance(31);
        Assert.True(pod.Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(false, 1), InlineData(false, 3), InlineData(true, 1), InlineData(true, 3)]
    public void Survivor_with_stay_ready_stays_ready_and_reports_its_lost_peers(bool usesDiscovery, int id)
    {
        List(1, 2, 3);
        var pods = Enumerable.Range(1, 3).Select(n => Start(n, usesDiscovery, Shop with { StayReady = true })).ToList();
        _network.Advance(10);
        var (survivor, lost) = (pods[id - 1], _network.Running.Keys.Except([id]).ToList());
        lost.ForEach(_network.Kill);
        _network.Advance(60);
        Assert.True(survivor.Node.HasCaughtUp);
        Assert.Equal(lost.Select(n => $"192.0.2.{n}:4053"), survivor.Node.Expected.LostPeers.Order());
        Assert.Equal(2, survivor.Events.Count(e => e is PeerUnreachable { MayBeStarting: false }));
    }

    [Fact]
    public void Replica_is_no_minority_when_its_lost_peers_refuse_connections()
    {
        List(1, 2, 3);
        var pods = Enumerable.Range(1, 3).Select(id => Start(id)).ToList();
        _network.Advance(10);
        _network.Refusing.UnionWith([2, 3]);
        foreach (var id in _network.Refusing) _network.Kill(id);
        _network.Advance(40);
        Assert.True(pods[0].Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Only_seed_starts_although_its_name_has_a_stale_address(bool hasStranger)
    {
        List(1, 9);
        if (hasStranger) _network.StartReplica(9, new FloodSettings());
        var seed = _network.StartReplica(1, Shop, ServiceName);
        _network.Advance(8);
        Assert.True(seed.Node.HasCaughtUp);
        Assert.Empty(seed.Events);
    }

    [Theory]
    [InlineData("stranger.invalid", false), InlineData("127.0.0.1", true), InlineData("outside.example", true)]
    public void Node_behind_a_seed_name_is_not_linked_with_other_seeds_or_a_forbidden_host(string host, bool hasSeeds)
    {
        List(1);
        var other = _network.StartReplica(1, hasSeeds ? Shop : new FloodSettings(), host);
        var member = _network.StartReplica(2, Shop with { MemberHosts = ["*.invalid", "127.0.0.1"] }, "member.invalid");
        _network.Advance(30);
        Assert.Empty(other.Events.OfType<PeerConnected>());
        Assert.Contains(member.Events, e => e is PeerRefused or PeerUnreachable { MayBeStarting: false });
    }

    [Theory]
    [InlineData("member.invalid"), InlineData("192.0.2.2"), InlineData(null)]
    public void Late_seed_with_two_addresses_is_linked_if_its_certificate_has_only_its_name(string? memberHost)
    {
        _network.ValidatesHostNames = true;
        List(1, 9);
        var member = _network.StartReplica(2, Shop, memberHost);
        _network.Advance(8);
        _network.StartReplica(1, Shop, ServiceName);
        _network.Advance(5);
        Assert.Equal([1], member.Linked);
        Assert.Empty(member.Awaited);
    }

    [Theory]
    [InlineData(ServiceName, "192.0.2.2"), InlineData("192.0.2.1", "member.invalid")]
    public void Node_with_a_custom_transport_tries_the_other_form_of_a_silent_seed(string seedHost, string memberHost)
    {
        _network.HasCustomTransport = true;
        List(1, 9);
        _network.StartReplica(1, Shop, seedHost);
        var member = _network.StartReplica(2, Shop, memberHost);
        _network.Advance(7);
        Assert.Equal([1], member.Linked);
    }

    [Theory]
    [InlineData("192.0.2.1", 1), InlineData(null, 1, 2)]
    public void Stranger_that_advertises_a_name_at_a_reused_address_is_not_linked(string? ownHost, params int[] answer)
    {
        _network.StartReplica(1, Shop, ownHost);
        Start(2);
        _network.Advance(10);
        _network.Kill(2);
        _network.Dns = (node, host) => host == ServiceName && node.Id == 1 ? answer : [2];
        var stranger = _network.StartReplica(2, Shop, "stranger.invalid");
        _network.Advance(60);
        Assert.Empty(stranger.Events.OfType<PeerConnected>());
    }

    [Fact]
    public void Failed_lookup_does_not_confirm_a_new_process_at_a_listed_address()
    {
        Start(1);
        Start(2);
        _network.Advance(10);
        List();
        _network.Kill(2);
        var stranger = Start(2);
        _network.Advance(30);
        Assert.Empty(stranger.Events.OfType<PeerConnected>());
    }

    [Theory]
    [InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public void Successor_at_a_new_address_gets_what_was_published_without_a_link(bool usesDiscovery, bool isKilled)
    {
        var publisher = Start(1, usesDiscovery, OneSeed);
        Start(2, usesDiscovery, OneSeed);
        _network.Advance(15);
        if (isKilled) _network.Kill(2);
        else _network.Leave(2);
        _network.Advance(5);
        Publish(publisher, 1000);
        Assert.Equal(1000, Flush(publisher).Unacknowledged);
        _network.Advance(20);
        var successor = Start(3, usesDiscovery, OneSeed);
        _network.Advance(15);
        Assert.Equal(1000, successor.Node.State.Log.Next);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Last_node_stops_at_once_and_expects_no_successor_for_longer_than_a_members_TTL(bool outlastsTtl)
    {
        var last = Start(1);
        Start(2);
        _network.Advance(10);
        _network.Leave(2);
        _network.Advance(1 + (outlastsTtl ? MemberDirectory.Ttl.TotalSeconds : 0), tickMs: 1000);
        Publish(last, 1);
        Assert.Equal(outlastsTtl, Flush(last).IsComplete);
        var left = new CallResultRecorder<FlushResult>();
        last.Node.Leave(left, _network.At);
        _network.Advance(0.25);
        Assert.True(Assert.IsType<FlushResult>(left.Outcome).IsComplete);
    }

    [Fact]
    public void Configured_peer_is_still_dialled_after_discovery_has_dropped_its_address()
    {
        List(1, 2);
        var node = Start(1, usesDiscovery: true, new FloodSettings { Peers = ["192.0.2.2:4053"] });
        _network.Advance(10);
        List(1);
        _network.Advance(100, tickMs: 1000);
        Assert.Empty(node.Node.Discovery!.Peers.Others);
        _network.StartReplica(2, new FloodSettings());
        _network.Advance(5);
        Assert.Equal([2], node.Linked);
    }

    [Theory]
    [InlineData("no longer neighbours among the members", true), InlineData("disconnected on request", false)]
    public void Configured_peer_is_redialled_if_it_has_only_released_the_link(string why, bool isLinked)
    {
        var node = _network.StartReplica(1, new FloodSettings { Peers = ["192.0.2.2:4053"] });
        var peer = _network.StartReplica(2, new FloodSettings());
        _network.Advance(1);
        Assert.True(peer.Node.Disconnect("n1", why, _network.At));
        _network.Advance(5);
        Assert.Equal(isLinked, node.Linked.Contains(2));
    }

    private static List<PeerRefused> Refusals(Instance node) => [.. node.Events.OfType<PeerRefused>()];

    private void List(params int[] answer) => _network.Dns = (_, _) => answer;

    private Instance Start(int id, bool usesDiscovery = false, FloodSettings? settings = null) => usesDiscovery
        ? _network.StartReplica(id, (settings ?? Shop) with { Seeds = [] }).Discover()
        : _network.StartReplica(id, settings ?? Shop);

    private void Publish(Instance publisher, int count)
    {
        foreach (var text in Enumerable.Range(0, count).Select(n => $"{n}"))
            publisher.Node.State.Append(
                PayloadKind.Text, Encoding.UTF8.GetBytes(text), NodeStateHarness.IdOf(text), _network.At, out _, null);
        publisher.Node.ProcessAppends(_network.At);
    }

    private FlushResult Flush(Instance node)
    {
        var flushed = new CallResultRecorder<FlushResult>();
        node.Node.Flush(flushed, _network.At);
        return Assert.IsType<FlushResult>(flushed.Outcome);
    }
}
