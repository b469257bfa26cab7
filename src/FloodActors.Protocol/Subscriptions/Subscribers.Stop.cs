using FloodActors.Log;

namespace FloodActors.Subscriptions;

/// <content>Records where subscribers stop during a shutdown, and the first message that each then misses.</content>
internal sealed partial class Subscribers
{
    /// <summary>The pattern of all topics.</summary>
    private const string AllTopics = ">";

    /// <summary>A subscriber that stays away for more runs than this has been removed from the application.</summary>
    private const int MaxAbsentRuns = 8;

    private readonly Dictionary<(string, string), SubscriberPosition> _stopped = [];
    private readonly SubscribedTopic _wholeLog = new("", isPattern: false); // for the subscribers without a topic
    private LogTopicIndex? _topicIndex;

    /// <summary>The messages that stopped subscribers have not handled, or null if there are none.</summary>
    public UnhandledMessages? Unhandled { get; private set; }

    private bool IsStopping => _call.Phase >= ShutdownPhase.Stopping;

    private LogTopicIndex TopicIndex => _topicIndex ??= new LogTopicIndex(_log);

    private IEnumerable<SubscribedTopic> SubscribedTopics => _topics.Values.Concat(_patterns.Values);

    private List<Subscriber> IdentifiedSubscribers =>
    [
        .. SubscribedTopics.SelectMany(topic => topic.Subscribers).Concat(_allTopicSubscribers)
            .Where(subscriber => subscriber.Description.Identity is not null),
    ];

    /// <summary>
    /// The positions of earlier runs whose subscribers have not returned. A new subscriber of the topic replaces only
    /// an anonymous position, because the owner of any other can still return.
    /// </summary>
    private IEnumerable<SubscriberPosition> AbsentPositions => _previous.Values.Where(previous =>
        previous is { Identity: not SubscriberIdentity.Any, AbsentCount: > 0 }
        && (!previous.IsAnonymous || _previous[(previous.Subject, SubscriberIdentity.Any)].AbsentCount > 0));

    /// <summary>Frees the index by topic, which is built again on demand.</summary>
    public void ReleaseTopicIndex() => _topicIndex = null;

    /// <summary>Advances the node's stop to a phase, unless the stop has already reached it.</summary>
    public void AdvanceShutdown(ShutdownPhase phase)
    {
        if (phase <= _call.Phase) return;
        if (_call.Phase == ShutdownPhase.Running) OnShutdownBegun();
        _call.Phase = phase;
        if (phase >= ShutdownPhase.DurableDeliveryEnded) Durable.End();
    }

    /// <summary>Makes an interrupted startup last, so that the subscribers which it has not reached resume.</summary>
    private void OnShutdownBegun()
    {
        if (IsStarting) _startupEndMs = long.MaxValue;
        WarnOfExpiringPositions();
    }

    /// <summary>From now on, a subscription that ends is expected to continue in the next run.</summary>
    /// <param name="hasStartFailed">True if some subscribers may never have started.</param>
    public void BeginShutdown(bool hasStartFailed)
    {
        AdvanceShutdown(ShutdownPhase.Stopping);
        if (!hasStartFailed) return;
        var earliest = _previous.Values.Aggregate(
            new ResumePoint(_runStart.Position, _runStart.KeyChange), (point, previous) => point.Min(previous.Point));
        Record(new SubscriberPosition(AllTopics, SubscriberIdentity.Unknown, earliest) { AbsentCount = 0 }, _stopped);
    }

    /// <summary>Leaves a loss notice to the next run, if subscribers have stopped and will continue there.</summary>
    public void DeferLossNotice()
    {
        if (SubscribedTopics.Append(_wholeLog).Any(topic => topic.HasStopped)) (Unhandled ??= new()).AddLoss();
    }

    /// <summary>Records the first position that a stream peer has not received.</summary>
    public void OnStreamStopped(long position)
    {
        if (!IsStopping) return;
        var stopped = new SubscriberPosition("", SubscriberIdentity.Stream, new ResumePoint(position, _keys.Changes));
        // A stream that ends during the leave was counted when the leave began.
        Record(stopped with { AbsentCount = _call.Phase == ShutdownPhase.Leaving ? 0 : 1 }, _stopped);
    }

    private void OnStopped(Subscriber subscriber)
    {
        if (subscriber.Description is not { Identity: { } identity, Subject: var subject }) return;
        if (IsStopping) Record(subscriber, _stopped);
        if (IsStopping || !IsStarting) return;
        // A short subscription must not use up the notice of the subscriber that it was mistaken for.
        if (subscriber.HasReturned) AddAbsent(subscriber.Previous!, 1);
        // A later subscription must not repeat what this one has handled.
        _endedDuringStartup.Add((subject, identity));
        if (subscriber.Description.Resumes) _endedDuringStartup.Add((subject, SubscriberIdentity.Any));
    }

