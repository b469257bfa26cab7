using System.Collections.Concurrent;
using System.IO.Hashing;
using System.Text;

namespace FloodActors;

/// <summary>
/// The type of a message's value, as its writer names it. A <see cref="MessageHeader"/> field records it:
/// <code>
///   flags  1 byte: 1 listed, 2 the library has added the first member of the JSON, 4 abbreviated
///   names  UTF-8, separated by zero bytes: the class name, and then each discriminator;
///          if abbreviated, 5 bytes of the XxHash3 of the upper-case <see cref="Name"/> instead
/// </code>
/// </summary>
/// <param name="ClassName">The name of the value's class.</param>
/// <param name="Discriminators">Those of the class and of its base types, the most specific first.</param>
/// <param name="IsListed">True if the first discriminator is that of the class itself.</param>
/// <param name="HasAddedDiscriminator">True if the library, and not the codec, wrote the first JSON member.</param>
internal sealed record MessageTypeName(
    string ClassName, string[] Discriminators, bool IsListed, bool HasAddedDiscriminator = false)
{
    /// <summary>The length of an abbreviated field, in bytes. Only a longer field may be abbreviated.</summary>
    public const int AbbreviatedLength = 1 + HashLength;

    private const byte ListedFlag = 1;
    private const byte AddedFlag = 2;
    private const byte AbbreviatedFlag = 4;
    private const int HashLength = 5;

    /// <summary>Longer names are abbreviated, so that they leave room for a trace state.</summary>
    private const int MaxFieldLength = 160;

    /// <summary>Peers choose the names, so only this many are cached.</summary>
    private const int MaxCached = 1024;

    private static readonly ConcurrentDictionary<byte[], MessageTypeName?> Parsed = new(Utf8NameComparer.Comparer);
    private static int s_cachedCount;

    /// <summary>The discriminator of a listed class, and otherwise the class name.</summary>
    public string Name => IsListed ? Discriminators[0] : ClassName;

    /// <summary>Returns the value of the header field.</summary>
    public byte[] Encode()
    {
        byte[] field = [Flags(), .. Encoding.UTF8.GetBytes(string.Join('\0', [ClassName, .. Discriminators]))];
        return field.Length <= MaxFieldLength ? field : EncodeAbbreviated();
    }

    /// <summary>Returns a short value for the header field, which identifies the type but not its base types.</summary>
    public byte[] EncodeAbbreviated() => [(byte)(Flags() | AbbreviatedFlag), .. HashOf(Name)];

    /// <summary>Returns the <see cref="Name"/> that a reader finds in an abbreviated field. Idempotent.</summary>
    public static string Abbreviate(string name) =>
        name is ['#', ..] && name.Length == 1 + (2 * HashLength) ? name : NameOf(HashOf(name));

    /// <summary>Decodes a header field. Returns null if it is empty or malformed. Safe for untrusted input.</summary>
    public static MessageTypeName? Parse(ReadOnlySpan<byte> field)
    {
        if (field.IsEmpty) return null;
        if (Parsed.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(field, out var type)) return type;
        type = Decode(field[0], field[1..]);
        if (s_cachedCount < MaxCached && Parsed.TryAdd(field.ToArray(), type)) Interlocked.Increment(ref s_cachedCount);
        return type;
    }

    private static MessageTypeName? Decode(byte flags, ReadOnlySpan<byte> value)
    {
        var (isListed, isAdded) = ((flags & ListedFlag) != 0, (flags & AddedFlag) != 0);
        if ((flags & AbbreviatedFlag) != 0)
            return new(NameOf(value), isListed ? [NameOf(value)] : [], isListed, isAdded);
        var names = Encoding.UTF8.GetString(value).Split('\0');
        return isListed && names.Length < 2 ? null : new(names[0], names[1..], isListed, isAdded);
    }

    private static byte[] HashOf(string name) =>
        XxHash3.Hash(Encoding.UTF8.GetBytes(name.ToUpperInvariant()))[..HashLength];

    private static string NameOf(ReadOnlySpan<byte> hash) => $"#{Convert.ToHexString(hash)}";

    private byte Flags() => (byte)((IsListed ? ListedFlag : 0) | (HasAddedDiscriminator ? AddedFlag : 0));
}
