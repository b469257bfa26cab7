using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <summary>
/// A simulated process of a node, from its start to its exit. On a consumer node it drives the production state
/// machine, as <c>GroupRunner</c> does.
/// </summary>
internal sealed partial class SimProcess
{
    public static readonly string PauseKey = ConsumerGroupKeyFormat.Pause(KeyHash);

    private readonly GroupSimulation _world;
    private readonly List<Action> _deferred = [];
    private readonly HashSet<SimLink> _syncedLinks = [];
    private readonly Dictionary<string, long> _loadedVersions = [];
    private long _clockOffset;
    private ulong _lastNumber;
    private long _timerDueAt = long.MaxValue;
    private bool _isReadPlanned;

    public SimProcess(GroupSimulation world, SimNode node)
    {
        (_world, Node, StableSince) = (world, node, world.Now);
        _clockOffset = world.Random.NextInt64(1_000_000_000);
        Self = new Member((ulong)world.Random.NextInt64(1, long.MaxValue), node.Name);
        Origin = (ulong)((++node.Starts * 100) + node.Index);
        (IsOldRelease, KeyVersion) = (node.RunsOldRelease, node.KeyVersion);
    }

    public SimNode Node { get; }

    public Member Self { get; }

    public ulong Origin { get; }

    public bool IsOldRelease { get; }

    public string KeyVersion { get; }

    public GroupMemberStateMachine? Member { get; private set; }

    public List<SimLink> Inbound { get; } = [];

    public List<SimLink> Outbound { get; } = [];

    public ReachableMember? Advertisement { get; private set; }

    public bool IsAlive => Node.Process == this;

    public bool IsFrozen { get; private set; }

    /// <summary>Whether the freeze spares the thread that supervises the handler calls.</summary>
    public bool IsStarved { get; private set; }

    public bool IsLeaving { get; set; }

    public int CallCount { get; set; }

    /// <summary>Whether a call has failed since the last one that succeeded.</summary>
    public bool IsFailing { get; set; }

    /// <summary>The call that started last, among those that have succeeded, failed, rejected or postponed.</summary>
    public SimHandlerCall? NewestEndedCall { get; set; }

    public bool IsTurningWorkAway => NewestEndedCall is { HasSucceeded: false };

    /// <summary>When the process begins to see other members; 0 without <see cref="Faults.SlowPresence"/>.</summary>
    public long PresenceReadyAt { get; set; }

    /// <summary>Until when the process sees the stored advertisements; null before its first link.</summary>
    public long? StalePresenceUntil { get; set; }

    /// <summary>When the process last started or resumed.</summary>
    public long StableSince { get; private set; }

    /// <summary>When the process last resumed; null if it was never frozen.</summary>
    public long? ThawedAt { get; private set; }

    private SimStore Store => Node.Store;

    private bool Has(InjectedGroupDefect mutation) => _world.Mutation == mutation;

    public override string ToString() => $"{Node.Name}.{Origin / 100}";

    public void StartMember(GroupDefinition definition, DeliveryPolicy policy, GroupTimeouts timeouts)
    {
        if (IsOldRelease || Node.IgnoresLoad) timeouts = timeouts with { ShareAfterMs = GroupSimulation.NeverMs };
        if (Node.MaxConcurrency is { } slots) policy = policy with { MaxConcurrency = slots };
        var member = Member = new GroupMemberStateMachine(
            Self, definition, policy, timeouts, this, _world.Now + _clockOffset);
        var last = Store.Retained.Where(stored => stored.From is null).Select(stored => stored.Message.Body)
            .OfType<SimCoordinationRecord>().LastOrDefault(record => record.ResumePosition > 0);
        if (last is not null)
        {
            member.Resume(last.Author.Id, last.ResumePosition, last.IsCheckpointed || IsOldRelease);
            if (Store.Has(last.ViewPosition) && last.ViewPosition < member.Head) PassRecord((int)last.ViewPosition);
        }
        RestorePostponed();
        Store.RetainFrom = member.Head;
        foreach (var (id, (copy, position)) in Store.DeadLetters)
            member.RestoreDeadLetterCopy(id, copy.Reason, copy.Attempts, position, KeyHashOf(copy.Job));
        // Other schedules omit this record, so that the seeds of the regression tests keep their timing.
        if (PresenceReadyAt > 0 && !Has(InjectedGroupDefect.StartsAreNotAnnounced)) Append(new MemberStarting());
        LoadValues();
        PlanRead(0);
    }

