namespace FloodActors.Subscriptions;

/// <content>Counts what subscribers miss in a restart, and logs the losses that a notice cannot confirm.</content>
internal sealed partial class RestartPositions
{
    private readonly HashSet<string> _subjectsWithUncertainLoss = [];
    private bool _hasWarnedOfStream;

    /// <summary>Logs what a stream peer misses by starting at a position, because streams carry no notices.</summary>
    public void OnStreamStarted(string id, long position)
    {
        if (_previous.GetValueOrDefault(("", SubscriberIdentity.Stream)) is not { } previous) return;
        // Streams beyond the expected number are checked too, until the first warning. Most ids change with each
        // connection, so a new stream may have been counted in the place of a returning one.
        if (previous.AbsentCount > 0) AddAbsent(previous, -1);
        else if (_hasWarnedOfStream) return;
        if (previous.Point.Position >= position && !previous.HasLoss && !_hasInheritedLoss) return;
        _hasWarnedOfStream = true;
        shared.LogWarning(
            $"The stream '{id}' may have missed messages while this node restarted. Streams do not resume; use "
            + "SubscribeAsync or MessagesAsync to receive every message");
    }

    /// <summary>Counts what a subscriber has lost between its previous run and its start.</summary>
    /// <param name="claim">The subscriber's claim.</param>
    /// <param name="topic">The subscriber's topic.</param>
    /// <param name="dataEnd">See <see cref="Subscriber.DataEnd"/>.</param>
    /// <returns>The counts for <see cref="SubscriberLagged"/> and <see cref="MessagesMissed"/>.</returns>
    public (long Skipped, long Missed) LossOf(RestartClaim claim, SubscribedTopic topic, long dataEnd)
    {
        if (claim.Description.Identity is null) return (0, 0);
        var (start, previous) = (claim.UnresumedStart, claim.HasReturned ? claim.Previous : null);
        long skipped = _arePositionsDamaged && (start is null || IsStarting) ? 1 : 0;
        long missed = previous?.HasLoss == true || (_hasInheritedLoss && (start is null || previous != null)) ? 1 : 0;
        if (start is not null && previous is { Point.Position: var from })
        {
            // A replay from the topic buffers closes the gap only if they still have the gap's first message.
            var isBuffered = log.Find(Math.Min(from, log.Next)) is { } first && log.TopicBuffers?.Has(first) == true;
            var end = isBuffered ? start.Position : Math.Max(start.Position, dataEnd);
            skipped += topics.CountEvicted(from, end) + topics.Read(topic, from, end).Count();
            // Keys count only with a store, because change numbers otherwise start again in each run.
            if (storedLog.HasStore) skipped += CountSkippedKeys(topic, previous, start);
            missed += start.Missed;
        }
        if (start is not null && skipped + missed == 0) WarnIfLossIsUncounted(claim, topic, start);
        return (skipped, missed);
    }

    /// <summary>Warns, once for each topic, of a loss that the node cannot confirm.</summary>
    public void WarnOfUncertainLoss(string subject)
    {
        if (!_subjectsWithUncertainLoss.Add(subject)) return;
        shared.LogWarning(
            $"A subscriber of {Describe(subject)} does not resume at a position of its own. Unless it is new, it may "
            + "have missed messages in the last restart. Handler classes and durable subscriptions always resume. If "
            + "the subscriber needs only new messages, use StartPosition.Live with a topic's SubscribeAsync or "
            + "MessagesAsync. This is logged once for each topic");
    }

    /// <summary>
    /// Warns once for each topic if a subscriber that does not resume may have missed something. Another subscriber
    /// with its identity may have taken its notice, or keys may have changed while a node without a store was down.
    /// </summary>
    private void WarnIfLossIsUncounted(RestartClaim claim, SubscribedTopic topic, SubscriptionStartPoint start)
    {
        if (claim.Previous is not { } previous || _subjectsWithUncertainLoss.Contains(previous.Subject)) return;
        var mayHaveLostNotice = !claim.HasReturned && SubscriberIdentity.IsShared(previous.Identity);
        var hasUncountedKeys = claim.HasReturned && !storedLog.HasStore;
        if (!mayHaveLostNotice && !hasUncountedKeys) return;
        var hasGap = mayHaveLostNotice && (previous.HasLoss || previous.Point.Position < start.Position);
        if (!hasGap && CountSkippedKeys(topic, previous, start) == 0) return;
        WarnOfUncertainLoss(previous.Subject);
    }

    /// <summary>Warns of the subscribers that no later run can notify, because their positions expire.</summary>
    private void WarnOfExpiringPositions()
    {
        if (AbsentPositions.Where(absent => absent.AbsentRuns >= MaxAbsentRuns).ToList() is not [var first, ..] all)
            return;
        shared.LogWarning(
            $"The node forgets the positions of subscribers that were absent in its last {MaxAbsentRuns + 1} runs: "
            + $"'{first.Identity}' of {Describe(first.Subject)}{(all.Count > 1 ? $" and {all.Count - 1} more" : "")}. "
            + "If they return, they get no notice of the messages that they have missed. Ignore this if you have "
            + "removed them");
    }

    public static string Describe(string subject) =>
        subject.Length == 0 ? "all topics" : $"'{UntrustedTextSanitizer.Escape(subject)}'";

    /// <summary>Counts the keys that last changed between a subscriber's previous position and its start.</summary>
    private int CountSkippedKeys(SubscribedTopic topic, SubscriberPosition previous, SubscriptionStartPoint start) =>
        previous.Point.KeyChange >= start.KeyChange ? 0 : keys.Count(
            entry => entry.Change > previous.Point.KeyChange && entry.Change <= start.KeyChange
                && topics.Covers(topic, entry.Message));
}
