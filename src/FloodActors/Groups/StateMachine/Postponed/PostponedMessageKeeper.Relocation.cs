using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <content>
/// Relocates the postponed messages that have no mirror. The owner appends such a message to the log again, as a
/// record of its own, shortly before <c>keep-for</c> ends. Every node then retains its log only from that record, from
/// which a member with an empty store gets the message. While the group has no members, the record is protected like
/// any unhandled message.
/// </content>
internal sealed partial class PostponedMessageKeeper
{
    private const int MaxRelocationsPerSweep = 1_000;

    private readonly List<(WorkItem Item, AttemptRecord Attempt)> _relocating = [];
    private bool _hasReportedSmallLog;

    /// <summary>Receives a relocation that any member has appended.</summary>
    /// <param name="entry">The postponed message, with the position and the times of the relocation.</param>
    /// <param name="attempt">The attempt count and the delay of the message.</param>
    public void OnRelocated(in LogEntry entry, AttemptRecord attempt)
    {
        if (context.Finished.Match(entry.Id, entry.SequenceId)) return;
        if (attempt.RetryAtUnixMs > (attempts.Find(entry.Id)?.Postponement?.RetryAtUnixMs ?? 0))
            attempts.OnRecord(attempt);
        _copies.GetValueOrDefault(entry.Id)?.RelocateAt = long.MinValue;
        loader.OnRelocated(entry);
    }

    /// <summary>Ends a batch. A message whose relocation does not reach the log is tried again later.</summary>
    /// <param name="count">How many messages at the start of the batch the store has tried to relocate.</param>
    public void OnRelocationEnded(int count)
    {
        foreach (var (item, _) in _relocating.Take(count))
            if (NeedsRelocation(item)) _copies.GetValueOrDefault(item.Id)?.RelocateAt = context.Now + ReplicateRetryMs;
        _relocating.Clear();
    }

    /// <summary>Stops relocating a message that the node has refused, and the later messages of its key.</summary>
    public void OnTooLargeToRelocate(MessageId id, string reason)
    {
        _copies.GetValueOrDefault(id)?.IsTooLargeToRelocate = true;
        Warn($"The postponed message {id} is too large to be moved to the end of the log, so the log keeps it only "
            + $"for flood.store.keep-unhandled: {reason}");
    }

    private void Relocate(View view)
    {
        if (_relocating.Count > 0) return;
        foreach (var id in _copies.Keys)
        {
            if (context.Queues.Find(id) is not { Previous: null or { IsClosed: true }, IsDeadLetterRetry: false } first
                || view.OwnerOf(first.Partition).Id != context.Self.Id) continue;
            for (var item = first; item is not null && _relocating.Count < MaxRelocationsPerSweep; item = item.Next)
            {
                if (_mirrors.ContainsKey(item.Id)) continue;
                if (_copies.GetValueOrDefault(item.Id) is { IsSaved: true, Attempt: { } attempt } copy
                    && context.Now >= copy.RelocateAt && NeedsRelocation(item))
                {
                    if (copy.IsTooLargeToRelocate) break;
                    AssignRank(item);
                    _relocating.Add((item, attempt));
                }
                else if (item.Relocation is null)
                {
                    // Stop at a message whose rank other members lack, because a later one would overtake it.
                    break;
                }
            }
        }
        if (_relocating.Count == 0) return;
        if (HasRoomForRelocations()) Store!.Relocate([.. _relocating]);
        else OnRelocationEnded(_relocating.Count);
    }

    /// <summary>
    /// Whether the copies take at most an eighth of <c>keep-bytes</c>. Their relocations then take about a third of the
    /// log, because they are larger than the copies, and a round overlaps with the previous one.
    /// </summary>
    private bool HasRoomForRelocations()
    {
        if (Store!.CopiedBytes <= context.Timeouts.KeepBytes / 8) return true;
        if (_hasReportedSmallLog) return false;
        _hasReportedSmallLog = true;
        Warn($"The group's postponed messages take {Store.CopiedBytes} bytes, so the log keeps them only for "
            + "flood.store.keep-unhandled. Raise flood.store.keep-bytes to eight times that size");
        return false;
    }

    private void Warn(string text) => context.Driver.Report(new(GroupDiagnosticEventKind.RelocationRefused, text));

    /// <summary>
    /// Whether the message's latest log entry is nearly <c>keep-for</c> old, and would expire before the due time.
    /// </summary>
    private bool NeedsRelocation(WorkItem item)
    {
        var (now, keepForMs) = (context.Driver.UnixTimeMs, context.Timeouts.KeepForMs);
        return now - item.AppendedUnixMs >= keepForMs * RetentionMargin && item.DueUnixMs > now
            && item.DueUnixMs - item.AppendedUnixMs >= keepForMs;
    }
}
