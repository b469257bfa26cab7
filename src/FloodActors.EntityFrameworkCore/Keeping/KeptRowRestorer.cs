using FloodActors.Keys;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Recovers messages from their outbox rows, for example after the nodes have lost their stores. It checks the kept
/// rows, which are published but stay in the table until their messages are handled, for messages that this flood
/// lacks. Such a row is marked as new again, so that the relay publishes it again. A message that is scheduled for
/// later is instead put back into the schedule by <see cref="RescheduleAsync"/>. A new restorer is created whenever
/// this node acquires the <see cref="OutboxLease"/>, which lets only one flood handle the outbox's work.
/// </summary>
/// <param name="flood">The flood.</param>
/// <param name="table">The table.</param>
/// <param name="outbox">The <see cref="FloodOutboxIdentity.Value"/>.</param>
internal sealed class KeptRowRestorer(Flood flood, OutboxTable table, long outbox)
{
    /// <summary>
    /// <see cref="RestoreAsync"/> collects about this many possibly missing messages before it searches the log for all
    /// of them at once.
    /// </summary>
    private const int MaxCandidates = 50_000;

    /// <summary>
    /// A scheduled message that is due within this time is restored together with the overdue ones. It could be late if
    /// it waited for <see cref="RescheduleAsync"/>, which can take this long for a full schedule.
    /// </summary>
    private static readonly TimeSpan DueSoon = TimeSpan.FromMinutes(2);

    private readonly RowBatchReader _reader = new();
    private readonly KeptMessageLogReader _log = new(flood);
    private readonly HashSet<long> _toReschedule = []; // the rows that RestoreAsync has left to RescheduleAsync

