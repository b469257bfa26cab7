namespace FloodActors.Deduplication;

/// <summary>
/// A set of messages, kept as ranges of each origin's message numbers. An origin normally needs one range, however many
/// messages it has published.
/// </summary>
/// <remarks>
/// Topic rules can leave a gap after every stored message. Beyond <see cref="MaxGaps"/>, the set therefore closes old,
/// narrow gaps, whose numbers then count as members. Recent and wide gaps stay open, because a peer may still fill
/// them.
/// </remarks>
/// <param name="maxOrigins">Beyond this many origins, the least recently active quarter is removed.</param>
internal sealed class MessageNumberSet(int maxOrigins)
{
    internal const int MaxGaps = 65_536;

    private readonly Dictionary<ulong, OriginRanges> _origins = [];
    private OriginRanges? _latest;
    private long _changes;

    public int RangeCount { get; private set; }

    public bool Contains(ulong origin, long number) =>
        _origins.TryGetValue(origin, out var known) && known.IndexAbove(number) is > 0 and var above
        && number <= known.Ranges[above - 1].Last;

    /// <summary>Adds an inclusive range of numbers.</summary>
    public void Add(ulong origin, long first, long last)
    {
        if (_latest?.Origin != origin) _latest = _origins.GetValueOrDefault(origin) ?? AddOrigin(origin);
        _latest.Change = ++_changes;
        var ranges = _latest.Ranges;
        var end = _latest.IndexAbove(last + 1);
        var start = end;
        for (; start > 0 && ranges[start - 1].Last + 1 >= first; start--)
            (first, last) = (Math.Min(first, ranges[start - 1].First), Math.Max(last, ranges[start - 1].Last));
        ranges.RemoveRange(start, end - start);
        ranges.Insert(start, (first, last));
        RangeCount += 1 - (end - start);
        if (RangeCount - _origins.Count > MaxGaps) CloseGaps();
    }

    /// <summary>
    /// Writes the origins, least recently active first. Each has its incarnation (8 bytes, little-endian), the count of
    /// its ranges, and the first and last number of each range as differences to the preceding number (all varints).
    /// </summary>
    public void WriteTo(BinaryWriter writer)
    {
        foreach (var origin in _origins.Values.OrderBy(origin => origin.Change))
        {
            writer.Write(origin.Origin);
            writer.Write7BitEncodedInt(origin.Ranges.Count);
            var previous = 0L;
            foreach (var (first, last) in origin.Ranges)
            {
                writer.Write7BitEncodedInt64(first - previous);
                writer.Write7BitEncodedInt64(last - first);
                previous = last;
            }
        }
    }

    /// <summary>Adds the output of <see cref="WriteTo"/>, up to the end of the stream.</summary>
    public void ReadFrom(BinaryReader reader)
    {
        while (reader.BaseStream.Position < reader.BaseStream.Length)
        {
            var (origin, last) = (reader.ReadUInt64(), 0L);
            for (var count = reader.Read7BitEncodedInt(); count > 0; count--)
            {
                var first = last + reader.Read7BitEncodedInt64();
                last = first + reader.Read7BitEncodedInt64();
                Add(origin, first, last);
            }
        }
    }

    private OriginRanges AddOrigin(ulong origin)
    {
        if (_origins.Count >= maxOrigins)
        {
            foreach (var idle in _origins.Values.OrderBy(each => each.Change).Take((maxOrigins + 3) / 4).ToList())
            {
                _origins.Remove(idle.Origin);
                RangeCount -= idle.Ranges.Count;
            }
        }
        return _origins[origin] = new OriginRanges(origin);
    }

    /// <summary>
    /// Takes the older half of each origin's gaps, and closes those that are not wider than their median.
    /// </summary>
    private void CloseGaps()
    {
        var widths = _origins.Values
            .SelectMany(origin => Enumerable.Range(1, origin.Ranges.Count / 2).Select(origin.GapBefore))
            .Order().ToList();
        foreach (var origin in _origins.Values)
        {
            List<(long First, long Last)> kept = [origin.Ranges[0]];
            for (var i = 1; i < origin.Ranges.Count; i++)
            {
                var closes = i <= origin.Ranges.Count / 2 && origin.GapBefore(i) <= widths[widths.Count / 2];
                if (closes) kept[^1] = (kept[^1].First, origin.Ranges[i].Last);
                else kept.Add(origin.Ranges[i]);
            }
            RangeCount -= origin.Ranges.Count - kept.Count;
            origin.Ranges = kept;
        }
    }

    private sealed class OriginRanges(ulong origin)
    {
        public ulong Origin => origin;

        /// <summary>The ranges in ascending order. No two are adjacent.</summary>
        public List<(long First, long Last)> Ranges { get; set; } = new(capacity: 1);

        /// <summary>The value of the set's change counter when a number was last added.</summary>
        public long Change { get; set; }

        public long GapBefore(int index) => Ranges[index].First - Ranges[index - 1].Last;

        /// <summary>Returns the index of the first range that begins above the number.</summary>
        public int IndexAbove(long number) => Ranges is [.., var top] && top.First <= number
            ? Ranges.Count : ~Ranges.BinarySearch((number, long.MaxValue));
    }
}
