using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Deletes expired receipts after a step (one call of <c>RunOnceAsync</c>), through the handler's context. A background
/// task could not delete them, because only the handler knows how to reach a tenant's database.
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

    // For each table, the expiry time from which the next batch of this minute deletes. The value is null while a batch
    // runs, and once the table has no more expired receipts.
    private readonly Dictionary<(string Connection, string Table), long?> _nextBatches = [];
    private long _roundStartedAt = clock.GetTimestamp();

    /// <summary>Logs a failure instead of throwing, because the step has already succeeded.</summary>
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
        // The provider and the application's interceptors may throw any exception.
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
