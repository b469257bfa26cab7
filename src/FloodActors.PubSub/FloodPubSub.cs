using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Configuration;
using FloodActors.Cluster;
using FloodActors.Sections;

namespace FloodActors.PubSub;

/// <summary>
/// A replacement for <see cref="DistributedPubSub"/> whose mediator accepts the same messages.
/// <see cref="Publish"/>, <see cref="PublishWithAck"/> and <see cref="SendToAll"/> travel through the cluster's default
/// flood, so they reach nodes that were disconnected at the time. Akka's mediator handles <see cref="Send"/>, groups
/// and queries. Messages on different paths are not ordered.
/// </summary>
/// <example><code>
/// var mediator = FloodPubSub.Get(system).Mediator;
/// mediator.Tell(new Publish("prices", "EUR 1.09"));
/// </code></example>
public sealed class FloodPubSub : IExtension
{
    private readonly DistributedPubSub _akka;
    private readonly IActorRef _deadLetters;
    private readonly IActorRef _mediator;

    internal FloodPubSub(ExtendedActorSystem system)
    {
        // A member without the mediator's role starts no flood, but it has a port all the same.
        if (TlsChecks.ListensInClearText(system)) TlsChecks.ThrowIfIneffective(system, Flood.DefaultName);
        var settings = MediatorSettings.Read(system.Settings.Config.WithFallback(DefaultConfig()));
        var serializer = FloodCodec.Akka<object>(system);
        _akka = DistributedPubSub.Get(system);
        _mediator = _deadLetters = system.DeadLetters;
        if (_akka.IsTerminated) return;

        // Mediators that are configured with different roles do not exchange messages.
        var role = DistributedPubSubSettings.Create(system).Role;
        var flood = ClusterFlood.Get(system).Flood;
        var topic = flood.Topic(
            string.IsNullOrEmpty(role) ? "pubsub" : $"pubsub.{Uri.EscapeDataString(role)}", new BroadcastBatchCodec());
        _mediator = system.SystemActorOf(
            FloodMediator.Props(topic, serializer, _akka.Mediator, settings), "flood-pubsub-mediator");
        FloodExtension.Of(system).SetFinalFlush(flood, FlushAsync);
    }

    /// <summary>
    /// True if this node has left the cluster, or lacks the role in <c>akka.cluster.pub-sub.role</c>.
    /// </summary>
    public bool IsTerminated => _akka.IsTerminated;

    /// <summary>The mediator, or the dead letters if <see cref="IsTerminated"/> is true.</summary>
    public IActorRef Mediator => IsTerminated ? _deadLetters : _mediator;

    /// <summary>Gets the extension. The first call starts the mediator, Akka's mediator and the flood.</summary>
    /// <exception cref="FloodConfigurationException">
    /// A setting is invalid, or the actor system is hardened and therefore must not run Akka's serializers for peers.
    /// </exception>
    public static FloodPubSub Get(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.WithExtension<FloodPubSub, FloodPubSubProvider>();
    }

    /// <summary>Returns the <c>reference.conf</c> of this package.</summary>
    public static Config DefaultConfig() =>
        ConfigurationFactory.FromResource("FloodActors.PubSub.reference.conf", typeof(FloodPubSub).Assembly);

    private async Task FlushAsync()
    {
        var flush = new FloodMediator.FlushRequest(new(TaskCreationOptions.RunContinuationsAsynchronously));
        _mediator.Tell(flush);
        await Task.WhenAny(flush.Completion.Task, _mediator.WatchAsync()).ConfigureAwait(false);
    }
}

/// <summary>The extension id. Add this type to <c>akka.extensions</c> to start the mediator with the system.</summary>
public sealed class FloodPubSubProvider : ExtensionIdProvider<FloodPubSub>
{
    /// <inheritdoc/>
    public override FloodPubSub CreateExtension(ExtendedActorSystem system) => new(system);
}
