using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <content>Builds each subscriber's next batch.</content>
internal sealed partial class Subscribers
{
    /// <summary>
    /// A batch ends at this accounted size. Its messages stay alive until all are handled, outside every other limit.
    /// </summary>
    private const int MaxBatchBytes = 2 << 20;

    /// <summary>Registers a subscriber's request for another batch, after it has handled the previous one.</summary>
    /// <param name="subscriber">The subscriber.</param>
    /// <param name="demand">The object that receives the next batch.</param>
    /// <param name="maxBatchSize">The maximum batch size, or null to keep the previous one.</param>
    public void OnDemand(Subscriber subscriber, SubscriberBatchDemand demand, int? maxBatchSize = null)
    {
        MarkReady(subscriber);
        if (subscriber.OnDemand(demand, maxBatchSize) is { } handled) Durable.OnHandled(subscriber, handled);
    }

    /// <summary>
    /// Returns the subscriber's pending request for a batch, asking its driver if none is registered. Returns null if
    /// the subscriber is not ready.
    /// </summary>
    /// <param name="subscriber">The subscriber.</param>
    /// <param name="version">See <see cref="Subscriber.PollDemand"/>.</param>
    public SubscriberBatchDemand? PollDemand(Subscriber subscriber, long? version)
    {
        if (subscriber.PollDemand(version) is { } demand) OnDemand(subscriber, demand);
        return subscriber.Demand;
    }

    /// <summary>Makes a topic subscriber receive <see cref="ReplayCompleted"/> after its current backlog.</summary>
    public void MarkEndOfBacklog(Subscriber subscriber)
    {
        subscriber.ReplayEnd = (_log.Next, _keys.Changes);
        Wake(subscriber, _log.Next);
    }

    /// <summary>Makes the next batch report the items that did not fit in the subscriber's own queue.</summary>
    /// <param name="subscriber">The subscriber.</param>
    /// <param name="refused">The number of refused messages and events.</param>
    /// <param name="unreported">The sum of the refused loss notices, which the counters already include.</param>
    public void OnRefused(Subscriber subscriber, int refused, long unreported)
    {
        if (subscriber.HasEnded) return;
        Skip(subscriber, refused);
        subscriber.Skipped += unreported;
        Wake(subscriber, _log.Next);
    }

    /// <summary>True if the subscriber has a backlog beyond the batch that was just built.</summary>
    public bool HasMoreFor(Subscriber subscriber) => subscriber.Topic is not null
        ? subscriber.AwakeIndex >= 0 // a topic subscriber without a backlog is asleep
        : subscriber.Next < _log.Next || subscriber.Redelivery is not null || subscriber.DirtyKeys is { Count: > 0 }
            || (subscriber.Name is null && subscriber.NextEvent < _shared.Events.Next) || HasDrops(subscriber);

    private bool HasDrops(Subscriber subscriber) =>
        subscriber.WantsDrops && (subscriber.NextDrop < _log.DataStart || subscriber.Drops?.Count > 0);

    /// <summary>
    /// Passes a filled batch to the subscriber, and records the delivery if the subscription is durable.
    /// </summary>
    public void Deliver(Subscriber subscriber, SubscriberBatchDemand demand)
    {
        if (subscriber.Name is not null) Durable.OnDelivered(subscriber, demand);
        subscriber.Deliver(demand);
    }

