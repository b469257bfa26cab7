using Akka.Event;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>Appends the records of a <see cref="GroupRecordQueue"/> to the log of a real node.</summary>
internal sealed class GroupRecordWriter(Flood flood, MemberGate gate, ILoggingAdapter log) : IGroupRecordLog
{
    private readonly FloodTopic<GroupMessageDto> _records = GroupMessageDto.TopicOf(flood);
    private Task _lastFlush = Task.CompletedTask;

    public GroupRecordQueue Queue => field ??= new(this, log);

    /// <summary>
    /// Waits until a stopped member's last records are stored and <paramref name="copies"/> has completed, for at most
    /// <see cref="GroupRecordQueue.StopTimeoutMs"/>. That task stands for the pending writes of the member's copies of
    /// dead-lettered and postponed messages.
    /// </summary>
    public async Task DrainAsync(Task copies)
    {
        while (true)
        {
            Task? write;
            lock (gate.Lock)
            {
                write = !copies.IsCompleted ? copies : !_lastFlush.IsCompleted ? _lastFlush : null;
                if (Queue.MayStop(Environment.TickCount64, isStoreWriting: write is not null)) return;
            }
            var poll = Task.Delay(GroupRecordQueue.PollMs);
            await Task.WhenAny(write ?? poll, poll).ConfigureAwait(false);
        }
    }

    FloodRejection? IGroupRecordLog.TryAppend(GroupMessageDto record)
    {
        var appending = _records.AppendAsync(record);
        var rejection = appending.IsCompletedSuccessfully ? (appending.Result as Rejected)?.Rejection : null;
        if (rejection?.Reason is RejectReason.Busy or RejectReason.TooLarge) return rejection;
        _ = gate.Guard(RepeatIfRejectedAsync(record, appending));
        return null;
    }

    void IGroupRecordLog.Flush(GroupMessageDto record, long ticket) => _lastFlush = gate.Guard(gate.EnterAfterAsync(
        _records.AppendAsync(record, new AppendOptions { Until = DurabilityLevel.OnDisk }),
        (member, result) => member.OnFlushed(ticket, result is Appended { IsOnDisk: true })));

    FloodRejection? IGroupRecordLog.TryForce(GroupMessageDto record)
    {
        var append = _records.PreparePublish(record, options: null, CancellationToken.None);
        if (append.Rejection is null)
            _ = gate.Guard(ForceAsync(record, append.Request with { Until = DurabilityLevel.OnDisk }));
        return append.Rejection;
    }

    private async Task ForceAsync(GroupMessageDto record, AppendRequest request)
    {
        var result = await flood
            .Call<AppendResult>((node, answer, at) => node.ForceAppend(request with { Completion = answer }, at))
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (result is not Appended { IsOnDisk: true })
            log.Warning(
                "The store has not written one of this member's last records. Unless a peer has the record or the "
                + "store recovers, some messages may be handled again");
        Confirm(record);
    }

    /// <summary>
    /// Retries the append of a group record for as long as the node rejects it asynchronously, because of a rate limit
    /// or a failing store.
    /// </summary>
    private async Task RepeatIfRejectedAsync(GroupMessageDto record, Task<AppendResult> appending)
    {
        while (await appending.ConfigureAwait(ConfigureAwaitOptions.ForceYielding) is Rejected rejected)
        {
            gate.Enter(member => Queue.OnRejected(member, rejected.Rejection));
            await Task.Delay(GroupRecordQueue.RejectedRetryMs, gate.Ended).ConfigureAwait(false);
            appending = _records.AppendAsync(record);
        }
        Confirm(record);
    }

    private void Confirm(GroupMessageDto record)
    {
        lock (gate.Lock)
            if (Queue.OnAccepted(record)) gate.Enter(null);
    }
}
