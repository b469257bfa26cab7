using FloodActors.Keys;
using FloodActors.ScheduledMessages;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Identifies an outbox row without holding its message. The key includes the creation time, because a database that is
/// restored from a backup gives ids that were already used to new rows.
/// </summary>
internal readonly record struct RowKey(long Id, long CreatedAtUnixMs)
{
    public FloodOutboxMessage ToRow() =>
        new() { Id = Id, CreatedAtUnixMs = CreatedAtUnixMs, KeptBy = FloodOutboxMessage.UntilFinished };
}

/// <summary>
/// What this flood has done with an outbox row. A row holds either a plain message, or a <see cref="ScheduleChange"/>,
/// which schedules or cancels a message.
/// </summary>
internal enum KeptRowState
{
    /// <summary>
    /// The row's message has been published, either by this flood (the linked nodes) or by another flood that uses, or
    /// has used, the same database.
    /// </summary>
    Published,

    /// <summary>The row schedules a message, which waits for its due time.</summary>
    Scheduled,

    /// <summary>
    /// The row schedules or cancels a message, but that request has not been applied to this flood's schedule (its set
    /// of messages that wait for a due time).
    /// </summary>
    Unapplied,

    /// <summary>
    /// The row has no work left. It is a cancellation that has been applied, or its message was cancelled or replaced
    /// before its due time.
    /// </summary>
    Void,
}

/// <summary>
/// A decoded outbox row. With <c>KeepUntilFinished</c>, a row is kept in the table after the relay has published it,
/// until every consumer group of its topic has finished the message.
/// </summary>
/// <param name="Key">Identifies the row.</param>
/// <param name="Topic">The topic of the row's message.</param>
/// <param name="Id">The id of the message that the row publishes, now or later; null for a cancellation.</param>
/// <param name="Change">The row's request to schedule or cancel a message; null for a plain message.</param>
internal sealed record KeptRow(RowKey Key, string Topic, MessageId? Id, ScheduleChange? Change)
{
    /// <summary>The due time of a scheduled message in UTC ticks; otherwise 0.</summary>
    public long DueTicks { get; private init; }

    public static KeptRow Of(Flood flood, FloodOutboxMessage row)
    {
        var key = new RowKey(row.Id, row.CreatedAtUnixMs);
        return ScheduleChange.TryDecode(row.Header, row.Body) is { } change ? Of(flood, key, change)
            : new(key, TopicOf(row.Header), flood.Services.Deferred.IdOf(row.Kind, row.Header, row.Body), Change: null);
    }

    public static KeptRow Of(Flood flood, RowKey key, ScheduleChange change) =>
        ScheduledMessage.TryDecode(change.Body.Span) is var (kind, header, body)
            ? new(key, TopicOf(header), flood.Services.Deferred.IdOf(kind, header, body), change)
            {
                DueTicks = ScheduledMessage.DueTicksOf(change.Body.Span),
            }
            : new(key, Topic: "", Id: null, change);

    public static string TopicOf(byte[] header) => MessageHeader.TextOf(MessageHeader.TopicOf(header)) ?? "";

    /// <summary>Returns each row with its state, and with what the schedule knows about it.</summary>
    public static async Task<List<(KeptRow Row, KeptRowState State, ScheduleLookup Found)>> LookUpAsync(
        Flood flood, IReadOnlyList<KeptRow> rows)
    {
        var found = await flood.Services.Schedule.LookUpAsync(rows.Select(row => (row.Change, row.Id)))
            .ConfigureAwait(false);
        return [.. rows.Zip(found, (row, one) => (row, row.StateBy(one), one))];
    }

    private KeptRowState StateBy(ScheduleLookup found)
    {
        if (Change is not { } change) return KeptRowState.Published;
        if (found.Latest is not { } latest
            || (latest.Version, latest.Author).CompareTo((change.Version, change.Author.Incarnation)) < 0)
            return KeptRowState.Unapplied;
        if (Id is null) return KeptRowState.Void;
        if (latest.Supersedes(change)) return found.IsSeen ? KeptRowState.Published : KeptRowState.Void;
        // Nothing has cancelled or replaced the row's message. Either the message still waits in the schedule, or the
        // scheduler has published it and has replaced its entry with a tombstone.
        return found.Waiting is null ? KeptRowState.Published : KeptRowState.Scheduled;
    }
}
