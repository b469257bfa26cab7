using System.Data.Common;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Describes how a database and its drivers differ from standard SQL. Each supported EF Core provider has a subclass,
/// and this base class is used for any other provider. Code that depends on the provider belongs in these classes only.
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

    /// <summary>
    /// True if the driver's rollback throws when SQL text, such as <c>COMMIT</c> or <c>ROLLBACK</c>, has already ended
    /// the transaction.
    /// </summary>
    public virtual bool RefusesSecondRollback => false;

    /// <summary>
    /// True if a connection from the pool may still have the isolation level that its previous user set.
    /// </summary>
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

    /// <summary>Configures a context that is about to save outbox rows, so that a successful save has them.</summary>
    public virtual void PrepareForSaves(DbContext context)
    {
    }

    /// <summary>Configures the database so that the relay's polls do not disturb the application's saves.</summary>
    public virtual Task PrepareForPollsAsync(DbContext context, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>
    /// Makes the connection's next query read only committed rows. That is needed if <see cref="KeepsIsolationLevel"/>
    /// is true, because the connection's previous user may have left it at <c>READ UNCOMMITTED</c>.
    /// </summary>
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
    /// <param name="command">The command, to which the caller has already added the parameters.</param>
    /// <param name="intoValues">The part of the statement after <c>INSERT</c>: <c>INTO ... VALUES (...)</c>.</param>
    public virtual void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT {intoValues}";

    /// <summary>
    /// Returns the value to insert as a new receipt's <see cref="FloodInboxReceipt.Nonce"/>. <see cref="MySqlDialect"/>
    /// returns a negative value, the nonce's bitwise complement, and writes the real nonce just before the commit. A
    /// committed negative nonce thus reveals that the receipt was committed before the handler's work had finished.
    /// </summary>
    public virtual int InsertedNonceOf(FloodInboxReceipt receipt) => receipt.Nonce;

    /// <summary>
    /// Runs just before the inbox commits, and throws if the server has already aborted the transaction. The default
    /// does nothing, because most drivers throw from the commit in that case.
    /// </summary>
    public virtual Task PrepareCommitAsync(TableSql table, FloodInboxReceipt receipt, CancellationToken cancellation) =>
        Task.CompletedTask;

    /// <summary>
    /// Releases any locks that the connection still holds after a rollback, such as those of MySQL's <c>LOCK
    /// TABLES</c>.
    /// </summary>
    public virtual Task ReleaseLocksAsync(DbContext context, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>True for a deadlock or a serialization failure, which have the SQLSTATE class 40.</summary>
    public virtual bool IsContention(DbException error) => error.SqlState is ['4', '0', ..];

    /// <summary>
    /// True if the error may mean that the server has rolled the transaction back without the driver noticing. The
    /// server would then commit each further statement on its own.
    /// </summary>
    public virtual bool MayHaveRolledBack(DbException error) => false;

    /// <summary>
    /// If the error shows that a server setting prevents the insert of a <see cref="FloodInboxReceipt"/>, returns a
    /// message that tells the user what to change. Returns null for any other error.
    /// </summary>
    public virtual string? FindRemedy(DbException error) => null;
}

/// <summary>
/// The format strings of statements that force the use of the primary key's index. In both, {0} is the table and {1} is
/// its alias.
/// </summary>
/// <param name="Delete">The part of a <c>DELETE</c> statement before the <c>WHERE</c> clause.</param>
/// <param name="Update">
/// The part of an <c>UPDATE</c> statement before the <c>WHERE</c> clause. {2} is the <c>SET</c> clause.
/// </param>
internal sealed record KeyHintSyntax(string Delete, string Update);
