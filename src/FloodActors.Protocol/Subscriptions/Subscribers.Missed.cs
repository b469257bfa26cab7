namespace FloodActors.Subscriptions;

/// <content>Delivers <see cref="MessagesMissed"/> to single-topic and durable subscribers, which do not receive the
/// node's other events.</content>
internal sealed partial class Subscribers
{
    private long _missedSinceStart;
    private bool _hasMissedLiveMessages;

    /// <summary>
    /// The end of the log when the node last reported missed messages, or -1. A durable subscription that resumes at or
    /// before this position is notified of the loss, because it may not have seen the original report.
    /// </summary>
    public long LastMissedAt { get; set; } = -1;

    /// <summary>The number of calls to <see cref="OnMissed"/>.</summary>
    public long MissedReports { get; private set; }

    /// <summary>Notifies the topic subscribers and durable subscriptions that the node has missed messages.</summary>
    /// <param name="sinceStart">The number of missed messages that were published after the node started.</param>
    /// <param name="beforeStart">The number of earlier messages, which the previous run has missed.</param>
    public void OnMissed(long sinceStart, long beforeStart)
    {
        LastMissedAt = _log.Next;
        MissedReports++;
        _missedSinceStart += sinceStart + beforeStart;
        _hasMissedLiveMessages |= sinceStart > 0;
        Positions.OnMissed(sinceStart + beforeStart);
        foreach (var subscriber in _allTopicSubscribers)
            if (subscriber.Name is not null) QueueMissed(subscriber, sinceStart + beforeStart);
        foreach (var subscriber in _topics.All.SelectMany(topic => topic.Subscribers))
            QueueMissed(subscriber, sinceStart + beforeStart);
    }

    private void QueueMissed(Subscriber subscriber, long count)
    {
        if (count == 0) return;
        subscriber.MissedByNode += count;
        Wake(subscriber, _log.Next);
    }

    private void AddMissedNotice(Subscriber subscriber, List<SubscriberDeliveryItem> into, bool isUncertain)
    {
        if (subscriber.MissedByNode == 0) return;
        into.Add(new SubscriberDeliveryItem(null, new MessagesMissed(subscriber.MissedByNode), false)
        {
            PredatesStart = subscriber.Name is null && !_hasMissedLiveMessages,
            IsUncertain = isUncertain,
        });
        subscriber.MissedByNode = 0;
    }
}
