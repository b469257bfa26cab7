using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace FloodActors.Overlays;

/// <summary>
/// Computes which members link to each other. The result depends only on the addresses, so all nodes agree without
/// exchanging messages.
/// <para>
/// A small flood is a full mesh. A larger flood uses several rings (<c>cycles</c>). Each ring orders all members by a
/// hash of the ring number and the address, and each member links to its two neighbours on each ring. When a member
/// joins or leaves, at most 3 links change on each ring.
/// </para>
/// <para>
/// These are the H-graphs of Law and Siu ("Distributed construction of random expander networks", INFOCOM 2003). One
/// ring connects the graph. Several rings make it an expander, which has a diameter of O(log n) and stays connected
/// when members fail.
/// </para>
/// </summary>
internal static class Overlay
{
    /// <summary>The members that one member is linked with.</summary>
    /// <param name="self">The member, whether or not it is in <paramref name="members"/>.</param>
    /// <param name="members">All addresses, in any order, each once.</param>
    /// <param name="completeUpTo">
    /// The largest number of members, including self, at which every member is linked with every other.
    /// </param>
    /// <param name="cycles">The number of rings in a larger graph.</param>
    public static HashSet<string> Neighbours(
        string self, IReadOnlyCollection<string> members, int completeUpTo, int cycles)
    {
        var others = members.Where(member => member != self).ToArray();
        if (others.Length < completeUpTo) return [.. others];
        var neighbours = new HashSet<string>();
        for (var cycle = 0; cycle < cycles; cycle++)
        {
            var position = RingPosition(cycle, self);
            // Find the nearest member above and below this one on the ring, wrapping around at the ends. A linear scan
            // is faster than sorting.
            (ulong Hash, string Address)? above = null, min = null, below = null, max = null;
            foreach (var other in others)
            {
                var at = RingPosition(cycle, other);
                if (Compare(at, position) > 0) above = Lower(above, at);
                else below = Higher(below, at);
                min = Lower(min, at);
                max = Higher(max, at);
            }
            neighbours.Add((above ?? min)!.Value.Address);
            neighbours.Add((below ?? max)!.Value.Address);
        }
        return neighbours;
    }

    /// <summary>
    /// True if this member is the one of the pair that dials first. The other member waits, so that they do not dial
    /// each other at the same time.
    /// </summary>
    public static bool DialsFirst(string self, string other) => string.CompareOrdinal(self, other) < 0;

    /// <summary>
    /// Returns a member's position on one of the hash rings that determine its neighbours. The hash function must never
    /// change, because all library versions must compute the same positions.
    /// </summary>
    internal static (ulong Hash, string Address) RingPosition(int cycle, string address)
    {
        Span<byte> bytes = stackalloc byte[512];
        if (!Encoding.UTF8.TryGetBytes(address, bytes[4..], out var length))
        {
            bytes = new byte[4 + Encoding.UTF8.GetByteCount(address)];
            length = Encoding.UTF8.GetBytes(address, bytes[4..]);
        }
        BinaryPrimitives.WriteInt32BigEndian(bytes, cycle);
        return (XxHash3.HashToUInt64(bytes[..(4 + length)]), address);
    }

    internal static int Compare((ulong Hash, string Address) a, (ulong Hash, string Address) b) =>
        a.Hash != b.Hash ? a.Hash.CompareTo(b.Hash) : string.CompareOrdinal(a.Address, b.Address);

    private static (ulong, string)? Lower((ulong, string)? best, (ulong, string) next) =>
        best is null || Compare(next, best.Value) < 0 ? next : best;

    private static (ulong, string)? Higher((ulong, string)? best, (ulong, string) next) =>
        best is null || Compare(next, best.Value) > 0 ? next : best;
}
