using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <summary>Thrown when the simulation finds that a consumer group guarantee was violated.</summary>
internal sealed class GroupGuaranteeViolationException(string message) : Exception(message);

/// <summary>
/// Runs <see cref="GroupMemberStateMachine"/> on a model of a flood under virtual time. A seed determines the whole
/// schedule: a period of faults, a recovery in which the group must drain, and a repair in which an operator retries or
/// discards the dead letters.
/// </summary>
internal sealed partial class GroupSimulation
{
    /// <summary>A time that no schedule reaches.</summary>
    public const long NeverMs = int.MaxValue;

    private const long FaultPeriodMs = 15_000;

    /// <summary>
    /// The group must have drained this long after the last fault, and again after the repair. It covers a rebalance
    /// with a restarted voter's wait, a backoff of 4 s, and the slow calls that were held up.
    /// </summary>
    private const long BaseRecoveryLimitMs = 16_000;

    private const long HandlerTimeoutMs = 6_000;
    private const int HotJobs = 80;

    private readonly PriorityQueue<Action, (long, long)> _events = new();
    private readonly Dictionary<MessageId, SimWorkMessage> _jobs = [];
    private readonly Dictionary<(ulong Origin, int Key), SimWorkMessage> _lastJobs = [];
    private readonly Faults _faults;
    private readonly SimNode[] _nodes;
    private readonly SimNode[] _consumers;
    private readonly DeliveryPolicy _policy;
    private readonly GroupTimeouts _timeouts;
    private long _sequence;
    private long _lastFaultEndsAt = FaultPeriodMs;

    public GroupSimulation(int seed, Faults faults, InjectedGroupDefect mutation = InjectedGroupDefect.None)
    {
        (Random, _faults, Mutation, UsesCodec) = (new Random(seed), faults, mutation, seed % 16 == 0);
        var count = Random.Next(Has(Faults.Quorum) ? 3 : Has(Faults.BrokenMember | Faults.Singleton) ? 2 : 1, 5);
        _consumers = [.. Enumerable.Range(0, count).Select(index => NewNode(index, isConsumer: true))];
        _nodes = [.. _consumers, NewNode(count, isConsumer: false)];
        _policy = Has(Faults.Singleton) ? new DeliveryPolicy() : ChoosePolicy();
        _timeouts = new GroupTimeouts
        {
            WindowSize = Random.Next(2) == 0 && !Has(Faults.BadBatch) ? 12 : 20_000, CheckpointGraceMs = 8_000,
            HandoverGraceMs = mutation == InjectedGroupDefect.NoHandoverGrace ? 0 : 1_000,
            // A message without a mirror reaches an empty store only while a log has it.
            KeepForMs = KeepForMs,
            KeepUnhandledMs = Has(Faults.LostStores | Faults.SmallStores) ? long.MaxValue : KeepForMs,
            KeepBytes = Has(Faults.RelocationLimits) ? 8 * Random.Next(5, 40) * SimProcess.CopyBytes : long.MaxValue,
        };
        if (Has(Faults.MassRejection)) _timeouts = _timeouts with { StallMs = 1_000 };
        if (!Has(Faults.WorkSharing)) _timeouts = _timeouts with { ShareAfterMs = NeverMs };
    }

    public Random Random { get; }

    public InjectedGroupDefect Mutation { get; }

    public long KeepBytes => _timeouts.KeepBytes;

    /// <summary>The members' warnings about the limits on relocation.</summary>
    public List<string> RelocationWarnings { get; } = [];

    public bool UsesCodec { get; }

    /// <summary>How long a store takes for an operation on a dead letter.</summary>
    public long DeadLetterWriteMs => Has(Faults.MassRejection) && !IsRepaired ? 200 : 1;

    public long Now { get; private set; }

    /// <summary>Whether the operator has fixed the handlers and the codec.</summary>
    public bool IsRepaired { get; private set; }

    /// <summary>Receives everything that happens, to debug a schedule.</summary>
    public Action<string>? Trace { get; set; }

