using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using FloodActors.Cluster;
using FloodActors.Discovery;
using FloodActors.PubSub;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>However a node is registered and configured, a setting takes effect, or the start says why not.</summary>
[Trait("Tier", "Integration")]
public sealed class RegistrationTableTests : IAsyncLifetime
{
    private const string Section = "section";
    private const string Unread = "unread section";
    private const string UnreadWarning = "No registration reads";
    private const string Common =
        """
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.discovery.config.services.nodes.endpoints = []
        flood.discovery { service-name = nodes, method = config }
        """;

    private static readonly string[] s_sources =
        [Section, Unread, "Prepend before", "Prepend after", "Append before", "Append after"];

    private static readonly Dictionary<string, Action<AkkaConfigurationBuilder, IServiceProvider, IConfiguration?>>
        s_registrations = new()
        {
            ["WithFlood"] = (akka, _, section) => akka.WithFlood(flood => flood.Configuration = section),
            ["WithClusteredFlood"] = (akka, _, section) => Clustered(akka, section),
            ["WithDiscoveredFlood"] =
                (akka, _, section) => akka.WithDiscoveredFlood(flood => flood.Configuration = section),
            ["WithFlood, IOptions"] = (akka, services, _) => akka.WithFlood(services),
            ["WithClusteredFlood, IOptions"] = (akka, services, _) => akka.WithClusteredFlood(services),
            ["WithDiscoveredFlood, IOptions"] = (akka, services, _) => akka.WithDiscoveredFlood(services),
            ["WithFloodPubSub"] = (akka, _, _) => akka.WithFloodPubSub(),
            ["WithFloodPubSub, another role"] = (akka, _, _) => akka.WithFloodPubSub("other"),
            ["WithFloodPubSub, WithClusteredFlood"] = (akka, _, section) => Clustered(akka.WithFloodPubSub(), section),
            ["WithClusteredFlood, WithFloodPubSub"] = (akka, _, section) => Clustered(akka, section).WithFloodPubSub(),
            ["A named flood, WithFlood"] = (akka, _, section) => akka
                .WithFlood<TestHostHelpers.PricesKey>(flood => flood.Name = "prices")
                .WithFlood(flood => flood.Configuration = section),
        };

    private readonly string _folder = Directory.CreateTempSubdirectory("flood-table-").FullName.Replace('\\', '/');
    private readonly TestAuthority _authority = new();
    private readonly LogCollector _log = new();
    private readonly List<IHost> _hosts = [];

    public static IEnumerable<object[]> Table =>
        from registration in s_registrations.Keys.Append("AddFloodNode")
        from source in s_sources
        where !(source == Section && IsMediatorAlone(registration))
            && !(registration == "AddFloodNode" && source.EndsWith("before", StringComparison.Ordinal))
        select new object[] { registration, source };

    private string[] Tls =>
        [$"Tls:Certificate={_folder}/tls.crt", $"Tls:Key={_folder}/tls.key", $"Tls:Authority={_folder}/ca.crt"];

    public Task InitializeAsync()
    {
        _authority.Write(_folder, _authority.Issue("node", daysLeft: 90));
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(host => ((IAsyncDisposable)host).DisposeAsync().AsTask()));
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [MemberData(nameof(Table))]
    public async Task Setting_takes_effect_or_the_start_says_why_not(string registration, string source)
    {
        var starting = StartAsync(registration, source, [.. Tls, "Capacity=77"]);
        if (source == Unread || IsMediatorAlone(registration))
        {
            var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => starting);
            Assert.Contains(source == Unread ? "GetSection(\"Flood\")" : "WithClusteredFlood", error.Message);
            starting = StartAsync(registration, source, ["Capacity=77"]);
        }
        else
        {
            await AssertRequiresCertificateAsync(await starting);
        }

