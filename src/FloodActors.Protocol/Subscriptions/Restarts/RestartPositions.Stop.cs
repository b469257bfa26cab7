using FloodActors.Log;

namespace FloodActors.Subscriptions;

/// <content>Records where subscribers stop during a shutdown, and the first message that each then misses.</content>
internal sealed partial class RestartPositions
{
    /// <summary>A subscriber that stays away for more runs than this has been removed from the application.</summary>
    private const int MaxAbsentRuns = 8;

    private readonly Dictionary<(string, string), SubscriberPosition> _stopped = [];
    private bool _hasMissedMessages;

    /// <summary>The messages that stopped subscribers have not handled, or null if there are none.</summary>
    public UnhandledMessages? Unhandled { get; private set; }

    private bool IsStopping => shared.Phase >= ShutdownPhase.Stopping;

    /// <summary>
    /// The positions of earlier runs whose subscribers have not returned. A new subscriber of the topic replaces only
    /// an anonymous position, because the owner of any other can still return.
    /// </summary>
    private IEnumerable<SubscriberPosition> AbsentPositions => _previous.Values.Where(previous =>
        previous is { Identity: not SubscriberIdentity.Any, AbsentCount: > 0 }
        && (!previous.IsAnonymous || _previous[(previous.Subject, SubscriberIdentity.Any)].AbsentCount > 0));

    /// <summary>
    /// Keeps the startup period open if the shutdown interrupts it, so that subscribers that have not started yet can
    /// resume in the next run.
    /// </summary>
    public void OnShutdownBegun()
    {
        if (IsStarting) _startupEndMs = long.MaxValue;
        WarnOfExpiringPositions();
    }

    /// <summary>
    /// Records the earliest of this run's start and all previous positions. Subscribers that the failed start never
    /// created resume there in the next run.
    /// </summary>
    public void OnStartFailed()
    {
        var earliest = _previous.Values.Aggregate(
            new ResumePoint(RunStart.Position, RunStart.KeyChange), (point, previous) => point.Min(previous.Point));
        Record(new SubscriberPosition(AllTopics, SubscriberIdentity.Unknown, earliest) { AbsentCount = 0 }, _stopped);
    }

    /// <summary>Records a loss of the whole node, of which stopped and absent subscribers must learn too.</summary>
    public void OnMissed(long count)
    {
        _hasMissedMessages |= count > 0;
        DeferLossNotice();
    }

    /// <summary>Leaves a loss notice to the next run, if subscribers have stopped and will continue there.</summary>
    public void DeferLossNotice()
    {
        if (topics.All.Append(topics.WholeLog).Any(topic => topic.HasStopped)) (Unhandled ??= new()).AddLoss();
    }

    /// <summary>Records the first position that a stream peer has not received.</summary>
    public void OnStreamStopped(long position)
    {
        if (!IsStopping) return;
        var stopped = new SubscriberPosition("", SubscriberIdentity.Stream, new ResumePoint(position, keys.Changes));
        // A stream that ends during the leave was counted when the leave began.
        Record(stopped with { AbsentCount = shared.Phase == ShutdownPhase.Leaving ? 0 : 1 }, _stopped);
    }

    /// <summary>Records the position of a subscriber that ends during the shutdown.</summary>
    public void OnStopped(SubscriberProgress progress) => Record(progress, _stopped);

    /// <summary>Handles a subscriber that ends before the shutdown, and therefore leaves no position.</summary>
    public void OnUnsubscribed(RestartClaim claim)
    {
        if (!IsStarting || claim.Description is not { Identity: { } identity, Subject: var subject }) return;
        // Give the position back, because a short subscription may have been mistaken for the position's owner.
        if (claim.HasReturned) AddAbsent(claim.Previous!, 1);
        // Later subscriptions do not resume, because they would repeat what this one has handled.
        _endedDuringStartup.Add((subject, identity));
        if (claim.Description.Resumes) _endedDuringStartup.Add((subject, SubscriberIdentity.Any));
    }

