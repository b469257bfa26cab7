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
///   recent    8 bytes and a zero byte: see RecentFrom
///   warm      8 bytes and a zero byte: how many messages before the cold end are not cold
///   numbers   see MessageNumberSet.WriteTo
/// </code>
/// All fields are little-endian. The two with a zero byte are optional, and missing from the snapshots of earlier
/// builds. The zero byte gives each the form of an origin that has no numbers.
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
    private long _warmCount;
    private bool _isSnapshotDue = true;
    private bool _isSaving;

    /// <summary>False if the store had no valid snapshot, as after an upgrade.</summary>
    public bool IsFromSnapshot { get; private set; }

    public MessageNumberSet Numbers { get; } = new(maxOrigins);

    /// <summary>The position after the last message that was <see cref="MessageAge.IsCold"/> on arrival.</summary>
    public long ColdEnd { get; private set; }

    /// <summary>
    /// The position from which messages have proved recent despite their cold marks. It is <see cref="long.MaxValue"/>
    /// from the arrival of a cold message until a copy is complete.
    /// </summary>
    public long RecentFrom { get; private set; }

    /// <summary>Loads the summary. Without a valid snapshot, as after an upgrade, this reads the whole log.</summary>
    /// <param name="stored">The loaded state.</param>
    /// <param name="maxOrigins">The limit on the origins in <see cref="Numbers"/>.</param>
    /// <param name="read">Reads a page of the stored log.</param>
    public static RecoveredState Load(RecoveredState stored, int maxOrigins, Func<LogRangeQuery, LogRangePage> read)
    {
        var summary = new LogSummary(maxOrigins);
        var from = Math.Max(summary.ReadSnapshot(stored.SummarySnapshot), stored.State.Oldest);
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
        _unsavedBytes += message.AccountedSize;
        if (!message.AgeOnArrival.IsCold) return;
        _warmCount += Math.Max(0, message.Position - ColdEnd);
        (ColdEnd, RecentFrom) = (message.Position + 1, long.MaxValue);
    }

    /// <summary>
    /// Finds the cold messages that are among the newest <c>depth</c>. A message that is not cold counts as newer than
    /// all of them, even if it arrived first.
    /// </summary>
    public void OnCopyComplete(long logEnd, long depth) =>
        (RecentFrom, _isSnapshotDue) = (logEnd - depth + _warmCount, true);

    /// <summary>
    /// Returns a snapshot for a write that ends at a position, or null if none is due. The first and the last write of
    /// a run always have one.
    /// </summary>
    public byte[]? TakeSnapshot(long position, bool isFinal = false)
    {
        var intervalBytes = SnapshotIntervalBytes + (Numbers.RangeCount * IntervalBytesPerRange);
        if (!_isSnapshotDue && !_isSaving && !isFinal && _unsavedBytes < intervalBytes) return null;
        (_savingBytes, _isSnapshotDue, _isSaving) = (_unsavedBytes, false, true);
        using var stream = new MemoryStream { Position = sizeof(ulong) };
        using var writer = new BinaryWriter(stream);
        writer.Write(position);
        writer.Write(ColdEnd);
        WriteOptional(writer, RecentFrom);
        WriteOptional(writer, _warmCount);
        Numbers.WriteTo(writer);
        var snapshot = stream.ToArray();
        BinaryPrimitives.WriteUInt64LittleEndian(snapshot, ChecksumOf(snapshot));
        return snapshot;
    }

    public void OnSnapshotSaved() => (_unsavedBytes, _isSaving) = (_unsavedBytes - _savingBytes, false);

    private static void WriteOptional(BinaryWriter writer, long value)
    {
        writer.Write(value);
        writer.Write((byte)0);
    }

    /// <summary>Returns the next optional field, or 0 if the snapshot lacks it.</summary>
    private static long ReadOptional(BinaryReader reader, byte[] snapshot)
    {
        var marker = reader.BaseStream.Position + sizeof(long);
        if (marker >= snapshot.Length || snapshot[marker] != 0) return 0;
        var value = reader.ReadInt64();
        reader.ReadByte();
        return value;
    }

    private static ulong ChecksumOf(byte[] snapshot) => XxHash3.HashToUInt64(snapshot.AsSpan(sizeof(ulong)));

    /// <summary>Returns the position up to which the snapshot covers the log.</summary>
    private long ReadSnapshot(byte[]? snapshot)
    {
        if (snapshot is not { Length: > sizeof(ulong) }) return 0;
        using var reader = new BinaryReader(new MemoryStream(snapshot));
        if (reader.ReadUInt64() != ChecksumOf(snapshot)) return 0;
        var position = reader.ReadInt64();
        ColdEnd = reader.ReadInt64();
        RecentFrom = ReadOptional(reader, snapshot);
        _warmCount = ReadOptional(reader, snapshot);
        Numbers.ReadFrom(reader);
        IsFromSnapshot = true;
        return position;
    }
}
