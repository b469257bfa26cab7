using FloodActors.Deduplication;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Store;

/// <summary>
/// Stores the <see cref="PostponedCopies"/>. A consumer group writes and deletes its own rows. A durable subscription
/// writes only the row of its postponed message. Retention then moves the messages behind that one here instead of
/// deleting them, and each row is deleted when the offset passes it.
/// </summary>
/// <remarks>Names are stored without their prefix.</remarks>
internal sealed class PostponedTable(SqliteStoreConnection connection)
{
    private const string InRange = "FROM postponed WHERE name = ? AND topic = ? AND position >= ? AND position < ?";

    private readonly MessageGroupWriter _group = new();

    /// <summary>The estimated size of all rows.</summary>
    public long Bytes { get; private set; }

    /// <summary>Reads a page of copies in log order. The entries' reasons hold the writer's state.</summary>
    public static LogRangePage Read(
        SqliteStoreConnection connection, string name, string? topic, LogRangeQuery range, IPayloadDecoder? decoder)
    {
        var (found, defects, next) = (new List<DeadLetterEntry>(), new List<string>(), range.From);
        using var row = connection.PrepareOnce($"SELECT position, state, id, record {InRange} ORDER BY position");
        row.Set(1, name).Set(2, topic ?? "").Set(3, range.From).Set(4, range.Before);
        for (var bytes = 0L; bytes < range.MaxBytes && row.Step(); next = row.Number(0) + 1)
        {
            if (IntegrityCheck.DeadLetterDefectOf(name, topic, row.Bytes(2), row.Bytes(3)) is not null)
            {
                defects.Add($"The copy of the postponed message at position {row.Number(0)} is damaged.");
                continue;
            }
            var reader = new MessageGroupReader(SeenSet.NoPosition, row.Bytes(2), row.Bytes(3));
            reader.Next();
            var message = reader.ToMessage(decoder, position: row.Number(0));
            found.Add(new DeadLetterEntry(name, topic, DeadLetterKey.Of(message), DeadLetterCause.Failed)
            {
                Message = message, Reason = row.Text(1),
            });
            bytes += message.AccountedSize;
        }
        return new LogRangePage(range.From, next) { DeadLetters = new DeadLetterPage(found) { Defects = defects } };
    }

    /// <summary>
    /// Returns a durable subscription's copies in place of the gap before a page of the log, or else that page.
    /// </summary>
    public static LogRangePage FillGap(
        SqliteStoreConnection connection, LogRangeQuery query, LogRangePage page, IPayloadDecoder? decoder)
    {
        if (query.Subscription is not var (name, topic) || page.From <= query.From) return page;
        var copies = Read(connection, name, topic, query with { Before = page.From }, decoder).DeadLetters!;
        if (copies.Defects is [var defect, ..])
            throw new StoreIOException($"{defect} Seek the durable subscription '{name}' past it.");
        if (copies.Messages.Select(copy => copy.Message!).ToList() is not [var first, ..] messages) return page;
        // Messages that were never stored may lie between the copies, so the subscriber must then see each gap.
        return query.From < connection.Fact("never_got")
            ? new LogRangePage(first.Position, first.Position + 1) { Messages = [first] }
            : new LogRangePage(query.From, messages[^1].Position + 1) { Messages = messages };
    }

    /// <summary>Reloads the cached state from the file.</summary>
    public void Refresh() => Bytes = connection.Run("SELECT sum(bytes) FROM postponed") ?? 0;

    /// <summary>Returns true for a durable subscription that waits for a postponed message.</summary>
    public bool Covers(string name, string topic) =>
        Run($"SELECT 1 {InRange} LIMIT 1", name, topic, 0, long.MaxValue) > 0
        && connection.Cached("SELECT key_change FROM subscribers WHERE name = ? AND topic = ?").Set(1, name)
            .Set(2, topic).Number() != DurableSubscriptions.GroupKeyChange;

    public long Count(string name, string topic, long from, long before) =>
        Run($"SELECT count(*) {InRange}", name, topic, from, before);

    public void Delete(string name, string topic, long from, long before)
    {
        var freed = Run($"SELECT sum(bytes) {InRange}", name, topic, from, before);
        if (freed > 0) Run($"DELETE {InRange}", name, topic, from, before);
        Bytes -= freed;
    }

    public void Write(DeadLetterEntry copy)
    {
        var (name, topic) = (copy.Name[PostponedCopies.Prefix.Length..], copy.Topic ?? "");
        if (copy.Message is { } message) Write(name, topic, message, copy.Reason);
        else Delete(name, topic, copy.Which.Position, copy.Which.Position + 1);
    }

    /// <summary>Returns a subscription's messages without a copy, from its offset on, in one row of the log.</summary>
    public List<FloodMessage> ReadUncopied(string name, string topic, long offset, long first)
    {
        var messages = new List<FloodMessage>();
        using var row = connection.PrepareOnce(MessageRowWriter.ReadQuery);
        if (!row.Set(1, first).Step()) return messages;
        var reader = new MessageGroupReader(first, row.Bytes(0), row.Bytes(1), numbers: row.Bytes(2));
        while (reader.Next())
        {
            var message = reader.ToMessage(decoder: null);
            if (message.Position >= offset && (topic.Length == 0 || message.Topic == topic)
                && Count(name, topic, message.Position, message.Position + 1) == 0) messages.Add(message);
        }
        return messages;
    }

    public void Write(string name, string topic, FloodMessage message, string state)
    {
        Delete(name, topic, message.Position, message.Position + 1);
        _group.Begin(SeenSet.NoPosition);
        _group.Add(message);
        var bytes = TopicRetentionWatermarks.SizeOf(message) + PostponedCopies.RowBytes;
        connection.Cached("INSERT INTO postponed VALUES (?, ?, ?, ?, ?, ?, ?)").Set(1, name).Set(2, topic)
            .Set(3, message.Position).Set(4, bytes).Set(5, state).Set(6, _group.Ids).Set(7, _group.Finish()).Run();
        Bytes += bytes;
    }

    private long Run(string sql, string name, string topic, long from, long before) =>
        Bytes == 0 ? 0 : connection.Cached(sql).Set(1, name).Set(2, topic).Set(3, from).Set(4, before).Number() ?? 0;
}