    /// <summary>
    /// Builds a batch of up to <see cref="Subscriber.RequestedCount"/> items: messages, events and eviction notices.
    /// Messages are in log order, each event precedes the messages that came after it, and each eviction notice follows
    /// its message. Returns false if there is nothing to deliver.
    /// </summary>
    public bool Pull(Subscriber subscriber, List<SubscriberDeliveryItem> into)
    {
        if (subscriber.RequestedCount <= 0 || subscriber.Redelivery?.IsReading == true) return false;
        if (subscriber.Name is not null && _shared.Phase >= ShutdownPhase.DurableDeliveryEnded) return false;
        var events = _shared.Events;
        if (subscriber is { Topic: null, Name: null, DirtyKeys: null, ReplayEnd: null, Skipped: 0 }
            && subscriber.Next == _log.Next && subscriber.NextEvent == events.Next && !HasDrops(subscriber))
            return false;
        var start = into.Count;
        if (subscriber.Description.Identity is not null) subscriber.BatchStart = DeliveredUpTo(subscriber);
        subscriber.IsBatchUnrepeatable = subscriber.MissedByNode > 0 || subscriber.OverflowBytes > 0;
        if (subscriber.Topic is not null || subscriber.Name is not null) subscriber.NextEvent = events.Next;
        if (subscriber.NextEvent < events.First)
        {
            var lost = events.First - subscriber.NextEvent;
            subscriber.Skipped += lost;
            _shared.Counters.EventsLost += lost;
            subscriber.NextEvent = events.First;
        }
        var isUncertain = subscriber.UncertainLoss == subscriber.Skipped + subscriber.MissedByNode;
        subscriber.UncertainLoss = 0;
        // Notices about missed messages do not count towards the requested batch size. Otherwise a lagging subscriber
        // that requests one item at a time would never get a message.
        AddLagNotice(subscriber, into, isUncertain);
        AddMissedNotice(subscriber, into, isUncertain);
        if (subscriber.DirtyKeys is { Conflated: > 0 } due)
        {
            into.Add(new SubscriberDeliveryItem(null, new ValuesSpared(due.Conflated), false));
            due.Conflated = 0;
        }
        var (bytes, historyEnd) = (0, 0L);
        for (var remaining = subscriber.RequestedCount; remaining > 0 && bytes < MaxBatchBytes; remaining--)
        {
            var hasNotice = NextInOrder(subscriber, out var notice);
            // Report skipped messages before delivering the next message. Otherwise a durable subscriber could commit
            // an offset past them and never be notified.
            AddLagNotice(subscriber, into);
            if (!hasNotice) break;
            if (notice.Message is { } message && subscriber.HasHandled(message))
            {
                subscriber.RemoveFromBacklog(message);
                remaining++;
                continue;
            }
            if (notice.Message is not null) subscriber.OnDelivered(notice.Message);
            if (notice is { Message.PublishedBeforeStart: true, IsDrop: false })
                historyEnd = subscriber.DeliveredMessages;
            bytes += notice.Message?.AccountedSize ?? 0;
            into.Add(notice);
        }
        if (historyEnd > 0) HistoryWarning.OnHistory(subscriber, historyEnd);
        if (subscriber.ReplayEnd is var (position, change) && subscriber.Next >= position
            && subscriber.DirtyKeys?.HasSent(change) != false
            && (subscriber.OverflowBytes == 0 || subscriber.Overflow!.Peek().Position >= position))
        {
            subscriber.ReplayEnd = null;
            into.Add(new SubscriberDeliveryItem(null, ReplayCompleted.Instance, false));
        }
        if (subscriber.AwakeIndex >= 0 && IsIdle(subscriber)) Sleep(subscriber);
        if (into.Count == start) return false;
        subscriber.RequestedCount = 0;
        return true;
    }

    private static void AddLagNotice(Subscriber subscriber, List<SubscriberDeliveryItem> into, bool isUncertain = false)
    {
        if (subscriber.Skipped == 0) return;
        into.Add(new(null, new SubscriberLagged(subscriber.Skipped), false) { IsUncertain = isUncertain });
        (subscriber.Skipped, subscriber.IsBatchUnrepeatable) = (0, true);
    }

