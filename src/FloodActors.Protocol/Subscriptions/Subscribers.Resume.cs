using System.Text;
using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <content>
/// Carries a hosted application's non-durable subscriptions across a graceful restart. The node runs for longer than
/// they do, so it receives messages before they start and after they stop.
/// <para>
/// At shutdown, the node records where each topic's subscribers stopped. A store keeps these points for the next run.
/// Without a store, the peers send the <see cref="Unhandled"/> messages again. During startup, a subscription then
/// begins at its topic's point, or else at the start of the run.
/// </para>
/// </content>
internal sealed partial class Subscribers
{
    /// <summary>The pattern of all topics. Its resume point applies to every subscription.</summary>
    private const string AllTopics = ">";

    /// <summary>A stored resume point with this name, which no topic has, stands for an unreported loss.</summary>
    private const string LossMarker = "";

    private SubscriptionStartPoint _runStart = new(0, 0, 0);
    private Dictionary<string, ResumePoint>? _restoredPoints = []; // null if the stored record is damaged
    private HashSet<string>? _endedDuringStartup; // topics; null outside the startup
    private bool _hasRunBefore;
    private bool _hasInheritedLoss;
    private bool _isHosted;
    private bool _isShuttingDown;

    /// <summary>The messages that stopped subscribers have not handled, or null if there are none.</summary>
    public UnhandledMessages? Unhandled { get; private set; }

    /// <summary>
    /// True once the application has waited for the initial sync, which is how it excludes history from subscriptions.
    /// </summary>
    public bool HasAwaitedSync { get; set; }

    /// <summary>
    /// The oldest position that is kept for subscribers which have yet to start. Appends never wait for them, because
    /// the publisher may be a service that must start first.
    /// </summary>
    public long ReservedFrom => _endedDuringStartup is null ? long.MaxValue : Math.Max(_log.First, _runStart.Position);

    private IEnumerable<SubscribedTopic> SubscribedTopics => _topics.Values.Concat(_patterns.Values);

    /// <summary>Loads the previous run's resume points, after the log and the keys have been restored.</summary>
    public void RestoreResumePoints(RecoveredState stored)
    {
        (_runStart, _hasRunBefore) = (Now, stored.Next > 0 || stored.ResumePoints is not null);
        if (stored.ResumePoints is { } bytes) _restoredPoints = ResumePoint.Decode(bytes, stored.Next);
        _hasInheritedLoss = _restoredPoints?.Remove(LossMarker) == true;
    }

    /// <summary>Encodes the resume points for the last write of this run, or returns null to write none.</summary>
    public byte[]? EncodeResumePoints()
    {
        if (!_isShuttingDown) return null;
        var points = SubscribedTopics.Where(topic => topic.StoppedAt is not null)
            .Select(topic => (NameOf(topic), topic.StoppedAt!));
        if (Unhandled?.HasLoss == true) points = points.Append((LossMarker, new ResumePoint(0, 0)));
        return ResumePoint.Encode(points, _log.Next);
    }

    public void BeginStartup()
    {
        (_isHosted, _endedDuringStartup) = (true, []);
        _call.PendingWork |= PendingWork.RecomputeRetention;
    }

    public void EndStartup()
    {
        if (!_isShuttingDown) _endedDuringStartup = null;
    }

    /// <summary>From now on, a subscription that ends is expected to continue in the next run.</summary>
    /// <param name="hasStartFailed">True if some subscribers may never have started.</param>
    public void BeginShutdown(bool hasStartFailed)
    {
        _isShuttingDown = true;
        if (hasStartFailed) MarkStopped(Watch(AllTopics, isPattern: true), EarliestPoint(_restoredPoints?.Keys));
    }

    /// <summary>Moves an application's new topic subscriber back, if it is owed earlier messages.</summary>
    /// <param name="subscriber">The subscriber, which has received nothing yet.</param>
    /// <param name="isRegistered">True if the application declared the subscriber before the node started.</param>
    /// <param name="isReplay">True if the subscriber starts with the retained history.</param>
    public void Resume(Subscriber subscriber, bool isRegistered, bool isReplay)
    {
        if (subscriber.Topic is not { } topic) return;
        var name = NameOf(topic);
        var continues = subscriber.Resumes && !HasAwaitedSync && _endedDuringStartup?.Contains(name) == false;
        if (!isRegistered && !(continues && _hasRunBefore))
        {
            var keyChange = isReplay ? 0 : _keys.Changes;
            if (continues) subscriber.UnresumedStart = Now with { Position = subscriber.Next, KeyChange = keyChange };
            return;
        }
        var from = EarliestPoint(subscriber.Resumes ? [name, AllTopics] : null);
        if (from.Position < subscriber.DataEnd)
            (subscriber.DataEnd, subscriber.Next) = (from.Position, Math.Min(subscriber.Next, from.Position));
        Rewind(subscriber, _runStart with { Position = from.Position, KeyChange = from.KeyChange }, isReplay);
        if (subscriber.Name is not null || !_storedLog.HasStore) return;
        if (_restoredPoints is null) Skip(subscriber, 1);
        if (_hasInheritedLoss) QueueMissed(subscriber, 1);
        // The store cannot supply or count the messages of a topic that it does not keep, so report an upper bound.
        if (topic.ExactName is null ? _keys.Topics.HasUnstoredTopics : _keys.Topics.WhyNotStored(name) is not null)
            Skip(subscriber, Math.Max(_log.First, _runStart.Position) - from.Position);
    }

