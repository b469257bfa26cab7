using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Tests;

/// <summary>Helpers that build, start and query hosted applications with floods.</summary>
internal static class TestHostHelpers
{
    public const string Remote =
        """
        akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        """;

    public const string Clustered =
        """
        akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = cluster }
        akka.cluster { gossip-interval = 100ms, leader-actions-interval = 100ms }
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        """;

    /// <summary>Long timeouts keep links up when the test machine stalls.</summary>
    private const string LongTimeouts = "flood { peer-timeout = 2 m, leave-timeout = 2 m }";

    public static IConfiguration Configuration(params (string Key, string Value)[] values) =>
        new ConfigurationBuilder()
            .AddInMemoryCollection(values.Select(v => KeyValuePair.Create(v.Key, (string?)v.Value))).Build();

    public static IHost Build(string hocon, Action<AkkaConfigurationBuilder> configure,
        Action<IServiceCollection>? more = null)
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddLogging(logging => logging.SetMinimumLevel(LogLevel.None));
        builder.Services.AddHostedService<FloodHolderService>()
            .AddSingleton(p => p.GetServices<IHostedService>().OfType<FloodHolderService>().Single());
        builder.Services.AddAkka("hosted", akka => configure(
            akka.AddHocon(hocon, HoconAddMode.Prepend).AddHocon(LongTimeouts, HoconAddMode.Append)));
        builder.Services.AddFlood().AddFlood("prices").AddHealthChecks();
        more?.Invoke(builder.Services);
        return builder.Build();
    }

    public static async Task<IHost> Start(string hocon, Action<AkkaConfigurationBuilder> configure,
        Action<IServiceCollection>? more = null)
    {
        var host = Build(hocon, configure, more);
        await host.StartAsync();
        return host;
    }

    public static string AddressOf(IHost host) => host.Services.GetRequiredService<ActorSystem>().HostAndPort();

    /// <summary>Waits until the node is ready. A linked node is ready once its initial sync is complete.</summary>
    public static Task WaitUntilReady(IHost host) => Eventually.HoldsAsync(
        async () => await Health(host) == (HealthStatus.Healthy, HealthStatus.Healthy), "the node is live and ready");

    public static async Task<(HealthStatus Live, HealthStatus Ready)> Health(IHost host)
    {
        var report = await CheckHealth(host);
        return (report.Entries["flood-live"].Status, report.Entries["flood-ready"].Status);
    }

    public static async Task<HealthReport> CheckHealth(IHost host)
    {
        HealthReport report;
        // Retry if the check timed out, which happens when the test machine stalls.
        do report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        while (report.Entries.Values.Any(entry =>
            entry.Description?.Contains("has not answered", StringComparison.Ordinal) == true));
        return report;
    }

    public sealed class PricesKey;

    /// <summary>
    /// A hosted service that gets the flood by constructor injection, before any service has started.
    /// </summary>
    public sealed class FloodHolderService(Flood flood) : BackgroundService
    {
        public Flood Flood { get; } = flood;

        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
