using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>Carries out the outputs of the state machine.</content>
internal sealed partial class SimProcess : IGroupDriver
{
    private const string KeyHash = "0000000000000000";

    private readonly Queue<Action> _deadLetterOperations = new();

    public long UnixTimeMs => 1_800_000_000_000 + _world.Now + Node.ClockSkewMs;

    public TypeSet Types => Node.Types;

    public ulong? KeyHashOf(object payload, HandlerRoute? route = null)
    {
        var job = (SimWorkMessage)payload;
        if (job.Kind == SimHandlerBehavior.Unreadable && !_world.IsRepaired) return null;
        // Such a key belongs to a single job, which stands for a message without an ordering key.
        if (_world.HasLongDelays && job.Key >= 100) return PartitionSet.KeyHashOf(job.Id);
        var key = (ulong)(Has(InjectedGroupDefect.OrderingKeysAreIgnored) ? job.Index + 1_000 : job.Key);
        return _world.HashOf(KeyVersion.Length > 0 ? key * 7919 : key);
    }

    public void Append(GroupMessage record)
    {
        _world.CheckOutcomes(this, record);
        if (record is WorkDeadLettered { Attempts: > 0 } dead) _world.OnDeadLettered(dead);
        if (record is WorkDeadLettered { Attempts: > 0, Reason: GroupDeadLetterTracker.OwnerLacksMessage } lacking
            && Store.Retained.Any(stored => stored.Message.Id == lacking.Id))
            throw new GroupGuaranteeViolationException($"{this} claims to lack {_world.JobOf(lacking.Id)}");
        if ((IsOldRelease && !IsKnownToOldRelease(record))
            || (record is WorkCompleted && Has(InjectedGroupDefect.CompletionsAreDropped))
            || (record is CancellationIgnored && Has(InjectedGroupDefect.AbandonedCallsAreHidden))
            || (record is AttemptsRecorded && Has(InjectedGroupDefect.AttemptsAreDropped))) return;
        if (record is WorkCompleted done && Has(InjectedGroupDefect.ContentIdsAreDropped))
            record = done with { ContentIds = [] };
        if (record is ViewAck ack && Has(InjectedGroupDefect.AckHidesInFlight))
            record = ack with { InFlight = default, Keys = [] };
        if (record is ViewAck named && (IsOldRelease || Has(InjectedGroupDefect.AckHidesKeys)))
            record = named with { Keys = [] };
        if (record is AttemptsRecorded recorded && Has(InjectedGroupDefect.RetryDelaysAreDropped))
            record = new AttemptsRecorded([.. recorded.Attempts.Select(attempt => attempt with { DelayMs = 0 })]);
        if (record is AssignmentProbeReply reply && Has(InjectedGroupDefect.FreeSlotsAreHidden))
            record = reply with { FreeSlots = 0 };
        _world.Trace?.Invoke($"{this} appends {GroupSimulation.Describe(record)}");
        _world.CheckSharingRecord(this, record);
        Enqueue(record);
    }

    public void Flush(long ticket)
    {
        Records.AddFlush(Envelope(), ticket);
        OnQueued();
    }

    public void RequestBacklog() => PlanRead(1);

    public void SendVote(LeaseVote vote)
    {
        if (Has(InjectedGroupDefect.VotersBlockNothing)) vote = vote with { Blocked = default, BlockedKeys = [] };
        _world.Broadcast(this, isVote: true, member => member.OnVote(vote));
    }

    public void SendHeartbeat()
    {
        if (!IsOldRelease) _world.Broadcast(this, isVote: false, member => member.OnHeartbeat(Self.Id));
    }

    public void Advertise(string? rule, bool isActive)
    {
        Advertisement = rule is null ? null : new ReachableMember(Self, rule, isActive);
        _world.Trace?.Invoke($"{this} advertises '{rule?.ReplaceLineEndings("|")}'");
        _world.UpdatePresence();
    }

    public void WriteCheckpoint(byte[] finished, GroupStatus status)
    {
        MemberReport report =
            new(status.InFlight) { Problems = status.Problems, HasRoundFailed = status.HasRoundFailed };
        Set(ConsumerGroupKeyFormat.Checkpoint(KeyHash, Self.Id),
            new SimCheckpoint(Self.Id, finished, status.Generation, report) { Types = Types });
        After(1, () => Enter(member => member.OnCheckpointWritten(isAccepted: true)));
    }

    public void ExpireCheckpoint(ulong member, MessageId version)
    {
        var key = ConsumerGroupKeyFormat.Checkpoint(KeyHash, member);
        if (Store.Values[key].Value.Version == (long)version.Low)
            Ingest(new SimKeyedValue(key, (long)version.Low + 1, null));
    }

    public void RetainFrom(long position) => Store.RetainFrom = position;

    public void CopyDeadLetter(DeadLetterWriteRequest copy) => InOrder(() =>
    {
        var job = _world.JobOf(copy.Id);
        var hasCopy = Store.DeadLetters.TryGetValue(copy.Id, out var existing);
        if (!hasCopy && copy.Payload is null && !Store.Has(copy.Position ?? -1)
            && !Store.Postponed.ContainsKey(copy.Id))
        {
            Enter(member => member.OnDeadLetterMissing(copy.Id, isStoreFailing: false));
            return;
        }
        Store.DeadLetters[copy.Id] =
            (new SimDeadLetter(job, copy.Reason, copy.Attempts), hasCopy ? existing.Position : copy.Position);
        Enter(member => member.OnDeadLetterCopied(copy.Id, KeyHashOf(job)));
    });

    public void DeleteDeadLetterCopy(MessageId id) => InOrder(() => Store.DeadLetters.Remove(id));

    public void ReplicateDeadLetter(ReplicatedDeadLetter letter) => InOrder(() =>
    {
        if (!Store.DeadLetters.TryGetValue(letter.Id, out var stored)) return;
        var copy = stored.Copy with { Replicated = letter };
        // The old release relies on its local copy, and lets its offset pass the message.
        if (IsOldRelease) Enter(member => member.OnDeadLetterValue(letter, copy.Reason, copy.Attempts, copy.Job));
        else Set(ConsumerGroupKeyFormat.DeadLetter(KeyHash, letter.Id), copy);
    });

    public void RemoveReplicatedDeadLetter(MessageId id) =>
        InOrder(() => Set(ConsumerGroupKeyFormat.DeadLetter(KeyHash, id), null));

    public void Start(MessageHandlerInvocation call) => _world.OnStart(this, call);

    public void Cancel(MessageHandlerInvocation call) => _world.OnCancel((SimHandlerCall)call.DriverState!);

    public void OnJobCancelled(MessageId id, object? payload) => _world.OnJobCancelled(this, _world.JobOf(id));

    public void Report(GroupDiagnosticEvent report)
    {
        _world.Trace?.Invoke($"{this} reports {report.Kind}: {report.Text}");
        if (report.Kind == GroupDiagnosticEventKind.RelocationRefused) _world.RelocationWarnings.Add(report.Text);
    }

    /// <summary>Keeps the order of <c>MessageCopyStore</c>'s queue, although a freeze reorders timers.</summary>
    private void InOrder(Action operation)
    {
        _deadLetterOperations.Enqueue(operation);
        After(_world.DeadLetterWriteMs, () => _deadLetterOperations.Dequeue()());
    }

    private void Set(string key, object? body)
    {
        if (!IsOldRelease) Ingest(new SimKeyedValue(key, _world.NextVersion(), body));
    }
}