    /// <summary>
    /// The time that the group may take to finish its backlog. A member whose handler always fails gives up its
    /// partitions, but keeps them for twice <c>StandbyMs</c> if the group has reactivated it. A call that hangs blocks
    /// its ordering key until it is abandoned. Calls that cannot overlap add their durations. A member that
    /// cannot identify a finished job learns of the completion from its query about overdue messages.
    /// </summary>
    private long RecoveryLimitMs => BaseRecoveryLimitMs
        + (_jobs.Values.Any(job => job.MayBeForgotten) ? 2 * _timeouts.StallMs : 0)
        + (Has(Faults.BrokenMember) && !IsRepaired ? 2 * _timeouts.StandbyMs : 0)
        + ((IsRepaired ? 0 : _jobs.Values.Count(job => job.Kind == SimHandlerBehavior.HangsOnce))
            * (HandlerTimeoutMs + _timeouts.CancellationGraceMs))
        + (IsRepaired ? 0 : _jobs.Values.Sum(job => job.Kind switch
        {
            SimHandlerBehavior.Long => LongJobMs,
            SimHandlerBehavior.Hot => HotJobMs,
            SimHandlerBehavior.Timed => job.DurationMs,
            SimHandlerBehavior.Postpones when HasLongDelays => RetryAfterMs,
            SimHandlerBehavior.Slow when _policy.MaxConcurrency == 1 || Has(Faults.BusyMembers) => MaxSlowJobMs,
            _ => 0,
        }));

    private SimNode Producer => _nodes[^1];

    private IEnumerable<SimProcess> Processes => _nodes.Select(node => node.Process).OfType<SimProcess>();

    private IEnumerable<SimProcess> Members => Processes.Where(process => process.Member is { IsStopped: false });

    /// <exception cref="GroupGuaranteeViolationException">A guarantee was violated.</exception>
    public void Run()
    {
        foreach (var node in _nodes)
        {
            node.RunsOldRelease = Has(Faults.MixedReleases) && node.IsConsumer;
            After(Random.Next(500), () => Start(node));
        }
        if (Has(Faults.BusyMembers)) PlanBusyJobs();
        if (Has(Faults.BrokenMember)) _consumers[0].IsBroken = true;
        for (var i = Has(Faults.Singleton) ? 0 : 50; i > 0; i--) After(Random.NextInt64(FaultPeriodMs), PublishJob);
        for (var i = Has(Faults.HotKey) ? HotJobs : 0; i > 0; i--)
            After(2_000 + i, () => Publish(Producer, key: 99, SimHandlerBehavior.Hot));
        for (var i = Has(Faults.MassRejection) ? HotJobs : 0; i > 0; i--)
            After(5_000 + i, () => Publish(Producer, key: 98, SimHandlerBehavior.Rejected));
        for (var i = Random.Next(1, 6); i > 0; i--) After(Random.NextInt64(3_000, FaultPeriodMs), InjectFault);
        // Stop members again after retention has deleted the first postponed messages.
        if (HasLongDelays) After(_lastFaultEndsAt = FaultPeriodMs + KeepForMs, InjectFault);
        if (Has(Faults.BadBatch)) After(FaultPeriodMs, PublishBadBatch);
        if (Has(Faults.OperatorPause)) After(Random.NextInt64(1_000, FaultPeriodMs), PauseGroup);
        if (Has(Faults.JobCommands)) PlanJobCommands();
        if (Has(Faults.Retention)) After(1_000, ApplyRetention);
        if (Has(Faults.SmallStores)) After(TrafficIntervalMs, FillAndSweepStores);

        RunUntil(() => Now > _lastFaultEndsAt, "the faults did not end");
        RunUntil(HasDrained, "the group did not drain");
        if (Has(Faults.LenientRetries)) CheckOutageLeavesNoDeadLetters();
        CheckNothingIsLost();
        CheckDeadLettersAreBounded();
        IsRepaired = true;
        foreach (var node in _nodes) node.IsBroken = false;
        RunUntil(RepairDeadLetters, "the dead letters were not cleared");
        CheckEverythingIsFinished();
    }

    public void After(long delayMs, Action action) => _events.Enqueue(action, (Now + delayMs, _sequence++));

    /// <summary>Versions rise with time, as those of a hybrid logical clock do, and leave room for expiry.</summary>
    public long NextVersion() => 2 * ++_sequence;

    /// <summary>Decides whether a copy of a message arrives without its number, as from an earlier release.</summary>
    public bool LosesNumber() => Has(Faults.ContentIds) && Random.Next(50) == 0;

    public bool IsTooLargeToRelocate(MessageId id) => Has(Faults.RelocationLimits) && id.Low % 4 == 0;

    public SimWorkMessage JobOf(MessageId id) => _jobs[id];

    /// <summary>With long jobs, the hashes fall into eight partitions, so that other keys share theirs.</summary>
    public ulong HashOf(ulong key)
    {
        if (!Has(Faults.LongJobs)) return key;
        var hash = key << 16;
        while (PartitionSet.PartitionOf(hash) != (int)(key % 8 * 32)) hash++;
        return hash;
    }

