using System.Data.Common;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The dialect of SQLite with Microsoft.Data.Sqlite.</summary>
/// <remarks>
/// In a file without write-ahead logging, a reader blocks a commit. If that hits a statement with <c>RETURNING</c>
/// outside a transaction, which is how EF Core saves a single row, SQLite rolls the statement back. Version 11.0.1 of
/// the driver then reports success.
/// </remarks>
internal sealed class SqliteDialect : SqlDialect
{
    public override bool HasOneWriter => true;

    public override bool RefusesSecondRollback => true;

    /// <summary>Gives every save a transaction, because the driver repeats a blocked <c>COMMIT</c>.</summary>
    public override void PrepareForSaves(DbContext context) =>
        context.Database.AutoTransactionBehavior = AutoTransactionBehavior.Always;

    /// <summary>Enables write-ahead logging, which EF Core does only for a file that it creates.</summary>
    public override Task PrepareForPollsAsync(DbContext context, CancellationToken cancellation) =>
        context.Database.ExecuteSqlRawAsync("PRAGMA journal_mode = WAL", cancellation);

    public override void SetReceiptInsert(DbCommand command, string intoValues) =>
        command.CommandText = $"INSERT {intoValues} ON CONFLICT DO NOTHING";
}
