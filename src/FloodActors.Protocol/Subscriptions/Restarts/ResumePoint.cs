namespace FloodActors.Subscriptions;

/// <summary>Where a non-durable subscriber continues in the node's next run.</summary>
/// <param name="Position">The first unhandled message, or <see cref="NoBacklog"/>.</param>
/// <param name="KeyChange">The number of the last handled key change.</param>
internal sealed record ResumePoint(long Position, long KeyChange)
{
    public const long NoBacklog = long.MaxValue;

    public ResumePoint Min(ResumePoint? other) =>
        other is null ? this : new(Math.Min(Position, other.Position), Math.Min(KeyChange, other.KeyChange));

    /// <summary>Encodes the end of the log, followed by each topic's name and point.</summary>
    public static byte[] Encode(IEnumerable<(string Topic, ResumePoint Point)> points, long logEnd)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(logEnd);
        foreach (var (topic, point) in points)
        {
            writer.Write(topic);
            writer.Write(point.Position);
            writer.Write(point.KeyChange);
        }
        return bytes.ToArray();
    }

    /// <summary>
    /// Decodes the points by topic, or returns null if they are damaged. The points are obsolete if the log has grown,
    /// because a later run, which was killed or used an earlier release, has then failed to replace them.
    /// </summary>
    public static Dictionary<string, ResumePoint>? Decode(byte[] bytes, long logEnd)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        Dictionary<string, ResumePoint> points = [];
        try
        {
            if (reader.ReadInt64() < logEnd) return points;
            while (reader.BaseStream.Position < bytes.Length)
                points[reader.ReadString()] = new ResumePoint(Math.Max(0, reader.ReadInt64()), reader.ReadInt64());
            return points;
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            return null;
        }
    }
}
