using FloodActors.Log;

namespace FloodActors.Subscriptions;

/// <content>
/// Decides where a subscriber starts. A node receives messages before its subscribers start and after they stop. After
/// a graceful restart, a subscriber either resumes at the position that the previous run has recorded, or starts later
/// and gets a loss notice.
/// </content>
internal sealed partial class Subscribers
{
    /// <summary>
    /// The startup lasts at least this long after the node or its host has started, or a subscriber has resumed,
    /// because nothing reports when background services and actors have subscribed.
    /// </summary>
    public const int StartupGraceMs = 2000;

    private readonly HashSet<(string Subject, string Identity)> _endedDuringStartup = [];
    private SubscriptionStartPoint _runStart = new(0, 0, 0);
    private long _startupEndMs = StartupGraceMs; // uptime
    private bool _hasRunBefore;
    private bool _isHosted;
    private int _openStartups; // the periods after the node's and the host's start can overlap

    /// <summary>
    /// True once the application has waited for the initial sync. Later subscriptions exclude the history.
    /// </summary>
    public bool HasAwaitedSync { get; set; }

    public Action<string>? LogWarning { get; set; }

    /// <summary>
    /// The oldest position that is kept for subscribers which have yet to start. Appends never wait for those
    /// subscribers, because the publisher may be a service that must start first.
    /// </summary>
    public long ReservedFrom => _openStartups > 0 || (_previous.Count > 0 && IsStarting)
        ? Math.Max(_log.First, _runStart.Position) : long.MaxValue;

    /// <summary>True while new subscribers resume. A startup that the shutdown interrupts never ends.</summary>
    private bool IsStarting => _openStartups > 0 || _call.UptimeMs < _startupEndMs;

    public void BeginStartup()
    {
        _isHosted = true;
        _openStartups++;
        _call.PendingWork |= PendingWork.RecomputeRetention;
    }

    public void EndStartup()
    {
        if (!IsStopping) _openStartups--;
    }

    /// <summary>Sets a new subscriber's start position, and reports the messages that the subscriber skips.</summary>
    public void Start(Subscriber subscriber, SubscriptionDescription description)
    {
        subscriber.Description = description;
        subscriber.SkipsHandled = (description.Resumes || HasAwaitedSync) && !description.Replay;
        Inherit(subscriber);
        var requested = description.RequestedAt == SubscriptionStartPoint.NodeStart
            ? _runStart : description.RequestedAt;
        var key = subscriber.Previous?.Key ?? (description.Subject, SubscriberIdentity.Any);
        subscriber.MayResume = description.Resumes && IsStarting && !HasAwaitedSync
            && !_endedDuringStartup.Contains(key)
            && !_stopped.ContainsKey((description.Subject, description.Identity!));
        if (description.IsRegistered || ShouldResume(subscriber))
        {
            Resume(subscriber);
        }
        else
        {
            if (requested is not null) Rewind(subscriber, requested, description.Replay);
            var start = (requested ?? Now) with { Position = subscriber.Next };
            subscriber.UnresumedStart = description.Replay ? start with { KeyChange = 0 } : start;
        }
        ReportInheritedLoss(subscriber);
    }

    /// <summary>Records that a peer knows an earlier run of this node.</summary>
    public void OnRememberedByPeer()
    {
        if (_hasRunBefore) return;
        _hasRunBefore = true;
        foreach (var subscriber in IdentifiedSubscribers) ResumeRunning(subscriber);
        _call.PendingWork |= PendingWork.Dispatch;
    }

    /// <summary>A host also resumes subscribers without a recorded position, for example after a kill.</summary>
    private bool ShouldResume(Subscriber subscriber) =>
        subscriber.MayResume && (subscriber.HasReturned || (_isHosted && _hasRunBefore));

    /// <summary>Finds a subscriber's position from the previous run, and counts the subscriber as returned.</summary>
    private void Inherit(Subscriber subscriber)
    {
        if (subscriber.Description is not { Identity: { } identity, Subject: var subject }) return;
        subscriber.Previous = FindPrevious(subject, identity);
        subscriber.HasReturned = subscriber.Previous?.AbsentCount > 0;
        if (subscriber.HasReturned) AddAbsent(subscriber.Previous!, -1);
    }

