using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <content>Accounts for messages that were deleted before delivery. The store counts them by subscription, because
/// only the store knows their topics.</content>
internal sealed partial class DurableSubscriptions
{
    private readonly Dictionary<(string Name, string? Topic), long> _missed = []; // for offline subscriptions
    private readonly HashSet<Subscriber> _withGaps = [];
    private long _lostBefore; // the end of the range that was never stored

    /// <summary>
    /// Records messages that the store deleted before delivery. An active subscriber is notified only if it had not
    /// already read them.
    /// </summary>
    public void OnDeleted(IReadOnlyList<SubscriptionMissedMessageCount>? missed)
    {
        if (missed is { Count: > 0 } && missed.Any(one => one.HasDeadLetters)) DeadLetters.OnAddedByStore();
        foreach (var (name, topic, count) in missed ?? [])
        {
            if (_active.TryGetValue((name, topic), out var subscriber))
            {
                subscriber.Missed += count;
                continue;
            }
            _missed[(name, topic)] = _missed.GetValueOrDefault((name, topic)) + count;
            Raise(new SubscriberMissed(name, topic, count));
        }
        foreach (var subscriber in _withGaps)
        {
            AttributeGap(subscriber);
            subscriber.Gap = 0;
        }
        _withGaps.Clear();
    }

    /// <summary>
    /// Records that messages before a position left memory while store writes were failing, and were never stored.
    /// </summary>
    public void OnLost(long before) => _lostBefore = before;

    /// <summary>Handles a subscriber reaching log positions whose messages are missing from the store.</summary>
    /// <param name="subscriber">The subscriber.</param>
    /// <param name="positions">
    /// The number of missing messages: those of the subscriber's topic if known, otherwise all.
    /// </param>
    /// <param name="end">The position after the gap.</param>
    public void OnGap(Subscriber subscriber, long positions, long end)
    {
        subscriber.ReportedGaps = (UncommittedMissed(subscriber), end);
        // Report the whole gap as missed if the store cannot say how many of its messages belonged to the subscriber's
        // topic.
        if (!(subscriber.Next < subscriber.Topic?.Backlog.From) || subscriber.IsNew || subscriber.Next < _lostBefore
            || _storedLog.State.Missing > 0)
        {
            // Keep the rest of the store's count. The subscriber may read those messages from memory, but miss them
            // after all if it stops before handling them.
            subscriber.Missed = Math.Max(0, subscriber.Missed - positions);
            ReportMissed(subscriber, positions);
            return;
        }
        subscriber.Gap += positions;
        _withGaps.Add(subscriber);
        AttributeGap(subscriber);
    }

    /// <summary>
    /// Reports all log positions that the subscriber found missing from the store as missed messages. Used when the
    /// store has failed and cannot say how many of them belonged to the subscriber's topic.
    /// </summary>
    public void CountGap(Subscriber subscriber)
    {
        var gap = subscriber.Gap;
        (subscriber.Gap, subscriber.Missed) = (0, 0);
        _withGaps.Remove(subscriber);
        ReportMissed(subscriber, gap);
    }

    /// <summary>Returns the number of reported missed messages that the committed offset has not passed.</summary>
    private long UncommittedMissed(Subscriber subscriber) =>
        _offsets[subscriber.Key].Position < subscriber.ReportedGaps.End ? subscriber.ReportedGaps.Count : 0;

    private void AttributeGap(Subscriber subscriber)
    {
        var count = Math.Min(subscriber.Gap, subscriber.Missed);
        (subscriber.Gap, subscriber.Missed) = (subscriber.Gap - count, subscriber.Missed - count);
        ReportMissed(subscriber, count);
    }

    private void ReportMissed(Subscriber subscriber, long count)
    {
        if (count == 0) return;
        subscriber.Skipped += count;
        subscriber.ReportedGaps = (subscriber.ReportedGaps.Count + count, subscriber.ReportedGaps.End);
        _shared.Counters.SubscriberSkipped += count;
        Raise(new SubscriberMissed(subscriber.Name!, subscriber.Key.Topic, count));
    }
}
