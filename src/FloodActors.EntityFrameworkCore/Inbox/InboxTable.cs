using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>The statements on the table of receipts.</summary>
internal sealed class InboxTable(DbContext context)
{
    public TableSql Sql { get; } = new(context, context.Set<FloodInboxReceipt>().EntityType);

    public SqlDialect Dialect => Sql.Dialect;

    /// <summary>
    /// The table's rows, for deletions only. A query must use <see cref="ReadAsync"/>, which prevents dirty reads.
    /// </summary>
    private IQueryable<FloodInboxReceipt> Rows => context.Set<FloodInboxReceipt>().IgnoreQueryFilters();

    /// <summary>
    /// Returns why the inbox cannot use this context, or null if it can. The caller appends the text to "The inbox of"
    /// and the context's name, to form an error message.
    /// </summary>
    public static string? FindProblem(DbContext context) =>
        !context.Database.IsRelational() ? "needs a relational database. In tests, use an SQLite file."
        : context.Model.FindEntityType(typeof(FloodInboxReceipt)) is not null ? null
        : "has no table in the model. Call modelBuilder.AddFloodInbox() in OnModelCreating, and add a migration.";

    /// <summary>
    /// Inserts a receipt in the current transaction, and waits while another transaction holds its key. If the key
    /// exists, the call returns false, or throws for a provider without a conditional insert.
    /// </summary>
    /// <remarks>The command bypasses EF Core, which would log a conflict as an error.</remarks>
    public async Task<bool> TryInsertAsync(FloodInboxReceipt receipt, CancellationToken cancellation)
    {
        var command = Sql.CreateCommand();
        await using var disposal = command.ConfigureAwait(false);
        Dialect.SetReceiptInsert(command, Sql.IntoValues(
            Sql.AddParameter(command, nameof(receipt.Id), receipt.Id),
            Sql.AddParameter(command, nameof(receipt.Consumer), receipt.Consumer),
            Sql.AddParameter(command, nameof(receipt.MessageId), receipt.MessageId),
            Sql.AddParameter(command, nameof(receipt.ExpiresAtUnixMs), receipt.ExpiresAtUnixMs),
            Sql.AddParameter(command, nameof(receipt.Nonce), Dialect.InsertedNonceOf(receipt))));
        return await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false) != 0;
    }

    /// <summary>Returns a committed receipt, or null.</summary>
    public Task<FloodInboxReceipt?> FindAsync(Guid id, CancellationToken cancellation) => ReadAsync(
        rows => rows.Where(row => row.Id == id)
            .Select(row => new FloodInboxReceipt { Id = id, ExpiresAtUnixMs = row.ExpiresAtUnixMs, Nonce = row.Nonce })
            .SingleOrDefaultAsync(cancellation),
        cancellation);

    /// <summary>Deletes a receipt if it is committed. It reads first, so as not to wait for another attempt.</summary>
    public async Task<bool> TryDeleteAsync(Guid id, int nonce, CancellationToken cancellation)
    {
        return await ReadAsync(rows => Own(rows).AnyAsync(cancellation), cancellation).ConfigureAwait(false)
            && await Own(Rows).ExecuteDeleteAsync(cancellation).ConfigureAwait(false) > 0;

        IQueryable<FloodInboxReceipt> Own(IQueryable<FloodInboxReceipt> rows) =>
            rows.Where(row => row.Id == id && row.Nonce == nonce);
    }

    /// <summary>
    /// Deletes up to <see cref="TableSql.MaxListLength"/> receipts that expired within a period. If it has deleted that
    /// many, it returns the expiry from which the next batch continues. A batch that began at the oldest expiry would
    /// scan all deleted rows again, for as long as an open transaction keeps PostgreSQL from removing them.
    /// </summary>
    public async Task<long?> DeleteExpiredAsync(long fromUnixMs, long nowUnixMs, CancellationToken cancellation)
    {
        var batch = await ReadAsync(
            rows => rows.Where(row => row.ExpiresAtUnixMs >= fromUnixMs && row.ExpiresAtUnixMs <= nowUnixMs)
                .OrderBy(row => row.ExpiresAtUnixMs).Take(TableSql.MaxListLength).ToListAsync(cancellation),
            cancellation).ConfigureAwait(false);
        if (batch.Count == 0) return null;
        var count = await DeleteAsync(batch.ConvertAll(row => row.Id), nowUnixMs, cancellation).ConfigureAwait(false);
        return count == TableSql.MaxListLength ? batch[^1].ExpiresAtUnixMs : null;
    }

    /// <summary>Selects by key, because a range of the expiry index would be locked against new receipts.</summary>
    private async Task<int> DeleteAsync(List<Guid> ids, long nowUnixMs, CancellationToken cancellation)
    {
        if (!Sql.NeedsIndexHint)
            return await Rows.Where(row => row.ExpiresAtUnixMs <= nowUnixMs && ids.Contains(row.Id))
                .ExecuteDeleteAsync(cancellation).ConfigureAwait(false);
        const string key = nameof(FloodInboxReceipt.Id), expiry = nameof(FloodInboxReceipt.ExpiresAtUnixMs);
        var statement = $"{Sql.HintedDelete} WHERE {Sql.HintedColumn(expiry)} <= {{0}} AND {Sql.HintedColumn(key)} IN ("
            + string.Join(", ", ids.Select((_, index) => $"{{{index + 1}}}")) + ")";
        return await context.Database.ExecuteSqlRawAsync(
            statement, [Sql.Stored(expiry, nowUnixMs), .. ids.Select(id => Sql.Stored(key, id))], cancellation)
            .ConfigureAwait(false);
    }

    private Task<T> ReadAsync<T>(Func<IQueryable<FloodInboxReceipt>, Task<T>> query, CancellationToken cancellation) =>
        Sql.ReadAsync(context.Set<FloodInboxReceipt>(), query, cancellation);
}
