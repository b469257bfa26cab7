using System.Buffers.Binary;
using System.IO.Hashing;
using FloodActors.Deduplication;

namespace FloodActors.Storage;

/// <summary>
/// Summarizes every message that has entered a stored log with content ids, including those that retention has deleted.
/// The store keeps a snapshot, and a restarted node reads the messages that follow it. The snapshot has this format:
/// <code>
///   check     8 bytes: XXH3 of all that follows
///   position  8 bytes: the end of the log
///   cold end  8 bytes: see ColdEnd
///   numbers   see MessageNumberSet.WriteTo
/// </code>
/// All fields are little-endian.
/// </summary>
internal sealed class LogSummary(int maxOrigins)
{
    /// <summary>A snapshot is due after this many bytes of messages, which bounds what a restart must read.</summary>
    private const long SnapshotIntervalBytes = 2 << 20;

    /// <summary>
    /// Each range lengthens that interval by this much, so that snapshots stay a small part of all writes.
    /// </summary>
    private const long IntervalBytesPerRange = 128;

    private long _unsavedBytes;
    private long _savingBytes;
    private bool _hasSaved;

    /// <summary>False if the store had no valid snapshot, as after an upgrade.</summary>
    public bool IsFromSnapshot { get; private set; }

    public MessageNumberSet Numbers { get; } = new(maxOrigins);

    /// <summary>The position after the last message that was <see cref="MessageAge.IsCold"/> on arrival.</summary>
    public long ColdEnd { get; private set; }

    /// <summary>Loads the summary. Without a valid snapshot, as after an upgrade, this reads the whole log.</summary>
    /// <param name="stored">The loaded state.</param>
    /// <param name="maxOrigins">The limit on the origins in <see cref="Numbers"/>.</param>
    /// <param name="read">Reads a page of the stored log.</param>
    public static RecoveredState Load(RecoveredState stored, int maxOrigins, Func<LogRangeQuery, LogRangePage> read)
    {
        var summary = new LogSummary(maxOrigins);
        var from = Math.Max(summary.ReadSnapshot(stored.SummarySnapshot), stored.State.First);
        for (var before = stored.Next - stored.Recent.Count; from < before;)
        {
            try
            {
                var page = read(new LogRangeQuery(from, before));
                foreach (var message in page.Messages) summary.Add(message);
                from = page.Next > from ? page.Next : before;
            }
            catch (StoreIOException e)
            {
                // Damaged messages must not prevent the start.
                stored = stored with { CountFailure = e.Message };
                from += MessageGroupWriter.MaxCount;
            }
        }
        foreach (var message in stored.Recent.Where(message => message.Position >= from)) summary.Add(message);
        return stored with { Summary = summary, SummarySnapshot = null };
    }

    public void Add(FloodMessage message)
    {
        if (message.Number > 0) Numbers.Add(message.Author.Incarnation, message.Number, message.Number);
        if (message.AgeOnArrival.IsCold) ColdEnd = message.Position + 1;
        _unsavedBytes += message.AccountedSize;
    }

    /// <summary>
    /// Returns a snapshot for a write that ends at a position, or null if none is due. The first and the last write of
    /// a run always have one.
    /// </summary>
    public byte[]? TakeSnapshot(long position, bool isFinal = false)
    {
        var intervalBytes = SnapshotIntervalBytes + (Numbers.RangeCount * IntervalBytesPerRange);
        if (_hasSaved && !isFinal && _unsavedBytes < intervalBytes) return null;
        _savingBytes = _unsavedBytes;
        using var stream = new MemoryStream { Position = sizeof(ulong) };
        using var writer = new BinaryWriter(stream);
        writer.Write(position);
        writer.Write(ColdEnd);
        Numbers.WriteTo(writer);
        var snapshot = stream.ToArray();
        BinaryPrimitives.WriteUInt64LittleEndian(snapshot, ChecksumOf(snapshot));
        return snapshot;
    }

    public void OnSnapshotSaved() => (_unsavedBytes, _hasSaved) = (_unsavedBytes - _savingBytes, true);

    private static ulong ChecksumOf(byte[] snapshot) => XxHash3.HashToUInt64(snapshot.AsSpan(sizeof(ulong)));

    /// <summary>Returns the position up to which the snapshot covers the log.</summary>
    private long ReadSnapshot(byte[]? snapshot)
    {
        if (snapshot is not { Length: > sizeof(ulong) }) return 0;
        using var reader = new BinaryReader(new MemoryStream(snapshot));
        if (reader.ReadUInt64() != ChecksumOf(snapshot)) return 0;
        var position = reader.ReadInt64();
        ColdEnd = reader.ReadInt64();
        Numbers.ReadFrom(reader);
        IsFromSnapshot = true;
        return position;
    }
}
