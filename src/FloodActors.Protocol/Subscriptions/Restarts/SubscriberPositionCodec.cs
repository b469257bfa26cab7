using System.Buffers.Text;
using System.IO.Compression;
using FloodActors.Wire;

namespace FloodActors.Subscriptions;

/// <summary>
/// Encodes the subscriber positions of one run, for its store or its peers. Names and origins repeat, so Deflate lets
/// thousands of positions fit in one control record. The content is in <see cref="BinaryWriter"/>'s encoding:
/// <code>
///   time       8 bytes: UTC ticks; 0 in a store
///   count      4 bytes
///   positions  for each: subject, identity (strings), position, key change (8 bytes each), absent count (4 bytes),
///              loss, absent runs (1 byte each), vector length (4 bytes), then origin and number (8 bytes each)
/// </code>
/// </summary>
internal static class SubscriberPositionCodec
{
    /// <summary>The limit on the positions that a node accepts from a peer.</summary>
    private const int MaxCountOnPeers = 1 << 16;

    /// <summary>A stored resume point with this name, which no topic has, stands for an unreported loss.</summary>
    private const string LossMarker = "";

    /// <summary>
    /// The name of the stored entry with this point holds the encoded positions. Earlier releases take the entry for an
    /// idle topic, and resume from the other entries, which have the earliest point of each topic.
    /// </summary>
    private static readonly ResumePoint s_positionsMarker = new(ResumePoint.NoBacklog, long.MaxValue);

    /// <summary>
    /// Encodes one resume point for each topic, which is the store format that earlier releases read. An extra entry
    /// holds the full positions as Base64 in its name.
    /// </summary>
    public static byte[] EncodeForStore(List<SubscriberPosition> positions, bool hasLoss, long logEnd)
    {
        var points = positions.Where(position => position.Subject.Length > 0)
            .GroupBy(position => position.Subject, position => position.Point)
            .Select(topic => (topic.Key, topic.Aggregate((earliest, point) => earliest.Min(point))))
            .Append((Convert.ToBase64String(Encode(positions, 0)), s_positionsMarker));
        if (hasLoss) points = points.Append((LossMarker, new ResumePoint(0, 0)));
        return ResumePoint.Encode(points, logEnd);
    }

    /// <summary>Decodes what any release has stored. The positions are null if they are damaged.</summary>
    public static (IEnumerable<SubscriberPosition>? Positions, bool HasLoss) DecodeStored(byte[]? bytes, long logEnd)
    {
        if ((bytes is null ? [] : ResumePoint.Decode(bytes, logEnd)) is not { } points) return (null, false);
        var hasLoss = points.Remove(LossMarker);
        var positions = points.FirstOrDefault(entry => entry.Value == s_positionsMarker).Key switch
        {
            null => points.Where(entry => entry.Key.Length <= TopicCodecAndKey.MaxTopic)
                .Select(entry => new SubscriberPosition(entry.Key, SubscriberIdentity.Unknown, entry.Value)),
            var text => Base64.IsValid(text) ? Decode(Convert.FromBase64String(text), int.MaxValue)?.Positions : null,
        };
        return (positions, hasLoss);
    }

    /// <summary>Encodes as many of the first positions as fit in one control record, and returns their count.</summary>
    public static (byte[]? Bytes, int Count) EncodeForPeers(List<SubscriberPosition> positions, long wallTicks)
    {
        (byte[]? Bytes, int Count) fitting = (null, 0);
        var tooMany = Math.Min(positions.Count, MaxCountOnPeers) + 1;
        // Try all positions and then bisect, because the compressed size cannot be predicted.
        for (var count = tooMany - 1; count > fitting.Count; count = (fitting.Count + tooMany) / 2)
        {
            var bytes = Encode(positions[..count], wallTicks);
            if (bytes.Length <= RecordReader.MaxControl) fitting = (bytes, count);
            else tooMany = count;
        }
        return fitting;
    }

    public static byte[] Encode(IReadOnlyCollection<SubscriberPosition> positions, long wallTicks)
    {
        using var bytes = new MemoryStream();
        using (var writer = new BinaryWriter(new BufferedStream(new ZLibStream(bytes, CompressionLevel.Optimal))))
        {
            writer.Write(wallTicks);
            writer.Write(positions.Count);
            foreach (var position in positions)
            {
                writer.Write(position.Subject);
                writer.Write(position.Identity);
                writer.Write(position.Point.Position);
                writer.Write(position.Point.KeyChange);
                writer.Write(position.AbsentCount);
                writer.Write(position.HasLoss);
                writer.Write(position.AbsentRuns);
                writer.Write(position.Handled.Count);
                foreach (var (origin, number) in position.Handled)
                {
                    writer.Write(origin);
                    writer.Write(number);
                }
            }
        }
        return bytes.ToArray();
    }

    /// <summary>Decodes the positions, or returns null if they are damaged or more than <c>maxCount</c>.</summary>
    public static (List<SubscriberPosition> Positions, long WallTicks)? Decode(
        byte[] bytes, int maxCount = MaxCountOnPeers)
    {
        using var reader = new BinaryReader(new ZLibStream(new MemoryStream(bytes), CompressionMode.Decompress));
        try
        {
            var (wallTicks, count) = (reader.ReadInt64(), reader.ReadUInt32());
            if (count > maxCount) return null;
            List<SubscriberPosition> positions = [];
            while (positions.Count < count)
            {
                var (subject, identity) = (reader.ReadString(), reader.ReadString());
                if (subject.Length > TopicCodecAndKey.MaxTopic) return null;
                var point = new ResumePoint(Math.Max(0, reader.ReadInt64()), reader.ReadInt64());
                positions.Add(new SubscriberPosition(subject, identity, point)
                {
                    AbsentCount = reader.ReadInt32(), HasLoss = reader.ReadBoolean(), AbsentRuns = reader.ReadByte(),
                });
                for (var origins = reader.ReadInt32(); origins > 0; origins--)
                    positions[^1].Handled[reader.ReadUInt64()] = reader.ReadInt64();
            }
            // Reading to the end verifies the checksum.
            return reader.BaseStream.ReadByte() < 0 ? (positions, wallTicks) : null;
        }
        catch (Exception e) when (e is IOException or FormatException or InvalidDataException)
        {
            return null;
        }
    }
}
