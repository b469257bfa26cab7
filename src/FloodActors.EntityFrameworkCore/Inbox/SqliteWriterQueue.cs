using System.Collections.Concurrent;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Lets an inbox's transactions take turns on an SQLite database, which allows one writer at a time. Without this
/// queue, the driver would block a thread for each waiting transaction, and serve the transactions in no fixed order.
/// Each connection string has its own queue, so that transactions on different files do not wait for each other.
/// </summary>
internal sealed class SqliteWriterQueue
{
    private readonly ConcurrentDictionary<string, SemaphoreSlim> _writers = new();

    /// <summary>Returns a turn that the caller must dispose of, or null for another database.</summary>
    public async ValueTask<IDisposable?> EnterAsync(TableSql table, CancellationToken cancellation)
    {
        if (!table.Dialect.HasOneWriter) return null;
        var writer = _writers.GetOrAdd(table.ConnectionString, _ => new SemaphoreSlim(1));
        await writer.WaitAsync(cancellation).ConfigureAwait(false);
        return new Turn(writer);
    }

    private sealed class Turn(SemaphoreSlim writer) : IDisposable
    {
        public void Dispose() => writer.Release();
    }
}
