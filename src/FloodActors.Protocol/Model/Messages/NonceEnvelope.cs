using System.Buffers.Binary;

namespace FloodActors;

/// <summary>
/// Wraps a binary payload with a nonce, so that a repeated value gets a new content id. The header names the codec
/// <see cref="Codec"/>, and the body is:
/// <code>
///   nonce    8 bytes
///   length   1 byte: 1 to 32
///   codec    length bytes: the name of the codec that encoded the value
///   value    the remaining bytes
/// </code>
/// The content id covers the header's codec, so a relay cannot add or remove the envelope. Text and JSON use
/// <see cref="PayloadPadding"/> instead, which keeps them readable as they are.
/// </summary>
internal static class NonceEnvelope
{
    private const int NonceLength = sizeof(long);

    /// <summary>The codec name that marks an envelope.</summary>
    public static ReadOnlySpan<byte> Codec => "$flood.nonce"u8;

    /// <summary>Returns the envelope for a value.</summary>
    public static byte[] Wrap(ReadOnlySpan<byte> codec, ReadOnlySpan<byte> value, long nonce)
    {
        var body = new byte[NonceLength + 1 + codec.Length + value.Length];
        BinaryPrimitives.WriteInt64BigEndian(body, nonce);
        body[NonceLength] = (byte)codec.Length;
        codec.CopyTo(body.AsSpan(NonceLength + 1));
        value.CopyTo(body.AsSpan(NonceLength + 1 + codec.Length));
        return body;
    }

    /// <summary>Returns the bytes that the codec wrote, without an envelope or padding.</summary>
    public static ReadOnlyMemory<byte> ValueOf(ReadOnlySpan<byte> header, PayloadKind kind, ReadOnlyMemory<byte> body)
    {
        if (kind is PayloadKind.Text or PayloadKind.Json) return PayloadPadding.Strip(header, kind, body);
        var codec = WrappedCodec(header, kind, body.Span);
        return codec.IsEmpty ? body : body[(NonceLength + 1 + codec.Length)..];
    }

    /// <summary>Returns the nonce in a message's envelope or padding, or null if the message has neither.</summary>
    public static ulong? NonceOf(ReadOnlySpan<byte> header, PayloadKind kind, ReadOnlySpan<byte> body)
    {
        if (kind is PayloadKind.Text or PayloadKind.Json)
            return MessageHeader.PaddingOf(header) == PayloadPadding.Count ? PayloadPadding.NumberOf(body) : null;
        return WrappedCodec(header, kind, body).IsEmpty ? null : BinaryPrimitives.ReadUInt64BigEndian(body);
    }

    /// <summary>Returns a copy of a body that has a nonce, with another nonce in its place.</summary>
    public static byte[] WithNonce(PayloadKind kind, ReadOnlySpan<byte> body, long nonce)
    {
        var copy = body.ToArray();
        if (kind is PayloadKind.Text or PayloadKind.Json)
            PayloadPadding.Write(body[..^PayloadPadding.Count], nonce, copy);
        else BinaryPrimitives.WriteInt64BigEndian(copy, nonce);
        return copy;
    }

    /// <summary>Returns the name of the codec that encoded the value, or null if the message has no topic.</summary>
    public static string? CodecOf(ReadOnlySpan<byte> header, PayloadKind kind, ReadOnlySpan<byte> body) =>
        MessageHeader.TextOf(Utf8CodecOf(header, kind, body));

    /// <inheritdoc cref="CodecOf"/>
    public static ReadOnlySpan<byte> Utf8CodecOf(
        ReadOnlySpan<byte> header, PayloadKind kind, ReadOnlySpan<byte> body) =>
        WrappedCodec(header, kind, body) is { IsEmpty: false } codec ? codec : MessageHeader.CodecOf(header);

    /// <summary>
    /// Returns the name of the real codec inside an envelope, or an empty span if the message has no well-formed
    /// envelope.
    /// <para>
    /// A malformed envelope thus keeps the placeholder name <see cref="Codec"/>, and subscribers report it as
    /// undecodable.
    /// </para>
    /// </summary>
    private static ReadOnlySpan<byte> WrappedCodec(ReadOnlySpan<byte> header, PayloadKind kind, ReadOnlySpan<byte> body)
    {
        if (kind is PayloadKind.Text or PayloadKind.Json
            || !MessageHeader.CodecOf(header).SequenceEqual(Codec)
            || body.Length <= NonceLength || body.Length < NonceLength + 1 + body[NonceLength]) return [];
        var codec = body.Slice(NonceLength + 1, body[NonceLength]);
        return TopicCodecAndKey.Validate("codec", codec, TopicCodecAndKey.MaxCodec) is null ? codec : [];
    }
}
