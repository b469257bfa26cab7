using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;
using static FloodActors.Hosting.Tests.TestHostHelpers;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests how <c>AddFloodNode</c> reads its configuration, and how it reports likely mistakes.</summary>
public sealed class NodeConfigurationTests : InFolder
{
    private static readonly string[] Spellings =
        ["Flood:PeerTimeout", "Flood:peer-timeout", "FLOOD:PEER_TIMEOUT", "flood:peertimeout"];

    private readonly LogCollector _log = new();

    [Fact]
    public void Later_provider_wins_for_every_pair_of_spellings()
    {
        foreach (var (first, second) in Spellings.SelectMany(first => Spellings.Select(second => (first, second))))
        {
            Assert.Equal("7s", Hocon((first, "5s"), (second, "7s")).GetString("flood.peer-timeout"));
            Assert.False(Hocon((first, "5s"), (second, "")).HasPath("flood.peer-timeout"), $"{first}, {second}");
            var chained = new ConfigurationBuilder().AddConfiguration(Layers((first, "5s"), (second, "7s"))).Build();
            Assert.Equal(
                "7s",
                ConfigurationToHoconConverter.Under("flood", chained.GetSection("Flood"))
                    .GetString("flood.peer-timeout"));
        }
    }

    [Fact]
    public void Later_provider_wins_in_lists_nested_sections_and_named_floods()
    {
        Assert.Equal(
            ["b:1"], Hocon(("Flood:Peers", "a:1"), ("Flood:Peers:0", "b:1")).GetStringList("flood.peers"));
        Assert.Equal("b:1", Hocon(("Flood:Peers:0", "a:1"), ("Flood:Peers", "b:1")).GetString("flood.peers"));
        Assert.Equal(
            "2h", Hocon(("FLOOD:SEEN:MAX_AGE", "1h"), ("Flood:Seen:MaxAge", "2h")).GetString("flood.seen.max-age"));
        Assert.Equal(
            "7s",
            Hocon(("Flood:Instances:prices:PeerTimeout", "5s"), ("FLOOD:INSTANCES:PRICES:PEER_TIMEOUT", "7s"))
                .GetString("flood.instances.prices.peer-timeout"));
    }

    [Fact]
    public void Spelling_of_a_variable_wins_if_the_providers_of_a_section_are_unknown()
    {
        var section = Layers(("FLOOD:PEER_TIMEOUT", "5s"), ("Flood:PeerTimeout", "7s"), ("Flood:Peers:0", "a:1"))
            .GetSection("Flood");

        var hocon = ConfigurationToHoconConverter.Under("flood", new OpaqueSection(section));

        Assert.Equal("5s", hocon.GetString("flood.peer-timeout"));
        Assert.Equal(["a:1"], hocon.GetStringList("flood.peers"));
    }

    [Fact]
    public async Task Later_provider_wins_for_the_address_of_the_node()
    {
        using var host = await StartAsync(
            null, ("Flood:public-hostname", "localhost"), ("Flood:PublicHostname", "127.0.0.1"));
        Assert.StartsWith("127.0.0.1:", AddressOf(host), StringComparison.Ordinal);
        await host.StopAsync();
    }

    [Fact]
    public async Task Options_pattern_changes_the_options_and_reports_the_effective_settings()
    {
        using var host = await StartAsync(
            services => services
                .PostConfigure<FloodHostingOptions>(options => options.Configure = s => s with { MaxPeers = 3 })
                .Configure<FloodHostingOptions>("prices", options => options.Configure = s => s with { MaxPeers = 4 }),
            ("Flood:Capacity", "7"), ("Flood:Instances:prices:Capacity", "9"));

        var monitor = host.Services.GetRequiredService<IOptionsMonitor<FloodSettings>>();
        Assert.Equal((7, 3), (monitor.CurrentValue.Capacity, monitor.CurrentValue.MaxPeers));
        Assert.Equal((9, 4), (monitor.Get("prices").Capacity, monitor.Get("prices").MaxPeers));
        Assert.Same(monitor.CurrentValue, host.Services.GetRequiredService<IOptions<FloodSettings>>().Value);
        await host.StopAsync();
    }