    public static string Describe(GroupMessage record) => record switch
    {
        View view => $"view {view.Id.Number >> 16} of {string.Join(",", view.Members.Select(member => member.Node))}",
        ViewAck ack => $"ack {ack.View.Number >> 16}, in flight {ack.InFlight.Count()}, left {ack.HasLeft}",
        WorkCompleted done =>
            $"done {string.Join(",", done.Ids.Concat(done.ContentIds).Select(id => $"{id.High}:{id.Low}"))}",
        AttemptsRecorded recorded =>
            string.Join(",", recorded.Attempts.Select(one => $"{one.Id.High}:{one.Id.Low} {one.State} {one.Count}")),
        WorkDeadLettered dead => $"dead {dead.Id.High}:{dead.Id.Low} {dead.Reason} {dead.Attempts}",
        AssignmentProbeReply { Slots: { } slots } reply => $"{reply.FreeSlots} of {slots} slots are free",
        _ => record.GetType().Name,
    };

    private bool Has(Faults faults) => (_faults & faults) != 0;

    private SimNode NewNode(int index, bool isConsumer) =>
        new(index, isConsumer) { ClockSkewMs = Has(Faults.SkewedClocks) ? Random.Next(-8_000, 8_000) : 0 };

    private DeliveryPolicy ChoosePolicy()
    {
        var policy = new DeliveryPolicy
        {
            MaxConcurrency = Random.Next(1, 9),
            HandlerTimeoutMs = Has(Faults.Hangs) ? HandlerTimeoutMs : Has(Faults.LongJobs) ? 4 * LongJobMs : null,
            Backoff = new RetryBackoff { Max = TimeSpan.FromSeconds(4) },
        };
        if (Has(Faults.RecurringPolicy)) return WithRecurringRules(policy);
        if (Has(Faults.BadBatch)) return policy with { PauseAfterFailures = 6 };
        if (Has(Faults.LenientRetries))
            return policy with { MaxAttempts = Random.Next(1, 5), RetriesDeadLettersAfterSuccess = true };
        return Random.Next(4) switch
        {
            0 => policy with { PauseAfterFailures = 6 },
            1 => policy,
            _ => policy with { MaxAttempts = Random.Next(1, 5), PauseAfterFailures = Random.Next(2) == 0 ? 6 : null },
        };
    }

    private void RunUntil(Func<bool> condition, string otherwise)
    {
        var start = Now;
        while (!condition())
        {
            if (Now > Math.Max(start, _lastFaultEndsAt) + RecoveryLimitMs) Fail($"{otherwise}: {DescribeMembers()}");
            var end = Now + 1_000;
            while (_events.TryPeek(out var action, out var at) && at.Item1 <= end)
            {
                _events.Dequeue();
                Now = at.Item1;
                action();
            }
            Now = end;
            CheckStandstillIsReported();
            CheckNoReadyJobWaits();
            CheckNoJobWaitsBesideAFreeSlot();
            CheckPausedRoundsAreCancelled();
            CheckCancelledCallsAreTold();
        }
    }

    private void PublishJob()
    {
        var node = Random.Next(3) == 0 ? _consumers[Random.Next(_consumers.Length)] : Producer;
        if (node.Process is not { IsFrozen: false, IsLeaving: false } process) return;
        if (Random.Next(4) == 0) process.Publish(process.NextId(), body: null);
        Publish(node, key: Random.Next(3) == 0 ? Random.Next(4) : 100 + _jobs.Count, ChooseKind());
    }

    private SimWorkMessage? Publish(SimNode node, int key, SimHandlerBehavior kind, long durationMs = 0)
    {
        if (node.Process is not { IsFrozen: false, IsLeaving: false } process || IsRefused(process)) return null;
        var sequenceId = process.NextId();
        var id = Has(Faults.ContentIds) ? new((ulong)Random.NextInt64(), (ulong)Random.NextInt64()) : sequenceId;
        var job = new SimWorkMessage(_jobs.Count, id, key, kind)
        {
            Predecessor = _lastJobs.GetValueOrDefault((process.Origin, key)), DurationMs = durationMs,
            PublishedAt = Now,
        };
        _jobs[job.Id] = _lastJobs[(process.Origin, key)] = job;
        Trace?.Invoke($"{process} publishes {job} as {job.Id.High}:{job.Id.Low}");
        process.Publish(sequenceId, job);
        if (Has(Faults.ContentIds) && job.Predecessor is null && Random.Next(4) == 0)
            After(Random.Next(2) == 0 ? 0 : Random.Next(500), () => AppendAgain(job));
        return job;
    }

    /// <summary>Appends an equal value on a node that lacks the job, as a second outbox relay does.</summary>
    private void AppendAgain(SimWorkMessage job)
    {
        var node = _nodes[Random.Next(_nodes.Length)];
        if (node.Process is not { IsFrozen: false, IsLeaving: false } process || node.Store.Seen.Contains(job.Id))
            return;
        Trace?.Invoke($"{process} appends {job} again");
        process.Publish(process.NextId(), job);
    }

