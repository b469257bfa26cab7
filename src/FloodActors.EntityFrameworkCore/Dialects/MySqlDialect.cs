using System.Data.Common;
using System.Transactions;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of MySQL and MariaDB, with MySqlConnector.</summary>
/// <remarks>
/// These servers commit implicitly before many statements. A receipt is therefore inserted as unfinished, with a
/// negative nonce, and is marked as finished just before the commit.
/// </remarks>
internal class MySqlDialect : SqlDialect
{
    private const string Savepoint = "flood_inbox";
    private const int NeedsRowLogging = 1665;

    public override KeyHintSyntax KeyHint { get; } = new(
        "DELETE {1} FROM {0} AS {1} FORCE INDEX (PRIMARY)", "UPDATE {0} AS {1} FORCE INDEX (PRIMARY) {2}");

    /// <summary>
    /// A driver that does not reset its connections keeps their isolation level. The <c>SET</c> applies only to the
    /// next statement, and the server refuses it inside a transaction.
    /// </summary>
    public override async Task<T> ReadCommittedAsync<TRow, T>(
        TableSql table, DbSet<TRow> rows, Func<IQueryable<TRow>, Task<T>> query, CancellationToken cancellation)
    {
        if (table.Transaction is not null || Transaction.Current is not null)
            return await query(rows).ConfigureAwait(false);
        await table.Database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        try
        {
            var command = table.CreateCommand();
            await using var disposal = command.ConfigureAwait(false);
            command.CommandText = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED";
            await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
            return await query(rows).ConfigureAwait(false);
        }
        finally
        {
            await table.Database.CloseConnectionAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The row count of <c>ON DUPLICATE KEY UPDATE</c> would depend on <c>UseAffectedRows</c>.</summary>
    public override void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT IGNORE {intoValues}; SAVEPOINT {Savepoint}";

    public override int InsertedNonceOf(FloodInboxReceipt receipt) => ~receipt.Nonce;

    /// <summary>
    /// Marks the receipt as finished. If the transaction has ended, the savepoint is gone, so the server reports an
    /// error and skips the update. The commit alone would report success.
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

    /// <summary>Only a violated constraint, which has the SQLSTATE class 23, is known to spare a transaction.</summary>
    public override bool MayHaveRolledBack(DbException error) => error.SqlState is not ['2', '3', ..];

    public override string? FindRemedy(DbException error) => NumberOf(error) != NeedsRowLogging ? null
        : "The server has binlog_format = STATEMENT, with which it refuses writes under READ COMMITTED. Set "
            + "binlog_format to ROW or MIXED, or pass IsolationLevel.RepeatableRead to RunOnceAsync.";

    /// <summary>Both drivers put the server's error number into the exception's data.</summary>
    protected static int? NumberOf(DbException error) => error.Data["Server Error Code"] as int?;
}
