using Microsoft.EntityFrameworkCore;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A special outbox row whose presence proves that every deleted row with a higher id had been handled. A relay with
/// <c>KeepUntilFinished</c> deletes a row only after its message is handled, and never deletes the marker. A relay
/// without that option deletes each row as soon as it is published. It works in the order of the ids, so it deletes the
/// marker before any later row, and the proof then no longer applies.
/// </summary>
/// <remarks>
/// The marker's content is the cancellation of a message that is never scheduled. A relay without
/// <c>KeepUntilFinished</c> can therefore publish it like any other row, without effect.
/// </remarks>
internal static class MarkerRow
{
    private const string Topic = "flood-outbox-marker";

    public static async Task EnsureAsync(Flood flood, OutboxTable table, CancellationToken cancellation)
    {
        if (await PrecedesAsync(table, long.MaxValue, cancellation).ConfigureAwait(false)) return;
        var (change, _) = await flood.Services.Schedule.IssueCancellationAsync(Topic, Topic).ConfigureAwait(false);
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
