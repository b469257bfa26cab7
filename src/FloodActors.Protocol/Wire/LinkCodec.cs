using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;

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
internal static class LinkCodec
{
    /// <summary>The maximum size of a frame's header in bytes.</summary>
    internal const int FrameHeader = 1 + 8 + 1 + (5 * Varint.MaxLength);

    private const byte PushFlag = 1;
    private const byte OpensFlag = 2;

    private const int PrefixBytes = 1 + 8;
    private const int MaxName = 512;
    private const int MaxReason = 1024;

    /// <param name="records">The encoded records.</param>
    /// <param name="session">The receiver's session id.</param>
    /// <param name="seq">The frame's sequence number.</param>
    /// <param name="acks">The piggybacked acknowledgement for the other direction.</param>
    /// <param name="push">True to request an immediate acknowledgement.</param>
    /// <param name="opens">
    /// The length of a message that starts in this frame and continues in later frames, or 0.
    /// </param>
    /// <param name="envelope">The space to reserve around the frame for the transport.</param>
    [MethodImpl(Compilation.Untiered)]
    public static Frame EncodeFrame(
        ReadOnlySpan<byte> records, ulong session, long seq, in AckNumbers acks, bool push, int opens,
        TransportEnvelopeOverhead envelope = default)
    {
        Span<byte> header = stackalloc byte[FrameHeader];
        var at = WriteFrameHeader(header, session, seq, acks, push, opens);
        var start = envelope.Before + at;
        var size = start + records.Length + envelope.After;
        // If the transport reserves no envelope space, Akka sends the whole array, so it must have the exact size and
        // cannot come from the pool.
        var bytes = envelope == default ? GC.AllocateUninitializedArray<byte>(size) : FrameBufferPool.Shared.Rent(size);
        header[..at].CopyTo(bytes.AsSpan(envelope.Before));
        records.CopyTo(bytes.AsSpan(start));
        return new Frame(session, seq, acks, push, opens, records.Length)
        {
            Bytes = bytes,
            Begin = envelope.Before,
            Start = start,
        };
    }

    /// <summary>
    /// Encodes a frame without copying its records. The frame takes ownership of their array, which needs
    /// <see cref="FrameHeader"/> free bytes before the records, and space for the transport's envelope on both sides.
    /// </summary>
    public static Frame EncodeFrameInPlace(
        ArraySegment<byte> records, ulong session, long seq, in AckNumbers acks, bool push, int opens)
    {
        Span<byte> header = stackalloc byte[FrameHeader];
        var length = WriteFrameHeader(header, session, seq, acks, push, opens);
        header[..length].CopyTo(records.Array.AsSpan(records.Offset - length));
        return new Frame(session, seq, acks, push, opens, records.Count)
        {
            Bytes = records.Array,
            Begin = records.Offset - length,
            Start = records.Offset,
        };
    }

    /// <summary>
    /// Returns a copy of an encoded frame with the flag set that requests an immediate acknowledgement.
    /// </summary>
    public static byte[]? WithPush(byte[]? frame, int begin)
    {
        if (frame?.AsSpan().ToArray() is not { } copy) return null;
        copy[begin + PrefixBytes] |= PushFlag;
        return copy;
    }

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
    [MethodImpl(Compilation.Untiered)]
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

    [MethodImpl(Compilation.Untiered)]
    public static LinkMessage DecodeFrame(ArraySegment<byte> segment)
    {
        ReadOnlySpan<byte> bytes = segment;
        if (!TryStart(bytes, out var session, out var at, out var problem)) return problem;
        if (at >= bytes.Length || bytes[at] > (PushFlag | OpensFlag)) return Damaged(bytes, nameof(Frame));
        var flags = bytes[at++];
        long opens = 0;
        if (!ReadNumber(bytes, ref at, out var seq) || !ReadAcks(bytes, ref at, out var acks)
            || ((flags & OpensFlag) != 0 && (!ReadNumber(bytes, ref at, out opens) || opens is < 1 or > int.MaxValue)))
            return Damaged(bytes, nameof(Frame));
        return new Frame(session, seq, acks, (flags & PushFlag) != 0, (int)opens, bytes.Length - at)
        {
            Bytes = segment.Array,
            Begin = segment.Offset,
            Start = segment.Offset + at,
        };
    }

