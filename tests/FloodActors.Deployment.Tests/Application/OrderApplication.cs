using System.Globalization;
using Akka.Actor;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>
/// The application under test. It uses only the public API, and default settings except for those that the
/// deployment draws. A number in the input requests a batch of orders, and a burst of that many megabytes on another
/// topic. <see cref="Program.Stop"/> stops the host.
/// </summary>
internal static class OrderApplication
{
    public const string BurstTopic = "images";

    /// <summary>More orders than <c>capacity</c>, so that a node which misses them depends on catch-up.</summary>
    private const int BatchSize = 150;

    /// <summary>The orders that each flow gets just before the application stops.</summary>
    private const int BacklogSize = 30;

    public static async Task RunAsync(HostApplicationBuilder builder, NodeIdentity identity)
    {
        var scenario = Scenario.Draw(identity.Seed);
        var (deployment, workload) = (scenario.Deployment, scenario.Workload);
        var receivers = workload.SubscribersOf(deployment, identity.Node).Select(one => new Receiver(one)).ToList();

        builder.Configuration.AddInMemoryCollection();
        var services = builder.Services;
        services.AddSingleton(identity).AddSingleton(deployment).AddSingleton(workload).AddSingleton(receivers);
        builder.AddNode(scenario, identity, receivers);
        if (deployment.Tracing) services.AddOpenTelemetry().WithTracing(traces => traces.AddFloodInstrumentation());
        services.AddHostedService<NodeStartReporter>();
        if (workload.Warmup) services.AddHostedService<Warmup>();
        if (deployment.SlowService == SlowServicePosition.BeforeHandler) services.AddHostedService<SlowService>();
        foreach (var receiver in receivers) (receiver.Subscriber.Form as Registered)?.Register(services, receiver);
        services.AddHostedService<SubscriptionService>();
        if (deployment.SlowService == SlowServicePosition.AfterHandler) services.AddHostedService<SlowService>();
        services.AddHostedService<TrafficService>();

        using var host = builder.Build();
        foreach (var receiver in receivers.Where(one => one.Subscriber.Start == StartTime.BeforeHost))
            await receiver.SubscribeAsync(Get<Flood>(), Get<ActorSystem>());
        await host.StartAsync();
        var (flood, publisher) = (Get<Flood>(), new OrderPublisher(identity.RunName, "batch"));
        using var gateways = new GatewayTraffic(workload, receivers, identity, host.Services);
        if (receivers.Count == 0) await publisher.PublishAsync(flood, BatchSize);
        else await ServeAsync(flood, publisher, gateways);

        receivers.ForEach(receiver => receiver.NotifyStopping());
        await gateways.StopSendingAsync(BacklogSize);
        await Task.WhenAll(workload.Flows.Select(flow =>
            new OrderPublisher(identity.RunName, "backlog", flow, host.Services).PublishAsync(flood, BacklogSize)));
        Report.Stopping();
        await gateways.CloseAsync();
        await host.StopAsync();
        if (workload.PlainSystem) await Get<ActorSystem>().Terminate();
        await gateways.DrainAsync();

        // A real process would end here, so nothing may continue in a reused one.
        receivers.ForEach(receiver => receiver.NotifyExited());
        if (!flood.Completion.IsCompleted) Report.Violation("The node was still running when the application ended.");

        T Get<T>() where T : notnull => host.Services.GetRequiredService<T>();
    }

    private static async Task ServeAsync(Flood flood, OrderPublisher publisher, GatewayTraffic gateways)
    {
        await gateways.OpenAsync(StartTime.InService);
        // A node that dials nobody counts as caught up at once, but its only peer must not restart before they link.
        await flood.WhenLinkedWithNodeAsync();
        await flood.WhenCaughtUpAsync();
        await gateways.OpenAsync(StartTime.AfterSync);
        await gateways.StartSendingAsync();
        Report.Ready();
        var (images, image) = (flood.Topic<string>(BurstTopic), new string('x', 100_000));
        while (await Program.ReadLineAsync() is { } line and not Program.Stop)
        {
            if (line.Split(' ') is [Program.AwaitLink, var peer])
            {
                await flood.WhenLinkedAsync(id => id.StartsWith(peer, StringComparison.Ordinal));
                Report.Linked(peer);
                continue;
            }
            await publisher.PublishAsync(flood, BatchSize);
            var count = int.Parse(line, CultureInfo.InvariantCulture) * 1_000_000 / image.Length;
            for (var index = 0; index < count; index++) await images.PublishAsync(image);
            Report.BurstCompleted();
        }
    }

    private sealed class Warmup(Flood flood) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => flood.WhenCaughtUpAsync(stoppingToken);
    }
}
