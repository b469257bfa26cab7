using System.Buffers.Binary;

namespace FloodActors.Wire;

/// <summary>
/// Encodes and decodes link messages. Everything starts with the version and the session; numbers are varints or
/// big-endian; nothing is polymorphic. Bytes that cannot be read become <see cref="MalformedLinkMessage"/>, so that
/// their link can end with a reason.
/// <code>
///   Hello            version session node
///   Welcome          version session own-session node
///   node             name address incarnation id-mode window max-frame max-message-size peer-timeout dropped
///                    dropped-heard, then the <see cref="HandshakeExtensions"/>
///   Refused, Bye     version session cause reason
///   Frame            version session flags seq confirmed [opens] records...
///                      flags: 1 requests an acknowledgement, 2 a message begins that continues in
///                      the next frames; opens is its length
///   Ack              version session reason confirmed
///   Ping             version session confirmed [window wanted]
///   confirmed        received, received minus freed, freed minus processed
/// </code>
/// </summary>
internal static partial class LinkCodec
{
    private const int PrefixBytes = 1 + 8;

    /// <summary>Returns the type tag of a message, which is sent alongside its bytes.</summary>
    /// <exception cref="ArgumentException">The message type is never sent.</exception>
    public static char TypeOf(LinkMessage message) => message switch
    {
        Frame => 'F',
        Ack => 'A',
        Ping => 'P',
        Hello => 'H',
        Welcome => 'W',
        Refused => 'R',
        Bye => 'B',
        _ => throw new ArgumentException($"{message.GetType().Name} is not sent over links.", nameof(message)),
    };

    /// <summary>Encodes a message. For a frame, the result may be the frame's own buffer.</summary>
    public static byte[] Encode(LinkMessage message) => message switch
    {
        Frame frame => frame.ToBytes(),
        Ack ack => Encode(ack),
        Ping ping => Encode(ping),
        Hello hello => Encode(hello),
        Welcome welcome => Encode(welcome),
        Refused refused => EncodeEnd(refused.Session, refused.Cause, refused.Reason),
        Bye bye => EncodeEnd(bye.Session, bye.Cause, bye.Reason),
        _ => throw new ArgumentException($"{message.GetType().Name} is not sent over links.", nameof(message)),
    };

    /// <summary>Decodes a message. A decoded frame references the input buffer.</summary>
    public static LinkMessage Decode(char type, ArraySegment<byte> bytes) => type switch
    {
        'F' => DecodeFrame(bytes),
        'A' => DecodeAck(bytes),
        'P' => DecodePing(bytes),
        'H' => DecodeHello(bytes),
        'W' => DecodeWelcome(bytes),
        'R' => DecodeRefused(bytes),
        'B' => DecodeBye(bytes),
        _ => OfUnknownType(type.ToString()),
    };

    public static MalformedLinkMessage OfUnknownType(string type) =>
        new(0, $"a link message of the unknown type '{Printable(type.Length > 16 ? type[..16] : type)}'");

    private static int Start(Span<byte> buffer, ulong session)
    {
        buffer[0] = LinkMessage.Version;
        BinaryPrimitives.WriteUInt64BigEndian(buffer[1..], session);
        return PrefixBytes;
    }

    private static bool TryStart(ReadOnlySpan<byte> bytes, out ulong session, out int at, out LinkMessage problem)
    {
        (session, at, problem) = (SessionOf(bytes), PrefixBytes, null!);
        if (bytes.Length < PrefixBytes)
            problem = new MalformedLinkMessage(0, $"a link message of {bytes.Length} bytes is too short");
        else if (bytes[0] != LinkMessage.Version)
            problem = new MalformedLinkMessage(
                session, $"a link message of version {bytes[0]}, but this node uses version {LinkMessage.Version}");
        return problem is null;
    }

    private static bool ReadNumber(ReadOnlySpan<byte> bytes, ref int at, out long value)
    {
        var read = Varint.TryRead(bytes, ref at, out var number) && number <= long.MaxValue;
        value = (long)number;
        return read;
    }

    private static MalformedLinkMessage Damaged(ReadOnlySpan<byte> bytes, string messageType) =>
        new(SessionOf(bytes), $"a damaged {messageType}");

    private static ulong SessionOf(ReadOnlySpan<byte> bytes) =>
        bytes.Length < PrefixBytes ? 0 : BinaryPrimitives.ReadUInt64BigEndian(bytes[1..]);

    internal static bool HasControls(string text) => text.Any(char.IsControl);

    /// <summary>Replaces control characters, because the text is written to logs and terminals.</summary>
    internal static string Printable(string text) =>
        HasControls(text) ? string.Concat(text.Select(c => char.IsControl(c) ? ' ' : c)) : text;
}
