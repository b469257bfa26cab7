using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Configuration;
using FloodActors;
using FloodActors.Cluster;
using FloodActors.PubSub;

namespace AdapterBenchmarks.Servers;

/// <summary>An Akka.Cluster member with a mediator. Unless it is the sender, it has one subscribing actor.</summary>
internal static class MediatorServer
{
    /// <summary>Joins the cluster, and returns a function that publishes a message.</summary>
    public static async Task<Func<string, Task>> StartAsync(ServerSettings settings, Action<string> onMessage)
    {
        var config = ConfigurationFactory.ParseString($$"""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              actor.provider = cluster
              remote.dot-netty.tcp {
                hostname = "127.0.0.1", port = {{settings.Port}}, public-port = {{settings.PublicPort}}
              }
              # Neither full load nor a cut may mark a member as unreachable.
              cluster.failure-detector.acceptable-heartbeat-pause = 60s
            }
            """).WithFallback(AkkaSettings.Quiet);
        if (settings.Contestant.UsesFloodTransport) config = config.WithFallback(FloodRemoting.Config());
        var system = ActorSystem.Create("bench", config);
        var cluster = Cluster.Get(system);
        await cluster.JoinAsync(cluster.SelfAddress.WithPort(settings.PeerPorts.FirstOrDefault(settings.PublicPort)));

        var usesFlood = settings.Contestant.UsesFlood;
        var mediator = usesFlood ? FloodPubSub.Get(system).Mediator : DistributedPubSub.Get(system).Mediator;
        if (usesFlood) await ClusterFlood.Get(system).Flood.WhenConnectedAsync(settings.PeerPorts.Length);
        if (settings.Role != ServerRole.Sender)
            await mediator.Ask<SubscribeAck>(
                new Subscribe(settings.Channel, system.ActorOf(Props.Create(() => new SubscriberActor(onMessage)))));

        return message =>
        {
            mediator.Tell(new Publish(settings.Channel, message), ActorRefs.NoSender);
            return Task.CompletedTask;
        };
    }

    private sealed class SubscriberActor(Action<string> onMessage) : UntypedActor
    {
        protected override void OnReceive(object message) => onMessage((string)message);
    }
}
