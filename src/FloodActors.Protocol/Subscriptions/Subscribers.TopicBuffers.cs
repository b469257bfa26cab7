namespace FloodActors.Subscriptions;

/// <content>Delivery from per-topic buffers. These can hold messages that have already left the shared in-memory log.
/// Subscribers read them when they replay history or fall behind the shared log.</content>
internal sealed partial class Subscribers
{
    /// <summary>Handles a message that was evicted from its topic's buffer.</summary>
    /// <param name="message">The message.</param>
    /// <param name="isLimited">
    /// Whether its topic has its own limit. The eviction is then not a loss for a replaying subscriber.
    /// </param>
    /// <param name="maxBytes">The limit on each subscriber's queue of eviction notifications, in bytes.</param>
    public void OnDropped(FloodMessage message, bool isLimited, long maxBytes)
    {
        foreach (var subscriber in _allTopicSubscribers)
            if (subscriber.WantsDrops) Skip(subscriber, subscriber.AddDrop(message, maxBytes));
        if (!isLimited) RecordLost(message, UnreadHistoryOf);
    }

    /// <summary>
    /// Returns the positions that a replay must still read from the topic buffers. An observer of all topics is
    /// promised no particular history, so an eviction before its first message only makes its replay begin later.
    /// </summary>
    private static (long From, long Before) UnreadHistoryOf(Subscriber subscriber) =>
        subscriber is { Topic: null, Description.IsObserver: true, DeliveredMessages: 0 }
            ? default : (subscriber.Next, subscriber.DataEnd);

    /// <summary>
    /// Handles a message that is leaving memory and is not stored, for the subscribers that had not reached it.
    /// </summary>
    public void RecordLost(FloodMessage message) =>
        RecordLost(message, static subscriber => (Math.Max(subscriber.Next, subscriber.DataEnd), long.MaxValue));

    private void RecordLost(FloodMessage message, Func<Subscriber, (long From, long Before)> missed)
    {
        foreach (var subscriber in _allTopicSubscribers) SkipIfMissed(subscriber);
        foreach (var topic in _topics.Matching(message))
            foreach (var subscriber in topic.Subscribers)
                if (subscriber.AwakeIndex >= 0) SkipIfMissed(subscriber);

        void SkipIfMissed(Subscriber subscriber)
        {
            var (from, before) = missed(subscriber);
            if (message.Position >= from && message.Position < before) OnEvicted(subscriber, message);
        }
    }

    /// <summary>
    /// The first position in the shared in-memory log that must be retained for a subscriber. For a subscriber that
    /// reads from the store, this is the end of its current read. Otherwise it would never catch up with a topic that
    /// is not stored.
    /// </summary>
    private long NeededInRing(Subscriber subscriber)
    {
        var next = Math.Max(subscriber.Next, subscriber.DataEnd);
        return next < _log.First && _storedLog.Serves(next) ? subscriber.StoreReader?.End ?? long.MaxValue : next;
    }

    /// <summary>
    /// True if the subscriber's next message must come from the topic buffers. <c>before</c> is the log position up to
    /// which that applies.
    /// </summary>
    private bool IsInData(Subscriber subscriber, out long before)
    {
        before = _log.TopicBuffers is null ? 0
            : _storedLog.HasStore ? subscriber.DataEnd : Math.Max(subscriber.DataEnd, _log.First);
        return subscriber.Next < before;
    }

    /// <summary>
    /// Advances a subscriber to its next message in the topic buffers before a position. Returns that message, or null
    /// if there is none.
    /// </summary>
    private FloodMessage? FindInData(Subscriber subscriber, long before)
    {
        var (buffers, topic) = (_log.TopicBuffers!, subscriber.Topic);
        while (true)
        {
            var next = topic?.ExactName is { } name
                ? buffers.NextFrom(subscriber.Next, name) : buffers.NextFrom(subscriber.Next);
            subscriber.Next = Math.Min(next?.Position ?? before, before);
            if (subscriber.Next == before) return null;
            if (topic?.Has(next!) != false) return next;
            subscriber.Next++;
        }
    }
}
