using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Store;

/// <summary>A row of the <c>messages</c> table, which holds a group of consecutive messages.</summary>
/// <param name="First">The position of the first message.</param>
/// <param name="Count">The number of messages.</param>
/// <param name="FirstTicks">When the first message was received, in UTC ticks.</param>
/// <param name="Bytes">The approximate size of the row in the file.</param>
internal readonly record struct MessageRow(long First, long Count, long FirstTicks, long Bytes)
{
    public long End => First + Count;
}

/// <summary>Reads, deletes and splits rows of messages for retention, and keeps the ids of deleted messages.</summary>
internal sealed class MessageRowEditor(SqliteStoreConnection connection, StoreOpenOptions setup)
{
    /// <summary>The per-row overhead in bytes.</summary>
    public const int RowBytes = 150;

    private readonly MessageGroupWriter _group = new();
    private readonly MessageRowWriter _rows = new(connection);
    private readonly PreparedSqliteStatement _content = connection.Prepare(MessageRowWriter.ReadQuery);

    /// <summary>Returns the first row that begins in a range of positions, or null.</summary>
    public MessageRow? FirstIn(long from, long before)
    {
        var row = connection.Cached(
            """
            SELECT first, count, first_ticks, length(ids) + length(records) FROM messages
            WHERE first >= ? AND first < ? ORDER BY first LIMIT 1
            """);
        if (!row.Set(1, from).Set(2, before).Step()) return null;
        var found = new MessageRow(row.Number(0), row.Number(1), row.Number(2), row.Number(3) + RowBytes);
        row.Reset();
        return found;
    }

    /// <summary>Returns where the row with a position begins; the position itself if no row has it.</summary>
    public long StartOf(long position) => connection.Cached(
        """
        SELECT CASE WHEN first + count > ?1 THEN first ELSE ?1 END FROM messages
        WHERE first <= ?1 ORDER BY first DESC LIMIT 1
        """).Set(1, position).Number() ?? position;

    /// <summary>Returns a row's messages; null if it is damaged, which the store's readers report.</summary>
    public List<FloodMessage>? Read(long first)
    {
        var messages = new List<FloodMessage>();
        try
        {
            if (!_content.Set(1, first).Step()) return null;
            var reader = new MessageGroupReader(first, _content.Bytes(0), _content.Bytes(1), null, _content.Bytes(2));
            while (reader.Next()) messages.Add(reader.ToMessage(decoder: null));
            return messages;
        }
        catch (StoreIOException)
        {
            return null;
        }
        finally
        {
            _content.Reset();
        }
    }

    /// <param name="row">The row to delete.</param>
    /// <param name="next">The end of the log.</param>
    public void Delete(in MessageRow row, long next)
    {
        if (AreIdsNeeded(row.End, next))
            connection.Cached("INSERT OR REPLACE INTO earlier_ids SELECT first, ids FROM messages WHERE first = ?")
                .Set(1, row.First).Run();
        DeleteRow(row.First);
    }

    /// <summary>
    /// Replaces a row with one for each run of messages that have the same class, and deletes those of the default
    /// class. Returns the number of new rows.
    /// </summary>
    /// <param name="messages">All messages of the row.</param>
    /// <param name="classes">The class of each message.</param>
    /// <param name="next">The end of the log.</param>
    public int Split<TClass>(List<FloodMessage> messages, List<TClass> classes, long next)
        where TClass : struct
    {
        DeleteRow(messages[0].Position);
        var (removed, created) = (new List<FloodMessage>(), 0);
        for (var (from, to) = (0, 0); from < messages.Count; from = to)
        {
            while (to < messages.Count && classes[to].Equals(classes[from])) to++;
            if (classes[from].Equals(default(TClass)))
            {
                removed.AddRange(messages[from..to]);
                continue;
            }
            _group.Begin(messages[from].Position);
            foreach (var message in messages[from..to]) _group.Add(message);
            _rows.Insert(_group);
            created++;
        }
        if (removed.Count > 0 && AreIdsNeeded(messages[^1].Position + 1, next)) KeepIds(removed);
        return created;
    }

    /// <summary>Deletes a few of the kept ids that have left the deduplication window.</summary>
    public void DropOldIds(long next) => connection.Cached(
        """
        DELETE FROM earlier_ids
        WHERE first IN (SELECT first FROM earlier_ids WHERE first < ? ORDER BY first LIMIT 8)
        """).Set(1, next - setup.Recent - setup.Ids - MessageGroupWriter.MaxCount).Run();

    private bool AreIdsNeeded(long end, long next) => setup.Ids > 0 && end > next - setup.Recent - setup.Ids;

    private void DeleteRow(long first) => connection.Cached("DELETE FROM messages WHERE first = ?").Set(1, first).Run();

    private void KeepIds(List<FloodMessage> removed)
    {
        var ids = new byte[removed.Count * LinkRecord.AnnouncementSize];
        for (var i = 0; i < removed.Count; i++)
            LinkRecord.WriteAnnouncement(removed[i], ids.AsSpan(i * LinkRecord.AnnouncementSize));
        connection.Cached("INSERT OR REPLACE INTO earlier_ids VALUES (?, ?)").Set(1, removed[0].Position)
            .Set(2, ids).Run();
    }
}
