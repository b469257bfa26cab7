using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Discovery;
using Akka.Event;

namespace FloodActors.Discovery.Tests;

/// <summary>Tests with real nodes on Akka.Remote that find each other through Akka.Discovery.</summary>
public sealed class DiscoveredFloodTests
{
    private const string Quick =
        """
        akka { loglevel = WARNING, stdout-loglevel = OFF, loggers = [], actor.provider = remote }
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.remote.retry-gate-closed-for = 100ms
        flood { peer-timeout = 2 m, leave-timeout = 2 m } # links survive a stalled machine
        flood.discovery { service-name = "nodes", interval = 100ms, patience = 200ms, grace = 300ms }
        akka.discovery.scripted.class = "FloodActors.Discovery.Tests.ScriptedDiscovery, FloodActors.Discovery.Tests"
        """;

    [Theory]
    [InlineData(""), InlineData("akka.actor.serialize-messages = on")]
    public async Task Nodes_listed_in_the_configuration_link_automatically(string hocon)
    {
        var systems = Enumerable.Range(0, 3).Select(_ => ActorSystem.Create("found", $"{Quick}\n{hocon}")).ToList();
        var endpoints = string.Join(", ", systems.Select(system => $"\"{AddressOf(system)}\""));
        var services = ConfigurationFactory.ParseString(
            $"akka.discovery {{ method = config, config.services.nodes.endpoints = [{endpoints}] }}");
        foreach (var system in systems) system.Settings.InjectTopLevelFallback(services);
        var floods = systems.Select(DiscoveredFlood.Get).ToList();

        foreach (var found in floods) await found.Flood.WhenConnectedAsync(2).WaitAsync(Limit);
        await floods[0].Flood.AppendAsync("found you");
        foreach (var found in floods)
            await Eventually.HoldsAsync(async () => await Has(found.Flood, "found you"),
                "every node has the message");
        // The other nodes may dial this node before its own first lookup has finished.
        await Eventually.HoldsAsync(
            async () => (await floods[0].ViewAsync()).Neighbours.Count >= 2, "the node has its neighbours");
        var view = await floods[0].ViewAsync();
        Assert.Equal((2, 2, true, null), (view.Addresses.Count, view.Neighbours.Count, view.IsListed, view.Failure));
        await TerminateAll(systems);
    }

    [Fact]
    public async Task Flood_stays_connected_under_churn_and_forgets_dead_nodes()
    {
        var registry = ScriptedDiscovery.New();
        var floods = new List<DiscoveredFlood>();
        var systems = new List<ActorSystem>();
        void Start()
        {
            var system = ActorSystem.Create("found", Quick);
            registry.Register(AddressOf(system));
            systems.Add(system);
            floods.Add(DiscoveredFlood.Start(system, configureDiscovery: s =>
                s with { Method = "scripted", ServiceName = registry.Name, CompleteUpTo = 3, Cycles = 2 }));
        }
        for (var i = 0; i < 8; i++) Start();
        await AssertReachesAll(floods, "eight");

        // Two nodes terminate and a new node joins.
        foreach (var gone in systems.Take(2)) await gone.Terminate();
        foreach (var gone in systems.Take(2)) registry.Deregister(AddressOf(gone));
        floods.RemoveRange(0, 2);
        Start();
        foreach (var found in floods)
            await Eventually.HoldsAsync(async () => (await found.ViewAsync()).Addresses.Count == 6,
                "the addresses of the stopped nodes are removed");
        await AssertReachesAll(floods, "seven");
        foreach (var found in floods)
            await Eventually.HoldsAsync(async () => (await found.Flood.PeersAsync()).Count(p => p.Connected) <= 4,
                "no node has more than 2 x cycles links");
        await TerminateAll(systems);
    }

    [Fact]
    public async Task Failed_or_empty_lookup_is_reported_and_keeps_existing_links()
    {
        var registry = ScriptedDiscovery.New();
        var systems = Enumerable.Range(0, 2).Select(_ => ActorSystem.Create("found", Quick)).ToList();
        foreach (var system in systems) registry.Register(AddressOf(system));
        var floods = systems.Select(s => DiscoveredFlood.Start(s, configureDiscovery: d =>
            d with { Method = "scripted", ServiceName = registry.Name })).ToList();
        foreach (var found in floods) await found.Flood.WhenConnectedAsync().WaitAsync(Limit);
        // The other node may dial this node before its own first lookup has finished.
        await Eventually.HoldsAsync(
            async () => (await floods[0].ViewAsync()).Addresses.Count > 0, "the first lookup has succeeded");

        registry.Failure = "the registry is down";
        await Eventually.HoldsAsync(
            async () => (await floods[0].ViewAsync()).Failure is not null, "the lookup failure is reported");
        Assert.Contains("the registry is down", (await floods[0].ViewAsync()).Failure, StringComparison.Ordinal);
        registry.Failure = null;
        foreach (var system in systems) registry.Deregister(AddressOf(system));
        await Eventually.HoldsAsync(async () => (await floods[0].ViewAsync()).Failure == "it found no address",
            "the empty lookup result is reported as a failure");
        // Wait for ten more lookups per node. That is far longer than flood.discovery.grace, the time for which an
        // address that is missing from the results is kept.
        var asked = registry.LookupCount;
        await Eventually.HoldsAsync(
            () => Task.FromResult(registry.LookupCount > asked + 20), "twenty more lookups have run");
        Assert.Single((await floods[0].ViewAsync()).Addresses);
        Assert.True((await floods[0].Flood.PeersAsync()).Single().Connected);

        foreach (var system in systems) registry.Register(AddressOf(system));
        await Eventually.HoldsAsync(async () => (await floods[0].ViewAsync()).Failure is null, "lookups succeed again");
        await TerminateAll(systems);
    }

