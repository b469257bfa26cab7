using Akka.Event;

namespace FloodActors.Actors;

/// <summary>Decides which flood events are logged, and formats their log lines.</summary>
internal static class EventLogging
{
    /// <summary>
    /// Warns that an address has never responded, although the node has been dialling it for a long time.
    /// </summary>
    public static void LogNeverReached(ILoggingAdapter log, FloodAddress address, string? hint) =>
        log.Warning(
            "Peer {0} has never responded; retrying. If a node runs there, write its address exactly as it announces "
                + "it: its hostname and port{1}",
            address.ShortName(Flood.DefaultPath), HintSuffix(hint));

    public static void Log(ILoggingAdapter log, FloodEvent @event)
    {
        switch (@event)
        {
            case PeerConnected connected:
                log.Info("Connected with {0} at {1}", connected.Peer, connected.Address);
                break;
            case PeerDisconnected ended: log.Info("Disconnected from {0}: {1}", ended.Peer, ended.Reason); break;
            case PeerRefused refused: log.Warning("No link with {0}: {1}", refused.Peer, refused.Reason); break;
            case PeerUnreachable { MayBeStarting: true } awaited:
                log.Info("Waiting for {0}, which does not answer yet{1}", awaited.Address, HintSuffix(awaited.Hint));
                break;
            case PeerUnreachable silent:
                log.Warning("Peer {0} is unreachable; retrying{1}", silent.Address, HintSuffix(silent.Hint));
                break;
            case StoreFailed failed: log.Error("Store writes are failing: {0}", failed.Reason); break;
            case StoreRecovered { Missed: 0 }: log.Warning("Store writes have recovered; no messages were lost"); break;
            case StoreRecovered recovered:
                log.Warning(
                    "Store writes have recovered; {0} messages were evicted from memory during the failure and are "
                        + "not in the store", recovered.Missed);
                break;
            case LaggardGivenUp laggard: log.Warning("With on-lag = wait, {0}", laggard); break;
            case MessageSetAside aside:
                log.Warning(
                    "The subscriber '{0}'{1} moved {2} to its dead-letter queue (see 'flood failed'): {3}. Further "
                        + "occurrences are published as events and not logged",
                    aside.Subscriber, TopicSuffix(aside.Topic), Name(aside.Message), aside.Reason.TrimEnd('.'));
                break;
            case SubscriberStuck stuck:
                log.Warning(
                    "The subscriber '{0}'{1} has been stalled at {2} for a minute, which blocks later messages: {3}",
                    stuck.Subscriber, TopicSuffix(stuck.Topic), stuck.Message is { } at
                        ? Name(at) : "the same messages",
                    stuck.Reason ?? "its handler has not returned");
                break;
            case MessagesMissed gap:
                log.Warning(
                    "This node may have missed {0} messages. If it was disconnected or slow, raise flood.peer-grace "
                        + "or flood.max-lag on its peers, or give the nodes a store", gap.Count);
                break;
            case SubscriberMissed missed:
                log.Error(
                    "{0} messages were deleted before the subscriber '{1}'{2} had handled them", missed.Count,
                    missed.Subscriber, TopicSuffix(missed.Topic));
                break;
            case ValueOverruled lost:
                log.Warning("Clocks differ: {0}. Further occurrences are published as events and not logged", lost);
                break;
            case KeysNearlyFull full: log.Warning("{0}", full); break;
        }
    }

    private static string TopicSuffix(string? topic) => topic is null ? "" : $" of the topic '{topic}'";

    private static string Name(FloodMessage message) => message.Position >= 0
        ? $"the message {message.Id} at position {message.Position}"
        : $"the value {message.Id} of the key {message.Key}";

    private static string HintSuffix(string? hint) => hint is null ? "" : $" ({hint})";
}
