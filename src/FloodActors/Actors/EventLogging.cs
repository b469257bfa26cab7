using Akka.Event;
using FloodActors.Subscriptions;
using static FloodActors.UntrustedTextSanitizer;

namespace FloodActors.Actors;

/// <summary>Decides which flood events are logged, and formats their log lines.</summary>
internal static class EventLogging
{
    /// <summary>
    /// Warns that an address has never responded, although the node has been dialling it for a long time.
    /// </summary>
    public static void LogNeverReached(ILoggingAdapter log, FloodAddress address, string? hint) =>
        log.Warning(
            "Peer {Address} has never responded; retrying. If a node runs there, write its address exactly as it "
                + "announces it: its hostname and port{Hint}", address.ShortName(Flood.DefaultPath), HintSuffix(hint));

    public static void Log(ILoggingAdapter log, FloodEvent @event)
    {
        switch (@event)
        {
            case PeerConnected connected:
                log.Info("Connected with {Peer} at {Address}", Shown(connected.Peer), connected.Address);
                break;
            case PeerDisconnected ended:
                log.Info("Disconnected from {Peer}: {Reason}", Shown(ended.Peer), ended.Reason);
                break;
            case PeerRefused refused:
                log.Warning("No link with {Peer}: {Reason}", Shown(refused.Peer), refused.Reason);
                break;
            case PeerUnreachable { MayBeStarting: true } awaited:
                log.Info(
                    "Waiting for {Address}, which does not answer yet{Hint}",
                    awaited.Address, HintSuffix(awaited.Hint));
                break;
            case PeerUnreachable silent:
                log.Warning("Peer {Address} is unreachable; retrying{Hint}", silent.Address, HintSuffix(silent.Hint));
                break;
            case StoreFailed failed: log.Error("Store writes are failing: {Reason}", failed.Reason); break;
            case StoreRecovered { Missed: 0 }: log.Warning("Store writes have recovered; no messages were lost"); break;
            case StoreRecovered recovered:
                log.Warning(
                    "Store writes have recovered; {Count} messages were evicted from memory during the failure and are "
                        + "not in the store", recovered.Missed);
                break;
            case LaggardGivenUp laggard: log.Warning("With on-lag = wait, {Event}", laggard); break;
            case MessageSetAside aside:
                log.Warning(
                    "The subscriber '{Subscriber}'{OfTopic} moved {Message} to its dead-letter queue (see 'flood "
                        + "dead-letters'): {Reason}. Further occurrences are published as events and not logged",
                    aside.Subscriber, TopicSuffix(aside.Topic), DeadLetterQueues.Describe(aside.Message),
                    aside.Reason.TrimEnd('.'));
                break;
            case SubscriberStuck stuck:
                log.Warning(
                    "The subscriber '{Subscriber}'{OfTopic} has been stalled at {Message} for a minute, which "
                        + "blocks later messages: {Reason}",
                    stuck.Subscriber, TopicSuffix(stuck.Topic), stuck.Message is { } at
                        ? DeadLetterQueues.Describe(at) : "the same messages",
                    stuck.Reason ?? "its handler has not returned");
                break;
            case MessagesMissed gap:
                log.Warning(
                    "This node may have missed {Count} messages. If it was disconnected or slow, raise "
                        + "flood.catch-up-window and flood.max-lag on its peers, or give the nodes a store", gap.Count);
                break;
            case SubscriberMissed missed:
                log.Error(
                    "{Count} messages were deleted before the subscriber '{Subscriber}'{OfTopic} had handled them",
                    missed.Count, missed.Subscriber, TopicSuffix(missed.Topic));
                break;
            case ValueOverruled lost:
                log.Warning("Clocks differ: {Event}. Further occurrences are published as events and not logged", lost);
                break;
            case MessageRefused { Topic: RefusalCategory.KeysFull } refused:
                log.Warning(
                    "Refused a keyed value from {Peer}, because {Reason}. The value is requested again when there is "
                        + "room. Further occurrences are published as events and not logged",
                    Shown(refused.Peer), refused.Reason);
                break;
            case KeysNearlyFull full: log.Warning("{Text}", full); break;
        }
    }

    private static string TopicSuffix(string? topic) => topic is null ? "" : $" of the topic '{topic}'";

    private static string HintSuffix(string? hint) => hint is null ? "" : $" ({hint})";

    /// <summary>Replaces the unprintable characters of a peer's name, as the CLI's status lines do.</summary>
    private static string Shown(string peer) =>
        Escape(peer) == peer ? peer : Sanitize(peer, maxLength: 256, replacement: '\uFFFD');
}
