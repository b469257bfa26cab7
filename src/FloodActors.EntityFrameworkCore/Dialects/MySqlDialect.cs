using System.Data.Common;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of MySQL and MariaDB, with MySqlConnector.</summary>
/// <remarks>
/// These servers commit implicitly before many statements, such as <c>TRUNCATE</c>, so a handler's SQL can commit its
/// <see cref="FloodInboxReceipt"/> before the work is done. To make that detectable, a receipt is inserted as
/// unfinished, with a negative nonce, and is marked as finished just before the inbox's own commit.
/// </remarks>
internal class MySqlDialect : SqlDialect
{
    private const string Savepoint = "flood_inbox";
    private const int UnknownVariable = 1193;
    private const int NeedsRowLogging = 1665;
    private const string LevelQuery = "SELECT @@transaction_isolation";
    private const string LevelQueryBeforeMariaDb11 = "SELECT @@tx_isolation";

    private volatile string _levelQuery = LevelQuery; // the query that the last server has accepted

    /// <summary>
    /// With <c>ConnectionReset=false</c>, both MySqlConnector and Oracle's driver keep a pooled connection's isolation
    /// level. That setting is the default of Oracle's driver.
    /// </summary>
    public override bool KeepsIsolationLevel => true;

    public override KeyHintSyntax KeyHint { get; } = new(
        "DELETE {1} FROM {0} AS {1} FORCE INDEX (PRIMARY)", "UPDATE {0} AS {1} FORCE INDEX (PRIMARY) {2}");

    /// <summary>
    /// Sets the isolation level only if the connection has <c>READ UNCOMMITTED</c>, because <c>SET TRANSACTION</c> has
    /// two risks. If the query cache answers the next query, the new level stays pending and applies to the
    /// application's next statement. With <c>completion_type = CHAIN</c>, a rollback begins a new transaction, in which
    /// <c>SET TRANSACTION</c> fails.
    /// </summary>
    public override async Task PreventDirtyReadAsync(DbCommand command, CancellationToken cancellation)
    {
        if (await ReadLevelAsync(command, cancellation).ConfigureAwait(false) is "READ-UNCOMMITTED")
            await base.PreventDirtyReadAsync(command, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Uses <c>INSERT IGNORE</c>, whose row count reveals a duplicate. The row count of the alternative,
    /// <c>ON DUPLICATE KEY UPDATE</c>, depends on the connection's <c>UseAffectedRows</c>. The savepoint lets
    /// <see cref="PrepareCommitAsync"/> check that the transaction is still open.
    /// </summary>
    public override void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT IGNORE {intoValues}; SAVEPOINT {Savepoint}";

    public override int InsertedNonceOf(FloodInboxReceipt receipt) => ~receipt.Nonce;

    /// <summary>
    /// Releases the savepoint that was set with the receipt's insert, and marks the receipt as finished. If the
    /// transaction has already ended, the savepoint is gone, so the server reports an error and skips the update.
    /// Without this check, the commit would report success.
    /// </summary>
    public override async Task PrepareCommitAsync(
        TableSql table, FloodInboxReceipt receipt, CancellationToken cancellation)
    {
        var command = table.CreateCommand();
        await using var disposal = command.ConfigureAwait(false);
        var update = table.HintedUpdate($"SET {Equation(nameof(receipt.Nonce), receipt.Nonce)}");
        command.CommandText =
            $"RELEASE SAVEPOINT {Savepoint}; {update} WHERE {Equation(nameof(receipt.Id), receipt.Id)}";
        await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);

        string Equation(string property, object value) =>
            $"{table.HintedColumn(property)} = {table.AddParameter(command, property, value).Sql}";
    }

    public override Task ReleaseLocksAsync(DbContext context, CancellationToken cancellation) =>
        context.Database.ExecuteSqlRawAsync("UNLOCK TABLES", cancellation);

    /// <summary>
    /// Treats every error as a possible rollback by the server, except a violated constraint (SQLSTATE class 23).
    /// </summary>
    public override bool MayHaveRolledBack(DbException error) => error.SqlState is not ['2', '3', ..];

    public override string? FindRemedy(DbException error) => NumberOf(error) != NeedsRowLogging ? null
        : "The server has binlog_format = STATEMENT, with which it refuses writes under READ COMMITTED. Set "
            + "binlog_format to ROW or MIXED, or pass IsolationLevel.RepeatableRead to RunOnceAsync.";

    /// <summary>
    /// Returns the server's error number, which both MySqlConnector and Oracle's driver put into the exception's data.
    /// </summary>
    protected static int? NumberOf(DbException error) => error.Data["Server Error Code"] as int?;

    /// <summary>
    /// Reads the connection's isolation level. The variable's name depends on the server's version, so the method tries
    /// the other name if the first is unknown. <c>SHOW VARIABLES</c> would find either name, but takes about a
    /// millisecond.
    /// </summary>
    private async Task<object?> ReadLevelAsync(DbCommand command, CancellationToken cancellation)
    {
        command.CommandText = _levelQuery;
        try
        {
            return await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false);
        }
        catch (DbException e) when (NumberOf(e) == UnknownVariable)
        {
            command.CommandText = command.CommandText == LevelQuery ? LevelQueryBeforeMariaDb11 : LevelQuery;
            _levelQuery = command.CommandText;
            return await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false);
        }
    }
}
