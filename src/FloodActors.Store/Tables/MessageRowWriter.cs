using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>Inserts a group of messages into <c>messages</c>, and their numbers into <c>message_numbers</c>.</summary>
/// <remarks>
/// Earlier releases can insert only rows of the original shape, so the numbers have their own table. A trigger deletes
/// them with their messages, also while an earlier release uses the file.
/// </remarks>
internal sealed class MessageRowWriter(SqliteStoreConnection connection)
{
    /// <summary>Adds the table of numbers to a file that lacks it. Existing messages keep having no numbers.</summary>
    public static void Migrate(SqliteStoreConnection connection)
    {
        connection.Run("CREATE TABLE IF NOT EXISTS message_numbers (first INTEGER PRIMARY KEY, numbers BLOB NOT NULL)");
        connection.Run(
            "CREATE TRIGGER IF NOT EXISTS delete_message_numbers AFTER DELETE ON messages "
            + "BEGIN DELETE FROM message_numbers WHERE first = old.first; END");
    }

    /// <summary>Returns the query for the ids, records and numbers of one row, in a file of any release.</summary>
    public static string ReadQuery(SqliteStoreConnection connection) =>
        connection.HasTable("message_numbers")
            ? "SELECT ids, records, numbers FROM messages LEFT JOIN message_numbers USING (first) WHERE first = ?"
            : "SELECT ids, records, NULL FROM messages WHERE first = ?";

    public static PreparedSqliteStatement PrepareRead(SqliteStoreConnection connection) =>
        connection.Prepare(ReadQuery(connection));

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
