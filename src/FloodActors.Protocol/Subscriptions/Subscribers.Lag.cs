namespace FloodActors.Subscriptions;

/// <content>
/// Handles the messages that leave memory before a subscriber has received them. The shared log is limited by the
/// traffic of all topics, so a non-durable topic subscriber moves its own messages to an overflow queue. It skips them
/// only if its own backlog exceeds <c>max-lag</c>, or if all overflow queues together do.
/// </content>
internal sealed partial class Subscribers
{
    /// <summary>The accounted size of all overflow queues.</summary>
    public long OverflowBytes { get; private set; }

    /// <summary>Advances the subscribers past messages that are leaving the log.</summary>
    public void SkipTo(long floor)
    {
        foreach (var subscriber in _allTopicSubscribers) SkipTo(subscriber, floor);
        while (_busy.Min is { } oldest && oldest.NeededWhileBusy < floor) MarkReady(oldest);
        foreach (var subscriber in Ready) SkipTo(subscriber, floor);
    }

    private void SkipTo(Subscriber subscriber, long floor)
    {
        SkipOtherTopics(subscriber);
        if (subscriber.Next < subscriber.DataEnd) return; // it is still reading from the topic buffers
        // A subscriber skips nothing here if the store has the evicted messages. If the store turns out to lack some,
        // the subscriber is told when it reaches them.
        var isStored = floor <= _storedLog.Stored || subscriber.Next < _storedLog.Stored;
        // A topic subscriber's messages that are still in the log are examined one by one, and the others are counted.
        var counted = subscriber.Topic is null ? floor : Math.Min(floor, _log.First);
        var skipped = isStored ? 0 : CountFor(subscriber, subscriber.Next, counted);
        // Eviction notifications cannot be delivered from the store, so they count as skipped even when the messages
        // are stored.
        if (subscriber.WantsDrops) skipped += Math.Max(0, floor - subscriber.NextDrop);
        subscriber.NextDrop = Math.Max(subscriber.NextDrop, floor);
        Skip(subscriber, skipped);
        if (isStored) return;
        subscriber.Next = Math.Max(subscriber.Next, counted);
        for (SkipOtherTopics(subscriber); subscriber.Next < floor; SkipOtherTopics(subscriber))
            OnEvicted(subscriber, _log[subscriber.Next++]);
    }

    private void Skip(Subscriber subscriber, long count)
    {
        subscriber.Skipped += count;
        _shared.Counters.SubscriberSkipped += count;
    }

    private long CountFor(Subscriber subscriber, long from, long to)
    {
        if (subscriber.Topic is not { } topic || from >= to) return Math.Max(0, to - from);
        var known = Math.Clamp(topic.Backlog.From, from, to);
        var count = topic.Backlog.Count(known, to);
        // Count every message that left memory before the topic's index began, because the topics of those messages are
        // unknown.
        count += _storedLog.CountBetween(from, known);
        for (var position = Math.Max(from, _log.First); position < known; position++)
            if (topic.Has(_log[position])) count++;
        return count;
    }

    /// <summary>Keeps or skips a message that a subscriber has not received and cannot read anywhere else.</summary>
    private void OnEvicted(Subscriber subscriber, FloodMessage message)
    {
        if (subscriber is not { Topic: not null, Name: null })
        {
            Skip(subscriber, 1);
            return;
        }
        // With topic buffers, the topics of a pattern are not evicted in log order.
        (subscriber.Overflow ??= new PriorityQueue<FloodMessage, long>())
            .Enqueue(message.WithOwnPayload(), message.Position);
        subscriber.OverflowBytes += message.AccountedSize;
        OverflowBytes += message.AccountedSize;
        while (subscriber.BacklogBytes > _shared.MaxLag && subscriber.OverflowBytes > 0) SkipOldestOverflow(subscriber);
        if (OverflowBytes <= _shared.MaxLag) return;
        // Cut the queues to equal shares. A quarter of the limit is left free, so that this scan is rare.
        var share = _shared.MaxLag / 4 * 3 / _awake.Count(static one => one.OverflowBytes > 0);
        foreach (var holder in _awake)
            while (holder.OverflowBytes > share) SkipOldestOverflow(holder);
    }

    private void SkipOldestOverflow(Subscriber subscriber)
    {
        subscriber.RemoveFromBacklog(DequeueOverflow(subscriber));
        Skip(subscriber, 1);
    }

    private FloodMessage DequeueOverflow(Subscriber subscriber)
    {
        var message = subscriber.Overflow!.Dequeue();
        subscriber.OverflowBytes -= message.AccountedSize;
        OverflowBytes -= message.AccountedSize;
        return message;
    }

    /// <summary>Gets a subscriber's next item, merging its overflow queue with the log by position.</summary>
    private bool NextInOrder(Subscriber subscriber, out SubscriberDeliveryItem notice)
    {
        if (subscriber.OverflowBytes == 0) return Next(subscriber, out notice);
        var oldest = subscriber.Overflow!.Peek().Position;
        if (subscriber.Next <= oldest)
        {
            // The topic buffers or the store may have earlier messages. A later one is read again afterwards.
            var hasNext = Next(subscriber, out notice);
            if (notice.Message?.Position > oldest) subscriber.Next = notice.Message.Position;
            else if (hasNext || subscriber.Next <= oldest) return hasNext;
        }
        notice = new SubscriberDeliveryItem(DequeueOverflow(subscriber), null, false);
        return true;
    }

    /// <summary>The number of messages that a subscriber has received or is still due to receive.</summary>
    public long CountDue(Subscriber subscriber)
    {
        var isAsleep = subscriber is { Topic: not null, AwakeIndex: < 0 };
        var waiting = isAsleep ? 0 : CountFor(subscriber, subscriber.Next, _log.Next);
        return subscriber.DeliveredMessages + waiting + (subscriber.Overflow?.Count ?? 0)
            + (subscriber.DirtyKeys?.Count ?? 0);
    }
}
