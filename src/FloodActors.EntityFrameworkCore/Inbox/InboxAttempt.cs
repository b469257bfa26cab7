using System.Data;
using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Logging;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// One attempt at a handler's database work for a message. A single transaction inserts the
/// <see cref="FloodInboxReceipt"/>, which marks the work as done, and runs the work.
/// </summary>
/// <param name="work">The work. Its context must have no transaction.</param>
/// <param name="receipt">The receipt to insert.</param>
/// <param name="writers">The queue in which the attempt waits for its turn if the database is SQLite.</param>
/// <param name="logger">The inbox's logger.</param>
internal sealed class InboxAttempt(InboxWork work, FloodInboxReceipt receipt, SqliteWriterQueue writers, ILogger logger)
{
    private const string CommittedEarly =
        "The handler's SQL has committed the inbox's transaction, so some or all of its work has taken effect, and a "
        + "retry repeats that work. Remove statements that commit, such as COMMIT or MySQL's TRUNCATE, or move that "
        + "code out of the work of RunOnceAsync.";

    private readonly DbContext _context = work.Context;
    private readonly InboxTable _table = new(work.Context);
    private IDisposable? _turn;
    private IDbContextTransaction? _transaction;

    public Task<InboxResult> RunAsync(TimeSpan lockTimeout, CancellationToken cancellation) =>
        new SingleAttemptStrategy(_context)
            .ExecuteAsync(_ => RunConnectedAsync(lockTimeout, cancellation), cancellation);

