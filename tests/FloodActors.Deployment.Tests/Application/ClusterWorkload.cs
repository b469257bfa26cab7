using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using FloodActors.Cluster;

namespace FloodActors.Deployments;

/// <summary>Adds sharded entities and a cluster singleton, which publish until they have stopped.</summary>
internal static class ClusterWorkload
{
    private const int Entities = 3;

    /// <summary>Shortens joins and leaves, which otherwise dominate the checker's time.</summary>
    public const string FastMembership = """
        akka.cluster {
          gossip-interval = 200ms
          leader-actions-interval = 200ms
          periodic-tasks-initial-delay = 200ms
          retry-unsuccessful-join-after = 2s
          seed-node-timeout = 1s
        }
        """;

    public static AkkaConfigurationBuilder WithClusterWorkload(
        this AkkaConfigurationBuilder akka, NodeIdentity identity, string[] seedNodes) => akka
        .AddHocon(FastMembership, HoconAddMode.Prepend)
        .WithClustering(new ClusterOptions { SeedNodes = seedNodes })
        .WithSingleton<OrderPublisher>(
            "ticker", Props.Create<PublishingActor>(identity, "singleton"), createProxyToo: false)
        .WithShardRegion<PublishingActor>(
            "entities", _ => Props.Create<PublishingActor>(identity, "entity"),
            HashCodeMessageExtractor.Create(Entities, message => message as string),
            new ShardOptions { StateStoreMode = StateStoreMode.DData })
        .WithActors((system, registry) =>
        {
            // A message starts its entity again after a handover.
            var (region, interval) = (registry.Get<PublishingActor>(), TimeSpan.FromSeconds(1));
            for (var entity = 0; entity < Entities; entity++)
                system.Scheduler.ScheduleTellRepeatedly(interval, interval, region, $"{entity}", ActorRefs.NoSender);
        });

    private sealed class PublishingActor : ReceiveActor, IWithTimers
    {
        private readonly OrderPublisher _publisher;

        public PublishingActor(NodeIdentity identity, string role)
        {
            _publisher = new OrderPublisher(identity.RunName, role);
            ReceiveAsync<string>(_ => PublishAsync());
        }

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartPeriodicTimer("tick", "tick", TimeSpan.FromSeconds(0.5));

        protected override void PostStop() => _ = PublishAsync();

        private Task PublishAsync() => _publisher.PublishAsync(ClusterFlood.Get(Context.System).Flood);
    }
}
