using System.Collections.Concurrent;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Keeps published outbox rows in the table until every consumer group of the topic has finished the row's message. The
/// periodic <see cref="SweepAsync"/> then deletes them. An object of this class lives for as long as this instance
/// holds the <see cref="OutboxLease"/>, which lets only one flood handle the outbox's work. The relay may call the
/// object while a sweep runs. See docs/internals/kept-rows.md.
/// </summary>
internal sealed class RowKeeper : IDisposable
{
    /// <summary>
    /// The most rows that <see cref="RewriteAsync"/> changes in one sweep, because each row takes its own SQL
    /// statement.
    /// </summary>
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
    private readonly SemaphoreSlim _turn = new(1);
    private readonly int _maxUnswept;

    public RowKeeper(
        Flood flood, OutboxLease lease, LeaseHolder holder, FencingToken token, AwaitedGroups groups,
        KeptRowLimits limits)
    {
        Token = token;
        (_flood, _lease, _holder, _groups, _maxUnswept) = (flood, lease, holder, groups, limits.MaxUnsweptRows);
        _rows = new KeptRowTracker(flood, groups, limits.MaxRowsPerTopic);
        (_log, _reporter, _recurring) = (new(flood), new(flood), new(flood));
    }

    public FencingToken Token { get; }

    /// <summary>
    /// Whether the relay may publish another batch: this instance still holds the lease, and the queue of published
    /// rows for the next sweep is below its limit. Otherwise new rows wait in the table.
    /// </summary>
    public bool AcceptsRows => _lease.IsHeld(_holder) && _added.Count < _maxUnswept;

