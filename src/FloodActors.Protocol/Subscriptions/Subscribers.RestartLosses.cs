namespace FloodActors.Subscriptions;

/// <content>
/// Reports what subscribers miss in a restart. A loss that the node can attribute to a subscriber becomes a notice, and
/// any other becomes a warning.
/// </content>
internal sealed partial class Subscribers
{
    private readonly HashSet<string> _subjectsWithUncertainLoss = [];
    private bool _hasWarnedOfStream;

    /// <summary>Logs what a stream peer misses by starting at a position, because streams carry no notices.</summary>
    public void OnStreamStarted(string id, long position)
    {
        if (_previous.GetValueOrDefault(("", SubscriberIdentity.Stream)) is not { } previous) return;
        // Most ids change with each connection, so a new stream may have been counted in the place of a returning one.
        // Streams beyond the expected number are therefore checked too, until the first warning.
        if (previous.AbsentCount > 0) AddAbsent(previous, -1);
        else if (_hasWarnedOfStream) return;
        if (previous.Point.Position >= position && !previous.HasLoss && !_hasInheritedLoss) return;
        _hasWarnedOfStream = true;
        LogWarning?.Invoke(
            $"The stream '{id}' may have missed messages while this node restarted. Streams do not resume; use "
            + "SubscribeAsync or MessagesAsync to receive every message");
    }

    /// <summary>Notifies a subscriber of everything between its previous run and its start.</summary>
    private void ReportInheritedLoss(Subscriber subscriber)
    {
        if (subscriber.Description.Identity is null) return;
        var (start, previous) = (subscriber.UnresumedStart, subscriber.HasReturned ? subscriber.Previous : null);
        long skipped = _arePositionsDamaged && (start is null || IsStarting) ? 1 : 0;
        long missed = previous?.HasLoss == true || (_hasInheritedLoss && (start is null || previous != null)) ? 1 : 0;
        if (start is not null && previous is { Point.Position: var from })
        {
            // A replay from the topic buffers begins with the oldest message of any topic, and has only buffered ones.
            var isBuffered = _log.Find(Math.Min(from, _log.Next)) is { } first && _log.TopicBuffers?.Has(first) == true;
            var end = isBuffered ? start.Position : Math.Max(start.Position, subscriber.DataEnd);
            skipped += CountEvicted(from, end) + Read(subscriber.Topic ?? _wholeLog, from, end).Count();
            // Without a store, every key is new to the node, so its change number says nothing about the subscriber.
            if (_storedLog.HasStore) skipped += CountSkippedKeys(subscriber, previous, start);
            missed += start.Missed;
        }
        if (start is not null && skipped + missed == 0) WarnOfUncertainLoss(subscriber, start);
        ReportRestartLoss(subscriber, skipped, missed);
    }

    /// <summary>
    /// Queues the notices of a loss in a restart. If the subscriber may be new, the loss does not count as lag and is
    /// logged once for its topic. Otherwise an application's new clients would raise an alert after each deployment.
    /// </summary>
    private void ReportRestartLoss(Subscriber subscriber, long skipped, long missed)
    {
        if (skipped + missed == 0) return;
        // A subscriber to all topics gets one SubscriberLagged, because its MessagesMissed are the node's own events.
        if (subscriber.Topic is null) (skipped, missed) = (skipped + missed, 0);
        QueueMissed(subscriber, missed);
        Wake(subscriber, _log.Next);
        if (subscriber.IsCertain)
        {
            Skip(subscriber, skipped);
            return;
        }
        subscriber.Skipped += skipped;
        subscriber.UncertainLoss += skipped + missed;
        WarnOfUncertainLoss(subscriber.Description.Subject);
    }

    /// <summary>
    /// Warns once for each topic if a subscriber that does not resume may have missed something. Another subscriber
    /// with its identity may have taken its notice, or keys may have changed while a node without a store was down.
    /// </summary>
    private void WarnOfUncertainLoss(Subscriber subscriber, SubscriptionStartPoint start)
    {
        if (subscriber.Previous is not { } previous || _subjectsWithUncertainLoss.Contains(previous.Subject)) return;
        var mayHaveLostNotice = !subscriber.HasReturned && SubscriberIdentity.IsShared(previous.Identity);
        var hasUncountedKeys = subscriber.HasReturned && !_storedLog.HasStore;
        if (!mayHaveLostNotice && !hasUncountedKeys) return;
        var hasGap = mayHaveLostNotice && (previous.HasLoss || previous.Point.Position < start.Position);
        if (!hasGap && CountSkippedKeys(subscriber, previous, start) == 0) return;
        WarnOfUncertainLoss(previous.Subject);
    }

    /// <summary>Warns, once for each topic, of a loss that the node cannot confirm.</summary>
    private void WarnOfUncertainLoss(string subject)
    {
        if (!_subjectsWithUncertainLoss.Add(subject)) return;
        LogWarning?.Invoke(
            $"A subscriber of {Describe(subject)} may have missed messages in the last restart, unless it is new. "
            + "Handler classes and durable subscriptions always resume. If the subscriber needs only new messages, use "
            + "StartPosition.Live with a topic's SubscribeAsync or MessagesAsync. This is logged once for each topic");
    }

    /// <summary>Warns of the subscribers that no later run can notify, because their positions expire.</summary>
    private void WarnOfExpiringPositions()
    {
        if (AbsentPositions.Where(absent => absent.AbsentRuns >= MaxAbsentRuns).ToList() is not [var first, ..] all)
            return;
        LogWarning?.Invoke(
            $"The node forgets the positions of subscribers that were absent in its last {MaxAbsentRuns + 1} runs: "
            + $"'{first.Identity}' of {Describe(first.Subject)}{(all.Count > 1 ? $" and {all.Count - 1} more" : "")}. "
            + "If they return, they get no notice of the messages that they have missed. Ignore this if you have "
            + "removed them");
    }

    private static string Describe(string subject) =>
        subject.Length == 0 ? "all topics" : $"'{UntrustedTextSanitizer.Escape(subject)}'";

    /// <summary>Counts the keys that last changed between a subscriber's previous position and its start.</summary>
    private int CountSkippedKeys(Subscriber subscriber, SubscriberPosition previous, SubscriptionStartPoint start) =>
        previous.Point.KeyChange >= start.KeyChange ? 0 : _keys.Count(
            entry => entry.Change > previous.Point.KeyChange && entry.Change <= start.KeyChange
                && Covers(subscriber.Topic ?? _wholeLog, entry.Message));

    /// <summary>Counts the messages of a range that have left memory. Their topics are unknown.</summary>
    private long CountEvicted(long from, long before)
    {
        before = Math.Min(before, _log.First);
        return from < before ? before - from - _log.Read(from, before).Count() : 0;
    }
}