    [Fact]
    public async Task Node_discovered_under_another_name_warns_about_public_hostname()
    {
        var registry = ScriptedDiscovery.New();
        var system = ActorSystem.Create("found",
            ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp.hostname = localhost").WithFallback(Quick));
        var warnings = AkkaLogCollector.Of(system, typeof(Warning)).Lines;
        registry.Register($"127.0.0.1:{system.OwnAddress().Port}");
        var found = DiscoveredFlood.Start(system, configureDiscovery: s =>
            s with { Method = "scripted", ServiceName = registry.Name });
        await Eventually.HoldsAsync(
            () => Task.FromResult(warnings.Any(w => w.Contains("public-hostname", StringComparison.Ordinal))),
            "the public-hostname warning is logged");
        var view = await found.ViewAsync();
        Assert.True(view.IsListed);
        Assert.Empty(view.Addresses); // the node does not dial itself
        await TerminateAll([system]);
    }

    [Fact]
    public async Task After_leaving_ViewAsync_throws_and_the_flood_can_be_restarted()
    {
        var registry = ScriptedDiscovery.New();
        var system = ActorSystem.Create("found", Quick);
        DiscoverySettings Scripted(DiscoverySettings settings) =>
            settings with { Method = "scripted", ServiceName = registry.Name };
        var found = DiscoveredFlood.Start(system, configureDiscovery: Scripted);
        await found.Flood.LeaveAsync().WaitAsync(Limit);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => found.ViewAsync().WaitAsync(Limit));

        // No peer will take the message, so do not wait for one at shutdown.
        var again = DiscoveredFlood.Start(
            system, configure: flood => flood with { LeaveTimeout = TimeSpan.Zero }, configureDiscovery: Scripted);
        Assert.Same(again, DiscoveredFlood.Get(system));
        Assert.IsType<Appended>(await again.Flood.AppendAsync("again").WaitAsync(Limit));
        Assert.NotNull(await again.ViewAsync().WaitAsync(Limit));
        await TerminateAll([system]);
    }

    [Theory]
    [InlineData("flood.discovery.service-name = \"\"", "flood.discovery.service-name = \"\" is wrong")]
    [InlineData("flood.discovery.cycle = 3", "flood.discovery.cycle is not a setting of FloodActors.Discovery")]
    [InlineData("flood.discovery.cycles = 1", "flood.discovery.cycles = 1 is out of range: it must be 2 to 16")]
    [InlineData("flood.discovery.dial = both", "flood.discovery.dial = both is wrong: it must be address or host")]
    [InlineData("flood.discovery.interval = 1ms", "flood.discovery.interval = 00:00:00.0010000 is out of range")]
    [InlineData("flood.discovery.method = nowhere",
        "flood.discovery.method names a method of Akka.Discovery that cannot be started")]
    [InlineData("akka.actor.provider = local", "set akka.actor.provider = remote")]
    public async Task Invalid_setting_throws_an_exception_that_names_it(string hocon, string expected)
    {
        var system = ActorSystem.Create("found", ConfigurationFactory.ParseString(hocon).WithFallback(Quick));
        var thrown = Assert.Throws<FloodConfigurationException>(() => DiscoveredFlood.Get(system));
        Assert.Contains(expected, thrown.Message, StringComparison.Ordinal);
        await system.Terminate();
    }

    private static TimeSpan Limit => TimeSpan.FromMinutes(2);

    private static string AddressOf(ActorSystem system) =>
        $"127.0.0.1:{system.OwnAddress().Port}";

    private static async Task<bool> Has(Flood flood, string text) =>
        (await flood.DataAsync()).Messages.Any(message => message.AsText() == text);

    private static async Task AssertReachesAll(List<DiscoveredFlood> floods, string text)
    {
        await floods[^1].Flood.AppendAsync(text);
        foreach (var found in floods)
            await Eventually.HoldsAsync(() => Has(found.Flood, text), $"every node has '{text}'");
    }

    private static Task TerminateAll(IEnumerable<ActorSystem> systems) =>
        Task.WhenAll(systems.Select(system => system.Terminate()));
}

/// <summary>An Akka.Discovery method backed by an in-memory registry that the test controls.</summary>
public sealed class ScriptedDiscovery : ServiceDiscovery
{
    private static readonly ConcurrentDictionary<string, FakeServiceRegistry> Registries = new();

    /// <summary>Creates a registry with a unique service name.</summary>
    internal static FakeServiceRegistry New() =>
        Registries.GetOrAdd(Guid.NewGuid().ToString("N"), name => new FakeServiceRegistry(name));

    /// <inheritdoc/>
    public override Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout) =>
        Registries[lookup.ServiceName].Resolve();

    internal sealed class FakeServiceRegistry(string name)
    {
        private ImmutableList<ResolvedTarget> _targets = [];
        private int _lookupCount;

        public string Name { get; } = name;

        public string? Failure { get; set; }

        public int LookupCount => Volatile.Read(ref _lookupCount);

        public void Register(string address) =>
            ImmutableInterlocked.Update(ref _targets, targets => targets.Add(Target(address)));

        public void Deregister(string address) =>
            ImmutableInterlocked.Update(ref _targets, targets => targets.Remove(Target(address)));

        public Task<Resolved> Resolve()
        {
            Interlocked.Increment(ref _lookupCount);
            return Failure is { } failure ? throw new InvalidOperationException(failure)
                : Task.FromResult(new Resolved(Name, _targets));
        }

        private static ResolvedTarget Target(string address)
        {
            var parts = address.Split(':');
            return new ResolvedTarget("node.example",
                int.Parse(parts[1], System.Globalization.CultureInfo.InvariantCulture), IPAddress.Parse(parts[0]));
        }
    }
}
