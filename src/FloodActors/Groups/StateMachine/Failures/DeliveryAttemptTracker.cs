using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>The attempts at one unfinished message, across all members.</summary>
internal sealed class AttemptHistory
{
    public int Count { get; set; }

    public AttemptState State { get; set; }

    /// <summary>How often a process has died while it ran only this message.</summary>
    public int Crashes { get; set; }

    /// <summary>
    /// The monotonic time at which a retry delay that another member began ends. Null once this member has applied it.
    /// </summary>
    public long? InheritedRetryAt { get; set; }

    /// <summary>The latest attempt after which the handler requested a delay, on any member.</summary>
    public AttemptRecord? Postponement { get; set; }

    /// <summary>The sum of the delays that the handler has requested.</summary>
    public double PostponedMs { get; set; }

    public bool HasFailedHere { get; set; }

    public bool HasFailedElsewhere { get; set; }

    /// <summary>Why the last attempt on this member failed.</summary>
    public string? Reason { get; set; }

    /// <summary>Why the last attempt on any member failed. A stored record may lack it.</summary>
    public string? LastError { get; set; }

    /// <summary>
    /// The detailed text of the last failure on any member. Unlike <see cref="LastError"/>, it includes the message of
    /// the innermost exception.
    /// </summary>
    public string? LastDetail { get; set; }

    /// <summary>When the latest delay ends on the wall clock. Only the operator's list uses this time.</summary>
    public long NextTryUnixMs { get; set; }

    /// <summary>Whether the latest attempt was started and never ended.</summary>
    public bool WasInterrupted => State is AttemptState.Started or AttemptState.StartedAlone;
}

/// <summary>
/// Counts the attempts at each message, across members and crashes. A failed attempt is normally recorded after it
/// ends, so successful calls cost nothing. A crash leaves no such record. After a member crashes, the first attempts in
/// each of its partitions are therefore recorded before they start.
/// </summary>
internal sealed class DeliveryAttemptTracker(GroupContext context)
{
    /// <summary>
    /// After a member crashes, this many messages at the head of each of its partitions are suspected of having caused
    /// the crash.
    /// </summary>
    private const int RecordedStartsPerPartition = 4;

    /// <summary>An attempt's record keeps this many characters of the error.</summary>
    private const int MaxRecordedErrorLength = 300;

    private const int MaxRecordedDetailLength = 500;

    private readonly Dictionary<MessageId, AttemptHistory> _histories = [];
    private readonly int[] _startsToRecord = new int[PartitionSet.Capacity];
    private long _recordBeforePosition;

    /// <summary>Whether any message has had a <see cref="AttemptHistory.Postponement"/>.</summary>
    public bool HasPostponed { get; private set; }

    public IReadOnlyDictionary<MessageId, AttemptHistory> All => _histories;

    public AttemptHistory? Find(MessageId id) => _histories.GetValueOrDefault(id);

    public AttemptHistory GetOrAdd(MessageId id) =>
        _histories.TryGetValue(id, out var history) ? history : _histories[id] = new AttemptHistory();

    public void Remove(MessageId id) => _histories.Remove(id);

    public void RemoveFinished()
    {
        foreach (var id in _histories.Keys)
            if (context.Finished.Contains(id)) _histories.Remove(id);
    }

    /// <summary>
    /// Notes that the member that owned these partitions has vanished. A message before <c>position</c> in the log may
    /// have crashed that member, so the next attempts are recorded before they start.
    /// </summary>
    public void OnOrphaned(PartitionSet partitions, long position)
    {
        if (partitions.IsEmpty() || context.Definition.IsSingleton) return;
        foreach (var partition in partitions.ToArray()) _startsToRecord[partition] = RecordedStartsPerPartition;
        _recordBeforePosition = position;
    }

    /// <summary>Whether the attempt that is about to start must be recorded first.</summary>
    public bool TakeRecordedStart(WorkItem item)
    {
        if (item.Position >= _recordBeforePosition || _startsToRecord[item.Partition] == 0) return false;
        _startsToRecord[item.Partition]--;
        return true;
    }

