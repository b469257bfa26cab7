namespace FloodActors.Subscriptions;

/// <summary>
/// A point in a node's history from which a later subscription can start. Holding one does not keep messages from being
/// evicted.
/// </summary>
/// <param name="Position">The position of the next message.</param>
/// <param name="KeyChange">The latest key change number.</param>
/// <param name="Event">The number of the next event.</param>
/// <param name="Missed">The number of messages that the node has reported as missed since its start.</param>
internal sealed record SubscriptionStartPoint(long Position, long KeyChange, long Event, long Missed = 0)
{
    /// <summary>
    /// The position of the next message. The node moves it past publishes that had completed, but were still queued,
    /// when the start point was created.
    /// </summary>
    public long Position { get; set; } = Position;

    /// <summary>
    /// A placeholder for the point at which the node starts, for subscriptions that are requested before then.
    /// </summary>
    public static SubscriptionStartPoint NodeStart { get; } = new(-1, -1, -1);
}

/// <content>Rewinds a new subscriber to the point in the log at which the application called subscribe, so that it
/// misses nothing published since.</content>
internal sealed partial class Subscribers
{
    /// <summary>
    /// The current end of the log, the key changes and the events, from which a subscription can later start. Any
    /// thread may read it, because each of its counters only increases.
    /// </summary>
    public SubscriptionStartPoint Now => new(_log.Next, _keys.Changes, _shared.Events.Next, _missedSinceStart);

    /// <summary>
    /// Moves a subscriber that has just been added back to an earlier point. Messages that are no longer retained are
    /// reported as skipped. A durable subscription that has a committed offset keeps it.
    /// </summary>
    /// <param name="subscriber">The subscriber, which has received nothing yet.</param>
    /// <param name="start">An earlier value of <see cref="Now"/>.</param>
    /// <param name="isReplay">True if the latest value of every key is already queued.</param>
    public void Rewind(Subscriber subscriber, SubscriptionStartPoint start, bool isReplay)
    {
        var (skipped, missed) = MoveBack(subscriber, start, isReplay);
        Skip(subscriber, skipped);
        QueueMissed(subscriber, missed);
    }

    /// <summary>Rewinds a subscriber, and returns the losses since that point for the caller to report.</summary>
    private (long Skipped, long Missed) MoveBack(Subscriber subscriber, SubscriptionStartPoint start, bool isReplay)
    {
        var isDurable = subscriber.Name is not null;
        if (isDurable && !subscriber.IsNew) return (0, 0);
        // Other subscribers receive the loss notices among the node's events.
        var missed = isDurable || subscriber.Topic is not null ? _missedSinceStart - start.Missed : 0;
        if (isDurable && isReplay) return (0, missed);
        subscriber.NextEvent = start.Event;
        Wake(subscriber, subscriber.Next);
        // Do not rewind a subscriber that is replaying from the per-topic buffers, because the replay determines its
        // start position.
        if (subscriber.DataEnd == 0) subscriber.Next = Math.Min(subscriber.Next, start.Position);
        if (!isReplay && start.KeyChange < _keys.Changes) QueueKeysSince(subscriber, start.KeyChange, isNew: false);
        if (isDurable) Durable.OnRewound(subscriber, start);
        else if (subscriber.DataEnd == 0 && subscriber.Next < _log.First) return (PassEvicted(subscriber), missed);
        return (0, missed);
    }

    /// <summary>Moves a subscriber past evicted messages, and returns how many must still be reported.</summary>
    private long PassEvicted(Subscriber subscriber)
    {
        if (_storedLog.HasStore)
        {
            SkipTo(subscriber, _log.First);
            return 0;
        }
        // Count all evicted messages as skipped, because their topics are unknown. Keep the subscriber's position if
        // there are per-topic buffers, which may still have some of them.
        var evicted = _log.First - subscriber.Next;
        if (_log.TopicBuffers is null) subscriber.Next = _log.First;
        return evicted;
    }
}
