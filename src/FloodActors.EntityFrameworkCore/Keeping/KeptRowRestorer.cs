using FloodActors.Keys;
using FloodActors.Together.Groups;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Finds the kept rows (published, but not finished) whose messages this flood lacks, as after the loss of its stores.
/// A row that is due is marked as new again, so the relay publishes it in the order of the ids. The other rows return
/// to the schedule afterwards. A new restorer is created whenever this node acquires the <see cref="OutboxLease"/>,
/// which lets only one flood handle the outbox's work.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="table">The table.</param>
/// <param name="outbox">The <see cref="FloodOutboxIdentity.Value"/>.</param>
internal sealed class KeptRowRestorer(Flood flood, OutboxTable table, long outbox)
{
    /// <summary>One search of the log looks for this many messages.</summary>
    private const int MaxCandidates = 50_000;

    /// <summary>
    /// A message that becomes due within this time is treated as due already, because restoring a full schedule can
    /// take that long.
    /// </summary>
    private static readonly TimeSpan DueSoon = TimeSpan.FromMinutes(2);

    private readonly RowBatchReader _reader = new();
    private readonly KeptMessageLogReader _log = new(flood);
    private readonly HashSet<long> _toReschedule = []; // the rows that RestoreAsync has left to RescheduleAsync

    /// <summary>
    /// Returns whether the flood has the message of the newest published row. Rows are published in order, so the flood
    /// then probably has all earlier messages too. In that case, new rows need not wait for <see cref="RestoreAsync"/>.
    /// </summary>
    public async Task<bool> HasNewestAsync(CancellationToken cancellation)
    {
        var (rows, _) = await _reader.ReadAsync(
            table,
            all => all.Where(row => row.KeptBy == FloodOutboxMessage.UntilFinished).OrderByDescending(row => row.Id)
                .Take(1),
            cancellation).ConfigureAwait(false);
        if (rows.Count == 0) return false;
        var unknown = await FindUnknownAsync([KeptRow.Of(flood, rows[0])]).ConfigureAwait(false);
        return (await FindLackingAsync(unknown, cancellation).ConfigureAwait(false)).Count == 0;
    }

    /// <summary>
    /// Reads all rows, from the newest, and restores those whose messages the flood lacks. Returns their number,
    /// including the rows that are left to <see cref="RescheduleAsync"/>.
    /// </summary>
    /// <param name="isRelayWaiting">
    /// Whether the relay starts only after this call. If so, the call may also delete an unpublished row that a later
    /// row cancels or replaces.
    /// </param>
    /// <param name="cancellation">Cancels the pass. The next holder of the lease repeats it.</param>
    public async Task<long> RestoreAsync(bool isRelayWaiting, CancellationToken cancellation)
    {
        var (laterKeys, candidates, restored) = (new HashSet<string>(), new List<KeptRow>(), 0L);
        for (var (before, hasMore) = (long.MaxValue, true); hasMore;)
        {
            var end = before;
            (var rows, hasMore) = await _reader.ReadAsync(
                table, all => all.Where(row => row.Id < end).OrderByDescending(row => row.Id), cancellation)
                .ConfigureAwait(false);
            before = rows.LastOrDefault()?.Id ?? before;
            var (kept, replaced) = (new List<KeptRow>(), new List<KeptRow>());
            foreach (var row in rows.Where(row => row is { Error: null, KeptBy: not FloodOutboxMessage.Marker }))
            {
                var (decoded, isKept) = (KeptRow.Of(flood, row), row.KeptBy == FloodOutboxMessage.UntilFinished);
                var isReplaced = decoded.Change is { } change && !laterKeys.Add(change.Key);
                if (isReplaced && (isKept || isRelayWaiting)) replaced.Add(decoded);
                else if (isKept) kept.Add(decoded);
            }
            // Delete a row that a later row cancels or replaces. If its message is overdue, the scheduler would
            // otherwise publish it before the relay reaches the later row.
            var obsolete = await flood.Invoke(node => replaced
                .FindAll(row => row.StateIn(node).State == KeptRowState.Unapplied && row.Id is { } id
                    && !node.State.HasSeen(id))).ConfigureAwait(false);
            await DeleteAsync(RowsOf(obsolete), cancellation).ConfigureAwait(false);
            candidates.AddRange(await FindUnknownAsync(kept).ConfigureAwait(false));
            if (hasMore && candidates.Count < MaxCandidates) continue;
            var lacking = await FindLackingAsync(candidates, cancellation).ConfigureAwait(false);
            var soon = flood.ScheduleTicks + DueSoon.Ticks;
            // While the relay runs, it may apply a later row with the same schedule id at any moment. If an earlier
            // row were then marked as new, the relay would conclude that it had committed last, and would let it win.
            // Leave every row that schedules or cancels a message to RescheduleAsync, which takes turns with the relay.
            var byIsRescheduled = lacking.ToLookup(
                row => isRelayWaiting ? row.DueTicks > soon : row.DueTicks > 0 || row.Id is null);
            _toReschedule.UnionWith(byIsRescheduled[true].Select(row => row.Key.Id));
            await ResetAsync(RowsOf(byIsRescheduled[false]), cancellation).ConfigureAwait(false);
            restored += lacking.Count;
            candidates.Clear();
        }
        return restored;
    }

