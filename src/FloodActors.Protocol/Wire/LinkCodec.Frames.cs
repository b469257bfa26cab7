namespace FloodActors.Wire;

/// <content>The messages of an open link: frames, acknowledgements and pings.</content>
internal static partial class LinkCodec
{
    /// <summary>The maximum size of a frame's header in bytes.</summary>
    internal const int FrameHeader = 1 + 8 + 1 + (5 * Varint.MaxLength);

    private const byte PushFlag = 1;
    private const byte OpensFlag = 2;

    /// <param name="records">The encoded records.</param>
    /// <param name="session">The receiver's session id.</param>
    /// <param name="seq">The frame's sequence number.</param>
    /// <param name="acks">The piggybacked acknowledgement for the other direction.</param>
    /// <param name="push">True to request an immediate acknowledgement.</param>
    /// <param name="opens">
    /// The length of a message that starts in this frame and continues in later frames, or 0.
    /// </param>
    /// <param name="envelope">The space to reserve around the frame for the transport.</param>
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
}
