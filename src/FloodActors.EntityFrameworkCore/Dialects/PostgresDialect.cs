using System.Data.Common;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of PostgreSQL with Npgsql.</summary>
internal sealed class PostgresDialect : SqlDialect
{
    public override void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT {intoValues} ON CONFLICT DO NOTHING";

    /// <summary>
    /// Detects a transaction that an earlier error has aborted, by setting a savepoint. PostgreSQL refuses a savepoint
    /// in an aborted transaction, whereas a <c>COMMIT</c> would roll back and still report success. The check costs no
    /// round trip, because Npgsql sends the savepoint together with the commit.
    /// </summary>
    public override Task PrepareCommitAsync(
        TableSql table, FloodInboxReceipt receipt, CancellationToken cancellation) =>
        table.Transaction!.SaveAsync("flood_inbox", cancellation);
}