    private bool Next(Subscriber subscriber, out SubscriberDeliveryItem notice)
    {
        if (subscriber.Redelivery is { } redelivery)
        {
            if (NextRedelivery(subscriber, redelivery, out notice)) return true;
            if (redelivery.IsReading) return false;
        }
        // Delivery to a durable subscriber pauses until the store has counted the messages that it missed. A failed
        // store cannot count them, so report the whole gap.
        if (subscriber.Gap > 0 && _storedLog.HasFailed) Durable.CountGap(subscriber);
        if (subscriber.Name is not null && (Durable.DeadLetters.MustPause(subscriber) || subscriber.Gap > 0))
        {
            notice = default;
            return false;
        }
        SkipOtherTopics(subscriber);
        if (subscriber.DirtyKeys is not null)
        {
            subscriber.KeysNext = !subscriber.KeysNext;
            if (subscriber.KeysNext && NextKey(subscriber, out notice)) return true;
        }
        var events = _shared.Events;
        if (subscriber.Name is null && subscriber.NextEvent < events.Next
            && events.PositionOf(subscriber.NextEvent) <= subscriber.Next)
            notice = new SubscriberDeliveryItem(null, events[subscriber.NextEvent++], false);
        else if (subscriber.WantsDrops && subscriber.NextDrop < Math.Min(_log.DataStart, subscriber.Next))
            notice = new SubscriberDeliveryItem(_log[subscriber.NextDrop++], null, true);
        else if (subscriber.Drops is { Count: > 0 } drops && drops.Peek().Position < subscriber.Next)
            notice = new SubscriberDeliveryItem(subscriber.DequeueDrop(), null, true);
        else if (_log.TopicBuffers is not null && IsInData(subscriber, out var end))
        {
            if (FindInData(subscriber, end) is not { } message) return Next(subscriber, out notice);
            subscriber.Next++;
            notice = new SubscriberDeliveryItem(message, null, false);
        }
        else if (subscriber.Next < _log.First)
        {
            var before = subscriber.Next;
            if (NextFromStore(subscriber, out notice)) return true;
            // The store returned no message, but the subscriber's position may have advanced to an event or to the
            // in-memory log, so look again.
            return subscriber.Next > before ? Next(subscriber, out notice) : NextKey(subscriber, out notice);
        }
        else if (subscriber.Next < (subscriber.Name is null
            ? _log.Next : Math.Min(_log.Next, _storedLog.DeliverableEnd)))
            notice = new SubscriberDeliveryItem(_log[subscriber.Next++], null, false);
        else
            return NextKey(subscriber, out notice);
        return true;
    }

    /// <summary>
    /// Gets the next message from the store. Returns false if a read is pending, if there is a gap, or if all stored
    /// messages belong to other topics.
    /// </summary>
    private bool NextFromStore(Subscriber subscriber, out SubscriberDeliveryItem notice)
    {
        notice = default;
        subscriber.StoreReader ??= new StoredLogReader(_storedLog, _shared)
        {
            Topic = subscriber.Topic?.ExactName, Subscription = subscriber.Name is null ? null : subscriber.Key,
        };
        while (subscriber.Next < _log.First && subscriber.StoreReader.At(subscriber.Next, _log.First) is { } page)
        {
            if (page.From > subscriber.Next)
            {
                var gap = CountFor(subscriber, subscriber.Next, page.From);
                if (subscriber.Name is null) Skip(subscriber, gap);
                else Durable.OnGap(subscriber, gap, page.From);
                subscriber.Next = page.From;
                return false;
            }
            var message = page.FirstFrom(subscriber.Next);
            subscriber.Next = message?.Position + 1 ?? page.Next;
            if (message is null || subscriber.Topic?.Has(message) == false) continue;
            notice = new SubscriberDeliveryItem(message, null, false);
            return true;
        }
        return false;
    }

    /// <summary>Gets the next dead letter to redeliver.</summary>
    private bool NextRedelivery(Subscriber subscriber, DeadLetterReader redelivery, out SubscriberDeliveryItem notice)
    {
        notice = default;
        while (redelivery.TryDequeue(out var deadLetter))
        {
            // Skip a dead letter that was discarded after it was read from the store.
            var message = deadLetter.Message!;
            if (!Durable.DeadLetters.Has(subscriber.Key, message)) continue;
            notice = new SubscriberDeliveryItem(message, null, false) { WasDeadLettered = true };
            return true;
        }
        if (redelivery.IsDone) subscriber.Redelivery = null;
        return false;
    }

    private bool NextKey(Subscriber subscriber, out SubscriberDeliveryItem notice)
    {
        notice = default;
        // Deliver only stored values to durable subscribers. Otherwise a crash could lose a value that a subscriber had
        // seen, and the node would not know that it must deliver the surviving value.
        var since = subscriber.Name is null || _storedLog.HasFailed ? long.MaxValue : _keys.Unsaved.SavedUpTo;
        while (subscriber.DirtyKeys is { } due && due.TryDequeue(out var entry, since))
        {
            var wasDeadLettered = subscriber.Name is not null && Durable.DeadLetters.Has(subscriber.Key, entry.Message);
            // Skip a keyed value that was queued for redelivery but has since left the dead-letter queue.
            var isRedelivery = subscriber.RedeliveredKeys?.Remove(entry, out var change) == true
                && change == entry.Change;
            if (isRedelivery && !wasDeadLettered) continue;
            notice = new SubscriberDeliveryItem(entry.Message, null, false) { WasDeadLettered = wasDeadLettered };
            return true;
        }
        return false;
    }
}
