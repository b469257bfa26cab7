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
    private const int MaxRememberedChanges = 65_536;

    // A change's id is its author and its version. The run is an author of its own, because a node issues only current
    // versions, which would supersede all later rows of a backlog.
    private readonly Origin _author = new((ulong)Random.Shared.NextInt64(1L << 32, long.MaxValue), "outbox", "");
    private readonly Dictionary<(ulong Author, long Version), long> _firstRows = [];
    private long _lastVersion;

    /// <summary>
    /// Gives a new version to each row that an earlier row would supersede. Stops at a row that another relay has
    /// changed or deleted, and returns the number of rows before it.
    /// </summary>
    public async Task<int> SequenceAsync(
        OutboxTable table, List<FloodOutboxMessage> rows, CancellationToken cancellation)
    {
        var changes = rows.ConvertAll(row => ScheduleChange.TryDecode(row.Header, row.Body));
        if (changes.TrueForAll(change => change is null)) return rows.Count;
        var applied = await flood.Services.Schedule.LookUpAsync(changes.Select(change => (change, (MessageId?)null)))
            .ConfigureAwait(false);
        var inBatch = new Dictionary<string, ScheduleVersion>();
        foreach (var (index, row) in rows.Index())
        {
            if (changes[index] is not { } change || IsInsertedAgain(row, change)) continue;
            var latest = inBatch.GetValueOrDefault(change.Key) ?? applied[index].Latest;
            if (latest?.Supersedes(change) == true)
            {
                if (!await FollowsAsync(table, row, latest, cancellation).ConfigureAwait(false)) continue;
                change = Reissue(change, above: latest.Version);
                var body = change.EncodeAuthorAndBody();
                if (!await table.TryRewriteAsync(row, row.Kind, change.Header, body, cancellation)
                    .ConfigureAwait(false)) return index;
            }
            inBatch[change.Key] = new ScheduleVersion(change.Version, change.Author.Incarnation, IdOf(row));
        }
        return rows.Count;
    }

    /// <summary>
    /// Leaves at most the last row of each key that a relayed batch changes among the <see cref="WaitingRows"/>. An
    /// earlier row would bring back a cancelled or replaced message once the schedule has forgotten the later change.
    /// </summary>
    public async Task DeleteSupersededAsync(
        OutboxTable table, List<FloodOutboxMessage> batch, CancellationToken cancellation)
    {
        var changes = (
            from row in batch
            let change = ScheduleChange.TryDecode(row.Header, row.Body)
            where change is not null
            select (Row: row, IsCopy: IsInsertedAgain(row, change))).ToList();
        if (changes.Count == 0) return;
        var copies = changes.Where(one => one.IsCopy).Select(one => one.Row.Id).ToHashSet();
        var waiting = await table.ReadHeadersAsync(
            [.. changes.Select(one => WaitMark.Of(one.Row)).Distinct()], cancellation).ConfigureAwait(false);
        var last = changes.Select(one => one.Row).Concat(waiting).Where(row => !copies.Contains(row.Id))
            .GroupBy(row => MessageHeader.TextOf(MessageHeader.KeyOf(row.Header)))
            .Select(rows => rows.Max(row => row.Id)).ToHashSet();
        waiting.RemoveAll(row => last.Contains(row.Id));
        foreach (var chunk in waiting.Chunk(RowBatchReader.MaxRows))
            await table.DeleteAsync(chunk, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns the header with which a row is published. A change of the schedule names its row.</summary>
    public byte[] HeaderOf(FloodOutboxMessage row) => HeaderOf(row, outbox);

    /// <inheritdoc cref="HeaderOf(FloodOutboxMessage)"/>
    public static byte[] HeaderOf(FloodOutboxMessage row, long outbox)
    {
        var header = MessageHeader.WithoutOutboxWriter(row.Header);
        return ReservedTopics.IsScheduled(header) ? MessageHeader.WithOutboxRow(header, new(outbox, row.Id)) : header;
    }

    private OutboxRowId IdOf(FloodOutboxMessage row) => new(outbox, row.Id);

    /// <summary>Recognizes the copy that EF Core inserts when it retries a commit whose result was lost.</summary>
    private bool IsInsertedAgain(FloodOutboxMessage row, ScheduleChange change)
    {
        if (_firstRows.Count == MaxRememberedChanges) _firstRows.Clear();
        var id = (change.Author.Incarnation, change.Version);
        return !_firstRows.TryAdd(id, row.Id) && _firstRows[id] != row.Id;
    }

    private ScheduleChange Reissue(ScheduleChange change, long above)
    {
        byte[] header = [.. change.Header];
        MessageHeader.SetVersion(header, _lastVersion = Math.Max(_lastVersion, above) + 1);
        return new ScheduleChange(_author, header, change.Body);
    }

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
            || (isFirstAttempt && !await table.IsPendingAsync(other.Id, cancellation).ConfigureAwait(false));
    }
}
