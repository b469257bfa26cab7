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
        "The inbox's transaction has ended before its work, so the attempt has failed. Do not roll back or dispose "
        + "of Database.CurrentTransaction, and do not catch database errors such as a deadlock or a lost connection.";

    private const string OwnTransaction =
        "The inbox runs this code in a transaction, so the code must not begin, commit or roll back one. Remove "
        + "these calls, or skip them while Database.CurrentTransaction is set. To roll back, throw an exception.";

    private const string PartialSave =
        "SaveChanges has failed without a savepoint, so the inbox's transaction may hold some of its rows. Do not "
        + "catch that failure, or enable savepoints: remove MultipleActiveResultSets from the connection string, and "
        + "leave Database.AutoSavepointsEnabled on, or call Database.CurrentTransaction.CreateSavepoint yourself.";

    private static readonly AsyncLocal<TransactionGuard?> Ambient = new();

    private readonly IDbContextTransaction _transaction = context.Database.CurrentTransaction!;
    private readonly DbTransaction _shared = context.Database.CurrentTransaction!.GetDbTransaction();
    private readonly PartialSaveDetector _saves = new();
    private volatile bool _hasReturned;
    private Exception? _fatalError;
    private InvalidOperationException? _refusal;

    /// <summary>The guard of the handler that has called this code, or null if there is none or it has ended.</summary>
    public static TransactionGuard? Current => Ambient.Value is { _hasReturned: false } guard ? guard : null;

    /// <summary>
    /// True if the handler's work has run raw SQL, as with <c>ExecuteSqlRaw</c> or <c>FromSql</c>. Unlike the SQL that
    /// EF Core generates, raw SQL may have committed the inbox's transaction.
    /// </summary>
    public bool HasRunRawSql { get; private set; }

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
            _saves.Dispose();
        }
        if (_refusal is not null) throw new InvalidOperationException(_refusal.Message, _refusal);
        RequireOpen();
    }

    public void BeforeCommand(DbContext source, CommandEventData command)
    {
        if (IsInside(source))
        {
            RequireOpen();
            HasRunRawSql |= command.CommandSource is CommandSource.ExecuteSqlRaw or CommandSource.FromSqlQuery;
            if (command.CommandSource == CommandSource.SaveChanges) _saves.OnStatements(source, 1);
            else if (command.CommandSource == CommandSource.ExecuteSqlRaw && HasSavepoint(command.Command.CommandText))
                _saves.OnSavepoint(source);
        }
        else if (command.CommandSource is CommandSource.SaveChanges or CommandSource.ExecuteSqlRaw
            or CommandSource.ExecuteUpdate or CommandSource.ExecuteDelete)
            throw RefuseOther(source);
    }

    public void BeforeSave(DbContext source)
    {
        if (source.Database.IsRelational() && IsInside(source)) _saves.OnSaveStarting(source);
    }

    public void OnSavepoint(DbContext source)
    {
        if (IsInside(source)) _saves.OnSavepoint(source);
    }

    /// <summary>
    /// Reports the number of statements in a <c>SaveChanges</c> batch to the <see cref="PartialSaveDetector"/>. It
    /// subtracts one, because EF Core sends the batch as one command, for which <see cref="BeforeCommand"/> adds one.
    /// </summary>
    public void BeforeBatch(BatchEventData batch)
    {
        // The batch's context is found through its first entity. A batch that inserts seed data has no entities.
        if (batch.Entries.FirstOrDefault()?.Context is { } source && IsInside(source))
            _saves.OnStatements(source, batch.CommandCount - 1);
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
            if (cause is DbException failure && dialect.MayHaveRolledBack(failure)) _fatalError ??= cause;
    }

    /// <summary>
    /// Throws if the transaction has ended or holds a partial save. EF Core drops the transaction of a broken
    /// connection, and continues on a new connection.
    /// </summary>
    public void RequireOpen()
    {
        if (_fatalError is null && _saves.Failure is not null) throw Refuse(PartialSave);
        if (_fatalError is not null || context.Database.CurrentTransaction != _transaction
            || _shared.Connection is null) throw Refuse(EndedTransaction);
    }

    private static bool HasSavepoint(string sql) => sql.Contains("SAVEPOINT", StringComparison.OrdinalIgnoreCase)
        || sql.Contains("SAVE TRAN", StringComparison.OrdinalIgnoreCase);

    private bool IsInside(DbContext source) =>
        source == context || source.Database.CurrentTransaction?.GetDbTransaction() == _shared;

    private InvalidOperationException RefuseOther(DbContext other) => Refuse(
        "The handler writes or begins a transaction through "
        + $"{(other.GetType() == context.GetType() ? "another instance of " : "")}{other.GetType().Name}, outside the "
        + $"inbox's transaction. Use the inbox's instance of {context.GetType().Name}, or move that code out of the "
        + "work of RunOnceAsync. A context of the same database can also join the transaction, with SetDbConnection "
        + "and UseTransaction.");

    private InvalidOperationException Refuse(string message)
    {
        var refusal = new InvalidOperationException(message, _fatalError ?? _saves.Failure);
        _refusal ??= refusal;
        return refusal;
    }
}
