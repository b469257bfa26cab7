using System.Runtime.InteropServices;

namespace FloodActors;

/// <summary>
/// A set of message ids, stored as sorted ranges of sequence numbers for each producer (origin). A consumer
/// group uses it to record its finished messages. Sets merge by union, so merging a stale copy never loses progress.
/// </summary>
/// <remarks>
/// Nodes exchange and store the encoding, so it must not change. It consists of unsigned LEB128 numbers and starts with
/// the number of origins. Each origin has its id, its generation and its number of ranges. Each range has its distance
/// from the end of the previous range, and its length minus one.
/// </remarks>
internal sealed class MessageIdRangeSet
{
    /// <summary>
    /// The maximum number of producers (origins) in an encoded set. Every restart of a producer counts as a new one, so
    /// the least recently used are left out.
    /// </summary>
    public const int MaxOrigins = 4_096;

    /// <summary>
    /// The maximum number of ranges in an encoded set. Leaving ranges out never loses a message, and repeats none whose
    /// completion record is still in the log.
    /// </summary>
    public const int MaxRanges = 40_000;

    /// <summary>
    /// The maximum number of content ids in an encoded set. Each is stored like an origin with one number, but they
    /// have their own limit so that they cannot displace a producer.
    /// </summary>
    public const int MaxContentIds = 1_024;

    private Dictionary<ulong, ProducerSequenceRanges> _origins = [];
    private long _generation; // a Lamport clock that orders origins by their last use

    public int RangeCount => _origins.Values.Sum(origin => origin.Ranges.Count);

    public int ContentIdCount => _origins.Values.Count(origin => origin.IsContentId);

    public bool HasOrigin(ulong origin) => _origins.ContainsKey(origin);

    public bool Contains(MessageId id)
    {
        if (!_origins.TryGetValue(id.High, out var origin)) return false;
        var index = origin.FirstEndingAtOrAfter(id.Low);
        return index < origin.Ranges.Count && origin.Ranges[index].First <= id.Low;
    }

    /// <summary>Whether the set has a message's id or its sequence id, whose number is 0 if it is unknown.</summary>
    public bool Contains(MessageId id, MessageId sequenceId) =>
        Contains(id) || (sequenceId != id && sequenceId.Low != 0 && Contains(sequenceId));

    /// <summary>Adds a message id. Returns true if the id was not already in the set.</summary>
    public bool Add(MessageId id) => Add(id.High, id.Low, id.Low);

    /// <summary>Adds an inclusive range. Returns whether any of its ids is new.</summary>
    public bool Add(ulong origin, ulong first, ulong last)
    {
        var entry =
            CollectionsMarshal.GetValueRefOrAddDefault(_origins, origin, out _) ??= new ProducerSequenceRanges();
        if (!entry.Add(first, last)) return false;
        entry.Generation = _generation;
        return true;
    }

    /// <summary>Adds all ids of another set. Returns whether any is new.</summary>
    public bool UnionWith(MessageIdRangeSet other)
    {
        var hasGrown = false;
        foreach (var (id, theirs) in other._origins)
        {
            var ours = CollectionsMarshal.GetValueRefOrAddDefault(_origins, id, out _) ??= new ProducerSequenceRanges();
            hasGrown |= ours.UnionWith(theirs.Ranges);
            ours.Generation = Math.Max(ours.Generation, theirs.Generation);
            _generation = Math.Max(_generation, theirs.Generation);
        }
        return hasGrown;
    }

    /// <summary>
    /// Encodes the set, up to <see cref="MaxOrigins"/>, <see cref="MaxContentIds"/> and <see cref="MaxRanges"/>.
    /// </summary>
    public byte[] Encode()
    {
        _generation++;
        var origins = MostRecent(limitFactor: 1);
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        var share = RangesPerOrigin(origins.Select(one => one.Value));
        writer.Write7BitEncodedInt64(origins.Count);
        foreach (var (id, origin) in origins)
        {
            var ranges = origin.MostUseful(share);
            writer.Write7BitEncodedInt64((long)id);
            writer.Write7BitEncodedInt64(origin.Generation);
            writer.Write7BitEncodedInt64(ranges.Count);
            var end = 0UL;
            foreach (var (first, last) in ranges)
            {
                writer.Write7BitEncodedInt64((long)(first - end));
                writer.Write7BitEncodedInt64((long)(last - first));
                end = last;
            }
        }
        return bytes.ToArray();
    }

    /// <summary>Forgets what <see cref="Encode"/> leaves out, once the set has four times its limits.</summary>
    public void Trim()
    {
        if (_origins.Count > 4 * (MaxOrigins + MaxContentIds)) _origins = new(MostRecent(limitFactor: 4));
        if (RangeCount <= 4 * MaxRanges) return;
        var share = RangesPerOrigin(_origins.Values);
        foreach (var origin in _origins.Values) origin.Ranges = origin.MostUseful(share);
    }

