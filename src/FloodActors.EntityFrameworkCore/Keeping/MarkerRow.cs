using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A permanent outbox row that shows since when only rows with finished work have been deleted. A relay without
/// <c>KeepUntilFinished</c> also deletes rows whose work is unfinished, but it deletes in the order of the ids, and so
/// deletes the marker before any later row. While the marker exists, a missing row with a higher id is therefore known
/// to be finished.
/// </summary>
/// <remarks>
/// The marker's content is the cancellation of a message that is never scheduled. A relay that does not know about
/// markers, such as one of an older release, can therefore publish it like any other row, without effect.
/// </remarks>
internal static class MarkerRow
{
    private const string Topic = "flood-outbox-marker";

    public static async Task EnsureAsync(Flood flood, OutboxTable table, CancellationToken cancellation)
    {
        if (await PrecedesAsync(table, long.MaxValue, cancellation).ConfigureAwait(false)) return;
        var (change, _) = await flood.IssueCancellationAsync(Topic, Topic).ConfigureAwait(false);
        var row = new FloodOutboxMessage
        {
            Topic = Topic, CreatedAtUnixMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), Kind = PayloadKind.Bytes,
            Header = change.Header, Body = change.EncodeAuthorAndBody(), KeptBy = FloodOutboxMessage.Marker,
        };
        await table.InsertAsync(row, cancellation).ConfigureAwait(false);
    }

    public static Task<bool> PrecedesAsync(OutboxTable table, long id, CancellationToken cancellation) =>
        table.ReadAsync(
            rows => rows.AnyAsync(row => row.KeptBy == FloodOutboxMessage.Marker && row.Id < id, cancellation),
            cancellation);
}
