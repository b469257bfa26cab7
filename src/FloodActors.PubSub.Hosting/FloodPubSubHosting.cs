using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Hosting;
using FloodActors.Hosting;

namespace FloodActors.PubSub;

/// <summary>Adds the mediator of <see cref="FloodPubSub"/> to an application that is built with Akka.Hosting.</summary>
public static class FloodPubSubHosting
{
    /// <summary>
    /// Replaces <c>WithDistributedPubSub</c>: starts the mediator with the actor system, and registers it under the key
    /// <see cref="DistributedPubSub"/>. Also call <c>WithClusteredFlood</c> to configure the mediator's flood, add its
    /// health checks and select the FloodActors transport, which <c>Flood:Tls</c> requires.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="role">The role of the members with a mediator; by default <c>akka.cluster.pub-sub.role</c>.</param>
    /// <exception cref="FloodConfigurationException">At start-up, if a mediator is already registered.</exception>
    public static AkkaConfigurationBuilder WithFloodPubSub(this AkkaConfigurationBuilder builder, string? role = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (!string.IsNullOrEmpty(role))
            builder.AddHocon($"akka.cluster.pub-sub.role = {role.ToHocon()}", HoconAddMode.Prepend);
        // Serializers and shutdown phases must be configured before the cluster starts.
        builder.AddHocon(DistributedPubSub.DefaultConfig(), HoconAddMode.Append);
        HostedDefaults.AddTo(builder, FloodExtension.DefaultConfig());
        return builder.WithActors((system, registry) =>
        {
            if (HostedFloodRegistry.Of(system) is not { } floods)
                UnreadSectionCheck.Run(system, registered: [], chosen: null);
            // Start the flood with the options of WithClusteredFlood, even if that call comes later.
            else if (floods.Names.Contains(Flood.DefaultName))
                HostedFloodRegistry.GetOrStart(system, Flood.DefaultName);
            if (!registry.TryRegister<DistributedPubSub>(FloodPubSub.Get(system).Mediator))
                throw new FloodConfigurationException(
                    "A mediator is already registered. Remove WithDistributedPubSub, and call WithFloodPubSub once.");
        });
    }
}
