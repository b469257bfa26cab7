using Akka.Actor;
using Akka.Event;

namespace FloodActors.Subscriptions;

/// <summary>
/// Fails a handler call whose message Akka.Cluster.Sharding has dropped, as it may while it hands a shard over. The
/// call would otherwise block its ordering key or subscription until the handler timeout.
/// </summary>
/// <remarks>
/// Akka reports a drop only on the member where it happens, and the application may have wrapped or replaced the
/// message. Every node therefore recognizes a call by the name of its sender, and replies with a failure. Drops outside
/// the called region are ignored, because an actor may forward a copy elsewhere and still reply itself.
/// </remarks>
internal static class ShardDropDetector
{
    /// <summary>Nodes recognize each other's calls by this prefix, so it must not change.</summary>
    private const string SenderPrefix = "flood-call-";

    private const string ProxySuffix = "Proxy";

    /// <summary>The depth of the path <c>/system/sharding/TYPE/SHARD</c>.</summary>
    private const int ShardDepth = 4;

    /// <summary>Returns a new temporary path for the sender of a handler call.</summary>
    public static ActorPath CreateSenderPath(IActorRefProvider provider, ActorPath handler, object message)
    {
        var unique = provider.TempPath();
        return SenderPrefixOf(handler) is { } prefix
            ? unique.Parent / (prefix + TypeNameOf(message) + unique.Name) : unique;
    }

    public static void Enable(ActorSystem system) => system.EventStream.Subscribe(
        new InlineActorRef(system.DeadLetters, letter => OnDeadLetter((AllDeadLetters)letter)),
        typeof(AllDeadLetters));

    /// <summary>Warns if a drop that no node reports would block a shard region's messages for minutes.</summary>
    public static void WarnOfDefaultTimeout(ILoggingAdapter log, IActorRef actor, double? timeoutMs)
    {
        var timeout = SubscriptionOptions.DefaultHandlerTimeout;
        if (timeoutMs != timeout.TotalMilliseconds || !new SubscriberMailbox(actor).IsShardRegion) return;
        log.Warning(
            "The shard region {Actor} handles messages with the default HandlerTimeout of {Timeout}. Akka can lose a "
                + "message when a shard moves, and later messages then wait for that timeout. Set HandlerTimeout "
                + "a few seconds longer than an entity takes to start and reply",
            actor.Path, timeout);
    }

    /// <summary>
    /// Returns the prefix for calls to the region that contains an actor, or null outside sharding. A proxy has the
    /// prefix of its region.
    /// </summary>
    private static string? SenderPrefixOf(ActorPath actor)
    {
        if (actor.Elements is not ["system", _, var type, ..]) return null;
        while (type.EndsWith(ProxySuffix, StringComparison.Ordinal)) type = type[..^ProxySuffix.Length];
        return $"{SenderPrefix}{type}$";
    }

    private static string TypeNameOf(object message) =>
        $"{Uri.EscapeDataString((WrappedMessage.Unwrap(message) ?? message).GetType().Name)}$";

    private static void OnDeadLetter(AllDeadLetters letter)
    {
        // A region or shard wraps each message that it drops from a buffer, and sends that to the dead letters itself.
        var (lost, location) =
            letter.Message is Dropped dropped ? (dropped, letter.Sender) : (letter, letter.Recipient);
        if (lost.Sender?.Path.Name.StartsWith(SenderPrefix, StringComparison.Ordinal) != true) return;
        // A shard leaves messages unhandled during its hand-off. An entity that does so may still reply.
        var maxDepth = letter is UnhandledMessage ? ShardDepth : ShardDepth + 1;
        if (location?.Path is not { } path || path.Depth > maxDepth || SenderPrefixOf(path) is not { } prefix) return;
        // A region or shard sees the call's original type, so any other type was forwarded by an entity.
        if (path.Depth <= ShardDepth) prefix += TypeNameOf(lost.Message);
        if (!lost.Sender.Path.Name.StartsWith(prefix, StringComparison.Ordinal)) return;
        var error = new InvalidOperationException(
            $"Akka dropped the message at {path}, probably because the shard is moving or the entity has stopped.");
        lost.Sender.Tell(new Status.Failure(error), ActorRefs.NoSender);
    }
}
