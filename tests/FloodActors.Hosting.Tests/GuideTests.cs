using System.Net;
using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

// Outside the library's namespaces, because the guides' code must compile in an application's namespace.
namespace Guides;

/// <summary>
/// Checks the behaviour that docs/guides/hosting.md describes. FloodActors.Docs.Tests runs the code blocks of the page.
/// </summary>
public sealed class GuideTests
{
    private const string Quiet =
        """
        akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        """;

    [Fact]
    public async Task Validator_and_callbacks_are_configured_in_code()
    {
        string[] args = ["--Flood:Capacity=7"];
        var builder = Host.CreateApplicationBuilder(args);
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("flood", akka => akka.WithFlood(builder.Configuration.GetSection("Flood"), flood =>
        {
            flood.Configure = settings => settings with { Validator = new PricesOnlyValidator() }; // comes last
            flood.Callbacks = new FloodCallbacks { OnConnect = peer => Console.WriteLine($"linked with {peer}") };
            flood.ReadyPeers = 2; // for the health check
        }));
        builder.Services.AddFlood();
        using var host = builder.Build();
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        Assert.Equal(7, flood.Settings.Capacity);
        Assert.IsType<Rejected>(await flood.AppendAsync("no price"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Options_pattern_can_change_hosting_options_and_read_settings()
    {
        var builder = Host.CreateApplicationBuilder(["--Flood:Capacity=7", "--Flood:Topics:0=orders: may-repeat"]);
        builder.Logging.ClearProviders();
        builder.Services.AddOptions<FloodHostingOptions>().Configure<IConfiguration>(
            (flood, configuration) => flood.Configuration = configuration.GetSection("Flood"));
        builder.Services.AddAkka("flood", (akka, provider) => akka.WithFlood(provider));
        builder.Services.AddFlood();
        // Override the options, as an application's integration test would.
        builder.Services.PostConfigure<FloodHostingOptions>(
            flood => flood.Configure = settings => settings with { NodeName = "tested" });
        using var host = builder.Build();
        await host.StartAsync();

        var settings = host.Services.GetRequiredService<IOptions<FloodSettings>>().Value;
        Assert.Same(host.Services.GetRequiredService<Flood>().Settings, settings);
        Assert.Equal((7, "tested"), (settings.Capacity, settings.NodeName));
        Assert.Equal(["orders: may-repeat"], settings.Topics);
        await host.StopAsync();
    }

    [Fact]
    public async Task Actor_can_subscribe_itself_to_the_flood()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("flood", akka => WithReader(akka.WithFlood()));
        builder.Services.AddFlood();
        using var host = builder.Build();
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        Assert.NotNull(await host.Services.GetRequiredService<IRequiredActor<PriceReader>>().GetAsync());

        var store = new InMemoryTextStore();
        await flood.SubscribeAsync<string>("prices", async price => await store.Save(price.Value));
        await host.StopAsync();
    }

    private static void WithReader(AkkaConfigurationBuilder akka)
    {
        akka.WithActors((system, registry, resolver) =>
            registry.Register<PriceReader>(system.ActorOf(resolver.Props<PriceReader>(), "prices")));
    }

    [Fact]
    public async Task Node_advertises_its_public_hostname()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("flood", akka =>
            akka.WithRemoting("0.0.0.0", 0, publicHostname: "node-1").WithFlood());
        using var host = builder.Build();
        await host.StartAsync();
        var system = (ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>();
        Assert.Equal("node-1", system.Provider.DefaultAddress.Host);
        await host.StopAsync();
    }

    [Fact]
    public async Task Service_registered_after_Akka_can_append_during_shutdown_and_the_peer_receives_it()
    {
        using var other = ActorSystem.Create("flood", Quiet);
        var text = new TaskCompletionSource<string>();
        var peer = Flood.Start(
            other, new FloodCallbacks { OnMessage = message => text.TrySetResult(message.AsText()) });
        using var host = Start(services => services.AddHostedService<PriceLoggingService>(),
            $"127.0.0.1:{((ExtendedActorSystem)other).Provider.DefaultAddress.Port}");
        await host.StartAsync();
        await peer.WhenConnectedAsync().WaitAsync(TimeSpan.FromMinutes(2));
        await host.StopAsync();
        Assert.Equal("closing time", await text.Task.WaitAsync(TimeSpan.FromMinutes(2)));
        await other.Terminate();
    }

    [Fact]
    public async Task Service_reads_keyed_values_after_the_initial_sync()
    {
        using var other = ActorSystem.Create("flood", Quiet);
        var peer = Flood.Start(other);
        await peer.Topic<int>("settings").AppendAsync(7, key: "limit");
        using var host = Start(services => services.AddSingleton<SettingsLoaderService>().AddHostedService(provider =>
            provider.GetRequiredService<SettingsLoaderService>()),
            $"127.0.0.1:{((ExtendedActorSystem)other).Provider.DefaultAddress.Port}");
        await host.StartAsync();
        var configured = host.Services.GetRequiredService<SettingsLoaderService>();
        await configured.ExecuteTask!.WaitAsync(TimeSpan.FromMinutes(2));
        Assert.Equal(("limit", "7"), Assert.Single(configured.Applied));
        await host.StopAsync();
        await other.Terminate();
    }

    [Fact]
    public async Task Service_registered_before_Akka_has_its_appends_rejected_during_shutdown()
    {
        var early = new AppendOnStopService();
        using var host = Start(_ => { }, peer: null, first: services => services.AddHostedService(provider =>
        {
            early.Provider = provider;
            return early;
        }));
        await host.StartAsync();
        await host.StopAsync();
        Assert.IsType<Rejected>(early.Answer);
    }

    [Fact]
    public async Task Named_flood_inherits_the_settings_of_the_default_flood()
    {
        var builder = Host.CreateApplicationBuilder(
            ["--Flood:Capacity=7", "--Flood:MaxPeers=5", "--Prices:MaxPeers=6"]);
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("flood", akka => akka
            .WithFlood(builder.Configuration.GetSection("Flood"))
            .WithFlood<PricesKey>(flood =>
            {
                flood.Name = "prices";
                flood.Configuration = builder.Configuration.GetSection("Prices");
            }));
        builder.Services.AddFlood().AddFlood("prices");
        using var host = builder.Build();
        await host.StartAsync();
        var prices = host.Services.GetRequiredKeyedService<Flood>("prices").Settings;
        Assert.Equal((7, 6), (prices.Capacity, prices.MaxPeers));
        await host.StopAsync();
    }

    [Fact]
    public async Task Health_endpoints_report_an_isolated_node_as_live_but_not_ready()
    {
        var builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("flood", (akka, _) => akka.AddHocon(Quiet, HoconAddMode.Prepend).WithFlood());
        builder.Services.AddHealthChecks();
        var app = builder.Build();
        app.MapHealthChecks("/live", new HealthCheckOptions { Predicate = check => check.Tags.Contains("live") });
        app.MapHealthChecks("/ready", new HealthCheckOptions
        {
            Predicate = check => check.Tags.Contains("ready"),
            ResultStatusCodes = { [HealthStatus.Degraded] = StatusCodes.Status503ServiceUnavailable }, // by default 200
        });
        await app.StartAsync();
        using var client = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        // The check reports a node as unhealthy if it does not answer within 3 s, which a stalled machine can cause.
        await Eventually.HoldsAsync(
            async () => (await client.GetAsync(new Uri("/live", UriKind.Relative))).StatusCode == HttpStatusCode.OK,
            "the node is live");
        Assert.Equal(
            HttpStatusCode.ServiceUnavailable, (await client.GetAsync(new Uri("/ready", UriKind.Relative))).StatusCode);
        await app.StopAsync();
        await app.DisposeAsync();
    }

    /// <summary>The order matters because hosted services stop in reverse order of registration.</summary>
    [Fact]
    public void Web_server_starts_after_the_actor_system_if_it_is_configured_after_it()
    {
        static void AddAkka(IServiceCollection services) => services.AddAkka("flood", akka => akka.WithFlood());

        var web = WebApplication.CreateSlimBuilder();
        AddAkka(web.Services);
        Assert.Equal(["AkkaHostedService", "GenericWebHostService"], Order(web.Build()));

        Assert.Equal(["AkkaHostedService", "GenericWebHostService"], Order(
            Host.CreateDefaultBuilder().ConfigureServices(AddAkka).ConfigureWebHostDefaults(Configure).Build()));
        Assert.Equal(["GenericWebHostService", "AkkaHostedService"], Order(
            Host.CreateDefaultBuilder().ConfigureWebHostDefaults(Configure).ConfigureServices(AddAkka).Build()));

        static void Configure(IWebHostBuilder builder) => builder.Configure(_ => { });
        static IEnumerable<string> Order(IHost host) => host.Services.GetServices<IHostedService>()
            .Select(service => service.GetType().Name)
            .Where(name => name is "AkkaHostedService" or "GenericWebHostService");
    }

    [Fact]
    public void Metrics_and_traces_are_registered()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddOpenTelemetry()
            .WithMetrics(metrics => metrics.AddFloodInstrumentation())
            .WithTracing(traces => traces.AddFloodInstrumentation());
        Assert.NotNull(builder.Services.BuildServiceProvider().GetService<OpenTelemetry.Metrics.MeterProvider>());
    }

    private static IHost Start(Action<IServiceCollection> last, string? peer, Action<IServiceCollection>? first = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddLogging(logging => logging.SetMinimumLevel(LogLevel.None));
        first?.Invoke(builder.Services);
        builder.Services.AddAkka("flood", akka => akka.AddHocon(Quiet, HoconAddMode.Prepend)
            .WithFlood(flood => flood.Configure = settings => peer is null ? settings
                : settings with { Peers = [peer] }));
        builder.Services.AddFlood();
        last(builder.Services);
        return builder.Build();
    }

    private sealed class PricesKey;

    private sealed class AppendOnStopService : IHostedService
    {
        public IServiceProvider? Provider { get; set; }

        public AppendResult? Answer { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken) =>
            Answer = await Provider!.GetRequiredService<Flood>().AppendAsync("too late");
    }
}
