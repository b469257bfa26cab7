using System.Data.Common;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of PostgreSQL with Npgsql.</summary>
internal sealed class PostgresDialect : SqlDialect
{
    public override void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT {intoValues} ON CONFLICT DO NOTHING";

    /// <summary>
    /// PostgreSQL reports success for the commit of an aborted transaction, but refuses a savepoint in it. Npgsql sends
    /// the savepoint in the commit's round trip.
    /// </summary>
    public override Task PrepareCommitAsync(
        TableSql table, FloodInboxReceipt receipt, CancellationToken cancellation) =>
        table.Transaction!.SaveAsync("flood_inbox", cancellation);
}