    /// <summary>
    /// Runs one batch of the relay or of <see cref="KeptRowRestorer.RescheduleAsync"/> under a lock that excludes other
    /// batches. Both callers look up a scheduled message, and then change it. Without the lock, <c>RescheduleAsync</c>
    /// could schedule a message again that the relay has just cancelled.
    /// </summary>
    public async Task<bool> InTurnAsync(Func<Task<bool>> batch, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return await batch().ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <inheritdoc cref="AwaitedGroups.RememberAsync"/>
    public Task RememberGroupsAsync(OutboxTable table, List<FloodOutboxMessage> rows, CancellationToken cancellation) =>
        _groups.RememberAsync(table, rows, cancellation);

    /// <summary>
    /// Returns the header with which a row is published. The header names the row, so that <see cref="OutboxFence"/>
    /// can check later whether the row still exists.
    /// </summary>
    public byte[] HeaderOf(FloodOutboxMessage row) => MessageHeader.WithKeptRow(
        ScheduleRowSequencer.HeaderOf(row, _lease.Outbox), new(new(_lease.Outbox, row.Id), _holder.Term));

    /// <summary>
    /// Whether a row will stay in the table until a consumer group or the scheduler has handled its message. That is
    /// false for a cancellation, and for an unscheduled message whose topic has no group. If it is true, a lost message
    /// can be restored from the row, so the relay need not wait until a peer has stored the message too.
    /// </summary>
    public bool OutlivesMessage(FloodOutboxMessage row) => ReservedTopics.IsScheduled(row.Header)
        ? !MessageHeader.IsRemoval(row.Header) : _groups.Of(KeptRow.TopicOf(row.Header)).Any();

    /// <summary>
    /// Marks rows in the table as published, so that they stay there until their messages are handled. The method takes
    /// no cancellation token, because if the marking were interrupted, the next holder of the lease would publish those
    /// rows a second time.
    /// </summary>
    public async Task KeepAsync(OutboxTable table, FloodOutboxMessage[] rows)
    {
        await table.KeepAsync(rows, FloodOutboxMessage.UntilFinished, null, CancellationToken.None)
            .ConfigureAwait(false);
        foreach (var row in rows) _added.Enqueue(KeptRow.Of(_flood, row));
    }

    /// <summary>
    /// Starts tracking the rows that earlier holders of the lease have published but not yet deleted, and reads the
    /// database's list of consumer groups. Call this method before the first sweep.
    /// </summary>
    public async Task LoadAsync(OutboxTable table, CancellationToken cancellation)
    {
        await _rows.LoadAsync(table, topic: null, long.MinValue, cancellation).ConfigureAwait(false);
        await _groups.RecallAsync(table, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Deletes the rows whose work is finished. If nothing has changed since the previous call, it sends no SQL.
    /// </summary>
    /// <param name="table">The table.</param>
    /// <param name="isLast">
    /// Whether this is the last sweep before the lease is released. Other sweeps treat no message as finished while the
    /// application or a consumer group is starting, because a group that needs the message may not exist yet. The last
    /// sweep cannot wait for that start, and the next holder would repeat any finished work that it left. It therefore
    /// relies on the groups that are known by then, and leaves only the rows of topics that have no group yet.
    /// </param>
    /// <param name="cancellation">Cancels the sweep.</param>
    public async Task<KeptRowReport> SweepAsync(OutboxTable table, bool isLast, CancellationToken cancellation)
    {
        List<KeptRow> added = [];
        while (_added.TryDequeue(out var row)) added.Add(row);
        await _rows.UpdateAsync(table, added, cancellation).ConfigureAwait(false);
        var hasStarted = await _flood.Services.HasAllGroupsAsync().ConfigureAwait(false);
        await _groups.UpdateAsync(table, cancellation).ConfigureAwait(false);
        var firstPosition = await _log.UpdateAsync(_rows.Published, _groups.All, cancellation).ConfigureAwait(false);
        var finished = _rows.Published.Values.Where(IsDeletable).ToList();
        // Before deleting rows, read the database's list of consumer groups again, because an instance of another flood
        // may have added a group that still needs them. A sweep without finished messages skips that query.
        if (finished.Count > 0) await _groups.RecallAsync(table, cancellation).ConfigureAwait(false);
        foreach (var message in finished.Where(IsDeletable)) _rows.Finish(message);
        await WriteAsync(table, cancellation).ConfigureAwait(false);
        return await _reporter.ReportAsync(_rows, _groups, firstPosition, cancellation).ConfigureAwait(false);

        bool IsDeletable(KeptMessage message) => IsFinished(message, firstPosition)
            && (hasStarted || (isLast && _groups.Of(message.Topic).Any()));
    }

    public void Dispose() => _turn.Dispose();

    private async Task WriteAsync(OutboxTable table, CancellationToken cancellation)
    {
        await RewriteAsync(table, cancellation).ConfigureAwait(false);
        // Delete in the order of the ids, so that a scheduled message's row goes before the later row that cancels it.
        // If a crash left only the earlier row, a recovery from the table would schedule the message again.
        foreach (var chunk in _rows.Finished.OrderBy(row => row.Id).Chunk(RowBatchReader.MaxRows))
            await table.DeleteAsync([.. chunk.Select(row => row.ToRow())], cancellation).ConfigureAwait(false);
        _rows.Finished.Clear();
        await _recurring.SaveAsync(table, cancellation).ConfigureAwait(false);
    }

    private bool IsFinished(KeptMessage message, long firstPosition)
    {
        var groups = _groups.Of(message.Topic);
        // Retention keeps a message in the log while any group still has to read it. If the message has left the log,
        // and some groups have a dead-lettered or postponed copy, every group without a copy must therefore have
        // finished it. Mark the groups without a copy as finished here, because retention may also have deleted the log
        // records in which they reported that.
        if (!message.IsInLog(firstPosition) && groups.Any(group => _groups.HasCopy(group, message.Id)))
            foreach (var group in groups.Where(group => !_groups.HasCopy(group, message.Id)))
                message.OnFinished(group.Id);
        return groups.All(message.IsFinishedIn);
    }

    /// <summary>
    /// Once the scheduler has published a scheduled message, replaces the scheduling request in its row with the
    /// message itself. Otherwise, after a loss of the nodes' stores, the row would put the message back into the
    /// schedule. A later row with the same schedule id could then replace the message, which had already become due but
    /// had not been handled.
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
