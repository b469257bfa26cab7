using System.Buffers.Binary;
using System.IO.Hashing;
using System.Text;

namespace FloodActors.Groups.Records;

/// <summary>
/// The types that a group member's handlers receive. Each type is the XxHash32 of its abbreviated name, which keeps the
/// checkpoint of a large family small, and also matches a message that has only that name. The set is empty if the
/// handler's type has no family.
/// </summary>
internal sealed class TypeSet
{
    private readonly HashSet<uint> _hashes;

    private TypeSet(IEnumerable<uint> hashes) => _hashes = [.. hashes];

    public static TypeSet Empty { get; } = new([]);

    public int Count => _hashes.Count;

    public static TypeSet Of(params IEnumerable<string> names) => new(names.Select(HashOf));

    /// <exception cref="InvalidDataException">The bytes are not a list of hashes.</exception>
    public static TypeSet Decode(byte[]? bytes)
    {
        GroupMessageCodec.Require(bytes is null || bytes.Length % sizeof(uint) == 0, "the list of types is truncated");
        return new(bytes?.Chunk(sizeof(uint)).Select(hash => BinaryPrimitives.ReadUInt32BigEndian(hash)) ?? []);
    }

    /// <summary>Returns the hashes in big-endian order, or null for the empty set.</summary>
    public byte[]? Encode()
    {
        if (Count == 0) return null;
        var bytes = new byte[Count * sizeof(uint)];
        foreach (var (index, hash) in _hashes.Order().Index())
            BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(index * sizeof(uint)), hash);
        return bytes;
    }

    public bool Contains(string name) => _hashes.Contains(HashOf(name));

    /// <summary>True if the other set is not empty, and all its types are in this set.</summary>
    public bool Covers(TypeSet other) => other.Count > 0 && _hashes.IsSupersetOf(other._hashes);

    /// <summary>True if this set has all types of a non-empty set, and further ones.</summary>
    public bool Extends(TypeSet other) => Count > other.Count && Covers(other);

    public bool Overlaps(TypeSet other) => _hashes.Overlaps(other._hashes);

    private static uint HashOf(string name) =>
        XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(MessageTypeName.Abbreviate(name)));
}
