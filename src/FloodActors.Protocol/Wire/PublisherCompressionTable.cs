using System.Runtime.InteropServices;

namespace FloodActors.Wire;

/// <summary>
/// Compresses the publisher identities (origins) of the messages in one direction of a link, by replacing each origin
/// with an index into this table.
/// <para>
/// The table also holds each origin's last sequence number, so that only a delta is sent. An origin then takes one or
/// two bytes, and a sequence id two or three.
/// </para>
/// <para>
/// Both ends build the same table, because the stream is ordered. Both clear it when a new origin would exceed the
/// count or size limit.
/// </para>
/// </summary>
internal sealed class PublisherCompressionTable(bool isWriter)
{
    /// <summary>The maximum number of publishing nodes (origins) in the table.</summary>
    internal const int MaxOrigins = 4096;

    /// <summary>The maximum memory, in bytes, for the names of the publishing nodes in the table.</summary>
    internal const int MaxBytes = 128 << 10;

    private readonly Dictionary<Origin, int>? _index = isWriter ? new(SaltedOriginComparer.Instance) : null;
    private readonly List<(Origin Origin, ulong Last)> _origins = [];
    private Origin? _latest;
    private int _latestIndex;
    private int _bytes;

    public int Count => _origins.Count;

    /// <summary>
    /// Looks up a publishing node's index in the table. Only the sending end of a link may call this.
    /// </summary>
    public bool TryFind(Origin origin, out int index)
    {
        // Check the most recent origin by reference first, because consecutive messages usually share one origin
        // object.
        index = _latestIndex;
        if (ReferenceEquals(origin, _latest)) return true;
        if (!_index!.TryGetValue(origin, out index)) return false;
        (_latest, _latestIndex) = (origin, index);
        return true;
    }

    public Origin this[int index] => _origins[index].Origin;

    public int Add(Origin origin)
    {
        if (_origins.Count == MaxOrigins || _bytes + origin.AccountedSize > MaxBytes)
        {
            _index?.Clear();
            _origins.Clear();
            (_latest, _bytes) = (null, 0);
        }
        _bytes += origin.AccountedSize;
        if (_index is not null) _index[origin] = _origins.Count;
        _origins.Add((origin, 0));
        return _origins.Count - 1;
    }

    /// <summary>
    /// Stores <paramref name="number"/> and returns its delta from the publishing node's last sequence number. Only the
    /// sending end of a link calls this.
    /// </summary>
    public long Advance(int index, ulong number)
    {
        ref var entry = ref CollectionsMarshal.AsSpan(_origins)[index];
        var difference = unchecked((long)(number - entry.Last));
        entry.Last = number;
        return difference;
    }

    /// <summary>
    /// Adds a received delta to the publishing node's last sequence number, and returns the resulting message id. Only
    /// the receiving end of a link calls this.
    /// </summary>
    public MessageId Resolve(int index, long difference)
    {
        ref var entry = ref CollectionsMarshal.AsSpan(_origins)[index];
        entry.Last = unchecked(entry.Last + (ulong)difference);
        return new MessageId(entry.Origin.Incarnation, entry.Last);
    }

    /// <summary>
    /// Hashes a publisher identity with a per-process salt. A hostile node could otherwise forge thousands of
    /// identities with colliding hashes.
    /// </summary>
    internal static int Hash(Origin origin) => HashCode.Combine(
        (uint)origin.Incarnation, (uint)(origin.Incarnation >> 32),
        origin.Name.GetHashCode(StringComparison.Ordinal), origin.Stream.GetHashCode(StringComparison.Ordinal));

    private sealed class SaltedOriginComparer : IEqualityComparer<Origin>
    {
        public static SaltedOriginComparer Instance { get; } = new();

        public bool Equals(Origin? x, Origin? y) => ReferenceEquals(x, y) || (x is not null && x.Equals(y));

        public int GetHashCode(Origin origin) => Hash(origin);
    }
}
