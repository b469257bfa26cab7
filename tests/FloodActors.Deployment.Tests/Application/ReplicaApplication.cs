using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Deployments;

/// <summary>
/// A service in a container, with a subscriber, a consumer group, a singleton and a map. All its settings come from
/// the environment. It publishes while it is ready, as if a load balancer sent it requests.
/// </summary>
internal static class ReplicaApplication
{
    private static readonly Flow[] s_flows = [FlowOf("news", Consumption.Plain), FlowOf("jobs", Consumption.Group)];

    public static IEnumerable<Subscriber> Subscribers =>
        s_flows.Select(flow => new Subscriber(flow.Name, flow.Topic, flow.Form, flow.Start));

    public static async Task RunAsync(HostApplicationBuilder builder, string name)
    {
        var receivers = Subscribers.Select(subscriber => new Receiver(subscriber)).ToList();
        builder.Configuration.AddEnvironmentVariables();
        builder.Logging.AddFilter(typeof(HealthCheckService).Namespace, LogLevel.None);
        var services = builder.Services.AddSingleton(receivers);
        services.AddFloodNode(builder.Configuration.GetSection("Flood")).AddHealthChecks();
        services.AddHostedService<NodeStartReporter>();
        foreach (var receiver in receivers) ((Registered)receiver.Subscriber.Form).Register(services, receiver);
        services.AddHostedService<SingletonService>();

        using var host = builder.Build();
        await host.StartAsync();
        await ServeAsync(host.Services, name);
        await host.StopAsync();
    }

    private static Flow FlowOf(string name, Consumption consumption) => new(
        name, SendingForm.PublishWithHeaders, ReceivingForms.Of(HandlerKind.Class, consumption), StartTime.InService,
        Neighbour.None);

    /// <summary>Probes readiness and publishes, until SIGTERM or the end of the checker's process.</summary>
    private static async Task ServeAsync(IServiceProvider services, string name)
    {
        var (flood, health) = (services.GetRequiredService<Flood>(), services.GetRequiredService<HealthCheckService>());
        var stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        var publishers = s_flows.Select(flow => new OrderPublisher(name, flow.Name, flow)).ToList();
        var (endOfInput, wasReady) = (Program.ReadLineAsync(), (bool?)null);
        var clock = new TrafficClock();
        for (var turn = 0; !stopping.IsCancellationRequested && !endOfInput.IsCompleted; turn++)
        {
            var probe = (await health.CheckHealthAsync(check => check.Name == "flood-ready")).Entries.Single().Value;
            var isReady = probe.Status == HealthStatus.Healthy;
            if (isReady && wasReady != true) await AnnounceAsync(flood.Topic<string>("replicas"), name);
            if (!isReady && wasReady != false) Report.Unready(probe.Description);
            wasReady = isReady;
            if (isReady) await publishers[turn % publishers.Count].PublishAsync(flood);
            await clock.TickAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        Report.Unready("Stopping");
    }

    private static async Task AnnounceAsync(FloodTopic<string> replicas, string name)
    {
        // MapAsync would wait for the initial sync, and so hide a readiness check that does not.
        Report.Keys((await replicas.LatestAsync()).Select(entry => entry.Key!));
        await replicas.AppendAsync(name, key: name).OrThrow();
        Report.Ready();
    }

    private sealed class SingletonService(Flood flood) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using var singleton = await flood.RunSingletonAsync("poller", RunAsync, options: null, stoppingToken);
            await Task.Delay(Timeout.Infinite, stoppingToken);
        }

        private static async Task RunAsync(SingletonContext run)
        {
            Report.Singleton(isRunning: true);
            await Task.Delay(Timeout.Infinite, run.Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Report.Singleton(isRunning: false);
        }
    }
}
