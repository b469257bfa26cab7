using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Deployments;

/// <summary>
/// A service in a container, with a subscriber and a map. With a store, it also has a consumer group and a singleton.
/// All its settings come from the environment. It publishes while it is ready, as if a load balancer sent it requests.
/// </summary>
internal static class ReplicaApplication
{
    /// <summary>The topic to which each replica writes its name as a key when it becomes ready.</summary>
    public const string ReplicasTopic = "replicas";

    public static IEnumerable<Subscriber> SubscribersOf(bool hasStore) =>
        FlowsOf(hasStore).Select(flow => new Subscriber(flow.Name, flow.Topic, flow.Form, flow.Start));

    public static async Task RunAsync(HostApplicationBuilder builder, string name)
    {
        builder.Configuration.AddEnvironmentVariables();
        var section = builder.Configuration.GetSection("Flood");
        var hasStore = section["Store:Path"] is not null;
        var receivers = SubscribersOf(hasStore)
            .Select(one => new Receiver(one) { IsGated = one.Form.Consumption == Consumption.Group }).ToList();
        builder.Logging.AddFilter(typeof(HealthCheckService).Namespace, LogLevel.None);
        var services = builder.Services.AddSingleton(receivers);
        if (builder.Configuration[ActorTraffic.HostVariable] is { } own) ActorTraffic.AddTo(services, section, own);
        else services.AddFloodNode(section);
        services.AddHealthChecks();
        services.AddHostedService<NodeStartReporter>();
        foreach (var receiver in receivers) ((Registered)receiver.Subscriber.Form).Register(services, receiver);
        if (hasStore) services.AddHostedService<SingletonService>();

        using var host = builder.Build();
        await host.StartAsync();
        await ServeAsync(host.Services, name, FlowsOf(hasStore));
        foreach (var receiver in receivers.Where(one => one.IsGated && JobGate.IsClosed)) receiver.NotifyStopping();
        await host.StopAsync();
    }

    private static Flow[] FlowsOf(bool hasStore) =>
        hasStore ? [.. FlowsOf(false), FlowOf("jobs", Consumption.Group)] : [FlowOf("news", Consumption.Plain)];

    private static Flow FlowOf(string name, Consumption consumption) => new(
        name, SendingForm.PublishWithHeaders, ReceivingForms.Of(HandlerKind.Class, consumption), StartTime.InService,
        Neighbour.None);

    /// <summary>Probes readiness and publishes, until SIGTERM or the end of the checker's process.</summary>
    private static async Task ServeAsync(IServiceProvider services, string name, Flow[] flows)
    {
        var (flood, health) = (services.GetRequiredService<Flood>(), services.GetRequiredService<HealthCheckService>());
        var stopping = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        var publishers = flows.Select(flow => new OrderPublisher(name, flow.Name, flow)).ToList();
        var durablePublishers = flows
            .Select(flow => new OrderPublisher(name, flow.Name, flow with { Sender = SendingForm.OnDisk })).ToList();
        var (endOfInput, wasReady) = (Program.ReadLineAsync(), (bool?)null);
        var clock = new TrafficClock();
        for (var turn = 0; !stopping.IsCancellationRequested && !endOfInput.IsCompleted; turn++)
        {
            var probe = (await health.CheckHealthAsync(check => check.Name == "flood-ready")).Entries.Single().Value;
            Report.Health(probe.Description);
            var isReady = probe.Status == HealthStatus.Healthy;
            if (isReady && wasReady != true) await AnnounceAsync(flood.Topic<string>(ReplicasTopic), name);
            if (!isReady && wasReady != false) Report.Unready(probe.Description);
            wasReady = isReady;
            var publisher = (JobGate.IsClosed ? durablePublishers : publishers)[turn % flows.Length];
            if (isReady) await publisher.PublishAsync(flood);
            await clock.TickAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        Report.Unready("Stopping");
    }

    private static async Task AnnounceAsync(FloodTopic<string> replicas, string name)
    {
        // MapAsync would wait for the initial sync, and so hide a readiness check that does not.
        Report.Keys((await replicas.KeyedMessagesAsync()).Select(entry => entry.Key!));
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
