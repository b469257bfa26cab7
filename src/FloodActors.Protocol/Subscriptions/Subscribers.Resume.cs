using FloodActors.Log;

namespace FloodActors.Subscriptions;

/// <content>Starts subscribers where <see cref="RestartPositions"/> decides, and queues their notices.</content>
internal sealed partial class Subscribers
{
    private List<Subscriber> IdentifiedSubscribers =>
    [
        .. _topics.All.SelectMany(topic => topic.Subscribers).Concat(_allTopicSubscribers)
            .Where(subscriber => subscriber.Description.Identity is not null),
    ];

    /// <summary>Sets a new subscriber's start position, and reports the messages that the subscriber skips.</summary>
    public void Start(Subscriber subscriber, SubscriptionDescription description)
    {
        subscriber.Description = description;
        (subscriber.Claim, var resumeAt) = Positions.Claim(description);
        if (resumeAt is not null) Resume(subscriber, resumeAt);
        else subscriber.Claim.UnresumedStart = StartAsRequested(subscriber, description);
        ReportInheritedLoss(subscriber);
    }

    /// <summary>Resumes the running subscribers when a peer first shows that the node has run before.</summary>
    public void OnRememberedByPeer()
    {
        if (!Positions.OnRememberedByPeer()) return;
        foreach (var subscriber in IdentifiedSubscribers) ResumeRunning(subscriber);
        _shared.PendingWork |= PendingWork.Dispatch;
    }

    /// <summary>Applies the positions that a peer has kept, also to subscribers that have started.</summary>
    public void OnPreviousPositions(byte[] bytes)
    {
        var running = IdentifiedSubscribers;
        if (!Positions.TryAdopt(bytes, running.Select(subscriber => subscriber.Claim!))) return;
        foreach (var subscriber in running)
        {
            ResumeRunning(subscriber);
            ReportInheritedLoss(subscriber);
        }
        _shared.PendingWork |= PendingWork.Dispatch | PendingWork.RecomputeRetention;
    }

    /// <summary>
    /// Starts a subscriber at the point that the application requested, and returns the actual start point.
    /// </summary>
    private SubscriptionStartPoint StartAsRequested(Subscriber subscriber, SubscriptionDescription description)
    {
        var requested = description.RequestedAt == SubscriptionStartPoint.NodeStart
            ? Positions.RunStart : description.RequestedAt;
        if (requested is not null) Rewind(subscriber, requested, description.Replay);
        var start = (requested ?? Now) with { Position = subscriber.Next };
        return description.Replay ? start with { KeyChange = 0 } : start;
    }

    private void Resume(Subscriber subscriber, ResumePoint from)
    {
        var description = subscriber.Description;
        if (from.Position < subscriber.DataEnd)
            (subscriber.DataEnd, subscriber.Next) = (from.Position, Math.Min(subscriber.Next, from.Position));
        _topics.IndexBacklog(subscriber.Topic!, Math.Max(from.Position, _log.First));
        var start = Positions.RunStart with { Position = from.Position, KeyChange = from.KeyChange };
        var (skipped, missed) = MoveBack(subscriber, start, description.Replay);
        // Report an upper bound for a topic that the store does not keep, because the store cannot count its messages.
        if (subscriber.Name is null && _storedLog.HasStore && MayBeUnstored(description.Topic))
            skipped += Math.Max(0, Math.Max(_log.First, Positions.RunStart.Position) - from.Position);
        ReportRestartLoss(subscriber, skipped, missed);
    }

    private bool MayBeUnstored(string? topic) =>
        topic is null ? _keys.Topics.HasUnstoredTopics : _keys.Topics.WhyNotStored(topic) is not null;

    /// <summary>
    /// Resumes a subscriber that started before the node had learned of its previous run. Other peers may have linked
    /// first, so the subscriber now gets the messages that had arrived before the subscription.
    /// </summary>
    private void ResumeRunning(Subscriber subscriber)
    {
        if (subscriber is not { Claim: { UnresumedStart: { } start } claim, Topic: { } topic }) return;
        if (!Positions.ShouldResume(claim)) return;
        claim.UnresumedStart = null;
        Wake(subscriber, _log.Next);
        ReportRestartLoss(subscriber, _topics.CountEvicted(0, start.Position), start.Missed);
        foreach (var message in _topics.Read(topic, 0, start.Position))
        {
            subscriber.BacklogBytes += message.AccountedSize;
            OnEvicted(subscriber, subscriber.DeliveredMessages > 0 ? message.AsLate() : message);
        }
        foreach (var entry in _keys.Where(entry => entry.Change <= start.KeyChange && topic.Has(entry.Message)))
            QueueKey(subscriber, entry);
    }

    private void ReportInheritedLoss(Subscriber subscriber)
    {
        var topic = subscriber.Topic ?? _topics.WholeLog;
        var (skipped, missed) = Positions.LossOf(subscriber.Claim!, topic, subscriber.DataEnd);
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
        if (subscriber.Claim!.IsCertain)
        {
            Skip(subscriber, skipped);
            return;
        }
        subscriber.Skipped += skipped;
        subscriber.UncertainLoss += skipped + missed;
        Positions.WarnOfUncertainLoss(subscriber.Description.Subject);
    }
}
