using FloodActors.Deduplication;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Store;

/// <summary>
/// Stores a node's state other than log messages: keyed values, deduplication ranges, log epochs (one for each run of
/// the node), replication checkpoints and subscription offsets.
/// </summary>
internal sealed class NodeStateTables(SqliteStoreConnection connection, StoreOpenOptions setup)
{
    /// <summary>
    /// The maximum number of peer logs for which a resume position (replication checkpoint) is stored. The least
    /// recently updated are deleted.
    /// </summary>
    internal const int MaxCheckpoints = 1000;

    /// <summary>
    /// The maximum number of stored log epochs, each of which records where one run of the node began to write. The
    /// oldest are deleted.
    /// </summary>
    internal const int MaxEpochs = 1000;

    /// <summary>Excess rows are deleted in batches of at least this size, because deletion scans the table.</summary>
    private const int Slack = 64;

    private readonly KeyedValueTables _keys = new(connection);

    private readonly EvictedTombstoneTable _evictedTombstones = new(connection);

    /// <summary>The tables for durable subscriptions.</summary>
    public SubscriberTables Subscribers { get; } = new(connection);

    private KeyVersionWatermarks _watermarks;
    private long _changed;
    private long _origins;
    private long _checkpoints;
    private ulong _lastEpoch;

    /// <summary>Reloads the cached state from the file.</summary>
    public void Refresh()
    {
        Subscribers.Refresh();
        _evictedTombstones.Refresh();
        _watermarks = ReadWatermarks(connection);
        _origins = connection.Run("SELECT count(*) FROM origins") ?? 0;
        _checkpoints = connection.Run("SELECT count(*) FROM places") ?? 0;
        _lastEpoch = (ulong)(connection.Run("SELECT life FROM lives ORDER BY first DESC LIMIT 1") ?? 0);
        _changed = Math.Max(
            connection.Run("SELECT max(changed) FROM origins") ?? 0,
            connection.Run("SELECT max(changed) FROM places") ?? 0);
    }

    public static RecoveredState Load(SqliteStoreConnection connection, RecoveredState node, IPayloadDecoder? decoder)
    {
        var keys = KeyedValueTables.Load(connection, decoder);
        var origins = new List<OriginSequenceRanges>();
        using var origin = connection.PrepareOnce("SELECT origin, numbers FROM origins ORDER BY changed");
        while (origin.Step())
            origins.Add(new OriginSequenceRanges((ulong)origin.Number(0), Intervals(origin.Bytes(1))));
        var checkpoints = new List<ReplicationCheckpoint>();
        using var checkpoint = connection.PrepareOnce("SELECT log, life, position FROM places ORDER BY changed");
        while (checkpoint.Step())
            checkpoints.Add(new ReplicationCheckpoint(
                (ulong)checkpoint.Number(0), (ulong)checkpoint.Number(1), checkpoint.Number(2)));
        var epochs = new List<LogEpoch>();
        using var epoch = connection.PrepareOnce("SELECT life, first FROM lives ORDER BY first");
        while (epoch.Step()) epochs.Add(new LogEpoch((ulong)epoch.Number(0), epoch.Number(1)));
        return SubscriberTables.Load(connection, node with
        {
            LastTicks = keys.Aggregate(node.LastTicks, (last, key) => Math.Max(last, key.Message.ReceivedTicks)),
            Keys = keys,
            KeyWatermarks = ReadWatermarks(connection),
            Progress = connection.BlobFact("progress"),
            ResumePoints = connection.BlobFact("resume_points"),
            PeerPositions = connection.BlobFact("peers"),
            Departure = DepartureRecordCodec.Decode(connection.BlobFact("departure")),
            // The messages that an earlier build has stored keep the ages in its retention clock.
            AgeClock = connection.BlobFact("uptime_ages"),
            RetentionClockSnapshot = connection.BlobFact("ages"),
            SummarySnapshot = ReadSummary(connection),
            EvictedTombstones = EvictedTombstoneTable.Load(connection),
            Origins = origins,
            Epochs = epochs,
            Checkpoints = checkpoints,
        });
    }

    public void Write(WriteBatch writeBatch)
    {
        _keys.Write(writeBatch);
        Write(writeBatch.KeyWatermarks);
        if (writeBatch.Progress is { } progress) connection.SetFact("progress").Set(2, progress).Run();
        if (writeBatch.ResumePoints is { } points) connection.SetFact("resume_points").Set(2, points).Run();
        if (writeBatch.PeerPositions is { } peers) connection.SetFact("peers").Set(2, peers).Run();
        if (writeBatch.Departure is { } departure)
            connection.SetFact("departure").Set(2, DepartureRecordCodec.Encode(departure)).Run();
        if (writeBatch.AgeClock is { } ages) connection.SetFact("uptime_ages").Set(2, ages).Run();
        if (writeBatch.SummarySnapshot is { } summary) WriteSummary(summary);
        _evictedTombstones.Write(writeBatch.EvictedTombstones, setup.MaxEvictedTombstones);
        if (writeBatch.Origins.Count + writeBatch.Checkpoints.Count > 0) _changed++;
        foreach (var origin in writeBatch.Origins) Write(origin);
        foreach (var (log, epoch, position) in writeBatch.Checkpoints)
            connection.Cached("INSERT OR REPLACE INTO places VALUES (?, ?, ?, ?)").Set(1, (long)log)
                .Set(2, _changed).Set(3, (long)epoch).Set(4, position).Run();
        if (writeBatch.Messages.Count > 0 && writeBatch.Epoch.Id != _lastEpoch) Begin(writeBatch.Epoch);
        (_origins, _checkpoints) = (_origins + writeBatch.Origins.Count, _checkpoints + writeBatch.Checkpoints.Count);
        _origins = Limit("origins", _origins, setup.Origins);
        _checkpoints = Limit("places", _checkpoints, MaxCheckpoints);
        Subscribers.Write(writeBatch);
    }

