using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Deletes expired <see cref="FloodInboxReceipt"/> rows after a step (one call of <c>RunOnceAsync</c>), using the
/// <see cref="DbContext"/> that the handler has passed to that step. A background task could not do this, because only
/// the handler knows which database to use, for example if each tenant has its own.
/// </summary>
/// <remarks>
/// In each minute (a round), the first step that uses a table deletes one batch of receipts. Each further step deletes
/// another batch, until a batch is not full. A batch has hundreds of receipts, whereas a step adds one receipt, so the
/// clean-up keeps up.
/// </remarks>
internal sealed class StepReceiptCleaner(
    SqliteWriterQueue writers, TimeSpan timeout, TimeProvider clock, ILogger logger)
{
    private static readonly TimeSpan RoundLength = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    // For each inbox table, where the current round continues: its next batch deletes the receipts that expired at or
    // after this time (in Unix milliseconds). Null means that no batch is due, because one is running or has failed, or
    // because the table has no more expired receipts.
    private readonly Dictionary<(string Connection, string Table), long?> _nextBatches = [];
    private long _roundStartedAt = clock.GetTimestamp();

    /// <summary>
    /// Deletes one batch of expired receipts from the context's inbox table, if a batch is due. A failure is logged
    /// instead of thrown, because the handler's step has already succeeded.
    /// </summary>
    public async Task DeleteBatchIfDueAsync(DbContext context, CancellationToken cancellation)
    {
        var table = new InboxTable(context);
        var key = (table.Sql.ConnectionString, table.Sql.Name);
        if (ClaimBatch(key) is not { } fromUnixMs) return;
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        wait.CancelAfter(timeout);
        try
        {
            using var turn = await writers.EnterAsync(table.Sql, wait.Token).ConfigureAwait(false);
            var next = await table.DeleteExpiredAsync(
                fromUnixMs, clock.GetUtcNow().ToUnixTimeMilliseconds(), wait.Token).ConfigureAwait(false);
            lock (_gate) _nextBatches[key] = next;
        }
        // Catch every type of exception, because the EF Core provider and the application's interceptors may throw any.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (!cancellation.IsCancellationRequested) logger.CleanUpFailed(e, context.GetType().Name);
        }
    }

    private long? ClaimBatch((string Connection, string Table) key)
    {
        lock (_gate)
        {
            if (clock.GetElapsedTime(_roundStartedAt) >= RoundLength)
            {
                _nextBatches.Clear();
                _roundStartedAt = clock.GetTimestamp();
            }
            var fromUnixMs = _nextBatches.GetValueOrDefault(key, long.MinValue);
            _nextBatches[key] = null;
            return fromUnixMs;
        }
    }
}