    public static byte[] Encode(Ack ack)
    {
        Span<byte> buffer = stackalloc byte[PrefixBytes + 1 + (3 * Varint.MaxLength)];
        var at = Start(buffer, ack.Session);
        buffer[at++] = (byte)ack.Reason;
        at += WriteAcks(buffer[at..], ack.Acks);
        return buffer[..at].ToArray();
    }

    [MethodImpl(Compilation.Untiered)]
    public static LinkMessage DecodeAck(ReadOnlySpan<byte> bytes)
    {
        if (!TryStart(bytes, out var session, out var at, out var problem)) return problem;
        if (at >= bytes.Length || bytes[at] > (byte)AckReason.Repeated) return Damaged(bytes, nameof(Ack));
        var reason = (AckReason)bytes[at++];
        return ReadAcks(bytes, ref at, out var acks) && at == bytes.Length
            ? new Ack(session, acks, reason)
            : Damaged(bytes, nameof(Ack));
    }

    public static byte[] Encode(Ping ping)
    {
        Span<byte> buffer = stackalloc byte[PrefixBytes + (5 * Varint.MaxLength)];
        var at = Start(buffer, ping.Session);
        at += WriteAcks(buffer[at..], ping.Acks);
        if (ping.Window > 0 || ping.RequestedWindow > 0)
        {
            at += Varint.Write(buffer[at..], (ulong)ping.Window);
            at += Varint.Write(buffer[at..], (ulong)ping.RequestedWindow);
        }
        return buffer[..at].ToArray();
    }

    public static LinkMessage DecodePing(ReadOnlySpan<byte> bytes)
    {
        if (!TryStart(bytes, out var session, out var at, out var problem)) return problem;
        if (!ReadAcks(bytes, ref at, out var acks)) return Damaged(bytes, nameof(Ping));
        if (at == bytes.Length) return new Ping(session, acks);
        return ReadNumber(bytes, ref at, out var window) && window <= int.MaxValue
            && ReadNumber(bytes, ref at, out var wanted) && wanted <= int.MaxValue && at == bytes.Length
            ? new Ping(session, acks) { Window = (int)window, RequestedWindow = (int)wanted }
            : Damaged(bytes, nameof(Ping));
    }

    public static byte[] Encode(Hello hello) => EncodeHandshake(hello.Session, hello.ProtocolVersion, null, hello.Node);

    public static byte[] Encode(Welcome welcome) =>
        EncodeHandshake(welcome.Session, LinkMessage.Version, welcome.OwnSession, welcome.Node);

