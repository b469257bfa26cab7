using System.Buffers.Binary;
using System.Text;

namespace FloodActors.Wire;

/// <summary>Optional tag-length-value fields at the end of a handshake. Later versions may add more:
/// <code>
///   field     tag      1 byte: 1 highest version, 2 features, 3 label, 4 log, 5 deleted, 6 removals, 7 seeds
///             length   1 byte
///             value    length bytes
///   version   1 byte
///   features  a little-endian bit set without trailing zero bytes
///   label     UTF-8: see flood.label
///   log       8 bytes, big-endian: the identity of the node's stored log
///   deleted   8 bytes, big-endian: the number of messages deleted from that log
///   removals  8 bytes, big-endian: the highest version of a tombstone that the node has dropped
///   seeds     8 bytes, big-endian: the XxHash64 of flood.seeds, in ordinal order and joined by commas. A replica
///             appends a space and its DNS search domain to each seed whose host has no dot or colon
/// </code>
/// Empty fields and the version 4 are omitted. A reader skips unknown fields and extra bytes at the end of a
/// value. Truncated fields are errors, because both ends must derive the same
/// <see cref="ProtocolCapabilities"/>.</summary>
internal static class HandshakeExtensions
{
    /// <summary>The maximum total size of the fields in bytes. Later versions must not exceed it.</summary>
    internal const int MaxLength = 1024;

    private const byte VersionTag = 1;
    private const byte FeaturesTag = 2;
    private const byte LabelTag = 3;
    private const byte LogTag = 4;
    private const byte DeletedTag = 5;
    private const byte RemovalsTag = 6;
    private const byte SeedsTag = 7;

    /// <summary>Writes the fields and returns their size in bytes.</summary>
    public static int Write(Span<byte> destination, NodeHandshakeInfo node)
    {
        var at = 0;
        if (node.Capabilities.Version != LinkMessage.Version)
            at += WriteField(destination[at..], VersionTag, [node.Capabilities.Version]);
        if (node.Capabilities.Features != LinkFeatures.None)
        {
            Span<byte> features = stackalloc byte[sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(features, (ulong)node.Capabilities.Features);
            at += WriteField(destination[at..], FeaturesTag, features.TrimEnd((byte)0));
        }
        if (node.Label.Length > 0) at += WriteField(destination[at..], LabelTag, Encoding.UTF8.GetBytes(node.Label));
        if (node.Log != 0) at += WriteNumber(destination[at..], LogTag, node.Log);
        if (node.Deleted != 0) at += WriteNumber(destination[at..], DeletedTag, (ulong)node.Deleted);
        if (node.DroppedTombstoneVersion != 0)
            at += WriteNumber(destination[at..], RemovalsTag, (ulong)node.DroppedTombstoneVersion);
        if (node.SeedsHash != 0) at += WriteNumber(destination[at..], SeedsTag, node.SeedsHash);
        return at;
    }

    /// <summary>
    /// Returns the node information with the extension fields applied, or null if they are malformed.
    /// </summary>
    public static NodeHandshakeInfo? Read(ReadOnlySpan<byte> bytes, NodeHandshakeInfo node)
    {
        if (bytes.Length > MaxLength) return null;
        var (capabilities, label, log, deleted, removals) = (ProtocolCapabilities.None, "", 0UL, 0UL, 0UL);
        while (!bytes.IsEmpty)
        {
            if (bytes.Length < 2 || bytes.Length < 2 + bytes[1]) return null;
            var value = bytes.Slice(2, bytes[1]);
            switch (bytes[0])
            {
                case VersionTag:
                    if (value.IsEmpty || value[0] < LinkMessage.Version) return null;
                    capabilities = capabilities with { Version = value[0] };
                    break;
                case FeaturesTag:
                    capabilities = capabilities with { Features = ReadFeatures(value) };
                    break;
                case LabelTag:
                    label = Encoding.UTF8.GetString(value);
                    // Reject control characters, because the label is written to logs and terminals.
                    if (LinkCodec.HasControls(label)) return null;
                    break;
                case LogTag:
                    if (!BinaryPrimitives.TryReadUInt64BigEndian(value, out log)) return null;
                    break;
                case DeletedTag:
                    if (!BinaryPrimitives.TryReadUInt64BigEndian(value, out deleted)) return null;
                    break;
                case RemovalsTag:
                    if (!BinaryPrimitives.TryReadUInt64BigEndian(value, out removals)) return null;
                    break;
                case SeedsTag:
                    if (!BinaryPrimitives.TryReadUInt64BigEndian(value, out var seeds)) return null;
                    node = node with { SeedsHash = seeds };
                    break;
            }
            bytes = bytes[(2 + value.Length)..];
        }
        return node with
        {
            Capabilities = capabilities, Label = label, Log = log, Deleted = (long)Math.Min(deleted, long.MaxValue),
            DroppedTombstoneVersion = (long)Math.Min(removals, long.MaxValue),
        };
    }

    private static LinkFeatures ReadFeatures(ReadOnlySpan<byte> value)
    {
        Span<byte> known = stackalloc byte[sizeof(ulong)];
        value[..Math.Min(value.Length, known.Length)].CopyTo(known);
        return (LinkFeatures)BinaryPrimitives.ReadUInt64LittleEndian(known);
    }

    private static int WriteNumber(Span<byte> destination, byte tag, ulong number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, number);
        return WriteField(destination, tag, bytes);
    }

    private static int WriteField(Span<byte> destination, byte tag, ReadOnlySpan<byte> value)
    {
        (destination[0], destination[1]) = (tag, (byte)value.Length);
        value.CopyTo(destination[2..]);
        return 2 + value.Length;
    }
}
