using System.Data;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.ChangeTracking;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Runs the steps of one call of a handler. A step is one call of <c>IFloodInbox.RunOnceAsync</c>. Steps with different
/// contexts may run concurrently.
/// </summary>
/// <remarks>
/// A handler may catch an exception from a step's own work, and carry on. But if the inbox has rejected a step as
/// invalid or postponed it, or if the handler was cancelled, <see cref="ThrowIfUnfinished"/> throws after the handler
/// has returned. Otherwise, a handler that catches every exception would have its message marked as handled although
/// some steps never ran.
/// </remarks>
internal sealed class StepExecutor(InboxRunner runner, StepReceiptCleaner cleaner, InboxDelivery delivery)
{
    private static readonly TimeSpan PostponementDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<DbContextId, Task> _runningSteps = [];
    private readonly HashSet<DbContextId> _clearedContexts = [];
    private readonly ConditionalWeakTable<object, StepEntityTracker> _lastSteps = [];

    // The receipts (rows that mark a step as done) that this handler call has committed or found, kept to detect a step
    // name that is used twice. A handler may run the same step in several databases, where the receipts have equal ids.
    // The random nonce and the expiry time tell those receipts apart.
    private readonly HashSet<(Guid Id, int Nonce, long ExpiresAtUnixMs)> _receipts = [];
    private volatile bool _isUsed;
    private Exception? _refusal;

    /// <summary>
    /// A configuration problem for which every step is refused, or null. The text completes an error message that
    /// starts with "The inbox of" and the name of the context's type.
    /// </summary>
    public string? Problem { get; init; }

    public async Task<bool> RunAsync(DbContext context, string? step, Func<Task> run, IsolationLevel isolationLevel)
    {
        _isUsed = true;
        // Identify the context by its ContextId rather than by reference. A context pool reuses the same object, but
        // gives it a new ContextId each time it is rented.
        var (lease, ended) = (context.ContextId, new TaskCompletionSource());
        Reserve(context, ended.Task);
        try
        {
            ThrowIfNotReady(context);
            var work = new InboxWork(context, step, isolationLevel, run, () => RequireSaved(context));
            var (outcome, receipt) = await RunStepAsync(work, lease).ConfigureAwait(false);
            if (receipt is null) throw Refuse(CreatePostponement());
            ThrowIfRepeated(receipt, step);
            await cleaner.DeleteBatchIfDueAsync(context, delivery.Cancellation).ConfigureAwait(false);
            return outcome == InboxOutcome.Committed;
        }
        finally
        {
            lock (_gate) _runningSteps.Remove(lease);
            ended.SetResult();
        }
    }

    /// <summary>
    /// Waits for any steps that are still running when the handler returns, because the handler has not awaited them.
    /// Without this wait, the handler's service scope would dispose of the contexts that those steps are using, which
    /// can leave connections in open transactions.
    /// </summary>
    public Task WaitForRunningStepsAsync()
    {
        lock (_gate)
        {
            if (_runningSteps.Count == 0) return Task.CompletedTask;
            Refuse("The handler has ended while RunOnceAsync was running. Await every call of the inbox.");
            return Task.WhenAll(_runningSteps.Values);
        }
    }

    /// <summary>
    /// Throws if the handler may have returned without running all of its steps, so that the message is retried.
    /// </summary>
    public void ThrowIfUnfinished()
    {
        // If the handler has used the inbox and its token is cancelled, it may have left out steps, so throw to get a
        // retry. Do not throw if the token fired on a request to cancel the job. Such a job is never retried, so the
        // handler's own result stands.
        if (_isUsed && !CancelledJobTokens.Contains(delivery.Cancellation))
            delivery.Cancellation.ThrowIfCancellationRequested();
        if (Volatile.Read(ref _refusal) is { } refusal) ExceptionDispatchInfo.Throw(refusal);
    }

    /// <summary>
    /// Creates the exception that postpones a message because another open transaction has inserted its receipt. That
    /// transaction may still commit or roll back, so this try does not count towards the message's limit of attempts.
    /// </summary>
    private static RetryAfterException CreatePostponement() =>
        new(PostponementDelay, "Another transaction holds the message's receipt.") { CountsAsAttempt = false };

    private static bool HasChanges(DbContext context)
    {
        if (!context.ChangeTracker.AutoDetectChangesEnabled) context.ChangeTracker.DetectChanges();
        // ChangeTracker.HasChanges is cheap, but in EF Core 10 it wrongly stays true after an update of a complex
        // collection has been saved. If it returns true, the slower check of each entry's state therefore decides.
        return context.ChangeTracker.HasChanges() && ChangedEntriesOf(context).Any();
    }