    /// <summary>Runs an action after a delay, unless the process has died. A freeze defers it.</summary>
    public void After(long delayMs, Action action) => _world.After(delayMs, () =>
    {
        if (!IsAlive) return;
        if (IsFrozen) _deferred.Add(action);
        else action();
    });

    public void Freeze(bool isStarved)
    {
        (IsFrozen, IsStarved) = (true, isStarved);
        if (isStarved && !Has(InjectedGroupDefect.CallsAreNotSupervised))
            _world.After(_world.Random.Next(250), Supervise);

        void Supervise()
        {
            if (!IsAlive || !IsStarved) return;
            Member!.SuperviseCalls(_world.Now + _clockOffset);
            _world.After(250, Supervise);
        }
    }

    public void Thaw(long frozenMs)
    {
        (IsFrozen, IsStarved, StableSince, ThawedAt) = (false, false, _world.Now, _world.Now);
        if (Has(InjectedGroupDefect.FreezesAreHidden)) _clockOffset -= frozenMs;
        foreach (var action in _deferred) After(_world.Random.Next(3), action);
        _deferred.Clear();
    }

    public void Enter(Action<GroupMemberStateMachine>? input)
    {
        if (Member is not { IsStopped: false } member) return;
        member.Advance(_world.Now + _clockOffset);
        input?.Invoke(member);
        member.Tick();
        Records.Send();
        if (member.IsStopped)
        {
            _world.OnLastRecordsQueued(this);
            AwaitLastRecords(_world.Now);
        }
        var dueAt = _world.Now + (Records.HasUnsent ? GroupRecordQueue.PollMs : member.NextTickInMs);
        if (dueAt >= _timerDueAt) return;
        _timerDueAt = dueAt;
        After(dueAt - _world.Now, () =>
        {
            if (_timerDueAt == dueAt) Enter(_ => _timerDueAt = long.MaxValue);
        });
    }

    public MessageId NextId() => new(Origin, ++_lastNumber);

    public void Publish(MessageId sequenceId, object? body) => Ingest(
        new SimMessage((body as SimWorkMessage)?.Id ?? sequenceId, _world.Now + Node.ClockSkewMs, body, sequenceId),
        from: null);

    public void Ingest(SimMessage message, SimNode? from)
    {
        if (!Store.Seen.Add(message.Id)) return;
        if (_world.LosesNumber()) message = message with { SequenceId = message.SequenceId with { Low = 0 } };
        (message.Body as SimWorkMessage)?.SequenceIds.Add(message.SequenceId);
        Store.Log.Add(new StoredMessage(message, _world.Now, from));
        _world.WakeLinks(this);
        PlanRead(_world.Random.Next(3));
    }

    public void Ingest(SimKeyedValue value)
    {
        if (Store.Values.TryGetValue(value.Key, out var known) && known.Value.Version >= value.Version) return;
        Store.Values[value.Key] = (value, _world.Now);
        foreach (var link in Outbound) link.DirtyKeys.Enqueue(value.Key);
        _world.WakeLinks(this);
        if (Member is not null && !IsOldRelease) After(_world.Random.Next(200), () => LoadValue(value.Key));
    }

    public void PlanRead(long delayMs)
    {
        if (Member is null || (_isReadPlanned && delayMs < 10)) return;
        _isReadPlanned |= delayMs < 10;
        After(delayMs, Read);
    }

    private void Read()
    {
        _isReadPlanned = false;
        List<string> synced = [], syncing = [];
        foreach (var link in Inbound)
            (_syncedLinks.Contains(link) || Has(InjectedGroupDefect.SyncIsIgnored) ? synced : syncing)
                .Add(link.From.Node.Name);
        // Nodes that start together have caught up after a quiet second.
        var isCaughtUp = Inbound.Count > 0 && syncing.Count == 0 && Inbound.Exists(
            link => link.From.Member?.HasJoined == true || _world.Now - link.Since >= 1_000);
        foreach (var link in Inbound)
        {
            if (link.SyncedAt is null || !_syncedLinks.Add(link)) continue;
            LoadValues();
            PlanRead(1);
        }
        Enter(member =>
        {
            for (var position = Math.Max((int)member.Head, Store.First); position < Store.Log.Count; position++)
            {
                if (!Store.Has(position)) continue;
                member.OnLogEntry(EntryAt(position));
                PassRecord(position);
            }
            member.OnLogEnd(new PeerSyncSnapshot(isCaughtUp, synced, syncing));
        });
        if (Member!.BacklogRequest is var (from, before, maxCount)) ReadBacklog((int)from, (int)before, maxCount);
        if (Member.HasJoined || IsPollPlanned) return;
        IsPollPlanned = true;
        After(200, () =>
        {
            IsPollPlanned = false;
            Read();
        });
    }

