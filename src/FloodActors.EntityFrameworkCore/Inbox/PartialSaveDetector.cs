using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Detects a failed save that has sent several statements without a savepoint. The transaction may then hold some of
/// its rows, and the next save would write them again.
/// </summary>
internal sealed class PartialSaveDetector : IDisposable
{
    /// <summary>The number of statements of each running save. Saves nest if an interceptor saves.</summary>
    private readonly Dictionary<DbContext, Stack<int>> _statements = [];

    private bool _hasOwnSavepoint;

    /// <summary>The exception of the first such save, or null if there was none.</summary>
    public Exception? Failure { get; private set; }

    public void OnSaveStarting(DbContext source) => SavesOf(source).Push(0);

    public void OnStatements(DbContext source, int count) => SavesOf(source).Push(Pop(source) + count);

    /// <summary>
    /// Notes whether the handler, rather than EF Core, has set a savepoint. It is the handler's if no save is running,
    /// or if EF Core's automatic savepoints are unavailable. Failed saves are then no longer reported, because such a
    /// handler must roll them back itself.
    /// </summary>
    public void OnSavepoint(DbContext source) =>
        _hasOwnSavepoint |= SavesOf(source).Count == 0 || LacksAutomaticSavepoints(source);

    public void Dispose()
    {
        foreach (var source in _statements.Keys)
        {
            source.SavedChanges -= OnSaved;
            source.SaveChangesFailed -= OnSaveFailed;
        }
    }

    private static bool LacksAutomaticSavepoints(DbContext source) => source.Database.CurrentTransaction is { } current
        && !(source.Database.AutoSavepointsEnabled && current.SupportsSavepoints);

    private Stack<int> SavesOf(DbContext source)
    {
        if (_statements.TryGetValue(source, out var saves)) return saves;
        source.SavedChanges += OnSaved;
        // Failures are observed through the context's event rather than an interceptor. An interceptor that sees a
        // concurrency conflict cannot know whether a later interceptor suppresses that conflict.
        source.SaveChangesFailed += OnSaveFailed;
        return _statements[source] = [];
    }

    private int Pop(DbContext source) => SavesOf(source).TryPop(out var count) ? count : 0;

    private void OnSaved(object? sender, SavedChangesEventArgs saved) => Pop((DbContext)sender!);

    private void OnSaveFailed(object? sender, SaveChangesFailedEventArgs failure)
    {
        var source = (DbContext)sender!;
        if (Pop(source) > 1 && failure.Exception is DbUpdateException && !_hasOwnSavepoint
            && LacksAutomaticSavepoints(source))
            Failure ??= failure.Exception;
    }
}