    /// <summary>Records a new message for those subscribers of a topic that are not running.</summary>
    public void MarkUnhandled(SubscribedTopic topic, FloodMessage message)
    {
        if (!topic.HasAbsentSubscribers || !topics.Covers(topic, message)) return;
        if (topic.HasStopped) (Unhandled ??= new UnhandledMessages()).Add(message);
        for (var i = topic.WithoutBacklog.Count - 1; i >= 0; i--)
        {
            var absent = topic.WithoutBacklog[i];
            if (absent.HasHandled(message)) continue;
            absent.Point = absent.Point with { Position = Math.Min(absent.Point.Position, message.Position) };
            topic.WithoutBacklog.RemoveAt(i);
        }
        topics.UnwatchIfUnused(topic);
    }

    /// <summary>Returns the positions of the subscribers that have stopped, still run, or have yet to return.</summary>
    private List<SubscriberPosition> CollectPositions(IEnumerable<SubscriberProgress> running)
    {
        var positions = _stopped.ToDictionary(entry => entry.Key, entry => entry.Value with { });
        foreach (var progress in running) Record(progress, positions);
        foreach (var previous in AbsentPositions.Where(absent => absent.AbsentRuns < MaxAbsentRuns))
        {
            // Drop the position if others with its identity have run, because they would get its backlog or notice.
            if (IsStarting ? _endedDuringStartup.Contains(previous.Key) : positions.ContainsKey(previous.Key)) continue;
            // If the shutdown has cut the startup short, the subscriber can still resume. Otherwise it gets a notice.
            var skips = !IsStarting && previous.Point.Position != ResumePoint.NoBacklog;
            var absent = previous with
            {
                Point = IsStarting ? previous.Point : previous.Point with { Position = log.Next },
                HasLoss = previous.HasLoss || skips || _hasInheritedLoss || _hasMissedMessages,
                AbsentRuns = (byte)(previous.AbsentRuns + 1),
            };
            Record(absent, positions);
        }
        return [.. positions.Values];
    }

    private void Record(SubscriberProgress progress, Dictionary<(string, string), SubscriberPosition> into)
    {
        var (claim, description) = (progress.Claim, progress.Claim.Description);
        var position = new SubscriberPosition(description.Subject, description.Identity!, progress.Point)
        {
            HasLoss = (progress.OwesNotice && !description.Resumes) || progress.HidesBacklog,
            Handled = claim.Previous?.Handled ?? [],
            UnresumedStart = claim.UnresumedStart?.Position ?? 0,
        };
        Record(position, into, progress.Overflow);
        // Record a resuming subscriber's pending notice as a loss of the whole node. Peers on earlier releases return
        // such a loss to the next run, but do not return a position's HasLoss.
        if (progress.OwesNotice && description.Resumes) DeferLossNotice();
    }

    /// <summary>Moves a position to the first unhandled message of its topic, and adds it to a table.</summary>
    private void Record(
        SubscriberPosition position, Dictionary<(string, string), SubscriberPosition> into,
        IEnumerable<FloodMessage>? overflow = null)
    {
        var (topic, from) = (topics.Watch(position.Subject), position.Point.Position);
        topic.HasStopped = true;
        // Without a store, an evicted backlog is lost, because the node no longer has the ids to ask its peers for.
        var first = from < log.First ? from : ResumePoint.NoBacklog;
        position.HasLoss |= from < log.First && !storedLog.HasStore && log.Find(from) is null;
        foreach (var message in topics.Read(topic, from, log.Next).Concat(overflow ?? []))
        {
            first = Math.Min(first, message.Position);
            (Unhandled ??= new UnhandledMessages()).Add(message);
        }
        position.Point = position.Point with { Position = first };
        if (first == ResumePoint.NoBacklog && !into.ContainsKey(position.Key)) topic.WithoutBacklog.Add(position);
        position.AddTo(into);
    }
}
