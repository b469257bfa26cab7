using System.Buffers.Binary;
using System.Text;

namespace FloodActors.Wire;

/// <summary>
/// Encodes a link's stream of records, a frame at a time. A record is
/// <code>
///   type     1 byte: payload kind 1-4, with 128 added when there is a header, 64 when it was
///              requested, 32 when it is early; ids 16, offer 17, want 18, gone 19, prune 20, graft 21,
///              caught up 25
///   hops     varint            messages only
///   origin   varint            messages only: its number in this stream plus one, or 0 and a new origin:
///              incarnation     8 bytes, big-endian
///              name, stream    varint length and UTF-8 each
///   number   varint, zig-zag   messages, sequence ids only: difference to the origin's last
///   age      varint            only with 8 added to the type: milliseconds since the append, at least;
///                              otherwise as for the previous message
///   number   varint, zig-zag   only with 8 added, and content ids: difference to the origin's last; otherwise 1
///   header   varint length, at most 384, and the bytes; messages with a header only. The rest of a longer header
///                              precedes the message as a record of type 50
///   length   varint
///   body     length bytes      continues in the next frames when it is longer than a frame; nothing else is split
/// </code>
/// Content ids are not sent: the receiver computes them, so a peer cannot claim the id of another message.
/// </summary>
internal sealed class RecordWriter(bool sequenceIds)
{
    /// <summary>
    /// The maximum number of bytes before a record's body, not counting the message's own header or the full identity
    /// of a publishing node that is sent for the first time.
    /// </summary>
    internal const int MaxHeader = 48;

    /// <summary>The flag in a record's type byte for a message that has a header.</summary>
    internal const byte WithHeader = 0x80;

    /// <summary>The flag in a record's type byte for a message that the receiver requested.</summary>
    internal const byte IsAnswer = 0x40;

    /// <summary>
    /// The flag in a record's type byte for a message that is forwarded before its causal predecessors.
    /// </summary>
    internal const byte IsEarly = 0x20;

    /// <summary>
    /// The flag in a record's type byte for a message that states its age and sequence number explicitly, because the
    /// reader cannot infer them from the previous messages.
    /// </summary>
    internal const byte WithProgress = 0x08;

    /// <summary>
    /// Message ages are rounded down to a multiple of this, so that consecutive messages usually share an age and need
    /// not repeat it. Explicitly requested messages keep their exact age.
    /// </summary>
    private const int AgeStepMs = 16;

    [ThreadStatic] private static byte[]? s_scratch;

    private readonly PublisherCompressionTable _origins = new(isWriter: true);
    private readonly List<CopiedPayload> _largePayloads = [];
    private byte[] _buffer = [];
    private TransportEnvelopeOverhead _envelope;
    private int _start; // the offset of the frame's records in _buffer
    private int _limit;
    private int _extensionBytes; // bytes of the current message's header that were written as a record of their own
    private int _ageMs; // of the previous message
    private int _offset = -1; // bytes of the current record's body already written; -1: its header comes next

    /// <summary>Bytes of records in the frame so far.</summary>
    public int Length { get; private set; }

    /// <summary>True if the peer supports <see cref="LinkFeatures.Progress"/>.</summary>
    public bool WritesProgress { get; set; }

    /// <summary>
    /// The total length of a record body that begins in the current frame and continues in the next frame; 0 if there
    /// is none.
    /// </summary>
    public int Opens { get; private set; }

    /// <summary>Starts a frame. The limit on its size includes its header, but not the transport's envelope.</summary>
    public void Begin(int maxFrame, TransportEnvelopeOverhead envelope = default)
    {
        (_envelope, _start, _limit) = (envelope, envelope.Before + LinkCodec.FrameHeader, envelope.Before + maxFrame);
        if (s_scratch is null || s_scratch.Length < _limit + envelope.After)
            s_scratch = FrameBufferPool.Shared.Rent(_limit + envelope.After);
        _buffer = s_scratch;
        (Length, Opens) = (0, 0);
    }

    /// <summary>
    /// Writes a record, or as much of it as fits. If this returns false, call it again with the same record in the next
    /// frame.
    /// </summary>
    public bool Write(in LinkRecord record)
    {
        if (_extensionBytes == 0 && MessageHeader.OverflowOf(record.Message?.Header) is { IsEmpty: false } extension)
        {
            if (!Write(new LinkRecord(RecordType.HeaderExtension, null, extension))) return false;
            _extensionBytes = extension.Length;
        }
        var position = _start + Length;
        var body = record.Message is { } message ? message.Encoded.Span : record.Control.Span;
        if (_offset < 0)
        {
            // A record that fits in one frame is never split, so the receiver does not have to reassemble it.
            if (Length > 0 && !Fits(record, body.Length, _limit - position)) return false;
            position += WriteHeader(_buffer.AsSpan(position), record, body.Length);
            _offset = 0;
            if (body.Length > _limit - position) Opens = body.Length;
        }
        var count = Math.Min(body.Length - _offset, _limit - position);
        body.Slice(_offset, count).CopyTo(_buffer.AsSpan(position));
        if (count >= SegmentedFrame.MinPayloadBytes && record.Message is not null)
            _largePayloads.Add(new CopiedPayload(position - _start, record.Message.Encoded.Slice(_offset, count)));
        _offset += count;
        Length = position + count - _start;
        if (_offset < body.Length) return false;
        (_offset, _extensionBytes) = (-1, 0);
        return true;
    }