    /// <summary>
    /// Returns whether the flood has the message of the newest published row. Rows are published in order, so the flood
    /// then probably has all earlier messages too. In that case, the relay may publish new rows without waiting for
    /// <see cref="RestoreAsync"/> to finish.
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
    /// Reads all rows, newest first, and finds the published rows whose messages the flood lacks. Each of those is
    /// either marked as new or noted for <see cref="RescheduleAsync"/>. Returns how many were found.
    /// </summary>
    /// <param name="isRelayWaiting">
    /// Whether the relay starts only after this call. If so, the call may also delete a row that the relay has not
    /// published yet, when a later row cancels or replaces that row's scheduled message.
    /// </param>
    /// <param name="cancellation">Cancels the pass. The next holder of the lease repeats it.</param>
    public async Task<long> RestoreAsync(bool isRelayWaiting, CancellationToken cancellation)
    {
        var (laterKeys, candidates, restored) = (new HashSet<string>(), new List<KeptRow>(), 0L);
        for (var (before, hasMore) = (long.MaxValue, true); hasMore;)
        {
            var end = before;
            // A row that waits for room in the schedule replaces earlier rows, whereas a rejected row does not.
            (var rows, hasMore) = await _reader.ReadAsync(
                table,
                all => all.Where(row => row.Id < end && (row.Error == null || row.KeptBy >= WaitMark.FirstOfSchedule))
                    .OrderByDescending(row => row.Id),
                cancellation).ConfigureAwait(false);
            before = rows.LastOrDefault()?.Id ?? before;
            var (kept, replaced) = (new List<KeptRow>(), new List<KeptRow>());
            foreach (var row in rows.Where(row => row.KeptBy != FloodOutboxMessage.Marker))
            {
                var (decoded, isKept) = (KeptRow.Of(flood, row), row.KeptBy == FloodOutboxMessage.UntilFinished);
                var isReplaced = decoded.Change is { } change && !laterKeys.Add(change.Key);
                if (isReplaced && (isKept || isRelayWaiting)) replaced.Add(decoded);
                else if (isKept) kept.Add(decoded);
            }
            // Delete a row whose scheduled message a later row cancels or replaces. If the relay published both rows
            // instead, and the message were overdue, it could be delivered before the relay reached the later row.
            var obsolete = (await KeptRow.LookUpAsync(flood, replaced).ConfigureAwait(false))
                .Where(one => one is { State: KeptRowState.Unapplied, Row.Id: not null, Found.IsSeen: false })
                .Select(one => one.Row);
            await DeleteAsync(RowsOf(obsolete), cancellation).ConfigureAwait(false);
            candidates.AddRange(await FindUnknownAsync(kept).ConfigureAwait(false));
            if (hasMore && candidates.Count < MaxCandidates) continue;
            var lacking = await FindLackingAsync(candidates, cancellation).ConfigureAwait(false);
            var soon = flood.ScheduleTicks + DueSoon.Ticks;
            // If the relay is already running, leave every row that schedules or cancels a message to RescheduleAsync,
            // whose batches never overlap the relay's. Marking such a row as new would be unsafe, because the relay may
            // just have applied a later row for the same schedule id. The relay would take the earlier row for a
            // transaction that had committed late, and would let it override the later row.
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
    /// Applies to the schedule the rows that <see cref="RestoreAsync"/> has noted, each of which schedules or cancels a
    /// message. The method runs concurrently with the relay. It applies the rows itself, because the relay would have
    /// to publish them all, even those due next month, before it reached any newer row.
    /// </summary>
    /// <param name="keeper">
    /// Provides the rows' headers, and keeps this method's batches from overlapping the relay's.
    /// </param>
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
        var found = await flood.Services.Schedule
            .LookUpAsync(rows.Select(row => (ScheduleChange.TryDecode(row.Header, row.Body), (MessageId?)null)))
            .ConfigureAwait(false);
        var latest = rows.Zip(found).ToDictionary(pair => pair.First, pair => pair.Second.Latest);
        var unknown = rows.FindAll(row => latest[row] is null);
        var results = await flood.Services.Deferred.AppendAsync(
            unknown.Select(row => (row.Kind, keeper.HeaderOf(row), row.Body)), DurabilityLevel.OnDisk)
            .ConfigureAwait(false);
        // Delete a row if the relay has meanwhile applied a later row with the same schedule id, which replaces it.
        var replaced = rows.FindAll(
            row => latest[row]?.Row is { } other && other.Outbox == outbox && other.Id > row.Id);
        await DeleteAsync(replaced, cancellation).ConfigureAwait(false);
        // Mark as new the rows that were neither applied nor deleted above, so that the relay handles them. There are
        // two cases. If the schedule already has an entry for the row's schedule id, the relay decides whether the row
        // overrides it. If the node did not accept the row, the relay tries again and reports any rejection.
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
    /// Returns the rows whose messages may be missing, judging only by the node's memory: the message is not waiting in
    /// the schedule, and its id is not among the recent ids that the node remembers for deduplication.
    /// </summary>
    private async Task<List<KeptRow>> FindUnknownAsync(List<KeptRow> rows) =>
        (await KeptRow.LookUpAsync(flood, rows).ConfigureAwait(false)).Where(one => one.State switch
        {
            KeptRowState.Scheduled => false,
            // Void means that the schedule has a higher version for this row's schedule id. Restore the row anyway if
            // that version comes from an earlier row of this outbox, because the later row must win. The case arises if
            // a wrong clock gave the earlier row the higher version, and this flood still has that row's entry from a
            // previous time when it held the outbox's lease.
            KeptRowState.Void => one.Row.Id is not null && one.Found.Latest!.Row is { } other && other.Outbox == outbox
                && other.Id < one.Row.Key.Id,
            _ => !one.Found.IsSeen,
        })
        .Select(one => one.Row with { Change = null }).ToList();

    /// <summary>
    /// Returns the rows whose messages are neither in the log nor stored as a consumer group's dead-lettered or
    /// postponed copy. A cancellation's row has no message, and is always returned.
    /// </summary>
    private async Task<List<KeptRow>> FindLackingAsync(List<KeptRow> rows, CancellationToken cancellation)
    {
        var ids = rows.Select(row => row.Id).OfType<MessageId>().ToHashSet();
        if (ids.Count == 0) return rows.FindAll(row => row.Id is null);
        ids.ExceptWith((await flood.Services.Ledger.ReadAsync().ConfigureAwait(false)).CopiedIds);
        await _log.RemoveLoggedAsync(ids, cancellation).ConfigureAwait(false);
        return rows.FindAll(row => row.Id is not { } id || ids.Contains(id));
    }
}
