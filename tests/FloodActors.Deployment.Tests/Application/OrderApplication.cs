using System.Globalization;
using System.Text.Json;
using Akka.Hosting;
using Akka.Remote.Hosting;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Deployments;

/// <summary>
/// The application under test. It uses only the documented API, and default settings except for those that the
/// deployment draws. Each input line requests a batch of orders, followed by a burst of that many megabytes on another
/// topic. The end of the input stops the host.
/// </summary>
internal static class OrderApplication
{
    private const string Loopback = "127.0.0.1", BurstTopic = "images";

    /// <summary>More orders than <c>capacity</c>, so that a node which misses them depends on catch-up.</summary>
    private const int BatchSize = 150;

    public static async Task Main(string[] args)
    {
        var identity = JsonSerializer.Deserialize<NodeIdentity>(args[0])!;
        var deployment = Scenario.Draw(identity.Seed).Deployment;
        var handlers = identity.Node == Deployment.JobNode ? null : new OrderHandlers(deployment, identity.Node);

        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.SetMinimumLevel(LogLevel.Warning).AddSimpleConsole(console => console.SingleLine = true);
        builder.Configuration.AddInMemoryCollection();
        var services = builder.Services.AddSingleton(identity).AddSingleton(deployment);
        AddNode(services, builder.Configuration.GetSection("Flood"), deployment, identity);
        if (deployment.Tracing) services.AddOpenTelemetry().WithTracing(traces => traces.AddFloodInstrumentation());
        services.AddHostedService<NodeStartReporter>();
        if (deployment.SlowService == SlowServicePosition.BeforeHandler) services.AddHostedService<SlowService>();
        handlers?.Register(services);
        if (deployment.SlowService == SlowServicePosition.AfterHandler) services.AddHostedService<SlowService>();
        services.AddHostedService<TrafficService>();

        using var host = builder.Build();
        if (handlers is not null) await handlers.SubscribeAsync(host.Services);
        await host.StartAsync();
        var flood = host.Services.GetRequiredService<Flood>();
        var publisher = new OrderPublisher(identity, "batch");
        await (handlers is null ? publisher.PublishAsync(flood, BatchSize) : ServeAsync(flood, publisher));
        await host.StopAsync();
    }

    private static void AddNode(
        IServiceCollection services, IConfiguration section, Deployment deployment, NodeIdentity identity)
    {
        var (node, publicPort) = (identity.Node, identity.PublicPorts[identity.Node]);
        var dialled = deployment.DialledBy(node).Select(other => $"{Loopback}:{identity.PublicPorts[other]}").ToList();
        section["NodeName"] = $"node{node}";
        if (deployment.Ids == IdMode.Sequence) section["MessageId"] = "sequence";
        if (deployment.HasStore(node)) section["Store:Path"] = Path.GetFullPath($"node{node}.db");
        // Peers then forget a node within every outage, as they do by default after two minutes.
        if (deployment.ShortPeerGrace) section["PeerGrace"] = "1s";
        if (deployment.TopicRule) section["Topics:0"] = $"{BurstTopic}: capacity = 10";
        if (deployment.Host != HostKind.Cluster && dialled.Count > 0)
            section[deployment.Topology == Topology.Seeds ? "Seeds" : "Peers"] = string.Join(',', dialled);

        if (deployment.Host == HostKind.AddFloodNode)
        {
            (section["Port"], section["PublicPort"]) = ($"{identity.Port}", $"{publicPort}");
            services.AddFloodNode(section);
            return;
        }

        // Only the first process may found the cluster.
        if (identity is { Node: 0, Run: 1 }) dialled = [$"{Loopback}:{publicPort}"];
        string[] seedNodes = [.. dialled.Select(address => $"akka.tcp://shop@{address}")];
        services.AddAkka("shop", akka =>
        {
            akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory());
            akka.WithRemoting(Loopback, identity.Port, Loopback, publicPort);
            if (deployment.Host == HostKind.AkkaHosting) akka.WithFlood(section);
            else akka.WithClusteredFlood(section).WithClusterWorkload(identity, seedNodes);
        });
        services.AddFlood();
    }

    private static async Task ServeAsync(Flood flood, OrderPublisher publisher)
    {
        // A node that dials nobody counts as caught up at once, but its only peer must not restart before they link.
        await flood.WhenConnectedAsync(1);
        await flood.WhenCaughtUpAsync();
        Report.Ready();
        var (images, image) = (flood.Topic<string>(BurstTopic), new string('x', 100_000));
        while (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } megabytes)
        {
            await publisher.PublishAsync(flood, BatchSize);
            var count = int.Parse(megabytes, CultureInfo.InvariantCulture) * 1_000_000 / image.Length;
            for (var index = 0; index < count; index++) await images.PublishAsync(image);
            Report.BurstCompleted();
        }
    }

    /// <summary>Reports the start of the node, at which a handler class takes its position.</summary>
    private sealed class NodeStartReporter : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            Report.Subscribed();
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
