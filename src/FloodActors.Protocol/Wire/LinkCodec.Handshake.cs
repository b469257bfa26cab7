using System.Buffers.Binary;
using System.Text;

namespace FloodActors.Wire;

/// <content>The messages that open, refuse and close a link.</content>
internal static partial class LinkCodec
{
    private const int MaxName = 512;
    private const int MaxReason = 1024;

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
}
