using System.Buffers.Binary;
using System.IO.Hashing;
using System.Security.Cryptography;

namespace FloodActors.Wire;

/// <summary>Hashes a payload into its content id.</summary>
internal delegate MessageId ContentIdHash(PayloadKind kind, ReadOnlySpan<byte> body);

/// <summary>
/// Computes message ids for <c>message-id = content</c>. Thread-safe and allocation-free.
/// <para>
/// The id covers the payload kind, so a text and a byte array with the same UTF-8 bytes are different messages.
/// </para>
/// </summary>
internal static class ContentIdHasher
{
    // A pseudo payload kind, used when hashing an id together with its topic. No real payload has this kind, so no
    // payload can collide with the id of a message in a topic.
    private const PayloadKind InTopic = (PayloadKind)0x40;

    [ThreadStatic] private static IncrementalHash? s_sha256;

    /// <summary>
    /// Returns the content hash function that the settings select, or null if message ids are sequence numbers and need
    /// no hash.
    /// </summary>
    public static ContentIdHash? Of(FloodSettings settings) =>
        settings.MessageId == MessageIdMode.Sequence ? null : Of(settings.ContentHash);

    /// <summary>
    /// Computes the id of a message with a header. The id covers the topic and codec, so equal bytes in different
    /// topics are different messages. Without a topic, the id is the payload's hash.
    /// </summary>
    public static MessageId Of(ContentIdHash hash, PayloadKind kind, ReadOnlySpan<byte> header, ReadOnlySpan<byte> body)
    {
        var id = hash(kind, body);
        return header.IsEmpty ? id : WithTopic(hash, id, header);
    }

    private static MessageId WithTopic(ContentIdHash hash, in MessageId id, ReadOnlySpan<byte> header)
    {
        var topic = MessageHeader.TopicOf(header);
        if (topic.IsEmpty) return id;
        var codec = MessageHeader.CodecOf(header);
        // The length prefixes make the encoding of topic and codec unambiguous.
        Span<byte> whole = stackalloc byte[2 + topic.Length + codec.Length + MessageId.Size];
        (whole[0], whole[1]) = ((byte)topic.Length, (byte)codec.Length);
        topic.CopyTo(whole[2..]);
        codec.CopyTo(whole[(2 + topic.Length)..]);
        id.WriteTo(whole[(2 + topic.Length + codec.Length)..]);
        return hash(InTopic, whole);
    }

    // Lambdas are faster than method groups, because a delegate to a static method moves its arguments in a thunk.
    public static ContentIdHash Of(ContentHash hash) => hash == ContentHash.XxHash128
        ? static (kind, body) => XxHash(kind, body) : static (kind, body) => Sha256(kind, body);

    private static MessageId XxHash(PayloadKind kind, ReadOnlySpan<byte> body)
    {
        var hash = XxHash128.HashToUInt128(body, (long)kind);
        return new MessageId((ulong)(hash >> 64), (ulong)hash);
    }

    private static MessageId Sha256(PayloadKind kind, ReadOnlySpan<byte> body)
    {
        var sha256 = s_sha256 ??= IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        sha256.AppendData([(byte)kind]);
        sha256.AppendData(body);
        sha256.GetHashAndReset(digest);
        return new MessageId(
            BinaryPrimitives.ReadUInt64BigEndian(digest),
            BinaryPrimitives.ReadUInt64BigEndian(digest[sizeof(ulong)..]));
    }
}
