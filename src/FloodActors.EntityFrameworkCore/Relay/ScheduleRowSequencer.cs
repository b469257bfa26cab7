using FloodActors.Keys;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Makes the changes of a scheduled message take effect in the order of their rows. See docs/internals/outbox.md.
/// </summary>
/// <remarks>
/// A change gets its version at the call, from the caller's clock, so an earlier row can have a higher version. The
/// later row then gets a new version, which is saved in the row before it is applied. A repeat therefore has the same
/// version, and a relay that still holds a finished row cannot give it a new one.
/// </remarks>
/// <param name="flood">The flood.</param>
/// <param name="outbox">The <see cref="FloodOutboxIdentity.Value"/>.</param>
internal sealed class ScheduleRowSequencer(Flood flood, long outbox)
{
    /// <summary>
    /// Gives a new version to each row that an earlier row would supersede. Returns the number of rows that may be
    /// published, which end before one that another relay has changed or deleted.
    /// </summary>
    public async Task<int> SequenceAsync(
        OutboxTable table, List<FloodOutboxMessage> rows, CancellationToken cancellation)
    {
        var changes = rows.ConvertAll(row => ScheduleChange.TryDecode(row.Header, row.Body));
        if (changes.TrueForAll(change => change is null)) return rows.Count;
        var applied = await flood.Invoke(node => changes.ConvertAll(
            change => change is null ? null : node.State.Keys.FindLatest(change))).ConfigureAwait(false);
        var inBatch = new Dictionary<string, ScheduleVersion>();
        foreach (var (index, row) in rows.Index())
        {
            if (changes[index] is not { } change) continue;
            var latest = inBatch.GetValueOrDefault(change.Key) ?? applied[index];
            if (latest?.Supersedes(change) == true)
            {
                if (!await FollowsAsync(table, row, latest, cancellation).ConfigureAwait(false)) continue;
                change = await flood.ReissueAsync(change, above: latest.Version).ConfigureAwait(false);
                if (!await table.TryRewriteAsync(row, change.Header, change.EncodeAuthorAndBody(), cancellation)
                    .ConfigureAwait(false)) return index;
            }
            inBatch[change.Key] = new ScheduleVersion(change.Version, change.Author.Incarnation, IdOf(row));
        }
        return rows.Count;
    }

    /// <summary>Returns the header with which a row is published. A change of the schedule names its row.</summary>
    public byte[] HeaderOf(FloodOutboxMessage row)
    {
        var header = MessageHeader.WithoutOutboxWriter(row.Header);
        return ReservedTopics.IsScheduled(header) ? MessageHeader.WithOutboxRow(header, IdOf(row)) : header;
    }

    private OutboxRowId IdOf(FloodOutboxMessage row) => new(outbox, row.Id);

    /// <summary>Returns true if a row comes after the row that has made the latest change of its key.</summary>
    private async Task<bool> FollowsAsync(
        OutboxTable table, FloodOutboxMessage row, ScheduleVersion latest, CancellationToken cancellation)
    {
        var isFirstAttempt = row is { KeptBy: FloodOutboxMessage.NoRelay, Error: null };
        // An evicted tombstone may have come from a row or from a direct call. The order of rows has priority.
        if (latest.IsEvicted) return isFirstAttempt;
        if (latest.Row is not { } other || other.Outbox != outbox) return false;
        // A row with a lower id follows only if it has committed late, when the other row was already finished.
        return row.Id >= other.Id
            || (isFirstAttempt && !await table.ContainsAsync(other.Id, cancellation).ConfigureAwait(false));
    }
}
