using System.Data;
using System.Runtime.ExceptionServices;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Runs the steps of one call of a handler. Steps with different contexts may run concurrently.</summary>
internal sealed class StepExecutor(InboxRunner runner, StepReceiptCleaner cleaner, InboxDelivery delivery)
{
    private const string OptOut = "move that code out of the work of RunOnceAsync";

    private readonly Lock _gate = new();
    private readonly HashSet<DbContextId> _busyContexts = [];
    private readonly HashSet<DbContextId> _clearedContexts = [];

    // The receipts that this call has committed or found. Their keys alone would be equal in two tenants' databases.
    private readonly HashSet<(Guid Id, int Nonce, long ExpiresAtUnixMs)> _receipts = [];
    private ExceptionDispatchInfo? _interruption;

    /// <summary>Why the handler must not run steps, as the end of a sentence about the inbox; usually null.</summary>
    public string? Problem { get; init; }

    public async Task<bool> RunAsync(DbContext context, string? step, Func<Task> run, IsolationLevel isolationLevel)
    {
        var lease = Enter(context);
        try
        {
            ThrowIfNotReady(context);
            var work = new InboxWork(context, run, () => RequireSavedAsync(context), OptOut)
            {
                Step = step, IsolationLevel = isolationLevel,
            };
            var (outcome, receipt) = await RunOrUndoAsync(work, lease).ConfigureAwait(false);
            if (receipt is null) throw Interrupt(InboxRunner.CreatePostponement());
            ThrowIfRepeated(receipt, step);
            await cleaner.DeleteBatchIfDueAsync(context, delivery.Cancellation).ConfigureAwait(false);
            return outcome == InboxOutcome.Committed;
        }
        finally
        {
            lock (_gate) _busyContexts.Remove(lease);
        }
    }

    /// <summary>
    /// Keeps the message from being finished if the handler has returned while a step has neither committed nor failed.
    /// A loop that catches each step's exception would otherwise drop the steps that a shutdown has cancelled.
    /// </summary>
    public void ThrowIfUnfinished()
    {
        lock (_gate)
        {
            _interruption?.Throw();
            if (_busyContexts.Count > 0)
                throw new InvalidOperationException(
                    "The handler has returned while RunOnceAsync was running. Await every call of the inbox.");
        }
    }

    private static bool HasChanges(DbContext context)
    {
        if (!context.ChangeTracker.AutoDetectChangesEnabled) context.ChangeTracker.DetectChanges();
        return context.ChangeTracker.HasChanges();
    }

    private static string DescribeChanges(DbContext context) => string.Join(
        ", ",
        context.ChangeTracker.Entries().Where(entry => entry.State != EntityState.Unchanged)
            .Select(entry => entry.Metadata.ShortName()).Distinct());

    private static Task RequireSavedAsync(DbContext context) => !HasChanges(context) ? Task.CompletedTask
        : throw new InvalidOperationException(
            $"The work of RunOnceAsync has left unsaved changes to {DescribeChanges(context)} in "
            + $"{context.GetType().Name}, so nothing was committed. Before the work returns, save them with "
            + "SaveChangesAsync, or discard them, for example with Entry(entity).ReloadAsync().");

    /// <summary>Reserves the context. A pooled context gets a new id for each lease.</summary>
    private DbContextId Enter(DbContext context)
    {
        var (lease, name) = (context.ContextId, context.GetType().Name);
        lock (_gate)
        {
            if (_clearedContexts.Contains(lease))
                throw new InvalidOperationException(
                    $"An earlier step has failed, and the inbox had to detach all entities of {name}, so changes to "
                    + "them would not be saved. Load each step's entities inside its work, and call "
                    + "ChangeTracker.Clear() before the step, or use a new context for each step.");
            return _busyContexts.Add(lease) ? lease : throw new InvalidOperationException(
                $"Two steps use one instance of {name} at once. Await each call of RunOnceAsync, or give each "
                + "concurrent step its own context.");
        }
    }

    private void ThrowIfNotReady(DbContext context)
    {
        var name = context.GetType().Name;
        if ((Problem ?? InboxTable.FindProblem(context)) is { } problem)
            throw new FloodConfigurationException($"The inbox of {name} {problem}");
        if (TableSql.HasTransaction(context))
            throw new InvalidOperationException(
                $"RunOnceAsync must begin and commit its own transaction, but {name} is already in one. End that "
                + "transaction or TransactionScope before the call.");
        if (HasChanges(context))
            throw new InvalidOperationException(
                $"{name} has unsaved changes to {DescribeChanges(context)} before RunOnceAsync. Make them inside the "
                + "work if they are to take effect once. Otherwise, save them with SaveChangesAsync, or discard them, "
                + "for example with Entry(entity).ReloadAsync().");
    }

    /// <summary>A step that this call has already run would be skipped as a duplicate, and its work be lost.</summary>
    private void ThrowIfRepeated(FloodInboxReceipt receipt, string? step)
    {
        lock (_gate)
            if (_receipts.Add((receipt.Id, receipt.Nonce, receipt.ExpiresAtUnixMs))) return;
        throw new InvalidOperationException(
            $"The handler has called RunOnceAsync twice {(step is null ? "without a step" : $"for the step '{step}'")} "
            + "with the same inbox table, and only one of the two calls can run. Give each call its own step name, "
            + "such as the id of its item.");
    }

    private async Task<InboxResult> RunOrUndoAsync(InboxWork work, DbContextId lease)
    {
        using var changes = new ChangeTrackerUndoLog(work.Context.ChangeTracker);
        try
        {
            return await runner.RunAsync(delivery, work).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (delivery.Cancellation.IsCancellationRequested) Interrupt(e);
            // The handler or a filter may catch the exception, and then save the context.
            if (!changes.TryUndo(out var cause))
            {
                lock (_gate) _clearedContexts.Add(lease);
                runner.Logger.ContextCleared(cause, work.Context.GetType().Name, delivery.Message.Id, delivery.Name);
            }
            UnsavedRowTracker.OnChangesDiscarded(work.Context);
            throw;
        }
    }

    private Exception Interrupt(Exception cause)
    {
        lock (_gate) _interruption ??= ExceptionDispatchInfo.Capture(cause);
        return cause;
    }
}
