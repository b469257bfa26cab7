using System.Text.Json;
using Akka.Event;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests.Simulation;

/// <content>
/// Drives the production <see cref="GroupRecordQueue"/>, as <c>GroupRecordWriter</c> does, on a node that may reject
/// appends.
/// </content>
internal sealed partial class SimProcess : IGroupRecordLog
{
    /// <summary>With <see cref="Faults.RejectedAppends"/>, a record of more completions is too large.</summary>
    private const int MaxCompletions = 2;

    private const long StopTimeoutMs = 5_000;

    // The completions that the member has reported, and how many of them precede each acknowledgement and view.
    private readonly List<MessageId> _reported = [];
    private readonly Dictionary<GroupMessageDto, int> _reportedBefore = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<MessageId> _logged = [];
    private readonly List<GroupMessageDto> _appendsInProgress = [];
    private int _flushesInProgress;

    /// <summary>The node's rejections; null if it has never rejected an append.</summary>
    public SimRejections? Rejections { get; set; }

    private GroupRecordQueue Records => field ??= new(this, NoLogger.Instance);

    FloodRejection? IGroupRecordLog.TryAppend(GroupMessageDto record)
    {
        if (IsTooLarge(record)) return Reject(RejectReason.TooLarge);
        if (Rejections is { Reason: RejectReason.Busy } && IsRejecting()) return Reject(RejectReason.Busy);
        _appendsInProgress.Add(record);
        if (Has(InjectedGroupDefect.AppendsAreConfirmedEarly)) After(1, () => Confirm(record));
        AppendUntilAccepted(record);
        return null;
    }

    void IGroupRecordLog.Flush(GroupMessageDto record, long ticket)
    {
        var isDurable = !IsRejecting();
        if (isDurable) AppendRecord(record);
        var end = isDurable ? Store.Log.Count : 0;
        _flushesInProgress++;
        After(_world.Random.Next(2, 30), () =>
        {
            _flushesInProgress--;
            Store.Synced = Math.Max(Store.Synced, end);
            Enter(member => member.OnFlushed(ticket, isDurable));
        });
    }

    FloodRejection? IGroupRecordLog.TryForce(GroupMessageDto record)
    {
        if (IsTooLarge(record)) return Reject(RejectReason.TooLarge);
        _world.Trace?.Invoke($"{this} forces a record into the log");
        _appendsInProgress.Add(record);
        After(30, () =>
        {
            AppendRecord(record);
            _appendsInProgress.Remove(record);
            Confirm(record);
        });
        return null;
    }

    private bool IsTooLarge(GroupMessageDto record) =>
        _world.RejectsAppends && record.Completed?.Sum(ids => ids.Numbers.Count) > MaxCompletions;

    private GroupMessageDto Envelope() =>
        new("group", Self.Id, Self.Node, Member!.ResumePosition, Member.ViewPosition);

    private void Enqueue(GroupMessage payload)
    {
        var record = GroupMessageCodec.Encode(Envelope(), payload);
        if (payload is WorkCompleted done) _reported.AddRange(done.Ids.Concat(done.ContentIds));
        if (payload is ViewAck or View) _reportedBefore[record] = _reported.Count;
        Records.Add(record);
        OnQueued();
    }

    /// <summary>
    /// Without <see cref="Faults.RejectedAppends"/>, the node accepts each record at once, so that the seeds of the
    /// regression tests keep their timing.
    /// </summary>
    private void OnQueued()
    {
        if (_world.RejectsAppends) return;
        Records.Send();
        foreach (var record in _appendsInProgress) Records.OnAccepted(record);
        _appendsInProgress.Clear();
    }

    private void AppendUntilAccepted(GroupMessageDto record)
    {
        if (IsRejecting())
        {
            var rejection = Reject(Rejections!.Reason);
            After(_world.Random.Next(1, 5), () =>
            {
                if (Member!.IsStopped) Records.OnRejected(Member, rejection);
                else Enter(member => Records.OnRejected(member, rejection));
                After(GroupRecordQueue.RejectedRetryMs, () => AppendUntilAccepted(record));
            });
            return;
        }
        AppendRecord(record);
        if (!_world.RejectsAppends) return;
        After(_world.Random.Next(1, 5), () =>
        {
            _appendsInProgress.Remove(record);
            if (!Has(InjectedGroupDefect.AppendsAreConfirmedEarly)) Confirm(record);
        });
    }

    private void Confirm(GroupMessageDto record)
    {
        if (Records.OnAccepted(record)) Enter(null);
    }

    private bool IsRejecting() =>
        Rejections is { } bout && _world.Now < bout.EndsAt && _world.Random.Next(100) < bout.Percent;

    private FloodRejection Reject(RejectReason reason)
    {
        _world.Trace?.Invoke($"{this} has a record rejected: {reason}");
        return new FloodRejection(reason, "The simulated node rejects the record.");
    }

    /// <summary>Lets a stopped member end, and checks that it gives up neither early nor late.</summary>
    private void AwaitLastRecords(long stoppedAt)
    {
        Records.Send();
        var isWriting = _world.RejectsAppends && _flushesInProgress > 0;
        var isOverdue = _world.Now - stoppedAt >= StopTimeoutMs;
        if (!Records.MayStop(_world.Now + _clockOffset, isWriting))
        {
            if (isOverdue) throw new GroupGuaranteeViolationException($"{this} does not give up its last records");
            After(GroupRecordQueue.PollMs, () => AwaitLastRecords(stoppedAt));
            return;
        }
        var isStored = !isWriting && !Records.HasUnsent && _appendsInProgress.Count == 0;
        if (!isStored) _world.Trace?.Invoke($"{this} gives up its last records");
        // The early confirmation must be found by its effect on a handover, so this check ignores it.
        if (!isStored && !isOverdue && !Has(InjectedGroupDefect.AppendsAreConfirmedEarly))
            throw new GroupGuaranteeViolationException($"{this} ends before its last records are stored");
        if (!_reported.TrueForAll(_logged.Contains) && !Has(InjectedGroupDefect.AppendsAreConfirmedEarly))
            throw new GroupGuaranteeViolationException($"{this} stops without a completion record");
        _world.OnMemberStopped(this);
    }

    private void AppendRecord(GroupMessageDto record)
    {
        if (_reportedBefore.Remove(record, out var count) && !_reported.Take(count).All(_logged.Contains))
            throw new GroupGuaranteeViolationException($"An acknowledgement of {this} overtakes a completion");
        if (_world.UsesCodec)
            record = GroupMessageCodec.Parse(
                JsonSerializer.SerializeToUtf8Bytes(record, GroupMessageJsonContext.Default.GroupMessageDto));
        var payload = GroupMessageCodec.Decode(record);
        if (payload is WorkCompleted done) _logged.UnionWith(done.Ids.Concat(done.ContentIds));
        Publish(
            NextId(),
            new SimCoordinationRecord(Self, payload, record.ResumePosition, record.ViewPosition, !IsOldRelease));
    }
}

/// <summary>A period in which a node rejects a percentage of its member's appends.</summary>
internal sealed record SimRejections(RejectReason Reason, int Percent, long EndsAt);
