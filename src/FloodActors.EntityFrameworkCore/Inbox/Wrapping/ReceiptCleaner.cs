using System.Diagnostics;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Deletes expired receipts in batches, at the start and then once a minute.</summary>
/// <remarks>
/// Every instance runs a cleaner, because instances may have a database each. A cleaner whose batch another one has
/// deleted first stops until its next round, so a backlog in a shared table is left to one of them.
/// </remarks>
internal sealed class ReceiptCleaner<TContext>(IServiceProvider root, SqliteWriterQueue writers, ILogger logger)
    where TContext : DbContext
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly RetryBackoff Backoff = new() { Initial = TimeSpan.FromSeconds(1), Max = Interval };

    public async Task RunAsync(CancellationToken stopping)
    {
        var failures = 0;
        long? resumeAt = null;
        while (!stopping.IsCancellationRequested)
        {
            TimeSpan pause;
            try
            {
                var started = Stopwatch.GetTimestamp();
                resumeAt = await DeleteBatchAsync(resumeAt ?? long.MinValue, stopping).ConfigureAwait(false);
                // Pause for as long as the batch has taken, so that a busy database is given more time.
                pause = resumeAt is null ? Interval : Stopwatch.GetElapsedTime(started);
                if (failures > 0) logger.CleanUpRecovered(typeof(TContext).Name);
                failures = 0;
            }
            // The provider, the application's interceptors and its context may throw any exception.
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                if (stopping.IsCancellationRequested) return;
                if (++failures == 1) logger.CleanUpFailing(e, typeof(TContext).Name);
                pause = Backoff.DelayAfter(failures);
            }
            await Task.Delay(pause, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<long?> DeleteBatchAsync(long fromUnixMs, CancellationToken stopping)
    {
        using var unsampled = OutboxTable.StartUnsampledActivity();
        var scope = root.CreateAsyncScope();
        await using var disposal = scope.ConfigureAwait(false);
        var application = scope.ServiceProvider.GetRequiredService<TContext>();
        using var quiet = QuietContext.TryCreate(scope.ServiceProvider, application);
        var table = new InboxTable(quiet ?? application);
        using var turn = await writers.EnterAsync(table.Sql, stopping).ConfigureAwait(false);
        return await table.DeleteExpiredAsync(fromUnixMs, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), stopping)
            .ConfigureAwait(false);
    }
}
