using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;

namespace FloodActors.Subscriptions;

/// <summary>
/// Warns about subscribers whose progress is unknown. It warns once for each actor class in an actor system, because
/// every entity of a shard region may subscribe.
/// </summary>
internal sealed class HiddenBacklogWarning : IExtension
{
    private readonly ConcurrentDictionary<Type, object?> _reported = [];

    public static void Write(ActorSystem system, ILoggingAdapter log, IActorRef subscriber, Type actorType)
    {
        if (!system.WithExtension<HiddenBacklogWarning, Provider>()._reported.TryAdd(actorType, null)) return;
        log.Warning(
            "The node cannot tell when the subscriber {Actor} ({Type}) has finished a message, because it may stash, "
                + "reorder or forward messages. flood.max-lag cannot bound its backlog, and a restart can lose it. "
                + "Subscribe with a DurableName or use ConsumeAsync, and reply to each message",
            subscriber.Path, actorType.Name);
    }

    private sealed class Provider : ExtensionIdProvider<HiddenBacklogWarning>
    {
        public override HiddenBacklogWarning CreateExtension(ExtendedActorSystem system) => new();
    }
}