    private bool IsPollPlanned { get; set; }

    private void ReadBacklog(int from, int before, int maxCount)
    {
        var (entries, position) = (new List<LogEntry>(), Math.Min(Math.Max(from, Store.First), before));
        for (; position < before && entries.Count < maxCount; position++)
            if (Store.Has(position) && EntryAt(position) is { Payload: not null } entry) entries.Add(entry);
        Enter(member => member.OnBacklog(entries, position));
    }

    private LogEntry EntryAt(int position)
    {
        var (message, receivedAt, from) = Store.Log[position];
        var ageMs = receivedAt + Node.ClockSkewMs - message.PublishedAt;
        var isLate = ageMs >= 3_000 && !Has(InjectedGroupDefect.SyncIsIgnored);
        return new LogEntry(position, message.Id, from?.Name, isLate, message.Body as SimWorkMessage, 100)
        {
            SequenceId = message.SequenceId, ReceivedUnixMs = UnixTimeMs - _world.Now + receivedAt,
            AgeMs = Has(InjectedGroupDefect.AgesAreIgnored) ? position * 1_000 : ageMs,
        };
    }

    private void PassRecord(int position)
    {
        if (Store.Log[position].Message.Body is SimPostponed relocation && !IsOldRelease)
            PassRelocation(position, relocation);
        if (Store.Log[position] is not
            { Message.Body: SimCoordinationRecord { Payload: { } payload } record } stored) return;
        if (Node.IgnoresLoad && payload is AssignmentProbe probe) payload = probe with { AsksForLoad = false };
        if (payload is CancellationRequested && (Has(InjectedGroupDefect.CancellationsAreIgnored)
            || (Has(InjectedGroupDefect.StoredCancellationsAreIgnored) && !Member!.HasJoined))) return;
        if (!IsOldRelease || IsKnownToOldRelease(payload))
            Member!.OnRecord(record.Author, payload, position, stored.From is null);
    }

    private static bool IsKnownToOldRelease(GroupMessage record) =>
        record is not (MemberStarting or AttemptsRecorded or AssignmentProbe or AssignmentProbeReply
            or OverdueMessagesQuery or CancellationRequested or DelayEnded);

    private void LoadValues()
    {
        if (IsOldRelease) return;
        foreach (var key in Store.Values.Keys.ToList()) LoadValue(key);
    }

    private void LoadValue(string key)
    {
        var value = Store.Values[key].Value;
        if (_loadedVersions.GetValueOrDefault(key) == value.Version) return;
        _loadedVersions[key] = value.Version;
        if (Has(ConsumerGroupKeyFormat.IsCheckpoint(key)
            ? InjectedGroupDefect.CheckpointsAreIgnored : InjectedGroupDefect.DeadLetterValuesAreIgnored))
            return;
        Enter(member =>
        {
            if (value.Body is SimCheckpoint checkpoint)
            {
                member.OnMemberType(new Member(checkpoint.Member, key), type: null, isStopped: false, checkpoint.Types);
                member.OnCheckpoint(
                    checkpoint.Member, new MessageId(0, (ulong)value.Version),
                    MessageIdRangeSet.Decode(checkpoint.Finished),
                    checkpoint.Generation, checkpoint.Report);
            }
            else if (key == PauseKey)
            {
                if (!Has(InjectedGroupDefect.OperatorPauseIsIgnored)) member.OnPause((GroupPause?)value.Body);
            }
            else if (value.Body is SimDeadLetter dead)
            {
                member.OnDeadLetterValue(dead.Replicated, dead.Reason, dead.Attempts, dead.Job);
            }
            else if (ConsumerGroupKeyFormat.PostponedIn(key) is { } postponed)
            {
                if (value.Body is SimPostponed { IsCancellationRequested: true }) member.OnMirrorCancelled(postponed);
                if (value.Body is SimPostponed mirror) member.Postponed.OnReplica(mirror.Entry, mirror.Attempt);
                else member.Postponed.OnReplicaRemoved(postponed);
            }
            else if (ConsumerGroupKeyFormat.MessageIn(key) is { } id)
            {
                member.OnDeadLetterValueRemoved(id);
            }
            else
            {
                member.OnCheckpointRemoved(ConsumerGroupKeyFormat.MemberIn(key)!.Value);
            }
        });
    }
}
