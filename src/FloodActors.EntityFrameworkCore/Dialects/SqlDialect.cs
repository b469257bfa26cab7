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
    /// Some databases prefer to scan a small table, and the scan waits for every row of an open transaction.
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

    /// <summary>Makes a command insert a receipt. If the key exists, the command inserts no row, or fails.</summary>
    /// <param name="command">The command, which has its parameters.</param>
    /// <param name="intoValues">The statement from its <c>INTO</c> on.</param>
    public virtual void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT {intoValues}";

    /// <summary>
    /// Returns the value for a new receipt's nonce column. MySQL uses the negated nonce, which marks the work as
    /// unfinished.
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
    /// True if the server may have rolled the transaction back unnoticed by the driver, and would then commit each
    /// further statement by itself.
    /// </summary>
    public virtual bool MayHaveRolledBack(DbException error) => false;

    /// <summary>Returns what to change if a server setting has refused a receipt, or null for other errors.</summary>
    public virtual string? FindRemedy(DbException error) => null;
}

/// <summary>The format strings of statements that force the primary key of the table {0}, whose alias is {1}.</summary>
/// <param name="Delete">A <c>DELETE</c> up to its <c>WHERE</c>.</param>
/// <param name="Update">An <c>UPDATE</c> up to its <c>WHERE</c>, with the <c>SET</c> clause {2}.</param>
internal sealed record KeyHintSyntax(string Delete, string Update);
