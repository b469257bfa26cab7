using Akka.Hosting;
using Akka.Remote.Hosting;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>Adds a node to the application, hosted and configured as the scenario draws.</summary>
internal static class NodeRegistration
{
    private const string Loopback = "127.0.0.1";

    /// <summary>Saves most of the CPU time of Akka's idle scheduler.</summary>
    private const string SlowTicks = "akka.scheduler.tick-duration = 50ms";

    private const string CustomPhase = """
        akka.coordinated-shutdown.phases {
          save-state.depends-on = [service-requests-done]
          service-stop.depends-on = [save-state]
        }
        """;

    public static void AddNode(
        this HostApplicationBuilder builder, Scenario scenario, NodeIdentity identity, List<Receiver> receivers)
    {
        var (services, deployment) = (builder.Services, scenario.Deployment);
        var (node, publicPort) = (identity.Node, identity.PublicPorts[identity.Node]);
        var dialled = deployment.DialledBy(node).Select(other => $"{Loopback}:{identity.PublicPorts[other]}").ToList();
        var settings = SettingsOf(deployment, identity, dialled);
        // Only the first process may found the cluster.
        if (identity is { Node: 0, Run: 1 }) dialled = [$"{Loopback}:{publicPort}"];
        string[] seedNodes = [.. dialled.Select(address => $"akka.tcp://shop@{address}")];
        var hocon = scenario.Workload.CustomPhase ? $"{SlowTicks}\n{CustomPhase}" : SlowTicks;
        var callbacks = receivers.Find(one => one.Subscriber.Form is StartCallbacks)?.Callbacks;

        if (scenario.Workload.PlainSystem)
        {
            var system = PlainSystem.Create(deployment, identity, settings, seedNodes, hocon);
            services.AddSingleton(system).AddSingleton(PlainSystem.StartFlood(system, callbacks));
            return;
        }

        var section = builder.Configuration.GetSection("Flood");
        foreach (var (key, value) in settings) section[key] = value;
        if (deployment.Host == HostKind.AddFloodNode)
        {
            (section["Port"], section["PublicPort"]) = ($"{identity.Port}", $"{publicPort}");
            services.AddFloodNode(section, Configure);
            return;
        }

        services.AddAkka("shop", akka =>
        {
            akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory());
            akka.AddHocon(hocon, HoconAddMode.Prepend).WithRemoting(Loopback, identity.Port, Loopback, publicPort);
            if (deployment.Host == HostKind.AkkaHosting) akka.WithFlood(section, Configure);
            else akka.WithClusteredFlood(section, Configure).WithClusterWorkload(identity, seedNodes);
            foreach (var receiver in receivers) AddConsumerActor(akka, receiver);
        });
        services.AddFlood();

        void Configure(FloodHostingOptions options) => options.Callbacks = callbacks;
    }

    private static Dictionary<string, string> SettingsOf(
        Deployment deployment, NodeIdentity identity, List<string> dialled)
    {
        var node = identity.Node;
        var settings = new Dictionary<string, string> { ["node-name"] = $"node{node}" };
        if (deployment.Ids == IdMode.Sequence) settings["message-id"] = "sequence";
        if (deployment.HasStore(node)) settings["store:path"] = Path.Combine(identity.Folder, $"node{node}.db");
        // Peers then forget a node within every outage, as they do by default after two minutes.
        if (deployment.ShortPeerGrace) settings["peer-grace"] = "1s";
        // A short job links and sends during its leave, with code that is not compiled yet. That time depends on load.
        if (node == Deployment.JobNode) settings["leave-timeout"] = "20s";
        if (deployment.TopicRule) settings["topics:0"] = $"{OrderApplication.BurstTopic}: capacity = 10";
        if (deployment.Host != HostKind.Cluster && dialled.Count > 0)
            settings[deployment.Topology == Topology.Seeds ? "seeds" : "peers"] = string.Join(',', dialled);
        return settings;
    }

    private static void AddConsumerActor(AkkaConfigurationBuilder akka, Receiver receiver)
    {
        if (receiver.Subscriber.Form is not Configured form) return;
        akka.WithActors((system, registry) =>
        {
            receiver.System = system;
            registry.Register<OrderActor>(receiver.Replier());
        });
        form.Configure(akka, receiver);
    }
}
