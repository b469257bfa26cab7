using System.Data.Common;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Describes how a database and its drivers differ from standard SQL. Each supported provider has a subclass, and this
/// class serves any other provider. No other class tests for a provider.
/// </summary>
internal class SqlDialect
{
    private static readonly SqlDialect Standard = new();

    private static readonly (string ProviderName, SqlDialect Dialect)[] Known =
    [
        ("Npgsql", new PostgresDialect()), ("Sqlite", new SqliteDialect()), ("SqlServer", new SqlServerDialect()),
        ("MySql.EntityFrameworkCore", new OracleMySqlDialect()), ("MySql", new MySqlDialect()),
    ];

    /// <summary>True if the database runs one writing transaction at a time.</summary>
    public virtual bool HasOneWriter => false;

    /// <summary>True if the driver throws when it rolls back a transaction that a statement has ended.</summary>
    public virtual bool RefusesSecondRollback => false;

    /// <summary>True if a pooled connection can have the isolation level that its last user has set.</summary>
    public virtual bool KeepsIsolationLevel => false;

    /// <summary>
    /// The syntax that makes a <c>DELETE</c> or <c>UPDATE</c> use the primary key's index; null if no hint is needed.
    /// Without the hint, some databases scan a small table, and the scan waits for every row that another open
    /// transaction has locked.
    /// </summary>
    public virtual KeyHintSyntax? KeyHint => null;

    public static SqlDialect Of(DbContext context)
    {
        var provider = context.Database.ProviderName ?? "";
        return Array.Find(Known, known => provider.Contains(known.ProviderName, StringComparison.OrdinalIgnoreCase))
            .Dialect ?? Standard;
    }

    /// <summary>Makes the next query read only committed rows. See <see cref="KeepsIsolationLevel"/>.</summary>
    /// <param name="command">A command on the open connection, outside any transaction.</param>
    /// <param name="cancellation">Cancels the command.</param>
    public virtual Task PreventDirtyReadAsync(DbCommand command, CancellationToken cancellation)
    {
        command.CommandText = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED";
        return command.ExecuteNonQueryAsync(cancellation);
    }

    /// <summary>
    /// Sets a command's SQL so that it inserts a <see cref="FloodInboxReceipt"/>. If the receipt's key exists, the
    /// command either inserts no row or fails, depending on the dialect.
    /// </summary>
    /// <param name="command">The command, which has its parameters.</param>
    /// <param name="intoValues">The statement from its <c>INTO</c> on.</param>
    public virtual void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT {intoValues}";

    /// <summary>
    /// Returns the value to insert as a new receipt's <see cref="FloodInboxReceipt.Nonce"/>. MySQL uses the nonce's
    /// bitwise complement, which is negative and so marks the handler's work as unfinished.
    /// </summary>
    public virtual int InsertedNonceOf(FloodInboxReceipt receipt) => receipt.Nonce;

    /// <summary>
    /// Makes the commit fail if the server has aborted the transaction. Most drivers refuse such a commit themselves.
    /// </summary>
    public virtual Task PrepareCommitAsync(TableSql table, FloodInboxReceipt receipt, CancellationToken cancellation) =>
        Task.CompletedTask;

    /// <summary>Releases the locks that outlast a rollback.</summary>
    public virtual Task ReleaseLocksAsync(DbContext context, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>True for a deadlock or a serialization failure, which have the SQLSTATE class 40.</summary>
    public virtual bool IsContention(DbException error) => error.SqlState is ['4', '0', ..];

    /// <summary>
    /// True if the error may mean that the server has rolled the transaction back without the driver noticing. The
    /// server would then commit each further statement on its own.
    /// </summary>
    public virtual bool MayHaveRolledBack(DbException error) => false;

    /// <summary>
    /// Returns advice for the user if a server setting has made the insert of a receipt fail, or null for other errors.
    /// </summary>
    public virtual string? FindRemedy(DbException error) => null;
}

/// <summary>
/// The format strings of statements that force the use of the primary key's index. In both, {0} is the table and {1} is
/// its alias.
/// </summary>
/// <param name="Delete">A <c>DELETE</c> up to its <c>WHERE</c>.</param>
/// <param name="Update">An <c>UPDATE</c> up to its <c>WHERE</c>, with the <c>SET</c> clause {2}.</param>
internal sealed record KeyHintSyntax(string Delete, string Update);
