using Akka.Actor;
using FloodActors.Cluster;

namespace FloodActors.Deployments;

/// <summary>Runs a node in an actor system that is created from HOCON, without any hosting package.</summary>
internal static class PlainSystem
{
    /// <summary>
    /// The setting that the manual prescribes for Akka's own transport. Without it, a killed member cannot rejoin if
    /// its first dial crosses a survivor's redial. Systems without a cluster keep Akka's default, so both are checked.
    /// </summary>
    private const string NoPassiveConnections = "akka.remote.use-passive-connections = off";

    public static ActorSystem Create(
        Deployment deployment, NodeIdentity identity, Dictionary<string, string> settings, string[] seeds, string hocon)
    {
        var lines = settings.Select(setting => setting.Key is "seeds" or "peers" or "topics:0"
            ? $"{setting.Key.Split(':')[0]} = {ListOf(setting.Value.Split(','))}"
            : $"{setting.Key.Replace(':', '.')} = \"{setting.Value}\"");
        var provider = deployment.Host == HostKind.Cluster
            ? $"cluster\nakka.cluster.seed-nodes = {ListOf(seeds)}\n{ClusterWorkload.FastMembership}\n"
                + NoPassiveConnections
            : "remote";
        return ActorSystem.Create("shop", $$"""
            akka.loglevel = WARNING
            akka.actor.provider = {{provider}}
            akka.remote.dot-netty.tcp {
              hostname = "127.0.0.1"
              port = {{identity.Port}}
              public-port = {{identity.PublicPorts[identity.Node]}}
            }
            flood {
              {{string.Join('\n', lines)}}
            }
            {{hocon}}
            """);
    }

    public static Flood StartFlood(ActorSystem system, FloodCallbacks? callbacks) =>
        system.Settings.HasCluster ? ClusterFlood.Start(system, callbacks).Flood : Flood.Start(system, callbacks);

    private static string ListOf(string[] items) => $"[{string.Join(", ", items.Select(item => $"\"{item}\""))}]";
}