    private SimHandlerBehavior ChooseKind()
    {
        if (Has(Faults.FatalMessage) && _jobs.Count == 20) return SimHandlerBehavior.Fatal;
        // Without MaxAttempts, a message that always fails would never be dead-lettered.
        var isStrict = _policy.MaxAttempts is not null;
        return Random.Next(40) switch
        {
            0 or 1 => SimHandlerBehavior.Slow,
            2 or 3 => SimHandlerBehavior.FailsOnce,
            4 => SimHandlerBehavior.Postpones,
            5 => SimHandlerBehavior.Rejected,
            6 or 7 when isStrict => SimHandlerBehavior.Poison,
            8 when isStrict => SimHandlerBehavior.Unreadable,
            9 or 10 when Has(Faults.Hangs) => SimHandlerBehavior.HangsOnce,
            11 when Has(Faults.LongJobs) => SimHandlerBehavior.Long,
            12 or 13 or 14 when HasLongDelays => SimHandlerBehavior.Postpones,
            _ => SimHandlerBehavior.Normal,
        };
    }

    private void Start(SimNode node)
    {
        if (node.Process is not null) return;
        var process = node.Process = new SimProcess(this, node);
        (node.Ghost, node.IsStartPlanned) = (null, false);
        Trace?.Invoke($"{process} starts with {node.Store.Log.Count} messages, old release: {process.IsOldRelease}");
        if (Has(Faults.SlowPresence))
        {
            process.PresenceReadyAt = Now + Random.Next(1, 7_000);
            Extend(process.PresenceReadyAt - Now);
            Disturb(process.PresenceReadyAt - Now);
            After(process.PresenceReadyAt - Now, UpdatePresence);
        }
        if (node.IsConsumer)
        {
            var voters = Has(Faults.Quorum) ? _consumers.Select(one => one.Name).ToArray() : [];
            var definition = new GroupDefinition(
                Has(Faults.Singleton) ? null : "jobs", "group", node.KeyVersion, voters);
            process.StartMember(definition, _policy, _timeouts);
        }
        Relink();
    }

    private bool HasDrained()
    {
        if (_nodes.Any(node => node.Process is not { IsLeaving: false } process
            || process.Inbound.Count < _nodes.Length - 1
            || process.Inbound.Exists(link => link.IsSending || link.SyncedAt is null))) return false;
        if (Has(Faults.Singleton))
            return _rounds.Count(round => round.EndedAt is null && !round.Process.Node.IsBroken) == 1;
        // A member's lag includes a new mirror only after its next sweep.
        if (Processes.SelectMany(process => process.Node.Store.Values.Values).Any(one => one.Value.Body is SimPostponed
            { Entry.Payload: SimWorkMessage { HasEnded: false, WasDeadLettered: false } })) return false;
        var statuses = Members.Select(process => process.Member!.Status).ToList();
        return statuses.TrueForAll(status => status is { Lag: 0, InFlight: 0, State: not GroupState.Joining })
            && statuses.DistinctBy(status => status.DeadLetters).Count() == 1;
    }

    /// <summary>Retries or discards the dead letters through any member. Returns whether none is left.</summary>
    private bool RepairDeadLetters()
    {
        if (HasDrained() && Members.All(process => process.Member!.Status is { DeadLetters: 0 }
            && process.Node.Store is { DeadLetters.Count: 0, Postponed.Count: 0 })
            && Processes.All(process =>
                !process.Node.Store.Values.Values.Any(one => one.Value.Body is SimDeadLetter or SimPostponed)))
            return true;
        // Two operators may act at once.
        foreach (var process in Members.OrderBy(_ => Random.Next()).Take(Random.Next(1, 3)).ToList())
        {
            process.Enter(member =>
            {
                var isFatal = member.DeadLetterIds.ToLookup(id => _jobs[id].Kind == SimHandlerBehavior.Fatal);
                foreach (var id in isFatal[true]) _jobs[id].WasDiscarded = true;
                member.DiscardDeadLetters(isFatal[true]);
                member.RetryDeadLetters(isFatal[false]);
            });
        }
        return false;
    }

    private string DescribeMembers() => string.Join("; ", Members.Select(process => process.Member!.Status is var status
        ? $"{process} {status.State}, lag {status.Lag}, dead {status.DeadLetters}, {string.Join(" ", status.Problems)}"
        : ""));

    private void Fail(string message) => throw new GroupGuaranteeViolationException($"At {Now} ms, {message}");
}