    private async Task<InboxResult> RunConnectedAsync(TimeSpan lockTimeout, CancellationToken cancellation)
    {
        // Connect before the lock timeout starts, so that an outage is a failure and not a held receipt.
        await _context.Database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (await ClaimWithinAsync(lockTimeout, cancellation).ConfigureAwait(false) is { } refusal) return refusal;
            await RunWorkAsync(lockTimeout, cancellation).ConfigureAwait(false);
            await _transaction!.CommitAsync(cancellation).ConfigureAwait(false);
            return new InboxResult(InboxOutcome.Committed, receipt);
        }
        finally
        {
            using (_turn) await EndTransactionAsync().ConfigureAwait(false);
            await _context.Database.CloseConnectionAsync().ConfigureAwait(false);
        }
    }

    private async Task RunWorkAsync(TimeSpan lockTimeout, CancellationToken cancellation)
    {
        var guard = new TransactionGuard(_context, _table.Dialect);
        try
        {
            await guard.RunAsync(async () =>
            {
                await new UnawaitedOperationGuard(_context).RunAsync(work.RunAsync).ConfigureAwait(false);
                RequireSaved(guard);
            }).ConfigureAwait(false);
            // Do not commit if the handler was cancelled. The work may have reacted by returning before it was
            // complete, or the message may already have been given up and moved to the dead letters.
            cancellation.ThrowIfCancellationRequested();
            await PrepareCommitAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (await TryRevokeReceiptAsync(guard.HasRunRawSql, lockTimeout).ConfigureAwait(false))
                throw new DeadLetterException(CommittedEarly, e);
            throw;
        }
    }

    private void RequireSaved(TransactionGuard guard)
    {
        try
        {
            work.RequireSaved();
        }
        catch (InvalidOperationException)
        {
            // If the transaction has ended, report that cause instead of the changes that could not be saved.
            guard.RequireOpen();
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
    private async Task<bool> TryRevokeReceiptAsync(bool hasRunRawSql, TimeSpan timeout)
    {
        using var wait = new CancellationTokenSource(timeout);
        try
        {
            await EndTransactionAsync().ConfigureAwait(false);
            await _table.Dialect.ReleaseLocksAsync(_context, wait.Token).ConfigureAwait(false);
            return await TryDeleteReceiptAsync(_table.Dialect.InsertedNonceOf(receipt), wait.Token)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // This error is only logged, because the caller rethrows the attempt's own exception, so that a database
            // outage leads to a retry. Only a handler's raw SQL can commit the receipt early, so without raw SQL there
            // is no receipt to delete. An outage is then harmless, and is logged as a skipped deletion, not a failed
            // one.
            var isOutage = e is DbException or OperationCanceledException
                || _context.Database.GetDbConnection().State != ConnectionState.Open;
            if (isOutage && !hasRunRawSql)
                logger.RevocationSkipped(e, _context.GetType().Name, receipt.MessageId, receipt.Consumer);
            else
                logger.RevocationFailed(e, _context.GetType().Name, receipt.MessageId, receipt.Consumer);
            return false;
        }
    }

    /// <summary>Logs the deletion, because the exception of a cancelled or abandoned call reaches nobody.</summary>
    private async Task<bool> TryDeleteReceiptAsync(int nonce, CancellationToken cancellation)
    {
        if (!await _table.TryDeleteAsync(receipt.Id, nonce, cancellation).ConfigureAwait(false)) return false;
        logger.ReceiptRevoked(_context.GetType().Name, receipt.MessageId, receipt.Consumer, CommittedEarly);
        return true;
    }

    /// <summary>
    /// Begins the transaction and inserts the receipt. Returns null if the work may run, and otherwise the result that
    /// says why it may not.
    /// </summary>
    private async Task<InboxResult?> ClaimWithinAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        wait.CancelAfter(timeout);
        try
        {
            _turn = await writers.EnterAsync(_table.Sql, wait.Token).ConfigureAwait(false);
            _transaction = await _context.Database.BeginTransactionAsync(work.IsolationLevel, wait.Token)
                .ConfigureAwait(false);
            return await ClaimAsync(wait.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or DbException
            && wait.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
            return new InboxResult(InboxOutcome.Held);
        }
    }

    private async Task<InboxResult?> ClaimAsync(CancellationToken cancellation)
    {
        try
        {
            if (await _table.TryInsertAsync(receipt, cancellation).ConfigureAwait(false)) return null;
        }
        catch (DbException e) when (!cancellation.IsCancellationRequested)
        {
            if (await FindDuplicateAsync(cancellation).ConfigureAwait(false) is { } duplicate) return duplicate;
            if (_table.Dialect.IsContention(e)) return new InboxResult(InboxOutcome.Contended);
            if (_table.Dialect.FindRemedy(e) is { } remedy) throw new InvalidOperationException(remedy, e);
            throw;
        }
        return await FindDuplicateAsync(cancellation).ConfigureAwait(false)
            ?? throw new InvalidOperationException(
                $"The database of {_context.GetType().Name} has not inserted a receipt, although the message has none. "
                + "If this recurs, remove the triggers and constraints that were added to the inbox's table.");
    }

    /// <summary>
    /// Only a committed receipt proves a duplicate, because an insert can be refused for other reasons. The query runs
    /// outside the transaction, which may be aborted or have an older snapshot.
    /// </summary>
    /// <exception cref="DeadLetterException">An earlier attempt has committed the receipt, but not ended.</exception>
    private async Task<InboxResult?> FindDuplicateAsync(CancellationToken cancellation)
    {
        await EndTransactionAsync().ConfigureAwait(false);
        if (await _table.FindAsync(receipt.Id, cancellation).ConfigureAwait(false) is not { } found) return null;
        if (!found.IsUnfinished) return new InboxResult(InboxOutcome.Duplicate, found);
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
            // The disposal has tried to roll back, and has failed because the handler's own SQL had already ended the
            // transaction. The DbContext still refers to that transaction, so clear the reference.
            await _context.Database.UseTransactionAsync(null).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Suspends the context's own execution strategy, which would refuse the transaction. The group or subscription
    /// retries instead, with a new scope.
    /// </summary>
    private sealed class SingleAttemptStrategy(DbContext context) : ExecutionStrategy(context, 0, TimeSpan.Zero)
    {
        /// <summary>
        /// Reports the same value as the execution strategy that the application has configured, although this strategy
        /// never retries. If the value is true, EF Core buffers query results. A handler may rely on that buffering to
        /// run a query while it loops over the results of another query.
        /// </summary>
        public override bool RetriesOnFailure { get; } = context.Database.CreateExecutionStrategy().RetriesOnFailure;

        protected override bool ShouldRetryOn(Exception exception) => false;
    }
}

/// <summary>The result of an attempt that has ended without an exception.</summary>
/// <param name="Outcome">Whether the work was committed, or why it did not run.</param>
/// <param name="Receipt">The committed receipt, of this attempt or of an earlier one; null if there is none.</param>
internal sealed record InboxResult(InboxOutcome Outcome, FloodInboxReceipt? Receipt = null);

/// <summary>How an attempt has ended.</summary>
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