    public static LinkMessage DecodeHello(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < PrefixBytes) return Damaged(bytes, nameof(Hello));
        var session = SessionOf(bytes);
        // A Hello with another protocol version will be refused, so its remaining fields are not parsed.
        if (bytes[0] != LinkMessage.Version) return new Hello(session, bytes[0], UnparsedNode);
        return ReadNode(bytes, PrefixBytes) is { } node
            ? new Hello(session, bytes[0], node) : Damaged(bytes, nameof(Hello));
    }

    public static LinkMessage DecodeWelcome(ReadOnlySpan<byte> bytes)
    {
        if (!TryStart(bytes, out var session, out var at, out var problem)) return problem;
        if (bytes.Length < at + sizeof(ulong)) return Damaged(bytes, nameof(Welcome));
        var own = BinaryPrimitives.ReadUInt64BigEndian(bytes[at..]);
        return ReadNode(bytes, at + sizeof(ulong)) is { } node
            ? new Welcome(session, own, node)
            : Damaged(bytes, nameof(Welcome));
    }

    /// <summary>
    /// Encodes a <see cref="Refused"/> or <see cref="Bye"/> message. Their format is the same in every protocol
    /// version.
    /// </summary>
    public static byte[] EncodeEnd(ulong session, LinkEnd cause, string reason)
    {
        var text = Encoding.UTF8.GetBytes(reason.Length > MaxReason / 4 ? reason[..(MaxReason / 4)] : reason);
        Span<byte> buffer = new byte[PrefixBytes + 1 + Varint.MaxLength + text.Length];
        var at = Start(buffer, session);
        buffer[at++] = (byte)cause;
        at += WriteBytes(buffer[at..], text);
        return buffer[..at].ToArray();
    }

    public static LinkMessage DecodeRefused(ReadOnlySpan<byte> bytes) =>
        DecodeEnd(bytes, nameof(Refused), static (session, cause, reason) => new Refused(session, cause, reason));

    public static LinkMessage DecodeBye(ReadOnlySpan<byte> bytes) =>
        DecodeEnd(bytes, nameof(Bye), static (session, cause, reason) => new Bye(session, cause, reason));

    private static LinkMessage DecodeEnd(
        ReadOnlySpan<byte> bytes, string name, Func<ulong, LinkEnd, string, LinkMessage> create)
    {
        if (bytes.Length < PrefixBytes + 1) return Damaged(bytes, name);
        var at = PrefixBytes + 1;
        if (!ReadText(bytes, ref at, MaxReason, out var reason) || at != bytes.Length) return Damaged(bytes, name);
        var cause = Enum.IsDefined((LinkEnd)bytes[PrefixBytes]) ? (LinkEnd)bytes[PrefixBytes] : LinkEnd.ProtocolError;
        return create(SessionOf(bytes), cause, Printable(reason));
    }

    private static NodeHandshakeInfo UnparsedNode { get; } =
        new("", "", 0, 0) { Window = 0, MaxFrame = 0, MaxMessageSize = 0, PeerTimeoutMs = 0 };

    private static byte[] EncodeHandshake(ulong session, byte version, ulong? ownSession, NodeHandshakeInfo node)
    {
        var name = Encoding.UTF8.GetBytes(node.NodeName);
        var address = Encoding.UTF8.GetBytes(node.Address);
        Span<byte> buffer =
            new byte[PrefixBytes + (2 * sizeof(ulong)) + 1 + (8 * Varint.MaxLength) + name.Length + address.Length
                + HandshakeExtensions.MaxLength];
        var at = Start(buffer, session);
        buffer[0] = version;
        if (ownSession is { } own)
        {
            BinaryPrimitives.WriteUInt64BigEndian(buffer[at..], own);
            at += sizeof(ulong);
        }
        at += WriteBytes(buffer[at..], name);
        at += WriteBytes(buffer[at..], address);
        BinaryPrimitives.WriteUInt64BigEndian(buffer[at..], node.Incarnation);
        at += sizeof(ulong);
        buffer[at++] = node.IdMode;
        at += Varint.Write(buffer[at..], (ulong)node.Window);
        at += Varint.Write(buffer[at..], (ulong)node.MaxFrame);
        at += Varint.Write(buffer[at..], (ulong)node.MaxMessageSize);
        at += Varint.Write(buffer[at..], (ulong)node.PeerTimeoutMs);
        at += Varint.Write(buffer[at..], (ulong)node.Dropped);
        at += Varint.Write(buffer[at..], (ulong)node.DroppedEcho);
        at += HandshakeExtensions.Write(buffer[at..], node);
        return buffer[..at].ToArray();
    }

    private static NodeHandshakeInfo? ReadNode(ReadOnlySpan<byte> bytes, int at)
    {
        if (!ReadText(bytes, ref at, MaxName, out var name) || !ReadText(bytes, ref at, MaxName, out var address))
            return null;
        if (bytes.Length - at < sizeof(ulong) + 1) return null;
        var incarnation = BinaryPrimitives.ReadUInt64BigEndian(bytes[at..]);
        at += sizeof(ulong);
        var idMode = bytes[at++];
        if (!ReadSize(bytes, ref at, out var window) || !ReadSize(bytes, ref at, out var maxFrame)) return null;
        if (!ReadSize(bytes, ref at, out var maxMessageSize) || !ReadSize(bytes, ref at, out var peerTimeout))
            return null;
        if (!ReadNumber(bytes, ref at, out var dropped) || !ReadNumber(bytes, ref at, out var heard)) return null;
        if (maxFrame < FloodSettings.MinFrameBytes || window < maxFrame || name.Length == 0) return null;
        // Reject control characters, because names and addresses are written to logs and terminals.
        if (HasControls(name) || HasControls(address)) return null;
        var node = new NodeHandshakeInfo(name, address, incarnation, idMode)
        {
            Window = window,
            MaxFrame = maxFrame,
            MaxMessageSize = maxMessageSize,
            PeerTimeoutMs = peerTimeout,
            Dropped = dropped,
            DroppedEcho = heard,
        };
        return HandshakeExtensions.Read(bytes[at..], node);
    }

    /// <summary>Reads a varint that must be between 1 and <c>int.MaxValue</c>.</summary>
    private static bool ReadSize(ReadOnlySpan<byte> bytes, ref int at, out int size)
    {
        var read = ReadNumber(bytes, ref at, out var number) && number is >= 1 and <= int.MaxValue;
        size = read ? (int)number : 0;
        return read;
    }

    private static int Start(Span<byte> buffer, ulong session)
    {
        buffer[0] = LinkMessage.Version;
        BinaryPrimitives.WriteUInt64BigEndian(buffer[1..], session);
        return PrefixBytes;
    }

    [MethodImpl(Compilation.Untiered)]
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

    private static int WriteFrameHeader(
        Span<byte> header, ulong session, long seq, in AckNumbers acks, bool push, int opens)
    {
        var at = Start(header, session);
        header[at++] = (byte)((push ? PushFlag : 0) | (opens > 0 ? OpensFlag : 0));
        at += Varint.Write(header[at..], (ulong)seq);
        at += WriteAcks(header[at..], acks);
        return opens > 0 ? at + Varint.Write(header[at..], (ulong)opens) : at;
    }

    private static int WriteAcks(Span<byte> destination, in AckNumbers acks)
    {
        var at = Varint.Write(destination, (ulong)acks.Received);
        at += Varint.Write(destination[at..], (ulong)(acks.Received - acks.Freed));
        return at + Varint.Write(destination[at..], (ulong)(acks.Freed - acks.Processed));
    }

    private static bool ReadAcks(ReadOnlySpan<byte> bytes, ref int at, out AckNumbers acks)
    {
        acks = default;
        if (!ReadNumber(bytes, ref at, out var received) || !ReadNumber(bytes, ref at, out var counting)
            || !ReadNumber(bytes, ref at, out var waiting) || counting > received || waiting > received - counting)
            return false;
        acks = new AckNumbers(received, received - counting, received - counting - waiting);
        return true;
    }

    private static int WriteBytes(Span<byte> destination, ReadOnlySpan<byte> value)
    {
        var at = Varint.Write(destination, (ulong)value.Length);
        value.CopyTo(destination[at..]);
        return at + value.Length;
    }

    private static bool ReadText(ReadOnlySpan<byte> bytes, ref int at, int limit, out string text)
    {
        text = "";
        if (!Varint.TryRead(bytes, ref at, out var length) || length > (ulong)limit
            || length > (ulong)(bytes.Length - at))
            return false;
        text = Encoding.UTF8.GetString(bytes.Slice(at, (int)length));
        at += (int)length;
        return true;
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
