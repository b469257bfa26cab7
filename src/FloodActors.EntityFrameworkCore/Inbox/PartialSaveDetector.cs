using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Detects a failed save that has sent several statements without a savepoint. The transaction may then hold some of
/// its rows, and the next save would write them again.
/// </summary>
internal sealed class PartialSaveDetector : IDisposable
{
    private readonly Dictionary<DbContext, int> _statements = []; // of each context's latest save

    /// <summary>The exception of such a save, or null if there was none, or the work has rolled it back.</summary>
    public Exception? Failure { get; private set; }

    public void OnSaveStarting(DbContext source)
    {
        if (_statements.ContainsKey(source)) _statements[source] = 0;
    }

    public void OnStatements(DbContext source, int count)
    {
        // Only the context's own event reports a concurrency conflict that no interceptor has suppressed.
        if (_statements.TryAdd(source, 0)) source.SaveChangesFailed += OnSaveFailed;
        _statements[source] += count;
    }

    /// <summary>An application that turns automatic savepoints off may set its own.</summary>
    public void OnRolledBackToSavepoint() => Failure = null;

    public void Dispose()
    {
        foreach (var source in _statements.Keys) source.SaveChangesFailed -= OnSaveFailed;
    }

    private void OnSaveFailed(object? sender, SaveChangesFailedEventArgs failure)
    {
        var source = (DbContext)sender!;
        if (failure.Exception is DbUpdateException && _statements[source] > 1
            && source.Database.CurrentTransaction is { } transaction
            && !(source.Database.AutoSavepointsEnabled && transaction.SupportsSavepoints))
            Failure ??= failure.Exception;
    }
}