    /// <exception cref="InvalidDataException">The bytes are not an encoded set.</exception>
    public static MessageIdRangeSet Decode(byte[] bytes)
    {
        var set = new MessageIdRangeSet();
        using var reader = new BinaryReader(new MemoryStream(bytes));
        try
        {
            for (var origins = Next(); origins > 0; origins--)
            {
                var (id, generation, end) = (Next(), checked((long)Next()), 0UL);
                if (generation > long.MaxValue / 2) throw new OverflowException();
                var origin = set._origins[id] = new ProducerSequenceRanges { Generation = generation };
                for (var ranges = Next(); ranges > 0; ranges--)
                {
                    var first = checked(end + Next());
                    origin.Add(first, end = checked(first + Next()));
                }
            }
        }
        catch (Exception e) when (e is EndOfStreamException or FormatException or OverflowException)
        {
            throw new InvalidDataException("the set of finished messages is malformed", e);
        }
        return set;

        ulong Next() => (ulong)reader.Read7BitEncodedInt64();
    }

    private List<KeyValuePair<ulong, ProducerSequenceRanges>> MostRecent(int limitFactor) =>
    [
        .. _origins.OrderByDescending(one => one.Value.Generation).ThenBy(one => one.Key)
            .GroupBy(one => one.Value.IsContentId)
            .SelectMany(kind => kind.Take(limitFactor * (kind.Key ? MaxContentIds : MaxOrigins))),
    ];

    /// <summary>
    /// Divides <see cref="MaxRanges"/> by max-min fairness, so that an origin with many gaps takes no ranges from one
    /// with few. Returns the most ranges that one origin may keep.
    /// </summary>
    private static int RangesPerOrigin(IEnumerable<ProducerSequenceRanges> origins)
    {
        var (counts, spare) = (origins.Select(origin => origin.Ranges.Count).Order().ToList(), MaxRanges);
        for (var i = 0; i < counts.Count; spare -= counts[i++])
            if (counts[i] > spare / (counts.Count - i)) return Math.Max(1, spare / (counts.Count - i));
        return MaxRanges;
    }

    private sealed class ProducerSequenceRanges
    {
        /// <summary>Inclusive ranges in ascending order that neither overlap nor touch.</summary>
        public List<(ulong First, ulong Last)> Ranges { get; set; } = [];

        public long Generation { get; set; }

        /// <summary>Whether the one number is too high for a counter. A wrong guess picks the other limit.</summary>
        public bool IsContentId => Ranges is [{ First: > 1UL << 48 }];

        /// <summary>
        /// Returns at most <paramref name="limit"/> ranges in ascending order. Half are the newest, which retention on
        /// other nodes has yet to pass. The others are the longest.
        /// </summary>
        public List<(ulong First, ulong Last)> MostUseful(int limit)
        {
            if (Ranges.Count <= limit) return Ranges;
            var newest = limit / 2;
            return
            [
                .. Ranges.SkipLast(newest).OrderByDescending(range => (range.Last - range.First, range.First))
                    .Take(limit - newest).Order(),
                .. Ranges.TakeLast(newest),
            ];
        }

        public int FirstEndingAtOrAfter(ulong number)
        {
            var (low, high) = (0, Ranges.Count);
            while (low < high)
            {
                var middle = (low + high) >>> 1;
                if (Ranges[middle].Last < number) low = middle + 1;
                else high = middle;
            }
            return low;
        }

        public bool Add(ulong first, ulong last)
        {
            var start = FirstEndingAtOrAfter(first == 0 ? 0 : first - 1);
            if (start < Ranges.Count && Ranges[start].First <= first && last <= Ranges[start].Last) return false;
            var end = start;
            while (end < Ranges.Count && Touches(last, Ranges[end].First)) end++;
            if (end == start)
            {
                Ranges.Insert(start, (first, last));
                return true;
            }
            Ranges[start] = (Math.Min(first, Ranges[start].First), Math.Max(last, Ranges[end - 1].Last));
            Ranges.RemoveRange(start + 1, end - start - 1);
            return true;
        }

        public bool UnionWith(List<(ulong First, ulong Last)> other)
        {
            var merged = new List<(ulong First, ulong Last)>(Ranges.Count);
            for (int i = 0, j = 0; i < Ranges.Count || j < other.Count;)
            {
                var next = j == other.Count || (i < Ranges.Count && Ranges[i].First <= other[j].First)
                    ? Ranges[i++] : other[j++];
                if (merged.Count == 0 || !Touches(merged[^1].Last, next.First)) merged.Add(next);
                else merged[^1] = (merged[^1].First, Math.Max(merged[^1].Last, next.Last));
            }
            if (CollectionsMarshal.AsSpan(merged).SequenceEqual(CollectionsMarshal.AsSpan(Ranges))) return false;
            Ranges = merged;
            return true;
        }

        private static bool Touches(ulong last, ulong nextFirst) => nextFirst <= last || nextFirst - 1 == last;
    }
}
