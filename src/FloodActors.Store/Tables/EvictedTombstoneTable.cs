using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>
/// Stores the compact records of tombstones that were evicted from the key table.
/// <para>A special row with an all-zero key holds the highest version whose record has been dropped too.</para>
/// </summary>
internal sealed class EvictedTombstoneTable(SqliteStoreConnection connection)
{
    /// <summary>The minimum number of excess rows that are deleted at once.</summary>
    private const int MinSlack = 4096;

    private long _count;

    /// <summary>Reloads the cached state from the file.</summary>
    public void Refresh() => _count = connection.Run("SELECT count(*) FROM past_removals") ?? 0;

    /// <summary>Loads all records, oldest first.</summary>
    public static IReadOnlyList<EvictedTombstone> Load(SqliteStoreConnection connection)
    {
        var (tombstones, authors) = (new List<EvictedTombstone>(), new HashSet<Origin>());
        using var row = connection.PrepareOnce(
            "SELECT key, version, author, name, stream FROM past_removals ORDER BY version");
        while (row.Step())
        {
            if (row.Bytes(0).Length != MessageId.Size) throw new StoreIOException("A tombstone record is damaged.");
            var author = new Origin((ulong)row.Number(2), row.Text(3), row.Text(4));
            if (authors.TryGetValue(author, out var known)) author = known;
            else authors.Add(author);
            tombstones.Add(new EvictedTombstone(MessageId.Read(row.Bytes(0)), row.Number(1), author));
        }
        return tombstones;
    }

    /// <summary>Inserts records and trims the table.</summary>
    /// <param name="tombstones">The records.</param>
    /// <param name="max">The number of records to retain.</param>
    public void Write(IReadOnlyList<EvictedTombstone> tombstones, int max)
    {
        if (tombstones.Count == 0) return;
        var add = connection.Cached("INSERT OR REPLACE INTO past_removals VALUES (?, ?, ?, ?, ?)");
        Span<byte> key = stackalloc byte[MessageId.Size];
        foreach (var tombstone in tombstones)
        {
            tombstone.Key.WriteTo(key);
            add.Set(1, key).Set(2, tombstone.Version).Set(3, (long)tombstone.Author.Incarnation)
                .Set(4, tombstone.Author.Name).Set(5, tombstone.Author.Stream).Run();
        }
        _count += tombstones.Count; // overcounts replaced rows
        // Trim only when the table exceeds its limit by at least a quarter. Trimming sorts the whole table, and this
        // keeps the amortized cost per row constant.
        if (_count < max + (long)Math.Max(MinSlack, max / 4)) return;
        connection.Run(
            "DELETE FROM past_removals WHERE key != zeroblob(16) AND version <= "
            + $"(SELECT version FROM past_removals ORDER BY version DESC LIMIT 1 OFFSET {max})");
        _count = connection.Run("SELECT count(*) FROM past_removals") ?? 0;
    }

    /// <summary>Estimates the table's size. Random inserts leave about a third of each page empty.</summary>
    public static long BytesIn(SqliteStoreConnection connection) =>
        connection.Run("SELECT ifnull(sum(length(name) + length(stream) + 45), 0) * 3 / 2 FROM past_removals") ?? 0;
}