    private static IEnumerable<EntityEntry> ChangedEntriesOf(DbContext context) =>
        context.ChangeTracker.Entries().Where(entry => entry.State != EntityState.Unchanged);

    private static string DescribeChanges(DbContext context) =>
        string.Join(", ", ChangedEntriesOf(context).Select(entry => entry.Metadata.ShortName()).Distinct());

    private void Reserve(DbContext context, Task ended)
    {
        if (TransactionGuard.Current is not null)
            throw Refuse(
                "RunOnceAsync was called inside the work of another call, but steps cannot be nested. Run them one "
                + "after another.");
        var name = context.GetType().Name;
        lock (_gate)
        {
            if (_clearedContexts.Contains(context.ContextId))
                throw Refuse(
                    $"An earlier step has failed, so the inbox has detached all entities of {name}, including some "
                    + "that were loaded outside the steps. Changes to those would not be saved. To continue after a "
                    + "failed step, load each entity inside the work that changes it. Outside the steps, load only "
                    + "ids or use AsNoTracking, and write with ExecuteUpdateAsync.");
            if (!_runningSteps.TryAdd(context.ContextId, ended))
                throw Refuse(
                    $"Two steps use one instance of {name} at once. Await each call of RunOnceAsync, or give each "
                    + "concurrent step its own context.");
        }
    }

    private void ThrowIfNotReady(DbContext context)
    {
        var name = context.GetType().Name;
        if ((Problem ?? InboxTable.FindProblem(context)) is { } problem)
            throw Refuse(new FloodConfigurationException($"The inbox of {name} {problem}"));
        if (TableSql.HasTransaction(context))
            throw Refuse(
                $"RunOnceAsync must begin and commit its own transaction, but {name} is already in one. End that "
                + "transaction or TransactionScope before the call.");
        if (HasChanges(context))
            throw Refuse(
                $"{name} has unsaved changes to {DescribeChanges(context)} before RunOnceAsync. Make them inside the "
                + "work if they are to take effect once. Otherwise, save them with SaveChangesAsync, or discard them, "
                + "for example with Entry(entity).ReloadAsync().");
    }

    private void RequireSaved(DbContext context)
    {
        if (HasChanges(context))
            throw Refuse(
                $"The work of RunOnceAsync has left unsaved changes to {DescribeChanges(context)} in "
                + $"{context.GetType().Name}, so the step was rolled back. Before the work returns, save them with "
                + "SaveChangesAsync, or discard them, for example with Entry(entity).ReloadAsync().");
    }

    /// <summary>
    /// Throws if this handler call has already run a step with the same name in the same inbox table. The second step
    /// has found the first step's receipt and has been skipped as already done, so without this error its work would be
    /// lost silently.
    /// </summary>
    private void ThrowIfRepeated(FloodInboxReceipt receipt, string? step)
    {
        lock (_gate)
            if (_receipts.Add((receipt.Id, receipt.Nonce, receipt.ExpiresAtUnixMs))) return;
        throw Refuse(
            $"The handler has called RunOnceAsync twice {(step is null ? "without a step" : $"for the step '{step}'")} "
            + "with the same inbox table, and only one of the two calls can run. Give each call its own step name, "
            + "such as the id of its item.");
    }

    private async Task<InboxResult> RunStepAsync(InboxWork work, DbContextId lease)
    {
        using var entities = new StepEntityTracker(work.Context.ChangeTracker, _lastSteps);
        try
        {
            return await runner.RunAsync(delivery, work).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Detach the failed step's entities now. The handler or a filter may catch the exception and save the
            // context, which would write the changes that were rolled back.
            if (!entities.TryDetach(out var cause))
            {
                lock (_gate) _clearedContexts.Add(lease);
                runner.Logger.ContextCleared(cause, work.Context.GetType().Name, delivery.Message.Id, delivery.Name);
            }
            UnsavedRowTracker.OnChangesDiscarded(work.Context);
            throw;
        }
    }

    private Exception Refuse(string message) => Refuse(new InvalidOperationException(message));

    /// <summary>
    /// Remembers the first error with which the inbox has refused a step, so that <see cref="ThrowIfUnfinished"/> can
    /// throw it again if the handler has caught it.
    /// </summary>
    private Exception Refuse(Exception refusal)
    {
        Interlocked.CompareExchange(ref _refusal, refusal, null);
        return refusal;
    }
}
