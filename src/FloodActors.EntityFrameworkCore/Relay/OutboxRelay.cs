using FloodActors.Nodes;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>One run of the relay, which publishes rows in the order of their ids, and deletes them.</summary>
/// <remarks>
/// The relay has no cursor for new rows, so a row that commits late is found like any other. A row that cannot be
/// deleted yet gets this run's id in <see cref="FloodOutboxMessage.KeptBy"/>, and then blocks no others. The next run
/// has another id, and publishes the row again; deduplication makes that harmless. A row for which the node has no
/// room joins the <see cref="WaitingRows"/>.
/// </remarks>
/// <param name="flood">The flood.</param>
/// <param name="name">The name of the application's <c>DbContext</c> type, for log messages.</param>
/// <param name="sequencer">Orders the rows that schedule or cancel messages.</param>
/// <param name="foreignRows">
/// Detects rows that another flood has written to the same table. Null with <c>KeepUntilFinished</c>, because a lease
/// in the database then lets only one flood publish the table's rows.
/// </param>
/// <param name="keeper">
/// Keeps published rows in the table until their messages have been handled. Null without <c>KeepUntilFinished</c>, in
/// which case the relay deletes the rows after publishing them.
/// </param>
/// <param name="logger">Receives the warnings.</param>
internal sealed class OutboxRelay(
    Flood flood, string name, ScheduleRowSequencer sequencer, ForeignRowDetector? foreignRows, RowKeeper? keeper,
    ILogger logger)
{
    internal const int MaxBatchRows = RowBatchReader.MaxRows;

    /// <summary>The pause after a batch of unreplicated rows that is still not confirmed.</summary>
    private const long ConfirmationRetryMs = 5000;

    /// <summary>How long a batch waits for the stores, and thus how long a frozen peer delays the next one.</summary>
    private static readonly TimeSpan DurabilityTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The pause after a batch of which the node took nothing. It covers a rate limit's window.</summary>
    private static readonly TimeSpan ThrottledPause = TimeSpan.FromSeconds(1);

    private readonly long _id = Random.Shared.NextInt64(1, WaitMark.First);
    private readonly HashSet<RejectReason> _loggedReasons = [];
    private readonly RowBatchReader _reader = new();
    private readonly WaitingRows _waiting = new(flood);
    private bool _hasTakenOver; // whether this run has published the rows that earlier runs had kept
    private long? _confirmAt; // the tick count from which to retry the unreplicated rows; null if there are none
    private long _confirmAfterId = long.MinValue;
    private long _unreplicatedFrom; // a log position before the messages of all unreplicated rows
    private bool _hasWaivedReplication;

    /// <summary>Relays a batch each of new, waiting and unreplicated rows. Returns true if more are ready.</summary>
    public async Task<bool> RelayAsync(OutboxTable table, CancellationToken cancellation)
    {
        var (stores, logEnd) = await flood.Services.Deferred.GetStoresAsync().ConfigureAwait(false);
        if (_confirmAt is null) (_unreplicatedFrom, _hasWaivedReplication) = (logEnd, false);
        await _waiting.SearchAsync(table, cancellation).ConfigureAwait(false);
        // Until _hasTakenOver is set, SelectDue orders by id alone, so that the rejected or unreplicated rows of
        // earlier relay runs are published in order with the new rows. With KeepUntilFinished, that order makes the
        // database scan all published rows that are still in the table. Avoid the scan by setting the flag at once if
        // earlier runs have left no rejected or unreplicated row.
        if (keeper is not null && !_hasTakenOver)
            _hasTakenOver = !await table.HasRowsOfOtherRunsAsync(_id, cancellation).ConfigureAwait(false);
        var (rows, hasMore) =
            await _reader.ReadAsync(table, all => SelectDue(all, stores), cancellation).ConfigureAwait(false);
        foreignRows?.ObserveNodes();
        if (_hasTakenOver) foreignRows?.CheckNewRows(rows);
        var (published, _, _) = await PublishAsync(table, rows, stores, cancellation).ConfigureAwait(false);
        hasMore |= published < rows.Count;
        if (published == 0 && rows.Count > 0) await Task.Delay(ThrottledPause, cancellation).ConfigureAwait(false);
        _hasTakenOver |= !hasMore;
        var upToId = !hasMore ? long.MaxValue : published > 0 ? rows[published - 1].Id : long.MinValue;
        hasMore |= await _waiting.RetryAsync(table, upToId, RetryAsync, cancellation).ConfigureAwait(false);
        if (MustWaiveReplication(logEnd)) stores = PeerStoreState.None;
        var mustConfirm = stores != PeerStoreState.Unreachable && _confirmAt <= Environment.TickCount64;
        return (mustConfirm && await ConfirmAsync(table, stores, cancellation).ConfigureAwait(false)) || hasMore;

        async Task<bool> RetryAsync(List<FloodOutboxMessage> batch)
        {
            var (tried, _, lacksRoom) = await PublishAsync(table, batch, stores, cancellation).ConfigureAwait(false);
            return tried == batch.Count && !lacksRoom;
        }
    }

    /// <summary>
    /// True once the log has grown by half of the deduplication window while rows await a peer's copy. This node's
    /// store must then suffice, because publishing a row again after its id is forgotten would duplicate the message.
    /// </summary>
    private bool MustWaiveReplication(long logEnd)
    {
        if (logEnd - _unreplicatedFrom <= flood.Settings.SeenMaxCount / 2) return false;
        if (!_hasWaivedReplication) logger.ReplicationWaived(name);
        return _hasWaivedReplication = true;
    }

    /// <summary>
    /// Publishes the next unreplicated rows again, to learn whether they are durable by now. The cursor passes rows
    /// that a peer never stores. Returns true if the next batch should follow at once.
    /// </summary>
    private async Task<bool> ConfirmAsync(OutboxTable table, PeerStoreState stores, CancellationToken cancellation)
    {
        var (id, afterId) = (_id, _confirmAfterId);
        var (rows, _) = await _reader.ReadAsync(
            table,
            all => all.Where(row => row.KeptBy == id && row.Id > afterId && row.Error == null).OrderBy(row => row.Id),
            cancellation).ConfigureAwait(false);
        var (_, deleted, _) = await PublishAsync(table, rows, stores, cancellation).ConfigureAwait(false);
        _confirmAfterId = rows.Count > 0 ? rows[^1].Id : long.MinValue;
        if (rows.Count == 0 && afterId == long.MinValue) _confirmAt = null;
        else if (rows.Count > 0 && deleted == 0) _confirmAt = Environment.TickCount64 + ConfirmationRetryMs;
        return deleted > 0;
    }

    private IQueryable<FloodOutboxMessage> SelectDue(IQueryable<FloodOutboxMessage> rows, PeerStoreState stores)
    {
        var id = _id;
        // While the other stores are unreachable, take over the rows of other runs only once. The two sides of a
        // partition would otherwise take the same kept rows from each other in every batch.
        rows = stores == PeerStoreState.Unreachable && _hasTakenOver
            ? rows.Where(row => row.KeptBy == FloodOutboxMessage.NoRelay) : rows.Where(row => row.KeptBy != id);
        // In the order of the ids, this condition can make the database sort all new rows for each batch.
        if (_hasTakenOver || !_waiting.IsEmpty) rows = rows.Where(row => row.KeptBy < WaitMark.First);
        if (keeper is not null) rows = rows.Where(row => row.KeptBy >= FloodOutboxMessage.NoRelay);
        // In the order of the index, the database passes neither the kept rows nor those that wait for room.
        return _hasTakenOver ? rows.OrderBy(row => row.KeptBy).ThenBy(row => row.Id) : rows.OrderBy(row => row.Id);
    }

    /// <summary>Publishes as many rows as the node accepts, and deletes or keeps each of them.</summary>
    private async Task<(int Published, int Deleted, bool LacksRoom)> PublishAsync(
        OutboxTable table, List<FloodOutboxMessage> rows, PeerStoreState stores, CancellationToken cancellation)
    {
        if (keeper is not null) await keeper.RememberGroupsAsync(table, rows, cancellation).ConfigureAwait(false);
        var count = await sequencer.SequenceAsync(table, rows, cancellation).ConfigureAwait(false);
        var results = await AppendAsync(rows[..count], stores).WaitAsync(cancellation).ConfigureAwait(false);
        var requiredPeers = stores == PeerStoreState.None ? 0 : 1;
        var outcomes = rows.Zip(results).ToLookup(
            pair => (IsFinished: IsFinished(pair.First, pair.Second), (pair.Second as Rejected)?.Rejection),
            pair => pair.First);
        // Mark before deleting. After a crash, an unmarked row would seem to have committed after the deleted ones.
        var lacksRoom = false;
        foreach (var kept in outcomes.Where(outcome => !outcome.Key.IsFinished))
        {
            var rejection = kept.Key.Rejection;
            if (rejection is not null && WaitingRows.IsLackOfRoom(rejection))
            {
                lacksRoom = true;
                if (_loggedReasons.Add(rejection.Reason))
                    logger.RowsWait(name, UntrustedTextSanitizer.EscapeMessage(rejection.Message));
                await _waiting.AddAsync(table, kept, rejection, cancellation).ConfigureAwait(false);
                continue;
            }
            if (rejection is null) _confirmAt ??= Environment.TickCount64;
            else if (_loggedReasons.Add(rejection.Reason))
                logger.RowRejected(name, kept.First().Id, UntrustedTextSanitizer.EscapeMessage(rejection.Message));
            await table.KeepAsync([.. kept], _id, rejection?.Message, cancellation).ConfigureAwait(false);
        }
        // Delete a cancelled row before its cancellation, which a successor with an empty store would not know.
        if (_waiting.HasScheduleRows)
            await sequencer.DeleteSupersededAsync(table, rows[..results.Count], cancellation).ConfigureAwait(false);
        FloodOutboxMessage[] finished = [.. outcomes[(IsFinished: true, null)]];
        if (finished.Length > 0)
            await (keeper?.KeepAsync(table, finished) ?? table.DeleteAsync(finished, cancellation))
                .ConfigureAwait(false);
        return (results.Count, finished.Length, lacksRoom);

        bool IsFinished(FloodOutboxMessage row, AppendResult result) => result is Appended appended
            && (IsDurable(appended) || keeper?.OutlivesMessage(row) == true)
            && (_hasWaivedReplication || foreignRows?.MustLeave(row) != true);

        bool IsDurable(Appended appended) => appended.IsOnDisk && appended.PeerDisks >= requiredPeers;
    }

    /// <summary>
    /// Returns the results of the rows, up to the first that the node has throttled. A row that would overtake the
    /// waiting rows is rejected like them.
    /// </summary>
    private async Task<List<AppendResult>> AppendAsync(List<FloodOutboxMessage> rows, PeerStoreState stores)
    {
        var held = await _waiting.FindHeldAsync(rows).ConfigureAwait(false);
        var messages = rows.Where(row => !held.ContainsKey(row))
            .Select(row => (row.Kind, keeper?.HeaderOf(row) ?? sequencer.HeaderOf(row), row.Body));
        var level = DurabilityLevel.OnPeers(stores == PeerStoreState.Linked ? 1 : 0)
            with { Timeout = DurabilityTimeout };
        var appended =
            new Queue<AppendResult>(await flood.Services.Deferred.AppendAsync(messages, level).ConfigureAwait(false));
        var results = new List<AppendResult>();
        foreach (var row in rows)
        {
            if (held.TryGetValue(row, out var cause)) results.Add(new Rejected(cause));
            else if (appended.TryDequeue(out var result)) results.Add(result);
            else break;
        }
        return results;
    }
}
