using FloodActors.Deduplication;
using FloodActors.Storage;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store;

/// <summary>Reads the whole store and reports defects.</summary>
internal static class IntegrityCheck
{
    /// <summary>The check stops after this many defects.</summary>
    private const int MaxDefects = 20;

    /// <summary>Returns a short description of each defect; empty if the store is intact.</summary>
    public static IReadOnlyList<string> Run(SqliteStoreConnection connection)
    {
        using var snapshot = connection.Snapshot();
        var defects = new List<string>();
        try
        {
            Scan(connection, defects);
        }
        catch (SqliteException e) when (e.SqliteErrorCode == SQLitePCL.raw.SQLITE_CORRUPT)
        {
            defects.Add(e.Message);
        }
        catch (StoreIOException e)
        {
            defects.Add(e.Message);
        }
        return defects;
    }

    private static void Scan(SqliteStoreConnection connection, List<string> defects)
    {
        using (var page = connection.PrepareOnce($"PRAGMA integrity_check({MaxDefects})"))
            while (page.Step())
                if (page.Text(0) is not "ok" and var defect) defects.Add(defect);
        // Decode the stored messages, keys and dead letters. They have their own checksums, which SQLite's check does
        // not verify.
        using var group = connection.PrepareOnce(
            "SELECT first, count, ids, records, numbers FROM messages LEFT JOIN message_numbers USING (first) "
                + "ORDER BY first");
        while (defects.Count < MaxDefects && group.Step())
        {
            var (first, count) = (group.Number(0), group.Number(1));
            if (DefectOf(first, count, group.Bytes(2), group.Bytes(3), group.Bytes(4)) is { } defect)
                defects.Add(defect);
        }
        using var key = KeyedValueTables.SelectAll(connection);
        while (defects.Count < MaxDefects && key.Step())
            if (DefectOf(SeenSet.NoPosition, 1, key.Bytes(2), key.Bytes(3)) is not null)
                defects.Add("A key is damaged.");
        // Decode the remaining tables as a starting node would.
        if (defects.Count == 0)
            NodeStateTables.Load(connection, new RecoveredState(0, default, Next: 0), decoder: null);
        using var row = connection.PrepareOnce("SELECT name, topic, id, record FROM set_aside ORDER BY number");
        while (defects.Count < MaxDefects && row.Step())
            if (DeadLetterDefectOf(row.Text(0), row.Text(1), row.Bytes(2), row.Bytes(3)) is { } defect)
                defects.Add(defect);
    }

    /// <summary>Describes a damaged dead letter and how to remove it; null if the dead letter is intact.</summary>
    public static string? DeadLetterDefectOf(
        string subscriber, string? topic, ReadOnlySpan<byte> id, ReadOnlySpan<byte> record)
    {
        if (DefectOf(SeenSet.NoPosition, 1, id, record) is null) return null;
        var which = id.Length >= MessageId.Size ? $" {MessageId.Read(id)}" : "";
        return $"The dead letter{which} of the subscriber '{subscriber}'"
            + (string.IsNullOrEmpty(topic) ? "" : $" of the topic '{topic}'")
            + " is damaged and cannot be retried. Discard it (see 'flood help retry').";
    }

    private static string? DefectOf(
        long first, long count, ReadOnlySpan<byte> ids, ReadOnlySpan<byte> records,
        ReadOnlySpan<byte> numbers = default)
    {
        try
        {
            var reader = new MessageGroupReader(first, ids, records, numbers: numbers);
            while (reader.Next()) count--;
            return count == 0
                ? null : $"The message group at position {first} does not contain the expected number of messages.";
        }
        catch (StoreIOException e)
        {
            return e.Message;
        }
    }
}
