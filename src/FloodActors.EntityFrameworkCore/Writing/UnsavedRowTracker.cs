using System.Runtime.CompilerServices;
using System.Transactions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Adds rows to one context, and wakes the relay when they are committed.</summary>
/// <remarks>
/// An execution strategy repeats the caller's code, while the context still tracks the rows of the failed attempt. A
/// repeated publish therefore replaces the failed attempt's row with the same value. That attempt's other rows stay,
/// because the entities that they describe stay in the context too. An attempt ends with a failed statement or
/// with its transaction.
/// </remarks>
internal sealed class UnsavedRowTracker
{
    private static readonly ConditionalWeakTable<DbContext, UnsavedRowTracker> Trackers = [];

    private readonly DbContext _context;
    private readonly DbContextId _lease;
    private readonly RelayWaker _waker;
    private readonly OutboxUsageChecker _usage;
    private readonly List<OutboxCall> _thisAttempt = [];
    private readonly List<OutboxCall> _failedAttempts = [];
    private object? _transaction; // the explicit or ambient transaction of the latest publish
    private bool _awaitsFirstSave; // whether the caller has not tried to save since the latest publish

    private UnsavedRowTracker(DbContext context, RelayWaker waker, OutboxUsageChecker usage)
    {
        OutboxTable.ThrowIfMissing(context);
        (_context, _lease, _waker, _usage) = (context, context.ContextId, waker, usage);
        SqlDialect.Of(context).PrepareForSaves(context);
        DatabaseEventObserver.EnsureSubscribed();
        context.SavedChanges += (_, _) => OnSaved();
        context.SaveChangesFailed += (_, _) => EndAttempt();
    }

    /// <summary>A pooled context needs a tracker for each lease, because the pool removes event handlers.</summary>
    public static UnsavedRowTracker Of(DbContext context, RelayWaker waker, OutboxUsageChecker usage)
    {
        if (Trackers.TryGetValue(context, out var tracker) && tracker._lease == context.ContextId) return tracker;
        tracker?.ReportIfUnsaved();
        Trackers.AddOrUpdate(context, tracker = new UnsavedRowTracker(context, waker, usage));
        return tracker;
    }

    public static void OnContextDisposed(DbContext context)
    {
        if (Trackers.TryGetValue(context, out var tracker)) tracker.ReportIfUnsaved();
    }

    public static void OnStatementFailed(DbContext context)
    {
        if (Trackers.TryGetValue(context, out var tracker)) tracker.EndAttempt();
    }

    /// <summary>Called when an inbox has discarded the context's changes, whose rows are then no mistake.</summary>
    public static void OnChangesDiscarded(DbContext context)
    {
        if (!Trackers.TryGetValue(context, out var tracker)) return;
        tracker.EndAttempt();
        tracker._failedAttempts.Clear();
    }

    public void Add(OutboxCall call)
    {
        var transaction = _context.Database.CurrentTransaction ?? (object?)Transaction.Current;
        if (_transaction?.Equals(transaction) == false) EndAttempt();
        _transaction = transaction;
        var entry = _context.Add(call.Row);
        if (!entry.Property(nameof(call.Row.Id)).IsTemporary)
        {
            entry.State = EntityState.Detached;
            throw new InvalidOperationException(
                "The database must generate the outbox's ids, because HiLo ids do not keep the order of transactions. "
                + "Add modelBuilder.Entity<FloodOutboxMessage>().Property(row => row.Id).UseIdentityColumn().");
        }
        if (ExecutionStrategy.Current is not null) RemoveEarlierAttemptOf(call);
        _thisAttempt.Add(call);
        _awaitsFirstSave = true;
    }

    /// <summary>Called when the context, its lease or its scope ends. Only the first of these calls warns.</summary>
    public void ReportIfUnsaved()
    {
        if (Interlocked.Exchange(ref _awaitsFirstSave, false)) _usage.ReportUnsavedRows();
    }

    /// <summary>
    /// Called when a scope ends that does not own the context, which may still be saved. EF Core raises no event when a
    /// context returns to its pool, but refuses to use it from then on.
    /// </summary>
    public void ReportIfUnsavedAndEnded()
    {
        if (!_awaitsFirstSave) return;
        try
        {
            _ = _context.Database;
            if (_context.ContextId != _lease) ReportIfUnsaved();
        }
        catch (ObjectDisposedException)
        {
            ReportIfUnsaved();
        }
    }

    private void RemoveEarlierAttemptOf(OutboxCall call)
    {
        var earlier = _failedAttempts.Find(call.Repeats);
        if (earlier is null) return;
        _failedAttempts.Remove(earlier);
        _context.Entry(earlier.Row).State = EntityState.Detached;
    }

    private void EndAttempt()
    {
        _failedAttempts.AddRange(_thisAttempt);
        _thisAttempt.Clear();
        _awaitsFirstSave = false;
    }

    private void OnSaved()
    {
        if (_thisAttempt.Count + _failedAttempts.Count == 0) return;
        // A SavedChanges interceptor runs before this handler, and may have added a row after the save.
        _awaitsFirstSave = _thisAttempt is [.., var latest] && _context.Entry(latest.Row) is
            { State: EntityState.Added } entry && entry.Property(row => row.Id).IsTemporary;
        if (!_awaitsFirstSave) _usage.CheckAfterSave(_context);
        DatabaseEventObserver.WakeAfterCommit(_context, _waker);
        _thisAttempt.RemoveAll(DetachIfSaved);
        _failedAttempts.RemoveAll(DetachIfSaved);
    }

    /// <summary>Keeps a long-lived context small. After <c>SaveChanges(false)</c>, a row may be saved again.</summary>
    private bool DetachIfSaved(OutboxCall call)
    {
        var entry = _context.Entry(call.Row);
        if (entry.State == EntityState.Added) return false;
        entry.State = EntityState.Detached;
        return true;
    }
}