    /// <summary>
    /// Records that a peer knows an earlier run of this node. Other peers may have linked first, so subscribers that
    /// have started in the meantime now get the messages that had arrived before them.
    /// </summary>
    public void OnRememberedByPeer()
    {
        if (_hasRunBefore) return;
        _hasRunBefore = true;
        foreach (var subscriber in SubscribedTopics.SelectMany(topic => topic.Subscribers))
            if (subscriber.UnresumedStart is { } start) QueueEverythingBefore(subscriber, start);
        _call.PendingWork |= PendingWork.Dispatch;
    }

    /// <summary>Leaves a loss notice to the next run, if subscribers have stopped and will continue there.</summary>
    public void DeferLossNotice()
    {
        if (SubscribedTopics.Any(topic => topic.StoppedAt is not null)) (Unhandled ??= new()).AddLoss();
    }

    private void QueueEverythingBefore(Subscriber subscriber, SubscriptionStartPoint start)
    {
        var (topic, messages) = (subscriber.Topic!, _log.Read(0, start.Position).ToList());
        Wake(subscriber, _log.Next);
        QueueMissed(subscriber, start.Missed);
        // The topics of evicted messages are unknown, so this count is an upper bound.
        Skip(subscriber, start.Position - messages.Count);
        foreach (var message in messages.Where(topic.Has))
        {
            subscriber.BacklogBytes += message.AccountedSize;
            OnEvicted(subscriber, subscriber.DeliveredMessages > 0 ? message.AsLate() : message);
        }
        foreach (var entry in _keys.Where(entry => entry.Change <= start.KeyChange && topic.Has(entry.Message)))
            QueueKey(subscriber, entry);
    }

    private static string NameOf(SubscribedTopic topic) => Encoding.UTF8.GetString(topic.Name);

    private ResumePoint EarliestPoint(IEnumerable<string>? topics) => (topics ?? []).Aggregate(
        new ResumePoint(_runStart.Position, _runStart.KeyChange),
        (point, topic) => point.Min(_restoredPoints?.GetValueOrDefault(topic)));

    /// <summary>Returns the point before which everything has been put into a subscriber's batches.</summary>
    private (long Position, long KeyChange) DeliveredUpTo(Subscriber subscriber) => (
        subscriber.AwakeIndex < 0 ? _log.Next : subscriber.Next,
        subscriber.DirtyKeys?.SentUpTo(_keys.Changes) ?? _keys.Changes);

    /// <summary>Records the progress of the subscribers that are still running when the node begins to leave.</summary>
    private void MarkAllStopped()
    {
        _isShuttingDown |= _isHosted;
        foreach (var subscriber in SubscribedTopics.SelectMany(topic => topic.Subscribers)) MarkStopped(subscriber);
        if (_endedDuringStartup is null || _restoredPoints is null) return;
        // The shutdown has cut the startup short, so pass on the points that no subscriber has used yet.
        foreach (var name in _restoredPoints.Keys.Except(_endedDuringStartup.Append(AllTopics)))
        {
            MarkStopped(Watch(name, isPattern: true), EarliestPoint([name, AllTopics]));
            if (_hasInheritedLoss) DeferLossNotice();
        }
    }

    private void MarkStopped(Subscriber subscriber)
    {
        if (subscriber is not { Resumes: true, Topic: { } topic }) return;
        // A later subscription to the topic must not repeat what this one has handled.
        _endedDuringStartup?.Add(NameOf(topic));
        if (!_isShuttingDown) return;
        var isBusy = PollDemand(subscriber, subscriber.Version) is null;
        var (position, keyChange) = (isBusy ? subscriber.BatchStart : null) ?? DeliveredUpTo(subscriber);
        MarkStopped(topic, new ResumePoint(Math.Max(position, subscriber.Progress.Handled), keyChange));
        if (subscriber.Skipped + subscriber.MissedByNode > 0 || (isBusy && subscriber.IsBatchUnrepeatable))
            DeferLossNotice();
        if (subscriber.Overflow is not { } overflow) return;
        foreach (var (message, _) in overflow.UnorderedItems) MarkUnhandled(topic, message);
    }

    private void MarkStopped(SubscribedTopic topic, ResumePoint at)
    {
        // Messages in memory are examined one by one, so a topic without a backlog gets no position.
        topic.StoppedAt = (at.Position < _log.First ? at : at with { Position = long.MaxValue }).Min(topic.StoppedAt);
        foreach (var message in _log.Read(at.Position, _log.Next).Where(topic.Has)) MarkUnhandled(topic, message);
    }

    private void MarkUnhandled(SubscribedTopic topic, FloodMessage message)
    {
        if (topic.StoppedAt is not { } at) return;
        if (message.Position < at.Position) topic.StoppedAt = at with { Position = message.Position };
        (Unhandled ??= new UnhandledMessages()).Add(message);
    }
}