    private static byte[]? ReadSummary(SqliteStoreConnection connection)
    {
        using var row = connection.PrepareOnce("SELECT snapshot FROM log_summary");
        return row.Step() ? row.Bytes(0).ToArray() : null;
    }

    // The snapshot has its own table, because a large value in facts would slow down every lookup there.
    private void WriteSummary(byte[] snapshot) =>
        connection.Cached("INSERT OR REPLACE INTO log_summary VALUES (1, ?)").Set(1, snapshot).Run();

    private void Begin(in LogEpoch epoch)
    {
        connection.Cached("INSERT OR REPLACE INTO lives VALUES (?, ?)").Set(1, epoch.First)
            .Set(2, (long)epoch.Id).Run();
        _lastEpoch = epoch.Id;
        connection.Run(
            "DELETE FROM lives WHERE first <= "
            + $"(SELECT first FROM lives ORDER BY first DESC LIMIT 1 OFFSET {MaxEpochs})");
    }

    private static KeyVersionWatermarks ReadWatermarks(SqliteStoreConnection connection) => new(
        connection.Fact("key_changes"), connection.Fact("forgotten_up_to"), connection.Fact("forgotten_far"),
        connection.Fact("highest_version"));

    /// <summary>
    /// Saves the key map's high-water marks, such as its update counter and highest version, if they have increased.
    /// Lower values are ignored, so a batch without key changes may pass zeros.
    /// </summary>
    private void Write(in KeyVersionWatermarks watermarks)
    {
        _watermarks = new KeyVersionWatermarks(
            Raise("key_changes", _watermarks.Changes, watermarks.Changes),
            Raise("forgotten_up_to", _watermarks.EvictedUpTo, watermarks.EvictedUpTo),
            Raise("forgotten_far", _watermarks.FarEvictedUpTo, watermarks.FarEvictedUpTo),
            Raise("highest_version", _watermarks.Highest, watermarks.Highest));

        long Raise(string name, long was, long value)
        {
            if (value > was) connection.SetFact(name).Set(2, value).Run();
            return Math.Max(was, value);
        }
    }

    private void Write(in OriginSequenceRanges origin)
    {
        var bytes = new byte[origin.Numbers.Count * 3 * Varint.MaxLength];
        var length = 0;
        foreach (var (from, to, came) in origin.Numbers)
        {
            length += Varint.Write(bytes.AsSpan(length), from);
            length += Varint.Write(bytes.AsSpan(length), to);
            length += Varint.Write(bytes.AsSpan(length), came);
        }
        connection.Cached("INSERT OR REPLACE INTO origins VALUES (?, ?, ?)").Set(1, (long)origin.Origin)
            .Set(2, _changed).Set(3, bytes.AsSpan(0, length)).Run();
    }

    private static NumberInterval[] Intervals(ReadOnlySpan<byte> bytes)
    {
        var intervals = new List<NumberInterval>();
        for (var offset = 0; offset < bytes.Length;)
        {
            if (!Varint.TryRead(bytes, ref offset, out var from) || !Varint.TryRead(bytes, ref offset, out var to)
                || !Varint.TryRead(bytes, ref offset, out var came) || to < from
                || (intervals.Count > 0 && from <= intervals[^1].To))
                throw new StoreIOException("The sequence ranges of an origin are damaged.");
            intervals.Add(new NumberInterval(from, to, came));
        }
        return intervals.Count > 0 ? [.. intervals] : throw new StoreIOException("An origin has no sequence ranges.");
    }

    /// <summary>
    /// Trims a table to <c>max</c> rows by deleting the least recently changed, and returns the new row count.
    /// <para>
    /// The cached <c>count</c> also counts replaced rows, so the table is recounted before anything is deleted.
    /// </para>
    /// </summary>
    private long Limit(string table, long count, long max)
    {
        if (count < max + Slack) return count;
        count = connection.Run($"SELECT count(*) FROM {table}") ?? 0;
        if (count <= max) return count;
        connection.Run(
            $"DELETE FROM {table} WHERE rowid IN (SELECT rowid FROM {table} ORDER BY changed LIMIT {count - max})");
        return max;
    }
}
