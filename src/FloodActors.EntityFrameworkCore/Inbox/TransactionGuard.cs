using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Keeps a handler's EF Core work inside the inbox's transaction, by refusing a write that would take effect without
/// the receipt. A refusal fails the attempt, even if the handler catches the exception.
/// </summary>
/// <param name="context">The inbox's context, which has begun the transaction.</param>
/// <param name="dialect">The dialect of the context's database.</param>
internal sealed class TransactionGuard(DbContext context, SqlDialect dialect)
{
    public const string EndedTransaction =
        "The inbox's transaction has ended before the handler, so the attempt has failed. Do not roll back or dispose "
        + "of Database.CurrentTransaction, and do not catch database errors such as a deadlock or a lost connection.";

    private const string OwnTransaction =
        "The inbox runs the handler in a transaction, so the handler must not begin, commit or roll back one. Remove "
        + "these calls, or skip them while Database.CurrentTransaction is set. To roll back, throw an exception.";

    private static readonly AsyncLocal<TransactionGuard?> Ambient = new();

    private readonly IDbContextTransaction _transaction = context.Database.CurrentTransaction!;
    private readonly DbTransaction _shared = context.Database.CurrentTransaction!.GetDbTransaction();
    private volatile bool _hasReturned;
    private Exception? _fatalError;
    private InvalidOperationException? _refusal;

    /// <summary>The guard of the handler that has called this code, or null if there is none or it has ended.</summary>
    public static TransactionGuard? Current => Ambient.Value is { _hasReturned: false } guard ? guard : null;

    /// <summary>Runs the work, and throws unless it has stayed in the transaction and left it open.</summary>
    public async Task RunAsync(Func<Task> work)
    {
        Ambient.Value = this;
        try
        {
            await work().ConfigureAwait(false);
        }
        // EF Core wraps some exceptions, which would hide the remedy.
        catch (Exception e) when (_refusal is not null && e != _refusal)
        {
            throw new InvalidOperationException(_refusal.Message, e);
        }
        catch (InvalidOperationException e) when (e.Message == RelationalStrings.TransactionAlreadyStarted)
        {
            throw new InvalidOperationException(OwnTransaction, e);
        }
        finally
        {
            _hasReturned = true;
        }
        if (_refusal is not null) throw new InvalidOperationException(_refusal.Message, _refusal);
        RequireOpen();
    }

    public void BeforeCommand(DbContext source, CommandEventData command)
    {
        if (IsInside(source)) RequireOpen();
        else if (command.CommandSource is CommandSource.SaveChanges or CommandSource.ExecuteSqlRaw
            or CommandSource.ExecuteUpdate or CommandSource.ExecuteDelete)
            throw RefuseOther(source);
    }

    public void BeforeBeginOrCommit(DbContext source)
    {
        if (!IsInside(source)) throw RefuseOther(source);
        RequireOpen();
        throw Refuse(OwnTransaction);
    }

    public void OnFailure(DbContext source, Exception error)
    {
        if (!IsInside(source)) return;
        for (var cause = error; cause is not null; cause = cause.InnerException)
            if (cause is DbException failure && dialect.MayHaveRolledBack(failure))
                _fatalError ??= cause;
    }

    private bool IsInside(DbContext source) =>
        source == context || source.Database.CurrentTransaction?.GetDbTransaction() == _shared;

    /// <summary>EF Core drops the transaction of a broken connection, and continues on a new connection.</summary>
    private void RequireOpen()
    {
        if (_fatalError is null && context.Database.CurrentTransaction == _transaction
            && _shared.Connection is not null) return;
        throw Refuse(EndedTransaction);
    }

    private InvalidOperationException RefuseOther(DbContext other) => Refuse(
        $"The handler writes or begins a transaction through another instance of {other.GetType().Name}, outside the "
        + $"inbox's transaction. Inject the scoped {context.GetType().Name}, let the other context join its "
        + "transaction with UseTransaction, or leave the handler out of FloodInboxOptions.AppliesTo.");

    private InvalidOperationException Refuse(string message)
    {
        var refusal = new InvalidOperationException(message, _fatalError);
        _refusal ??= refusal;
        return refusal;
    }
}