    /// <summary>
    /// Returns the frame with the records written since <see cref="Begin"/>. If they fill over three quarters of the
    /// scratch buffer, the frame takes ownership of it instead of copying. Without envelope space, the frame is always
    /// copied, because Akka sends the whole array.
    /// </summary>
    public Frame ToFrame(ulong session, long seq, in AckNumbers acks, bool push)
    {
        var records = new ArraySegment<byte>(_buffer, _start, Length);
        var takesBuffer = _envelope != default && Length > _buffer.Length / 4 * 3;
        if (takesBuffer) (s_scratch, _buffer) = (null, []);
        var frame = takesBuffer
            ? LinkCodec.EncodeFrameInPlace(records, session, seq, acks, push, Opens)
            : LinkCodec.EncodeFrame(records, session, seq, acks, push, Opens, _envelope);
        frame.LargePayloads = _largePayloads.ToArray();
        _largePayloads.Clear();
        return frame;
    }

    private bool Fits(in LinkRecord record, int body, int available)
    {
        available -= MaxHeader + body;
        if (record.Message is not { } message) return available >= 0;
        if (message.Header is not null) available -= message.Header.Length - _extensionBytes;
        // The first message from a publishing node takes extra bytes for the node's identity. Check for that case only
        // if the frame is so full that it could matter.
        return available >= Origin.MaxWireSize
            || (available >= 0 && (_origins.TryFind(message.Author, out _) || available >= message.Author.WireSize));
    }

    private int WriteHeader(Span<byte> destination, in LinkRecord record, int length)
    {
        var at = 0;
        if (record.Message is { } message)
        {
            destination[at++] = (byte)((byte)message.Kind | (message.Header is null ? 0 : WithHeader)
                | record.Type switch { RecordType.Answer => IsAnswer, RecordType.Early => IsEarly, _ => 0 });
            at += Varint.Write(destination[at..], (ulong)message.Hops + 1);
            at += WriteOrigin(destination[at..], message.Author, out var index);
            if (sequenceIds)
                at += Varint.Write(destination[at..], Varint.ZigZag(_origins.Advance(index, message.Id.Low)));
            if (WritesProgress && WriteProgress(destination[at..], record, index) is > 0 and var written)
            {
                destination[0] |= WithProgress;
                at += written;
            }
            if (message.Header is not null)
            {
                var header = message.Header.AsSpan(..^_extensionBytes);
                at += Varint.Write(destination[at..], (ulong)header.Length);
                header.CopyTo(destination[at..]);
                at += header.Length;
            }
        }
        else
        {
            destination[at++] = (byte)record.Type;
        }
        return at + Varint.Write(destination[at..], (ulong)length);
    }

    /// <summary>Writes a message's age and number, or returns 0 if the reader can infer both.</summary>
    private int WriteProgress(Span<byte> destination, in LinkRecord record, int origin)
    {
        var message = record.Message!;
        if (message.Number == 0 && message.HasKey) return 0;
        var ageMs = record.Type == RecordType.Answer ? record.AgeMs : record.AgeMs - (record.AgeMs % AgeStepMs);
        var step = sequenceIds ? 1 : _origins.Advance(origin, (ulong)message.Number);
        if (ageMs == _ageMs && step == 1) return 0;
        var at = Varint.Write(destination, (ulong)(_ageMs = ageMs));
        return sequenceIds ? at : at + Varint.Write(destination[at..], Varint.ZigZag(step));
    }

    private int WriteOrigin(Span<byte> destination, Origin origin, out int index)
    {
        if (_origins.TryFind(origin, out index)) return Varint.Write(destination, (ulong)index + 1);
        index = _origins.Add(origin);
        destination[0] = 0;
        BinaryPrimitives.WriteUInt64BigEndian(destination[1..], origin.Incarnation);
        var at = 1 + sizeof(ulong);
        at += WriteText(destination[at..], origin.Name);
        return at + WriteText(destination[at..], origin.Stream);
    }

    private static int WriteText(Span<byte> destination, string text)
    {
        var size = Encoding.UTF8.GetByteCount(text);
        var at = Varint.Write(destination, (ulong)size);
        return at + Encoding.UTF8.GetBytes(text, destination[at..]);
    }
}
