using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Reads the first outbox rows of a query as one batch, which is limited both in its number of rows and in its bytes.
/// </summary>
internal sealed class RowBatchReader
{
    public const int MaxRows = 1000;
    private const int MaxBytes = 1 << 20;

    private int _limit = MaxRows;

    /// <param name="table">The table.</param>
    /// <param name="select">Filters and orders the rows.</param>
    /// <param name="cancellation">Cancels the query.</param>
    public Task<(List<FloodOutboxMessage> Rows, bool HasMore)> ReadAsync(
        OutboxTable table, Func<IQueryable<FloodOutboxMessage>, IQueryable<FloodOutboxMessage>> select,
        CancellationToken cancellation) => table.ReadAsync(all => ReadAsync(select(all), cancellation), cancellation);

    /// <summary>
    /// Reads the rows that <c>KeepUntilFinished</c> keeps in the table after publishing, until their messages are
    /// handled. The rows come in batches, in the order of their ids, starting at <c>fromId</c>. A null topic selects
    /// all topics.
    /// </summary>
    public async IAsyncEnumerable<List<FloodOutboxMessage>> ReadKeptAsync(
        OutboxTable table, string? topic, long fromId, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var hasMore = true; hasMore;)
        {
            var from = fromId;
            (var rows, hasMore) = await ReadAsync(
                table,
                all => all.Where(row => row.KeptBy == FloodOutboxMessage.UntilFinished && row.Id >= from
                    && (topic == null || row.Topic == topic)).OrderBy(row => row.Id),
                cancellation).ConfigureAwait(false);
            fromId = rows.LastOrDefault()?.Id + 1 ?? fromId;
            yield return rows;
        }
    }

    private async Task<(List<FloodOutboxMessage> Rows, bool HasMore)> ReadAsync(
        IQueryable<FloodOutboxMessage> query, CancellationToken cancellation)
    {
        var (rows, bytes, limit) = (new List<FloodOutboxMessage>(), 0L, _limit);
        await foreach (var row in query.Take(limit).AsAsyncEnumerable().WithCancellation(cancellation)
            .ConfigureAwait(false))
        {
            rows.Add(row);
            bytes += row.Header.Length + row.Body.Length;
            if (bytes >= MaxBytes) break;
        }
        // The database sends every selected row, so select about as many as fit into a batch.
        _limit = bytes >= MaxBytes ? rows.Count : Math.Min(MaxRows, 2 * limit);
        return (rows, bytes >= MaxBytes || rows.Count == limit);
    }
}
