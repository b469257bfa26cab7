using Akka.Actor;

namespace FloodActors.Discovery.Tests;

/// <summary>Nodes that are replaced while the results of their lookups are out of date.</summary>
public sealed class ReplacementTests : IAsyncLifetime
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private readonly ScriptedDiscovery.FakeServiceRegistry _registry = ScriptedDiscovery.New();
    private readonly List<ActorSystem> _systems = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(system => system.Terminate()));

    [Fact]
    public async Task Node_stays_caught_up_when_the_only_listed_peer_leaves()
    {
        var old = Start(CreateSystem(isListed: true));
        var disconnected = new TaskCompletionSource();
        var replacement = Start(CreateSystem(isListed: false), e =>
        {
            if (e is PeerDisconnected { HasLeft: true }) disconnected.TrySetResult();
        });
        await replacement.WhenCaughtUpAsync().WaitAsync(Limit);
        await old.LeaveAsync();
        await disconnected.Task.WaitAsync(Limit);
        Assert.True((await replacement.StatsAsync()).IsCaughtUp);
    }

    [Fact]
    public async Task Nodes_that_the_lookup_omits_learn_each_other_from_their_peer()
    {
        Start(CreateSystem(isListed: true));
        Start(CreateSystem(isListed: false));
        await Start(CreateSystem(isListed: false)).WhenConnectedAsync(2).WaitAsync(Limit);
    }

    [Fact]
    public void Listed_node_keeps_no_link_to_a_member_that_its_lookup_never_returns()
    {
        var selector = new DiscoverySettings().CreateSelector("self:1");
        HashSet<string> members = ["near:1", "far:1"];
        selector.OnFound(new HashSet<string> { "near:1" }, now: 0);
        selector.OnMembers(members, now: 0);
        Assert.Contains("far:1", selector.Reconcile(new HashSet<string>(), now: 0).Dial);
        for (var now = 10_000; now <= 90_000; now += 10_000)
        {
            selector.OnFound(new HashSet<string> { "self:1", "near:1" }, now);
            selector.OnMembers(members, now);
            selector.Reconcile(members, now);
        }
        Assert.Equal(["near:1"], selector.Wanted);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Stranger_that_takes_an_address_between_two_lookups_is_not_linked()
    {
        var reused = CreateSystem(isListed: true);
        var member = Start(reused);
        var survivor = Start(CreateSystem(isListed: true));
        await survivor.WhenCaughtUpAsync().WaitAsync(Limit);
        await member.LeaveAsync();
        _registry.Deregister(AddressOf(reused));

        var outcome = new TaskCompletionSource<FloodEvent>();
        Flood.Start(reused, new FloodCallbacks
        {
            OnEvent = e =>
            {
                if (e is PeerConnected or PeerRefused) outcome.TrySetResult(e);
            },
        });
        Assert.Equal(LinkEnd.OtherFlood, Assert.IsType<PeerRefused>(await outcome.Task.WaitAsync(Limit)).Cause);
    }

    [Fact]
    public async Task Successor_of_the_only_peer_gets_what_was_published_after_that_peer_left()
    {
        var (first, second) = (CreateSystem(isListed: true), CreateSystem(isListed: true));
        var (discovered, old) = (StartWithQuickLookups(first), Start(second));
        var publisher = discovered.Flood;
        await Task.WhenAll(publisher.WhenCaughtUpAsync(), old.WhenCaughtUpAsync()).WaitAsync(Limit);
        await old.LeaveAsync();
        await DeregisterAsync(second, discovered);
        for (var n = 0; n < 1000; n++) await publisher.AppendAsync($"{n}");
        Assert.False((await publisher.FlushAsync()).IsComplete);

        var received = 0;
        Start(CreateSystem(isListed: true), e => received += e is MessageReceived ? 1 : 0);
        await Eventually.Holds(() => Volatile.Read(ref received) == 1000, "the successor has every message");
    }

    [Fact]
    public async Task Configured_peer_is_linked_after_the_lookup_has_dropped_its_address()
    {
        var peer = CreateSystem(isListed: true);
        var node = StartWithQuickLookups(CreateSystem(isListed: true), AddressOf(peer));
        await Eventually.HoldsAsync(async () => (await node.ViewAsync()).Suspects.Count == 1, "discovery has dialled");
        await DeregisterAsync(peer, node);
        await Flood.Get(peer).WhenConnectedAsync().WaitAsync(Limit);
    }

    private static DiscoveredFlood StartWithQuickLookups(ActorSystem system, params string[] peers) =>
        DiscoveredFlood.Start(
            system, null, settings => settings with { Peers = peers },
            discovery => discovery with { Interval = TimeSpan.FromMilliseconds(100), Grace = TimeSpan.Zero });

    private Task DeregisterAsync(ActorSystem system, DiscoveredFlood observer)
    {
        _registry.Deregister(AddressOf(system));
        return Eventually.HoldsAsync(async () => (await observer.ViewAsync()).Neighbours.Count == 0, "it is dropped");
    }

    private static string AddressOf(ActorSystem system) =>
        $"127.0.0.1:{system.OwnAddress().Port}";

    private ActorSystem CreateSystem(bool isListed)
    {
        var system = ActorSystem.Create("shop", $$"""
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.discovery.scripted.class = "{{typeof(ScriptedDiscovery).AssemblyQualifiedName}}"
            flood { peer-timeout = 2 m, leave-timeout = 2 m }
            flood.discovery { method = scripted, service-name = "{{_registry.Name}}", interval = 1h, patience = 200ms }
            """);
        _systems.Add(system);
        if (isListed) _registry.Register(AddressOf(system));
        return system;
    }

    private static Flood Start(ActorSystem system, Action<FloodEvent>? onEvent = null) =>
        DiscoveredFlood.Start(system, new FloodCallbacks { OnEvent = onEvent }).Flood;
}
