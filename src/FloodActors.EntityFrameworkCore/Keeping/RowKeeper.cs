using System.Collections.Concurrent;
using FloodActors.Together.Groups;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Keeps the rows that the relay has published during one term of the lease, and deletes each when its work is
/// finished. The relay's calls may overlap with a sweep. See docs/internals/kept-rows.md.
/// </summary>
internal sealed class RowKeeper
{
    /// <summary>A sweep rewrites at most this many rows, because each takes a statement.</summary>
    private const int MaxRewrites = 200;

    private readonly Flood _flood;
    private readonly OutboxLease _lease;
    private readonly LeaseHolder _holder;
    private readonly AwaitedGroups _groups;
    private readonly KeptRowTracker _rows;
    private readonly KeptMessageLogReader _log;
    private readonly KeptRowReporter _reporter;
    private readonly RecurringProgressSaver _recurring;
    private readonly ConcurrentQueue<KeptRow> _added = new();
    private readonly int _maxUnswept;

    public RowKeeper(Flood flood, OutboxLease lease, LeaseHolder holder, AwaitedGroups groups, KeptRowLimits limits)
    {
        (_flood, _lease, _holder, _groups, _maxUnswept) = (flood, lease, holder, groups, limits.MaxUnsweptRows);
        _rows = new KeptRowTracker(flood, groups, limits.MaxRowsPerTopic);
        (_log, _reporter, _recurring) = (new(flood), new(flood), new(flood));
    }

    /// <summary>Whether the relay may publish another batch. Otherwise new rows wait in the table.</summary>
    public bool AcceptsRows => HoldsLease && _added.Count < _maxUnswept;

    private bool HoldsLease => _lease.IsHeld(_holder);

    /// <summary>Returns the header with which a row is published. A fence finds the row by it.</summary>
    public byte[] HeaderOf(FloodOutboxMessage row) => MessageHeader.WithKeptRow(
        ScheduleRowSequencer.HeaderOf(row, _lease.Outbox), new(new(_lease.Outbox, row.Id), _holder.Term));

    /// <summary>Whether a row stays until a group or the scheduler has acted, and so needs no second store.</summary>
    public bool OutlivesMessage(FloodOutboxMessage row) => ReservedTopics.IsScheduled(row.Header)
        ? !MessageHeader.IsRemoval(row.Header) : _groups.Of(KeptRow.TopicOf(row.Header)).Any();

    /// <summary>Marks published rows as kept. Nothing cancels the call, because it may have to undo itself.</summary>
    public async Task KeepAsync(OutboxTable table, FloodOutboxMessage[] rows)
    {
        await table.KeepAsync(rows, FloodOutboxMessage.UntilFinished, null, CancellationToken.None)
            .ConfigureAwait(false);
        // A new holder may already have looked for the kept rows that it lacks, and would not find these.
        if (!HoldsLease)
            await table.KeepAsync(rows, FloodOutboxMessage.NoRelay, null, CancellationToken.None).ConfigureAwait(false);
        else foreach (var row in rows) _added.Enqueue(KeptRow.Of(_flood, row));
    }

    /// <summary>Reads the rows that earlier terms have kept. Call it before the first sweep.</summary>
    public async Task LoadAsync(OutboxTable table, CancellationToken cancellation)
    {
        await _rows.LoadAsync(table, topic: null, long.MinValue, cancellation).ConfigureAwait(false);
        await _groups.RecallAsync(table, cancellation).ConfigureAwait(false);
    }

    /// <summary>Deletes the finished rows. Unless something has changed, the sweep sends no statement.</summary>
    /// <param name="table">The table.</param>
    /// <param name="isLast">Whether the term is ending, so that no further group will start during it.</param>
    /// <param name="cancellation">Cancels the sweep.</param>
    public async Task<KeptRowReport> SweepAsync(OutboxTable table, bool isLast, CancellationToken cancellation)
    {
        List<KeptRow> added = [];
        while (_added.TryDequeue(out var row)) added.Add(row);
        await _rows.UpdateAsync(table, added, cancellation).ConfigureAwait(false);
        var hasStarted = !await _flood.Invoke(node => node.State.Subscribers.Positions.IsStarting).ConfigureAwait(false)
            && !GroupRegistry.IsAnyStarting(_flood);
        await _groups.UpdateAsync(table, cancellation).ConfigureAwait(false);
        var firstPosition = await _log.UpdateAsync(_rows.Published, _groups.All, cancellation).ConfigureAwait(false);
        var finished = _rows.Published.Values.Where(IsDeletable).ToList();
        // An unlinked instance may have added a group. Only a deletion needs to know, so an idle sweep does not ask.
        if (finished.Count > 0) await _groups.RecallAsync(table, cancellation).ConfigureAwait(false);
        foreach (var message in finished.Where(IsDeletable)) _rows.Finish(message);
        await RewriteAsync(table, cancellation).ConfigureAwait(false);
        // In the order of the ids, a cancellation is deleted after the rows that it cancels.
        foreach (var chunk in _rows.Finished.OrderBy(row => row.Id).Chunk(RowBatchReader.MaxRows))
            await table.DeleteAsync([.. chunk.Select(row => row.ToRow())], cancellation).ConfigureAwait(false);
        _rows.Finished.Clear();
        await _recurring.SaveAsync(table, cancellation).ConfigureAwait(false);
        return await _reporter.ReportAsync(_rows, _groups, firstPosition, cancellation).ConfigureAwait(false);

        bool IsDeletable(KeptMessage message) => IsFinished(message, firstPosition)
            && (hasStarted || (isLast && _groups.Of(message.Topic).Any()));
    }

    private bool IsFinished(KeptMessage message, long firstPosition)
    {
        var groups = _groups.Of(message.Topic);
        // Retention keeps a message for every group that needs it. Once only copies are left, the other groups have
        // finished it or have started later, and their records may be gone.
        if (!message.IsInLog(firstPosition) && groups.Any(group => _groups.HasCopy(group, message.Id)))
            foreach (var group in groups.Where(group => !_groups.HasCopy(group, message.Id)))
                message.OnFinished(group.Id);
        return groups.All(message.IsFinishedIn);
    }

    /// <summary>
    /// Replaces a change of the schedule with its message, once that is published and unfinished. A later change with
    /// the same id would otherwise replace the message after a loss of the stores.
    /// </summary>
    private async Task RewriteAsync(OutboxTable table, CancellationToken cancellation)
    {
        foreach (var message in _rows.Published.Values.Where(one => one.Change is not null).Take(MaxRewrites))
        {
            var (row, (kind, header, body)) =
                (message.Row.ToRow(), ScheduledMessage.TryDecode(message.Change!.Body.Span)!.Value);
            await table.TryRewriteAsync(row, kind, header, body, cancellation).ConfigureAwait(false);
            (message.Row, message.Change) = (new(row.Id, row.CreatedAtUnixMs), null);
        }
    }
}
