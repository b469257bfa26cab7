using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Deployments;

/// <summary>
/// Sends the application's own actor messages to every replica that has announced itself. They share Akka's connections
/// with the flood, but nothing repeats them, so they reveal a connection that is dropped or never read.
/// </summary>
internal sealed class ActorTraffic(ActorSystem system, Flood flood, string host) : BackgroundService
{
    /// <summary>The variable that gives a replica its own actor system, which advertises this host name.</summary>
    public const string HostVariable = "ActorSystemHost";

    public static void AddTo(IServiceCollection services, IConfiguration section, string host) => services
        .AddAkka("shop", akka => akka
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .WithRemoting("0.0.0.0", HostNameScenario.Port, host)
            .WithActors((system, _) => system.ActorOf<InboxActor>("inbox"))
            .WithFlood(section))
        .AddFlood()
        .AddHostedService(provider => ActivatorUtilities.CreateInstance<ActorTraffic>(provider, host));

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var (replicas, clock) = (flood.Topic<string>(ReplicaApplication.ReplicasTopic), new TrafficClock());
        for (var number = 1; ; number++)
        {
            var message = $"{host} {number}";
            foreach (var other in (await replicas.KeyedMessagesAsync()).Select(entry => entry.Key!).Except([host]))
            {
                Report.SentActorMessage(other, message);
                system.ActorSelection($"akka.tcp://shop@{other}:{HostNameScenario.Port}/user/inbox").Tell(message);
            }
            await clock.TickAsync(stoppingToken);
        }
    }

    private sealed class InboxActor : ReceiveActor
    {
        public InboxActor() => Receive<string>(Report.ReceivedActorMessage);
    }
}
