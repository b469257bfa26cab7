using System.Data.Common;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of MySQL and MariaDB, with MySqlConnector.</summary>
/// <remarks>
/// The inbox runs a message handler's work in one transaction with the insert of a <see cref="FloodInboxReceipt"/>, the
/// row that records the work as done. These servers commit implicitly before many statements, such as <c>TRUNCATE</c>,
/// so the handler's SQL can commit the receipt too early. To make that detectable, the receipt is inserted with a
/// negative <see cref="FloodInboxReceipt.Nonce"/>, which means unfinished. The real nonce is written just before the
/// inbox commits.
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
    /// True, because a pooled connection keeps the isolation level of its previous user if the connection string has
    /// <c>ConnectionReset=false</c>. That applies to both MySqlConnector and Oracle's driver, where it is the default.
    /// </summary>
    public override bool KeepsIsolationLevel => true;

    public override KeyHintSyntax KeyHint { get; } = new(
        "DELETE {1} FROM {0} AS {1} FORCE INDEX (PRIMARY)", "UPDATE {0} AS {1} FORCE INDEX (PRIMARY) {2}");

    /// <summary>
    /// Switches to <c>READ COMMITTED</c>, but only if the connection's level is <c>READ UNCOMMITTED</c>, because the
    /// <c>SET TRANSACTION</c> statement for that switch has two risks. First, it applies to the next transaction. If
    /// the server answers this library's query from its query cache, no transaction starts, so the level applies to the
    /// application's next statement instead. Second, the statement fails inside a transaction, and a server with
    /// <c>completion_type = CHAIN</c> begins a new transaction after every rollback.
    /// </summary>
    public override async Task PreventDirtyReadAsync(DbCommand command, CancellationToken cancellation)
    {
        if (await ReadLevelAsync(command, cancellation).ConfigureAwait(false) is "READ-UNCOMMITTED")
            await base.PreventDirtyReadAsync(command, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Uses <c>INSERT IGNORE</c>, which reports zero affected rows if the receipt already exists. The alternative,
    /// <c>ON DUPLICATE KEY UPDATE</c>, reports a count that depends on the connection's <c>UseAffectedRows</c> setting.
    /// The command also sets a savepoint, by which <see cref="PrepareCommitAsync"/> checks that the transaction is
    /// still open.
    /// </summary>
    public override void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT IGNORE {intoValues}; SAVEPOINT {Savepoint}";

    public override int InsertedNonceOf(FloodInboxReceipt receipt) => ~receipt.Nonce;

    /// <summary>
    /// Checks that the transaction is still open, and marks the receipt as finished by writing its real nonce. The
    /// check releases the savepoint from <see cref="SetReceiptInsert"/>, which fails if the transaction has ended; the
    /// server then skips the update too. The commit itself would not reveal an ended transaction, because it reports
    /// success.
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
    /// Returns true, meaning that the server may have rolled the whole transaction back, for every error except a
    /// violated constraint (SQLSTATE class 23), which undoes only the failed statement.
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
    /// Reads the connection's isolation level from a server variable, which is named <c>transaction_isolation</c> or
    /// <c>tx_isolation</c>, depending on the server's version. If the server does not know one name, the method tries
    /// the other. <c>SHOW VARIABLES</c> could look up both names at once, but would add about a millisecond to each
    /// call.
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