    /// <summary>Adds the previous run's position to that of subscribers which stopped before it arrived.</summary>
    private void Inherit(SubscriberPosition stopped)
    {
        if (FindPrevious(stopped.Subject, stopped.Identity) is { } previous)
        {
            AddAbsent(previous, -Math.Min(stopped.AbsentCount, previous.AbsentCount));
            // The messages that arrived before the subscription are still owed to it.
            var hasSkipped = previous.Point.Position < stopped.UnresumedStart;
            if (hasSkipped) stopped.Point = stopped.Point.Min(previous.Point);
            stopped.HasLoss |= previous.HasLoss || (hasSkipped && previous.Point.Position < _log.First);
            stopped.Handled = previous.Handled;
        }
        if (stopped.Point.Position == ResumePoint.NoBacklog) TopicOf(stopped).WithoutBacklog.Add(stopped);
    }

    private SubscriberPosition? FindPrevious(string subject, string identity) =>
        _previous.GetValueOrDefault((subject, identity))
        ?? _previous.GetValueOrDefault((subject, SubscriberIdentity.Any));

    private void AddAbsent(SubscriberPosition previous, int count)
    {
        previous.AbsentCount += count;
        if (previous is { Identity: not SubscriberIdentity.Any, MayBeRenamed: true })
            _previous[(previous.Subject, SubscriberIdentity.Any)].AbsentCount += count;
    }

    private void Resume(Subscriber subscriber)
    {
        var (description, topic, previous) = (subscriber.Description, subscriber.Topic!, subscriber.Previous);
        if (subscriber is { HasReturned: true, MayResume: true })
            _startupEndMs = Math.Max(_startupEndMs, _call.UptimeMs + StartupGraceMs);
        // A recorded position is exact, so it excludes evicted messages that can only belong to other topics.
        var latest = previous is null || description.Replay ? _runStart.Position : _log.Next;
        var from = new ResumePoint(latest, _runStart.KeyChange).Min(previous?.Point);
        if (description.Resumes && previous?.Identity != description.Identity)
            from = from.Min(_previous.GetValueOrDefault((AllTopics, SubscriberIdentity.Unknown))?.Point);
        if (from.Position < subscriber.DataEnd)
            (subscriber.DataEnd, subscriber.Next) = (from.Position, Math.Min(subscriber.Next, from.Position));
        IndexBacklog(topic, Math.Max(from.Position, _log.First));
        var start = _runStart with { Position = from.Position, KeyChange = from.KeyChange };
        var (skipped, missed) = MoveBack(subscriber, start, description.Replay);
        // Report an upper bound for a topic that the store does not keep, because the store cannot count its messages.
        if (subscriber.Name is null && _storedLog.HasStore && MayBeUnstored(description.Topic))
            skipped += Math.Max(0, Math.Max(_log.First, _runStart.Position) - from.Position);
        ReportRestartLoss(subscriber, skipped, missed);
    }

    private bool MayBeUnstored(string? topic) =>
        topic is null ? _keys.Topics.HasUnstoredTopics : _keys.Topics.WhyNotStored(topic) is not null;

    /// <summary>Extends a topic's index back to a position, so that delivery need not scan other topics.</summary>
    private void IndexBacklog(SubscribedTopic topic, long from)
    {
        if (topic.ExactName is not { } name || from >= topic.Backlog.From) return;
        topic.Backlog.Begin(from);
        foreach (var position in TopicIndex.PositionsOf(name, from)) topic.Backlog.Add(position);
    }

    /// <summary>
    /// Resumes a subscriber that started before the node had learned of its previous run. Other peers may have linked
    /// first, so the subscriber now gets the messages that had arrived before the subscription.
    /// </summary>
    private void ResumeRunning(Subscriber subscriber)
    {
        if (subscriber is not { UnresumedStart: { } start, Topic: { } topic } || !ShouldResume(subscriber)) return;
        subscriber.UnresumedStart = null;
        Wake(subscriber, _log.Next);
        ReportRestartLoss(subscriber, CountEvicted(0, start.Position), start.Missed);
        foreach (var message in Read(topic, 0, start.Position))
        {
            subscriber.BacklogBytes += message.AccountedSize;
            OnEvicted(subscriber, subscriber.DeliveredMessages > 0 ? message.AsLate() : message);
        }
        foreach (var entry in _keys.Where(entry => entry.Change <= start.KeyChange && topic.Has(entry.Message)))
            QueueKey(subscriber, entry);
    }
}