        var system = await starting;
        Assert.Equal(source != Unread, Flood.Get(system).Settings.Capacity == 77);
        Assert.Equal(source == Unread ? 1 : 0, await CountWarningsAsync(system, UnreadWarning));
        Assert.Equal(0, await CountWarningsAsync(system, "TLS is off"));
    }

    [Theory]
    [InlineData("Flood"), InlineData("ClusterFlood"), InlineData("DiscoveredFlood"), InlineData("FloodPubSub")]
    public async Task System_without_a_host_has_TLS_or_names_the_missing_transport(string extension)
    {
        Func<ActorSystem, object> start = extension switch
        {
            "Flood" => system => Flood.Get(system),
            "ClusterFlood" => system => ClusterFlood.Get(system),
            "DiscoveredFlood" => system => DiscoveredFlood.Get(system),
            _ => FloodPubSub.Get,
        };
        Config config = $"{TestHostHelpers.Clustered}\n{Common}\n{HoconOf([.. Tls, "Capacity=77"])}";
        using var plain = ActorSystem.Create("plain", config);
        Assert.Contains("FloodRemoting", Assert.Throws<FloodConfigurationException>(() => start(plain)).Message);

        using var secure = ActorSystem.Create("secure", config.WithFallback(FloodRemoting.Config()));
        start(secure);
        await AssertRequiresCertificateAsync(secure);
        Assert.Equal(77, Flood.Get(secure).Settings.Capacity);
    }

    [Theory]
    [InlineData(0, "River=Rhine"), InlineData(1, "River=Rhine", "Port=high", "Tls:Certificate=gauge.pfx")]
    [InlineData(1, "Tls=true")]
    public async Task Section_may_serve_another_purpose(int warnings, params string[] settings) => Assert.Equal(
        warnings, await CountWarningsAsync(await StartAsync("WithFlood", Unread, settings), UnreadWarning));

    [Theory]
    [InlineData("WithFloodPubSub"), InlineData("WithClusteredFlood")]
    public async Task Node_with_the_TLS_settings_of_Akka_starts_despite_an_unread_section(string registration)
    {
        var system = await StartAsync(registration, Unread, Tls, WriteAkkaTls());
        Assert.Equal(1, await CountWarningsAsync(system, UnreadWarning));
    }

    [Theory]
    [InlineData("WithFloodPubSub"), InlineData("WithFlood")]
    public async Task Node_with_the_TLS_settings_of_Akka_starts_on_DotNetty_despite_appended_TLS(string registration)
    {
        var hocon = $"{WriteAkkaTls()}\nakka.remote.dot-netty.tcp.flood.sockets = off";
        var system = await StartAsync(registration, "Append after", Tls, hocon);
        Assert.Equal(1, await CountWarningsAsync(system, "Only Akka's TLS settings apply"));
        foreach (var source in new[] { "Append before", "Prepend after" })
            await Assert.ThrowsAsync<FloodConfigurationException>(() => StartAsync(registration, source, Tls, hocon));
    }

    [Fact]
    public void Defaults_that_override_TLS_fail_the_start()
    {
        using var system = ActorSystem.Create("table", FloodExtension.DefaultConfig()
            .WithFallback(FloodRemoting.Config())
            .WithFallback($"akka.actor.provider = remote\n{Common}\n{HoconOf(Tls)}"));
        Assert.Contains("DefaultConfig()", Assert.Throws<FloodConfigurationException>(() => Flood.Get(system)).Message);
    }

    [Theory]
    [InlineData("Flood:"), InlineData("Flood:Instances:prices:")]
    public async Task Unread_TLS_beside_the_section_of_the_node_fails_the_start(string prefix)
    {
        var builder = TestHostBuilder.Create();
        builder.Configuration.AddCommandLine(["Flood:Node:Capacity=77", .. Tls.Select(setting => prefix + setting)]);
        builder.Services.AddFloodNode(builder.Configuration.GetSection("Flood:Node"));
        _hosts.Add(builder.Build());
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => _hosts[0].StartAsync());
        Assert.StartsWith($"{prefix}Tls is set", error.Message);
    }

    [Theory]
    [InlineData("AddFloodNode"), InlineData("WithFlood"), InlineData("a named flood")]
    public async Task Unread_TLS_is_a_warning_only_if_the_node_was_given_another_section(string reader)
    {
        var builder = TestHostBuilder.Create(_log);
        builder.Configuration.AddCommandLine(["FloodLocal:Capacity=7", .. Tls.Select(setting => $"Flood:{setting}")]);
        var local = builder.Configuration.GetSection("FloodLocal");
        if (reader == "AddFloodNode") builder.Services.AddFloodNode(local);
        else builder.Services.AddAkka("table", Register);
        _hosts.Add(builder.Build());

        if (reader == "a named flood")
        {
            await Assert.ThrowsAsync<FloodConfigurationException>(() => _hosts[0].StartAsync());
            return;
        }
        await _hosts[0].StartAsync();
        var system = _hosts[0].Services.GetRequiredService<ActorSystem>();
        Assert.Equal((7, 1), (Flood.Get(system).Settings.Capacity, await CountWarningsAsync(system, "Flood:Tls")));

        void Register(AkkaConfigurationBuilder akka) => akka.ConfigureLoggers(log => log.AddLoggerFactory())
            .AddHocon($"akka.actor.provider = remote\n{Common}", HoconAddMode.Prepend)
            .WithFlood<TestHostHelpers.PricesKey>(flood => (flood.Name, flood.Configuration) = ("prices", local))
            .WithFlood(flood => flood.Configuration = reader == "WithFlood" ? local : null);
    }

    [Fact]
    public async Task Misspelled_extension_is_reported()
    {
        await StartAsync("WithFlood", Section, [], "akka.extensions = [Misspelled]");
        await _log.ExpectAsync("[Misspelled]");
    }

    [Theory]
    [InlineData(Section), InlineData("Append after")]
    public async Task Empty_TLS_values_cause_one_warning(string source)
    {
        var system = await StartAsync("WithFlood", source, ["Tls:Certificate=", "Tls:Key=", "Tls:Authority="]);
        Assert.Equal(1, await CountWarningsAsync(system, "TLS is off"));
    }

    [Fact]
    public async Task Empty_value_that_erases_appended_HOCON_is_reported()
    {
        var system = await StartAsync("WithFlood", Section, ["Label="], "flood.label = production");
        Assert.Equal(1, await CountWarningsAsync(system, "erases the HOCON setting flood.label"));
    }

    [Fact]
    public async Task Cluster_seeds_without_TLS_fail_the_start()
    {
        var error = await Assert.ThrowsAsync<FloodConfigurationException>(() => StartAsync(
            "WithClusteredFlood", Section, Tls,
            $"akka.cluster.seed-nodes = [\"akka.tcp://table@127.0.0.1:{FreePort.Next()}\"]"));
        Assert.Contains("akka.ssl.tcp://", error.Message);
    }

    [Fact]
    public async Task Cluster_seeds_in_both_schemes_only_cause_a_warning()
    {
        var seed = $"table@127.0.0.1:{FreePort.Next()}";
        var system = await StartAsync(
            "WithClusteredFlood", Section, Tls,
            $"akka.cluster.seed-nodes = [\"akka.ssl.tcp://{seed}\", \"akka.tcp://{seed}\"]");
        Assert.Equal(1, await CountWarningsAsync(system, "cannot be joined"));
    }

    [Fact]
    public async Task Defaults_can_be_read_before_a_flood_starts()
    {
        var services = new ServiceCollection().AddAkka("table", akka => akka.WithDiscoveredFlood());
        await using var provider = services.BuildServiceProvider();
        var config = provider.GetRequiredService<ActorSystem>().Settings.Config;
        Assert.True(config.HasPath("flood.capacity") && config.HasPath("flood.discovery.interval"));
    }

    [Fact]
    public async Task Extension_that_is_added_before_the_flood_can_read_the_defaults()
    {
        var services = new ServiceCollection()
            .AddAkka("table", akka => akka.WithExtension<CapacityReader>().WithFlood());
        await using var provider = services.BuildServiceProvider();
        Assert.Equal(100, provider.GetRequiredService<ActorSystem>().GetExtension<CapacityReader>().Capacity);
    }

    [Fact]
    public async Task Appended_executor_applies()
    {
        var system = await StartAsync("WithFlood", "Append after", ["Dispatcher:Executor=thread-pool-executor"]);
        var config = system.Dispatchers.Lookup("flood.dispatcher").Configurator.Config;
        Assert.Equal("thread-pool-executor", config.GetString("executor"));
    }

    [Fact]
    public async Task Akka_may_use_the_dispatcher_of_the_flood()
    {
        var system = await StartAsync("WithFlood", Section, Tls, "akka.remote.use-dispatcher = flood.dispatcher");
        await AssertRequiresCertificateAsync(system);
        await Flood.Get(system).StatsAsync();
        var dispatcher = system.Dispatchers.Lookup("flood.dispatcher").Configurator.Config;
        Assert.Contains("HandOver", dispatcher.GetString("executor"));
    }

    [Theory]
    [InlineData("akka.remote.retry-gate-closed-for = 3s", 1)]
    [InlineData("akka.remote.retry-gate-closed-for = 250ms", 0), InlineData("flood.capacity = 7", 0)]
    [InlineData("akka.coordinated-shutdown.run-by-clr-shutdown-hook = false", 0)]
    [InlineData("akka.coordinated-shutdown.run-by-clr-shutdown-hook = true", 1)]
    public async Task Appended_setting_that_cannot_apply_gets_one_warning(string hocon, int warnings)
    {
        var system = await StartAsync("WithFlood", Section, Tls, hocon);
        Assert.Equal(warnings, await CountWarningsAsync(system, "HoconAddMode.Prepend"));
    }

    [Fact]
    public async Task Appended_dispatcher_setting_is_merged_with_its_defaults()
    {
        var system = await StartAsync("WithFlood", "Append after", ["Dispatcher:Throughput=7"]);
        var config = system.Dispatchers.Lookup("flood.dispatcher").Configurator.Config;
        Assert.Equal(7, config.GetInt("throughput"));
        Assert.Contains("HandOver", config.GetString("executor"));
    }

    private static bool IsMediatorAlone(string registration) =>
        registration is "WithFloodPubSub" or "WithFloodPubSub, another role";

    private static AkkaConfigurationBuilder Clustered(AkkaConfigurationBuilder akka, IConfiguration? section) =>
        section is null ? akka.WithClusteredFlood() : akka.WithClusteredFlood(section);

    private static string HoconOf(string[] settings) => string.Concat(settings.Select(setting => setting.Split('='))
        .Select(parts => $"flood.{parts[0].Replace(':', '.').ToLowerInvariant()} = \"{parts[1]}\"\n"));

    /// <summary>Connects without a certificate. The node must present its own, and then refuse the client.</summary>
    private static async Task AssertRequiresCertificateAsync(ActorSystem system)
    {
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", system.OwnAddress().Port!.Value);
        string? presented = null;
        await using var tls = new SslStream(
            client.GetStream(), false, (_, certificate, _, _) => (presented = certificate?.Subject) is not null);
        var hello = Remoting.AkkaPdu.Handshake(new Address("ssl.tcp", Remoting.HandshakeProbe.SystemName, "a", 1), 1);
        var refusal = await Record.ExceptionAsync(async () =>
        {
            await tls.AuthenticateAsClientAsync("node");
            await tls.WriteAsync((byte[])[.. BitConverter.GetBytes(hello.Length), .. hello]);
            await tls.ReadExactlyAsync(new byte[1]);
        }).WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal("CN=node", presented);
        Assert.True(refusal is IOException or AuthenticationException, $"{refusal}");
    }

    /// <summary>Writes a PFX file, and returns Akka's settings for it.</summary>
    private string WriteAkkaTls()
    {
        File.WriteAllBytes($"{_folder}/node.pfx", _authority.Issue("node").Export(X509ContentType.Pfx, "sesame"));
        return $$"""
            akka.remote.dot-netty.tcp.enable-ssl = on
            akka.remote.dot-netty.tcp.ssl.certificate { path = "{{_folder}}/node.pfx", password = sesame }
            """;
    }

    private async Task<int> CountWarningsAsync(ActorSystem system, string text)
    {
        var last = $"{Guid.NewGuid()}";
        system.Log.Warning(last);
        await _log.ExpectAsync(last);
        return _log.Warnings.Count(line => line.Contains(text, StringComparison.Ordinal));
    }

    private async Task<ActorSystem> StartAsync(string registration, string source, string[] settings, string more = "")
    {
        var builder = TestHostBuilder.Create(_log);
        if (source is Section or Unread)
            builder.Configuration.AddCommandLine([.. settings.Select(setting => $"Flood:{setting}")]);
        var section = source == Section ? builder.Configuration.GetSection("Flood") : null;
        if (registration == "AddFloodNode")
        {
            builder.Services.AddFloodNode(
                section ?? builder.Configuration.GetSection("Node"), configureAkka: akka => AddHocon(akka, "after"));
        }
        else
        {
            builder.Services.Configure<FloodHostingOptions>(flood => flood.Configuration = section)
                .Configure<ClusteredFloodHostingOptions>(flood => flood.Configuration = section)
                .Configure<DiscoveredFloodHostingOptions>(flood => flood.Configuration = section)
                .AddAkka("table", Register);
            if (!IsMediatorAlone(registration)) builder.Services.AddFlood();
        }
        var host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync();
        return host.Services.GetRequiredService<ActorSystem>();

        void Register(AkkaConfigurationBuilder akka, IServiceProvider services)
        {
            var provider = registration.Contains("Clustered") || IsMediatorAlone(registration) ? "cluster" : "remote";
            akka.AddHocon($"{Common}\nakka.actor.provider = {provider}", HoconAddMode.Prepend)
                .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory());
            AddHocon(akka, "before");
            s_registrations[registration](akka, services, section);
            AddHocon(akka, "after");
            if (more.Length > 0) akka.AddHocon(more, HoconAddMode.Append);
        }

        void AddHocon(AkkaConfigurationBuilder akka, string position)
        {
            if (source.Split(' ') is [var mode, var when] && when == position)
                akka.AddHocon(HoconOf(settings), Enum.Parse<HoconAddMode>(mode));
        }
    }

    public sealed class CapacityReader : ExtensionIdProvider<CapacityReader>, IExtension
    {
        public int Capacity { get; private init; }

        public override CapacityReader CreateExtension(ExtendedActorSystem system) =>
            new() { Capacity = system.Settings.Config.GetInt("flood.capacity") };
    }
}
