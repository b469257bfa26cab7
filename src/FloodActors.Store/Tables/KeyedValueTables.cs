using FloodActors.Deduplication;
using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>Stores the latest value or tombstone of each key.</summary>
/// <remarks>Scheduled messages have a second table of the same shape.</remarks>
internal sealed class KeyedValueTables(SqliteStoreConnection connection)
{
    private readonly MessageGroupWriter _group = new();

    /// <summary>Selects the columns change, name, id and record of all keys, in the order of their changes.</summary>
    public static PreparedSqliteStatement SelectAll(SqliteStoreConnection connection) => connection.PrepareOnce(
        "SELECT change, name, id, record FROM keys "
        + "UNION ALL SELECT change, name, id, record FROM scheduled ORDER BY change");

    public static List<StoredKeyedValue> Load(SqliteStoreConnection connection, IPayloadDecoder? decoder)
    {
        var (keys, authors) = (new List<StoredKeyedValue>(), new HashSet<Origin>());
        using var key = SelectAll(connection);
        while (key.Step())
        {
            var reader = new MessageGroupReader(SeenSet.NoPosition, key.Bytes(2), key.Bytes(3), authors);
            if (!reader.Next()) throw new StoreIOException("A key is damaged.");
            keys.Add(new StoredKeyedValue(key.Bytes(1).ToArray(), key.Number(0), reader.ToMessage(decoder)));
        }
        return keys;
    }

    public void Write(WriteBatch writeBatch)
    {
        if (writeBatch.ReplacesAllKeys)
        {
            connection.Run("DELETE FROM keys");
            connection.Run("DELETE FROM scheduled");
        }
        foreach (var name in writeBatch.DeletedKeys)
            Prepare(name, "DELETE FROM keys WHERE name = ?", "DELETE FROM scheduled WHERE name = ?").Run();
        foreach (var (name, change, message) in writeBatch.Keys)
        {
            const string Row = "(name, change, id, record) VALUES (?, ?, ?, ?)";
            _group.Begin(SeenSet.NoPosition);
            _group.Add(message);
            Prepare(name, $"INSERT OR REPLACE INTO keys {Row}", $"INSERT OR REPLACE INTO scheduled {Row}")
                .Set(2, change).Set(3, _group.Ids).Set(4, _group.Finish()).Run();
        }

        PreparedSqliteStatement Prepare(byte[] name, string forKey, string forScheduled) =>
            connection.Cached(ReservedTopics.IsScheduledKey(name) ? forScheduled : forKey).Set(1, name);
    }
}