    [Theory]
    [InlineData("Flood:Hostnme", "Did you mean Hostname?")]
    [InlineData("FLOOD:PUBLIC_HOSTNME", "Did you mean PublicHostname?")]
    [InlineData("Flood:Capacitty", "Did you mean capacity?")]
    [InlineData("Flood:Address", "Hostname, Port")]
    public async Task Unknown_key_fails_the_start_and_the_error_considers_the_address_keys(string key, string expected)
    {
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => StartAsync(null, (key, "x")));
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Floood:Port", "0", "section 'Flood' does not exist")]
    [InlineData("Flood:PublicHostname", "node-1.invalid", "\"Hostname\": \"0.0.0.0\"")]
    [InlineData("Flood:Topics:0", "prices.*: keys = 5", "write 'prices.>'")]
    [InlineData("Flood:Topics:0", "a, prices.*.eur: keys = 5", "write 'prices.**.eur'")]
    [InlineData("Flood:Topics:0", "'sessions.*': keys = 3", "quotation marks")]
    [InlineData("Flood:Topics:0", "'a, b': keys = 3", "quotation marks")]
    [InlineData("Flood:Topics:0", "orders.#: keys = 5", "write 'orders.>'")]
    [InlineData("Flood:Topics:0", "a: keys = 5; b: may-repeat", "several rules")]
    [InlineData("Flood:Topics:0", "a: may-repeat, b: keys = 5", "several rules")]
    public async Task Likely_mistake_logs_a_warning_with_the_remedy(string key, string value, string expected)
    {
        using var host = await StartAsync(null, (key, value));
        Assert.Contains(await WarningsAsync(host), line => line.Contains(expected, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Correct_configuration_logs_no_warning()
    {
        using var host = await StartAsync(
            null, ("Flood:PublicHostname", "localhost"), ("Flood:Store:Path", ""),
            ("Flood:Topics", "a.>, b*, c.**.d: keys = 5; urn:x: keys = 1; *: may-repeat"));
        Assert.Empty(await WarningsAsync(host));
    }

    [Fact]
    public async Task Empty_variable_that_turns_off_the_store_logs_a_warning()
    {
        using var host = await StartAsync(null, ("Flood:Store:Path", "data/flood.db"), ("FLOOD:STORE:PATH", ""));
        Assert.Equal("", host.Services.GetRequiredService<Flood>().Settings.StorePath);
        Assert.Contains("data/flood.db", Assert.Single(await WarningsAsync(host)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Flood:MessageId", "sequence", "FLOOD:MESSAGE_ID"), InlineData("Flood:Label", "blue", "FLOOD:LABEL")]
    [InlineData("Flood:PublicHostname", "localhost", "FLOOD:PUBLIC_HOSTNAME")]
    [InlineData("Flood:Peers:0", "127.0.0.1:1", "FLOOD:PEERS:0")]
    [InlineData("Flood:Peers", "127.0.0.1:1", "FLOOD:PEERS:0")]
    [InlineData("Flood:Instances:prices:Topics", "a: keys = 1", "FLOOD:INSTANCES:PRICES:TOPICS:0")]
    [InlineData("Flood:Instances:prices:Store:KeepFor", "90d", "FLOOD:INSTANCES:PRICES:STORE:KEEP_FOR")]
    public async Task Empty_variable_that_overrides_a_value_logs_one_warning(string key, string value, string variable)
    {
        using var host = await StartAsync(null, (key, value), (variable, ""));
        Assert.Contains(
            $"{variable} overrides the value '{value}'", Assert.Single(await WarningsAsync(host)),
            StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData("keep-for", "90d", "90d"), InlineData("keep-for", "1h", "7d"), InlineData("keep-for", "TODO", null)]
    [InlineData("keep-for", "90.00:00:00", "90.00:00:00"), InlineData("keep-bytes", "50 GB", "50 GB")]
    [InlineData("keep-unhandled", "90d", "36500d")]
    public void Empty_variable_never_shortens_retention(string key, string value, string? expected) => Assert.All(
        [key, key.Replace('-', '_')],
        variable => Assert.Equal(
            expected,
            Hocon(($"Flood:Store:{key}", value), ($"FLOOD:STORE:{variable}", "")).GetString($"flood.store.{key}")));

    [Theory]
    [InlineData("orders: keep-for = 5d", "*: keep-for = 1h", true)]
    [InlineData("a, orders.eu.>: keep-count = 50", "orders.>: keep-count = 5", true)]
    [InlineData("orders: store = on", "*: store = off", true)]
    [InlineData("orders: keep-for = 1h", "*: keep-for = 5d", false)]
    [InlineData("orders: keep-for = 5d", "prices: keep-for = 1h", false), InlineData("TODO", "*: keys = 1", false)]
    public void Empty_variable_erases_a_topic_rule_unless_that_shortens_retention(
        string rule, string later, bool isKept)
    {
        string[] expected = isKept ? [rule, later] : [later];
        var hocon = Hocon(("Flood:Topics:0", rule), ("Flood:Topics:1", later), ("FLOOD:TOPICS:0", ""));
        Assert.Equal(expected, hocon.GetStringList("flood.topics"));
    }

    [Fact]
    public async Task Empty_variable_that_erases_a_HOCON_value_logs_one_warning()
    {
        var builder = TestHostBuilder.Create(_log);
        builder.Services.AddAkka("hosted", akka => akka
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .AddHocon("flood { label = blue, capacity = 7 }", HoconAddMode.Prepend)
            .WithFlood(Layers(("LABEL", ""), ("CAPACITY", ""), ("PEERS", ""))));
        using var host = await builder.BuildAndStartAsync();
        Assert.Contains("flood.label", Assert.Single(await WarningsAsync(host)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Section_with_unknown_providers_logs_a_warning()
    {
        var builder = TestHostBuilder.Create(_log);
        builder.Services.AddFloodNode(new OpaqueSection(Layers(("Flood:Port", "0")).GetSection("Flood")));
        using var host = await builder.BuildAndStartAsync();
        Assert.Contains("providers of Flood:Port", Assert.Single(await WarningsAsync(host)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task New_store_logs_a_warning_if_one_with_its_relative_path_exists_under_the_content_root()
    {
        var relative = Path.Combine($"store-{Guid.NewGuid():N}", "flood.db");
        var existing = Path.Combine(Folder, relative);
        using (var first = await StartAsync(null, ("Flood:Store:Path", existing))) await first.StopAsync();
        try
        {
            using (var moved = await StartAsync(null, ("Flood:Store:Path", relative)))
                Assert.Contains(existing, Assert.Single(await WarningsAsync(moved)), StringComparison.Ordinal);
            using var again = await StartAsync(null, ("Flood:Store:Path", relative));
            Assert.Empty(await WarningsAsync(again));
        }
        finally
        {
            Directory.Delete(Path.GetDirectoryName(relative)!, recursive: true);
        }
    }

    [Fact]
    public async Task Named_floods_from_configuration_link_and_resolve_as_keyed_services()
    {
        var journal = new WebHostLifecycleTests.Journal();
        using var first = await StartAsync(
            services => services.AddSingleton(journal).AddFlood("prices")
                .AddFloodSubscriber<WebHostLifecycleTests.Recorder, string>("eur", flood: "prices"),
            ("Flood:Instances:prices", ""));
        using var second = await StartAsync(null, ("Flood:Instances:Prices:Peers", AddressOf(first)));

        var prices = second.Services.GetRequiredKeyedService<Flood>("prices");
        await prices.Topic<string>("eur").PublishAsync("1.08");

        await Eventually.Holds(() => journal.Handled.Contains("1.08"), "the price has reached the other node");
        Assert.Same(prices, second.Services.GetRequiredKeyedService<Flood>("Prices"));
        Assert.Empty(await second.Services.GetRequiredService<Flood>().PeersAsync());
        Assert.Contains("flood-ready-prices", (await CheckHealth(first)).Entries.Keys);
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
        Assert.Equal(FloodEndCause.Left, (await prices.Completion).Cause);
    }

    [Fact]
    public async Task Named_flood_finds_its_peers_through_its_own_discovery_section()
    {
        using var first = await StartAsync(services => services.AddFlood("prices"), ("Flood:Instances:prices", ""));
        var builder = TestHostBuilder.Create();
        builder.Services.AddFloodNode(
            Configuration(
                ("Instances:prices:Discovery:ServiceName", "pricing"), ("Instances:prices:Discovery:Method", "config"),
                ("Instances:audit:Capacity", "9")),
            configureAkka: akka => akka
                .AddHocon(
                    $"akka.discovery.config.services.pricing.endpoints = [\"{AddressOf(first)}\"]",
                    HoconAddMode.Prepend)
                // A flood that is both configured and added in code is added once.
                .WithFlood<PricesKey>(options => options.Name = "audit")).AddFlood("prices");
        using var second = await builder.BuildAndStartAsync();

        await first.Services.GetRequiredKeyedService<Flood>("prices").WhenConnectedAsync()
            .WaitAsync(Eventually.DefaultTimeout);

        Assert.Equal(9, second.Services.GetRequiredKeyedService<Flood>("audit").Settings.Capacity);
        await Task.WhenAll(first.StopAsync(), second.StopAsync());
    }

    [Fact]
    public async Task Section_of_a_named_flood_alone_starts_nothing_so_the_application_can_start_it_in_code()
    {
        using var host = await StartAsync(
            null, ("Flood:Store:Path", Path.Combine(Folder, "flood.db")),
            ("Flood:Instances:prices:Capacity", "9"), ("Flood:Instances:unused:Capacity", "1"));

        var prices = Flood.Start(
            host.Services.GetRequiredService<ActorSystem>(), configure: s => s with { StorePath = "" }, name: "prices");

        Assert.Equal(9, prices.Settings.Capacity);
        Assert.DoesNotContain((await CheckHealth(host)).Entries.Keys, name => name.EndsWith("-unused"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Named_flood_that_inherits_the_store_path_fails_the_start_with_the_key_to_set()
    {
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => StartAsync(
            services => services.AddFlood("prices"),
            ("Flood:Store:Path", Path.Combine(Folder, "flood.db")), ("Flood:Instances:prices", "")));
        Assert.Contains("Flood:Instances:prices:Store:Path", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("one-node"), InlineData("node-a"), InlineData("node-b"), InlineData("node-c"), InlineData("hub")]
    [InlineData("leaf")]
    public async Task Sample_file_enables_remoting_in_an_actor_system_of_the_application(string name)
    {
        var file = await File.ReadAllTextAsync(Repository.PathOf($"hocon/{name}.conf"));
        using var system = ActorSystem.Create(
            "flood",
            $"{file}\nakka {{ loglevel = OFF, remote.dot-netty.tcp.port = 0 }}\nflood {{ peers = [], seeds = [] }}");

        Assert.False(Flood.Get(system).Completion.IsCompleted);
        Assert.Equal("127.0.0.1", system.OwnAddress().Host);
        await system.Terminate();
    }

    /// <summary>Returns a configuration with one provider for each setting, in the given order.</summary>
    private static IConfigurationRoot Layers(params (string Key, string Value)[] settings) =>
        AddLayers(new ConfigurationBuilder(), settings).Build();

    private static IConfigurationBuilder AddLayers(IConfigurationBuilder builder, (string Key, string Value)[] settings)
    {
        foreach (var (key, value) in settings) builder.AddInMemoryCollection([new(key, value)]);
        return builder;
    }

    private static Akka.Configuration.Config Hocon(params (string Key, string Value)[] settings) =>
        ConfigurationToHoconConverter.Under("flood", Layers(settings).GetSection("Flood"));

    private async Task<IHost> StartAsync(Action<IServiceCollection>? more, params (string Key, string Value)[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(
            new() { ContentRootPath = Folder });
        AddLayers(builder.Configuration, settings);
        builder.Logging.AddProvider(_log);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood")).AddHealthChecks();
        more?.Invoke(builder.Services);
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>Returns the warnings of the start, and stops the host.</summary>
    private async Task<string[]> WarningsAsync(IHost host)
    {
        // Akka logs asynchronously and in order, so the marker follows every earlier warning.
        const string Marker = "end of the start";
        host.Services.GetRequiredService<ActorSystem>().Log.Warning(Marker);
        var marker = await _log.ExpectAsync(Marker);
        string[] warnings = [.. _log.Warnings.TakeWhile(line => line != marker)];
        await host.StopAsync();
        _log.Warnings.Clear();
        return warnings;
    }

    /// <summary>A section that does not lead to its providers.</summary>
    private sealed class OpaqueSection(IConfigurationSection inner) : IConfigurationSection
    {
        public string Key => inner.Key;

        public string Path => inner.Path;

        public string? Value { get => inner.Value; set => inner.Value = value; }

        public string? this[string key] { get => inner[key]; set => inner[key] = value; }

        public IEnumerable<IConfigurationSection> GetChildren() =>
            inner.GetChildren().Select(child => new OpaqueSection(child));

        public IChangeToken GetReloadToken() => inner.GetReloadToken();

        public IConfigurationSection GetSection(string key) => new OpaqueSection(inner.GetSection(key));
    }
}
