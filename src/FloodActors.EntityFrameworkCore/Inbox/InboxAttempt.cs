using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>One attempt at a message: a transaction with the receipt and the handler's work.</summary>
/// <param name="context">The context of the attempt's scope.</param>
/// <param name="receipt">The receipt to insert.</param>
/// <param name="writers">The queue in which the attempt waits for its turn.</param>
/// <param name="logger">The inbox's logger.</param>
internal sealed class InboxAttempt(
    DbContext context, FloodInboxReceipt receipt, SqliteWriterQueue writers, ILogger logger)
{
    private const string CommittedEarly =
        "The handler's SQL has committed the inbox's transaction, so some or all of its work has taken effect, and a "
        + "retry repeats that work. Remove statements that commit, such as COMMIT or MySQL's TRUNCATE, or leave the "
        + "handler out of FloodInboxOptions.AppliesTo.";

    private readonly InboxTable _table = new(context);
    private IDisposable? _turn;
    private IDbContextTransaction? _transaction;

    /// <summary>Returns <see cref="InboxOutcome.Committed"/>, or why the handler was not called.</summary>
    public async Task<InboxOutcome> RunAsync(Func<Task> handler, TimeSpan lockTimeout, CancellationToken cancellation)
    {
        if (context.Database.CurrentTransaction is not null || System.Transactions.Transaction.Current is not null)
            throw new InvalidOperationException(
                $"A handler filter or {context.GetType().Name} has begun a transaction, but the inbox must begin and "
                + "commit its own. Remove that transaction, or leave the handler out of FloodInboxOptions.AppliesTo.");
        try
        {
            return await new SingleAttemptStrategy(context)
                .ExecuteAsync(_ => RunConnectedAsync(handler, lockTimeout, cancellation), cancellation)
                .ConfigureAwait(false);
        }
        catch
        {
            // A filter may catch the exception, and then save the context or call the handler again.
            context.ChangeTracker.Clear();
            UnsavedRowTracker.OnChangesDiscarded(context);
            throw;
        }
    }

    private async Task<InboxOutcome> RunConnectedAsync(
        Func<Task> handler, TimeSpan lockTimeout, CancellationToken cancellation)
    {
        // Connect before the lock timeout starts, so that an outage is a failure and not a held receipt.
        await context.Database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (await ClaimWithinAsync(lockTimeout, cancellation).ConfigureAwait(false) is { } refusal) return refusal;
            await HandleAsync(handler, lockTimeout, cancellation).ConfigureAwait(false);
            await _transaction!.CommitAsync(cancellation).ConfigureAwait(false);
            return InboxOutcome.Committed;
        }
        finally
        {
            using (_turn) await EndTransactionAsync().ConfigureAwait(false);
            await context.Database.CloseConnectionAsync().ConfigureAwait(false);
        }
    }

    private async Task HandleAsync(Func<Task> handler, TimeSpan lockTimeout, CancellationToken cancellation)
    {
        try
        {
            await new TransactionGuard(context, _table.Dialect).RunAsync(async () =>
            {
                await new UnawaitedOperationGuard(context).RunAsync(handler).ConfigureAwait(false);
                await context.SaveChangesAsync(cancellation).ConfigureAwait(false);
            }).ConfigureAwait(false);
            // A handler that ignores its token may have been given up, and its message may be a dead letter by now.
            cancellation.ThrowIfCancellationRequested();
            await PrepareCommitAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (await TryRevokeReceiptAsync(lockTimeout).ConfigureAwait(false))
                throw new DeadLetterException(CommittedEarly, e);
            throw;
        }
    }

    private async Task PrepareCommitAsync(CancellationToken cancellation)
    {
        try
        {
            await _table.Dialect.PrepareCommitAsync(_table.Sql, receipt, cancellation).ConfigureAwait(false);
        }
        catch (DbException e)
        {
            throw new InvalidOperationException(TransactionGuard.EndedTransaction, e);
        }
    }

    /// <summary>
    /// Rolls back a failed attempt, and returns true if its receipt had to be deleted. The handler's own SQL has then
    /// committed the receipt, so a retry would skip the rest of the work as a duplicate.
    /// </summary>
    private async Task<bool> TryRevokeReceiptAsync(TimeSpan timeout)
    {
        using var wait = new CancellationTokenSource(timeout);
        try
        {
            await EndTransactionAsync().ConfigureAwait(false);
            await _table.Dialect.ReleaseLocksAsync(context, wait.Token).ConfigureAwait(false);
            return await TryDeleteReceiptAsync(_table.Dialect.InsertedNonceOf(receipt), wait.Token)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The caller throws the attempt's own exception, so that an outage of the database leads to a retry.
            logger.RevocationFailed(e, context.GetType().Name, receipt.MessageId, receipt.Consumer);
            return false;
        }
    }

    /// <summary>Logs the deletion, because the exception of a cancelled or abandoned call reaches nobody.</summary>
    private async Task<bool> TryDeleteReceiptAsync(int nonce, CancellationToken cancellation)
    {
        if (!await _table.TryDeleteAsync(receipt.Id, nonce, cancellation).ConfigureAwait(false)) return false;
        logger.ReceiptRevoked(context.GetType().Name, receipt.MessageId, receipt.Consumer, CommittedEarly);
        return true;
    }

    /// <summary>Begins the transaction and inserts the receipt. Returns null if the handler may run.</summary>
    private async Task<InboxOutcome?> ClaimWithinAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        wait.CancelAfter(timeout);
        try
        {
            _turn = await writers.EnterAsync(_table.Sql, wait.Token).ConfigureAwait(false);
            _transaction = await context.Database.BeginTransactionAsync(wait.Token).ConfigureAwait(false);
            return await ClaimAsync(wait.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or DbException
            && wait.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            return InboxOutcome.Held;
        }
    }

    private async Task<InboxOutcome?> ClaimAsync(CancellationToken cancellation)
    {
        try
        {
            if (await _table.TryInsertAsync(receipt, cancellation).ConfigureAwait(false)) return null;
        }
        catch (DbException e) when (!cancellation.IsCancellationRequested)
        {
            if (await HasReceiptAsync(cancellation).ConfigureAwait(false)) return InboxOutcome.Duplicate;
            if (_table.Dialect.IsContention(e)) return InboxOutcome.Contended;
            if (_table.Dialect.FindRemedy(e) is { } remedy) throw new InvalidOperationException(remedy, e);
            throw;
        }
        return await HasReceiptAsync(cancellation).ConfigureAwait(false) ? InboxOutcome.Duplicate
            : throw new InvalidOperationException(
                $"The database of {context.GetType().Name} has not inserted a receipt, although the message has none. "
                + "If this recurs, remove the triggers and constraints that were added to the inbox's table.");
    }

    /// <summary>
    /// Only a committed receipt proves a duplicate, because an insert can be refused for other reasons. The query runs
    /// outside the transaction, which may be aborted or have an older snapshot.
    /// </summary>
    /// <exception cref="DeadLetterException">An earlier attempt has committed the receipt, but not ended.</exception>
    private async Task<bool> HasReceiptAsync(CancellationToken cancellation)
    {
        await EndTransactionAsync().ConfigureAwait(false);
        if (await _table.FindAsync(receipt.Id, cancellation).ConfigureAwait(false) is not { } found) return false;
        if (!found.IsUnfinished) return true;
        await TryDeleteReceiptAsync(found.Nonce, cancellation).ConfigureAwait(false);
        throw new DeadLetterException(CommittedEarly);
    }

    /// <summary>Rolls back, unless the transaction has committed.</summary>
    private async Task EndTransactionAsync()
    {
        if (Interlocked.Exchange(ref _transaction, null) is not { } transaction) return;
        try
        {
            await transaction.DisposeAsync().ConfigureAwait(false);
        }
        catch (DbException) when (_table.Dialect.RefusesSecondRollback)
        {
            // The handler's SQL has ended the transaction. The context still holds it, because the rollback has failed.
            await context.Database.UseTransactionAsync(null).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Suspends the context's own execution strategy, which would refuse the transaction. The group or subscription
    /// retries instead, with a new scope.
    /// </summary>
    private sealed class SingleAttemptStrategy(DbContext context) : ExecutionStrategy(context, 0, TimeSpan.Zero)
    {
        protected override bool ShouldRetryOn(Exception exception) => false;
    }
}

/// <summary>How an attempt has ended, unless it has thrown.</summary>
internal enum InboxOutcome
{
    Committed,

    /// <summary>The message has a committed receipt.</summary>
    Duplicate,

    /// <summary>The lock timeout has passed.</summary>
    Held,

    /// <summary>The database has aborted the insert in favour of another transaction.</summary>
    Contended,
}