    /// <summary>
    /// Updates the schedule from the rows that <see cref="RestoreAsync"/> has left, while the relay runs. The rows
    /// are not marked as new, because the relay would then have to publish next month's reminders before any new job.
    /// </summary>
    /// <param name="keeper">The running relay's keeper.</param>
    /// <param name="cancellation">Cancels the pass. The next holder of the lease repeats it.</param>
    public async Task RescheduleAsync(RowKeeper keeper, CancellationToken cancellation)
    {
        if (_toReschedule.Count == 0) return;
        await foreach (var rows in _reader.ReadKeptAsync(table, topic: null, _toReschedule.Min(), cancellation)
            .ConfigureAwait(false))
        {
            var hasMore = await keeper.InTurnAsync(() => RescheduleBatchAsync(rows, keeper, cancellation), cancellation)
                .ConfigureAwait(false);
            if (!hasMore) break;
        }
    }

    /// <summary>Returns true if further rows remain to be rescheduled.</summary>
    private async Task<bool> RescheduleBatchAsync(
        List<FloodOutboxMessage> rows, RowKeeper keeper, CancellationToken cancellation)
    {
        rows.RemoveAll(row => !_toReschedule.Remove(row.Id) || !ReservedTopics.IsScheduled(row.Header));
        var latest = await flood.Invoke(node => rows.ToDictionary(
            row => row, row => node.State.Keys.FindLatest(ScheduleChange.TryDecode(row.Header, row.Body)!)))
            .ConfigureAwait(false);
        var unknown = rows.FindAll(row => latest[row] is null);
        var results = await flood.AppendDeferredAsync(
            unknown.Select(row => (row.Kind, keeper.HeaderOf(row), row.Body)), Saved.OnDisk).ConfigureAwait(false);
        // Delete a row if the relay has meanwhile applied a later row with the same schedule id, which replaces it.
        var replaced = rows.FindAll(
            row => latest[row]?.Row is { } other && other.Outbox == outbox && other.Id > row.Id);
        await DeleteAsync(replaced, cancellation).ConfigureAwait(false);
        // Mark the remaining rows as new, so that the relay handles them. For each of them, either the schedule has
        // another version of the message, and the relay chooses between the two, or the node has not accepted the
        // message, and the relay tries again and reports any rejection.
        var applied = unknown.Zip(results).Where(pair => pair.Second is Appended).Select(pair => pair.First);
        await ResetAsync([.. rows.Except(replaced).Except(applied)], cancellation).ConfigureAwait(false);
        return _toReschedule.Count > 0;
    }

    private Task DeleteAsync(List<FloodOutboxMessage> rows, CancellationToken cancellation) =>
        rows.Count == 0 ? Task.CompletedTask : table.DeleteAsync(rows, cancellation);

    private async Task ResetAsync(List<FloodOutboxMessage> rows, CancellationToken cancellation)
    {
        foreach (var chunk in rows.Chunk(RowBatchReader.MaxRows))
            await table.KeepAsync(chunk, FloodOutboxMessage.NoRelay, error: null, cancellation).ConfigureAwait(false);
    }

    private static List<FloodOutboxMessage> RowsOf(IEnumerable<KeptRow> rows) =>
        [.. rows.Select(row => row.Key.ToRow())];

    /// <summary>
    /// Returns the rows whose messages the node has not scheduled, and whose ids it has not seen recently.
    /// </summary>
    private Task<List<KeptRow>> FindUnknownAsync(List<KeptRow> rows) => flood.Invoke(node => rows
        .Where(row => row.StateIn(node).State switch
        {
            KeptRowState.Scheduled => false,
            // Apply the row again if the schedule's entry that supersedes it comes from an earlier row of this outbox,
            // because the later row must win. A wrong clock can give the earlier row a higher version, and a flood that
            // regains the lease may still have that row's entry.
            KeptRowState.Void => row.Id is not null
                && node.State.Keys.FindLatest(row.Change!)!.Row is { } other && other.Outbox == outbox
                && other.Id < row.Key.Id,
            _ => row.Id is not { } id || !node.State.HasSeen(id),
        })
        .Select(row => row with { Change = null }).ToList());

    /// <summary>
    /// Returns the rows whose messages the flood does not hold: not in the log, not as a dead letter, and not as the
    /// replicated copy of a postponed message.
    /// </summary>
    private async Task<List<KeptRow>> FindLackingAsync(List<KeptRow> rows, CancellationToken cancellation)
    {
        var ids = rows.Select(row => row.Id).OfType<MessageId>().ToHashSet();
        if (ids.Count == 0) return rows.FindAll(row => row.Id is null);
        foreach (var key in (await GroupValueDto.ReadAllAsync(flood).ConfigureAwait(false)).Select(value => value.Key!))
            if ((ConsumerGroupKeyFormat.MessageIn(key) ?? ConsumerGroupKeyFormat.PostponedIn(key)) is { } id)
                ids.Remove(id);
        var end = await flood.Invoke(node => node.State.Log.Next).ConfigureAwait(false);
        await _log.RemoveLoggedAsync(ids, end, cancellation).ConfigureAwait(false);
        return rows.FindAll(row => row.Id is not { } id || ids.Contains(id));
    }
}