    /// <summary>
    /// Undoes <see cref="TakeRecordedStart"/> for an attempt whose handler was not called after all. After a crash,
    /// each partition has a quota of attempts that are written to the log before they start, so that a message which
    /// crashes the process can be identified. An attempt that has not run must not use up that quota.
    /// </summary>
    public void ReturnRecordedStart(WorkItem item) => _startsToRecord[item.Partition]++;

    /// <summary>
    /// Merges an attempt count that another member, or an earlier member on this node, wrote to the log.
    /// </summary>
    public void OnRecord(AttemptRecord record)
    {
        if (context.Finished.Contains(record.Id)) return;
        var history = GetOrAdd(record.Id);
        history.HasFailedElsewhere |= record.State == AttemptState.Failed;
        history.Crashes = Math.Max(history.Crashes, record.Crashes);
        // Keep the record with the higher count. Also accept a count that is lower by one, which reports that the
        // started attempt was cancelled and does not count.
        if (record.Count < history.Count - (history.WasInterrupted ? 1 : 0)) return;
        // Processes share only the wall clock. If the author's clock is ahead, wait no longer than the whole delay.
        var nowUnixMs = context.NowUnixMs ?? context.Driver.UnixTimeMs;
        var remainingMs = Math.Min(record.RetryAtUnixMs - nowUnixMs, record.DelayMs);
        (history.Count, history.State) = (record.Count, record.State);
        history.InheritedRetryAt = remainingMs > 0 ? context.Now + remainingMs : null;
        history.NextTryUnixMs = nowUnixMs + (record.DelayMs > 0 ? remainingMs : 0);
        if (record.State == AttemptState.Failed) history.LastError = record.Error;
        if (record.State == AttemptState.Failed || record.Detail is not null) history.LastDetail = record.Detail;
        NotePostponement(history, record with { Detail = null });
    }

    /// <summary>Ends a message's wait for its next attempt, whichever member's attempt has caused that wait.</summary>
    public void EndDelay(MessageId id)
    {
        if (Find(id) is not { } history) return;
        var nowUnixMs = context.Driver.UnixTimeMs;
        (history.InheritedRetryAt, history.NextTryUnixMs) = (null, Math.Min(history.NextTryUnixMs, nowUnixMs));
        // If the handler has postponed the message, move the postponement's end to now. The postponement is saved with
        // the message's local and replicated copies, so its old end would bring the delay back after a restart.
        if (history.Postponement is { } postponement && postponement.RetryAtUnixMs > nowUnixMs)
            history.Postponement = postponement with { RetryAtUnixMs = nowUnixMs };
        if (context.Queues.Find(id) is { } item) context.Queues.Expedite(item);
    }

    /// <summary>
    /// Saves the detailed text of a message's latest failure in its history, truncated if it is too long. Operators see
    /// that text in the job's status and in lists of jobs.
    /// </summary>
    public static void Describe(AttemptHistory history, string detail) =>
        history.LastDetail = GroupMessageCodec.Truncate(detail, MaxRecordedDetailLength);

    /// <summary>
    /// Queues a log record that tells the other members the state of a message's latest attempt. If
    /// <paramref name="hasFailed"/> is true, the record also carries the failure's detailed text, unless that text only
    /// repeats the record's <c>Error</c>.
    /// </summary>
    public void Publish(MessageId id, AttemptHistory history, long delayMs = 0, bool hasFailed = false)
    {
        var record = new AttemptRecord(id, history.Count, history.State, history.Crashes)
        {
            DelayMs = delayMs, RetryAtUnixMs = delayMs > 0 ? Math.Max(0, context.Driver.UnixTimeMs + delayMs) : 0,
            Error = history is { State: AttemptState.Failed, LastError: { } error }
                ? GroupMessageCodec.Truncate(error, MaxRecordedErrorLength) : null,
        };
        var hasDetail = hasFailed && history.LastDetail != record.Error;
        context.Records.AddAttempt(hasDetail ? record with { Detail = history.LastDetail } : record);
        NotePostponement(history, record);
    }

    private void NotePostponement(AttemptHistory history, AttemptRecord record)
    {
        if (record is not { State: AttemptState.Ended, DelayMs: > 0 }) return;
        context.UnresolvedFailures.OnPostponed(record.Id);
        (history.Postponement, HasPostponed) = (record, true);
        history.PostponedMs += record.DelayMs;
    }
}
