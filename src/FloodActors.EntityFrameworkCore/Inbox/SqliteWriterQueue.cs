using System.Diagnostics.CodeAnalysis;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Lets an inbox's transactions take turns on SQLite, which has one writer. Its driver would block a thread for each
/// waiting transaction, and serve them in no order.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class SqliteWriterQueue
{
    private readonly SemaphoreSlim _writer = new(1);

    /// <summary>Returns a turn that the caller must dispose of, or null for another database.</summary>
    public async ValueTask<IDisposable?> EnterAsync(TableSql table, CancellationToken cancellation)
    {
        if (!table.Dialect.HasOneWriter) return null;
        await _writer.WaitAsync(cancellation).ConfigureAwait(false);
        return new Turn(_writer);
    }

    private sealed class Turn(SemaphoreSlim writer) : IDisposable
    {
        public void Dispose() => writer.Release();
    }
}
