using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Detects a partial save: a <c>SaveChanges</c> that has sent several statements and then failed, with no savepoint to
/// roll back to. The open transaction may then contain some of that save's rows. EF Core still regards those rows as
/// unsaved, so the next <c>SaveChanges</c> would write them again.
/// </summary>
internal sealed class PartialSaveDetector : IDisposable
{
    /// <summary>
    /// For each context, the number of statements that each running <c>SaveChanges</c> has sent. The counts form a
    /// stack, because an interceptor can call <c>SaveChanges</c> during another save.
    /// </summary>
    private readonly Dictionary<DbContext, Stack<int>> _statements = [];

    private bool _hasOwnSavepoint;

    /// <summary>The exception of the first partial save, or null if there was none.</summary>
    public Exception? Failure { get; private set; }

    public void OnSaveStarting(DbContext source) => SavesOf(source).Push(0);

    public void OnStatements(DbContext source, int count) => SavesOf(source).Push(Pop(source) + count);

    /// <summary>
    /// Called when a savepoint is set, to note whether the application's message handler has set it, rather than EF
    /// Core. EF Core sets one only during a save, and only if automatic savepoints are available. Once the handler has
    /// set a savepoint, partial saves are no longer reported, because the handler is assumed to roll them back itself.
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
        // Use the context's SaveChangesFailed event, which fires only if the save really fails. An interceptor would
        // also see concurrency conflicts that a later interceptor suppresses.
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