    /// <summary>Returns the positions of the subscribers that have stopped, still run, or have yet to return.</summary>
    private List<SubscriberPosition> CollectPositions()
    {
        var positions = _stopped.ToDictionary(entry => entry.Key, entry => entry.Value with { });
        foreach (var subscriber in IdentifiedSubscribers) Record(subscriber, positions);
        foreach (var previous in AbsentPositions.Where(absent => absent.AbsentRuns < MaxAbsentRuns))
        {
            // The identity's other subscribers have run, and must not get this one's backlog or notice.
            if (IsStarting ? _endedDuringStartup.Contains(previous.Key) : positions.ContainsKey(previous.Key)) continue;
            // If the shutdown has cut the startup short, the subscriber can still resume. Otherwise it gets a notice.
            var skips = !IsStarting && previous.Point.Position != ResumePoint.NoBacklog;
            var absent = previous with
            {
                Point = IsStarting ? previous.Point : previous.Point with { Position = _log.Next },
                HasLoss = previous.HasLoss || skips || _hasInheritedLoss || _missedSinceStart > 0,
                AbsentRuns = (byte)(previous.AbsentRuns + 1),
            };
            Record(absent, positions);
        }
        return [.. positions.Values];
    }

    /// <summary>Returns the point before which everything has been put into a subscriber's batches.</summary>
    private (long Position, long KeyChange) DeliveredUpTo(Subscriber subscriber) => (
        subscriber is { Topic: not null, AwakeIndex: < 0 } ? _log.Next : subscriber.Next,
        subscriber.DirtyKeys?.SentUpTo(_keys.Changes) ?? _keys.Changes);

    private void Record(Subscriber subscriber, Dictionary<(string, string), SubscriberPosition> into)
    {
        var description = subscriber.Description;
        var isBusy = PollDemand(subscriber, subscriber.Topic is null ? null : subscriber.Version) is null
            && subscriber.Unfinished?.FinishedBatches != subscriber.DeliveredBatches;
        var (next, keyChange) = (isBusy ? subscriber.BatchStart : null) ?? DeliveredUpTo(subscriber);
        var point = new ResumePoint(Math.Max(next, subscriber.Progress.Handled), keyChange);
        if (subscriber.Unfinished?.UnfinishedFrom is { } from) point = point.Min(new(from.Position, from.KeyChange));
        var owesNotice = subscriber.Skipped + subscriber.MissedByNode > 0 || (isBusy && subscriber.IsBatchUnrepeatable);
        var position = new SubscriberPosition(description.Subject, description.Identity!, point)
        {
            HasLoss = (owesNotice && !description.Resumes) || subscriber.Unfinished?.MayHaveUnfinishedMessages == true,
            Handled = subscriber.Previous?.Handled ?? [],
            UnresumedStart = subscriber.UnresumedStart?.Position ?? 0,
        };
        Record(position, into, subscriber.Overflow?.UnorderedItems.Select(item => item.Element));
        // Unlike HasLoss, this notice also passes through peers of earlier releases.
        if (owesNotice && description.Resumes) DeferLossNotice();
    }

    /// <summary>Moves a position to the first unhandled message of its topic, and adds it to a table.</summary>
    private void Record(
        SubscriberPosition position, Dictionary<(string, string), SubscriberPosition> into,
        IEnumerable<FloodMessage>? overflow = null)
    {
        var (topic, from) = (TopicOf(position), position.Point.Position);
        topic.HasStopped = true;
        // Messages in memory are examined one by one. Peers cannot be asked for the others, whose ids are unknown.
        var first = from < _log.First ? from : ResumePoint.NoBacklog;
        position.HasLoss |= from < _log.First && !_storedLog.HasStore && _log.Find(from) is null;
        foreach (var message in Read(topic, from, _log.Next).Concat(overflow ?? []))
        {
            first = Math.Min(first, message.Position);
            (Unhandled ??= new UnhandledMessages()).Add(message);
        }
        position.Point = position.Point with { Position = first };
        if (first == ResumePoint.NoBacklog && !into.ContainsKey(position.Key)) topic.WithoutBacklog.Add(position);
        position.AddTo(into);
    }

    /// <summary>Records a new message for those subscribers of a topic that are not running.</summary>
    private void MarkUnhandled(SubscribedTopic topic, FloodMessage message)
    {
        if (!topic.HasAbsentSubscribers || !Covers(topic, message)) return;
        if (topic.HasStopped) (Unhandled ??= new UnhandledMessages()).Add(message);
        for (var i = topic.WithoutBacklog.Count - 1; i >= 0; i--)
        {
            var absent = topic.WithoutBacklog[i];
            if (absent.HasHandled(message)) continue;
            absent.Point = absent.Point with { Position = Math.Min(absent.Point.Position, message.Position) };
            topic.WithoutBacklog.RemoveAt(i);
        }
        UnwatchIfUnused(topic);
    }

    private SubscribedTopic TopicOf(SubscriberPosition position) => position.Subject.Length == 0
        ? _wholeLog : Watch(position.Subject, isPattern: position.Subject.AsSpan().ContainsAny('*', '>'));

    private bool Covers(SubscribedTopic topic, FloodMessage message) =>
        topic == _wholeLog ? !ReservedTopics.Has(message.Header) : topic.Has(message);

    /// <summary>Reads those messages of a topic in a half-open range that are in memory.</summary>
    private IEnumerable<FloodMessage> Read(SubscribedTopic topic, long from, long before) =>
        topic.ExactName is { Length: > 0 } name && from < before
            ? _log.Read(from, Math.Min(before, _log.First)).Where(topic.Has)
                .Concat(TopicIndex.PositionsOf(name, from).TakeWhile(at => at < before).Select(at => _log[at]))
            : _log.Read(from, before).Where(message => Covers(topic, message));
}
