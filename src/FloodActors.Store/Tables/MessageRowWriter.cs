using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>Inserts a group of messages into <c>messages</c>, and their numbers into <c>message_numbers</c>.</summary>
/// <remarks>The rows of the earliest builds have no numbers. A trigger deletes numbers with their messages.</remarks>
internal sealed class MessageRowWriter(SqliteStoreConnection connection)
{
    /// <summary>The query for the ids, records and numbers of one row.</summary>
    public const string ReadQuery =
        "SELECT ids, records, numbers FROM messages LEFT JOIN message_numbers USING (first) WHERE first = ?";

    /// <summary>Finishes the group and inserts it. Returns the size of its records in bytes.</summary>
    public int Insert(MessageGroupWriter group)
    {
        var records = group.Finish();
        connection.Cached("INSERT INTO messages VALUES (?, ?, ?, ?, ?, ?, ?)").Set(1, group.First)
            .Set(2, group.Count).Set(3, group.FirstTicks).Set(4, group.LastTicks)
            .Set(5, group.Topics).Set(6, group.Ids).Set(7, records).Run();
        if (group.EncodeNumbers() is { IsEmpty: false } numbers)
            connection.Cached("INSERT OR REPLACE INTO message_numbers VALUES (?, ?)").Set(1, group.First)
                .Set(2, numbers).Run();
        return group.Length;
    }
}
