using System.Buffers.Binary;
using System.Text;
using FloodActors.Wire;
using Google.Protobuf;
using static FloodActors.Remoting.AkkaPdu;

namespace FloodActors.Remoting;

/// <summary>
/// Akka.Remote's envelope around the messages of one link, with the same bytes as Akka writes.
/// <code>
///   AkkaProtocolMessage        1: payload
///     AckAndEnvelopeContainer    2: envelope
///       RemoteEnvelope             1: recipient (1: path)   2: message   4: sender (1: path)   5: number
///         Payload                    1: bytes   2: serializer   3: manifest
/// </code>
/// </summary>
internal sealed class AkkaRemoteEnvelopeCodec
{
    // Protobuf field numbers and a wire type of Akka.Remote's envelope, in addition to those that AkkaPdu defines.
    private const int Ack = 1;
    private const int Message = 2;
    private const int Bytes = 1;
    private const int Serializer = 2;
    private const int Manifest = 3;

    private const int Fixed64 = 1;

    /// <summary>Maximum size of a field's tag and length, in bytes.</summary>
    private const int MaxFieldHeaderBytes = 1 + 5;

    private readonly byte[] _recipient;
    // The envelope bytes that follow the message. The last byte is a placeholder for the message type.
    private readonly byte[] _payloadEnd;
    private readonly byte[] _end;

    /// <summary>Precomputes the constant parts of the envelope.</summary>
    /// <param name="recipient">The path of the link's remote actor.</param>
    /// <param name="sender">The path of the link's local actor.</param>
    public AkkaRemoteEnvelopeCodec(string recipient, string sender)
    {
        _recipient = Field(Recipient, Field(RefPath, Encoding.UTF8.GetBytes(recipient)));
        var number = new byte[1 + sizeof(ulong)];
        number[0] = (Number << 3) | Fixed64;
        BinaryPrimitives.WriteUInt64LittleEndian(number.AsSpan(1), Unnumbered);
        var serializer = new byte[1 + Varint.SizeOf(FloodSerializer.Id)];
        serializer[0] = Serializer << 3;
        Varint.Write(serializer.AsSpan(1), FloodSerializer.Id);
        _payloadEnd = [.. serializer, .. Field(Manifest, "?"u8)];
        _end = [.. Field(Sender, Field(RefPath, Encoding.UTF8.GetBytes(sender))), .. number];
        Overhead = new TransportEnvelopeOverhead(
            _recipient.Length + (4 * MaxFieldHeaderBytes), _payloadEnd.Length + _end.Length);
    }

    /// <summary>
    /// The number of bytes to reserve before and after a frame, so that the envelope can be written around it without
    /// copying.
    /// </summary>
    public TransportEnvelopeOverhead Overhead { get; }

    /// <summary>
    /// Wraps a message in the envelope. A frame with enough reserved space is wrapped in place, without copying.
    /// </summary>
    public ByteString Wrap(LinkMessage message)
    {
        var inside = message is Frame { Bytes: { } own } frame && HasSpaceForEnvelope(frame)
            ? new ArraySegment<byte>(own, frame.Begin, frame.Length)
            : CopyWithEnvelopeSpace(LinkCodec.Encode(message));
        var bytes = inside.Array!;
        var payload = SizeOf(inside.Count) + _payloadEnd.Length;
        var envelope = _recipient.Length + SizeOf(payload) + _end.Length;
        var container = SizeOf(envelope);
        var size = SizeOf(container);
        var begin = inside.Offset + inside.Count + Overhead.After - size;

        var at = begin;
        at += Head(bytes.AsSpan(at), Payload, container);
        at += Head(bytes.AsSpan(at), Envelope, envelope);
        _recipient.CopyTo(bytes, at);
        at += _recipient.Length;
        at += Head(bytes.AsSpan(at), Message, payload);
        Head(bytes.AsSpan(at), Bytes, inside.Count);

        at = inside.Offset + inside.Count;
        _payloadEnd.CopyTo(bytes, at);
        at += _payloadEnd.Length;
        bytes[at - 1] = (byte)LinkCodec.TypeOf(message);
        _end.CopyTo(bytes, at);
        return UnsafeByteOperations.UnsafeWrap(bytes.AsMemory(begin, size));
    }

    private bool HasSpaceForEnvelope(Frame frame) =>
        frame.Begin >= Overhead.Before && frame.Bytes!.Length - frame.Begin - frame.Length >= Overhead.After;

    private ArraySegment<byte> CopyWithEnvelopeSpace(byte[] message)
    {
        var bytes = GC.AllocateUninitializedArray<byte>(Overhead.Before + message.Length + Overhead.After);
        message.CopyTo(bytes, Overhead.Before);
        return new ArraySegment<byte>(bytes, Overhead.Before, message.Length);
    }

    /// <summary>
    /// Extracts a link message from an envelope. Returns false for any other message or any unusual envelope.
    /// </summary>
    public static bool TryOpen(ReadOnlySpan<byte> pdu, out DecodedLinkMessage decoded)
    {
        decoded = default;
        if (!ProtobufField.TryFind(pdu, Payload, out var container) || container.Bytes.IsEmpty
            || !ProtobufField.TryFind(container.Bytes, Ack, out var ack) || ack.Exists
            || !ProtobufField.TryFind(container.Bytes, Envelope, out var envelope)
            || !ProtobufField.TryFind(envelope.Bytes, Message, out var message)
            || !ProtobufField.TryFind(message.Bytes, Serializer, out var serializer)
            || serializer.Number != FloodSerializer.Id
            || !ProtobufField.TryFind(message.Bytes, Bytes, out var bytes)
            || !ProtobufField.TryFind(message.Bytes, Manifest, out var manifest) || manifest.Bytes.Length != 1
            || !ProtobufField.TryFind(envelope.Bytes, Number, out var number) || number.Number != Unnumbered
            || !ProtobufField.TryFind(envelope.Bytes, Recipient, out var recipient)
            || !ProtobufField.TryFind(recipient.Bytes, RefPath, out var to)
            || !ProtobufField.TryFind(envelope.Bytes, Sender, out var sender)
            || !ProtobufField.TryFind(sender.Bytes, RefPath, out var from)
            || !pdu.Overlaps(bytes.Bytes, out var start))
            return false;
        decoded = new DecodedLinkMessage
        {
            Recipient = to.Bytes,
            Sender = from.Bytes,
            Type = (char)manifest.Bytes[0],
            Start = start,
            Length = bytes.Bytes.Length,
        };
        return true;
    }

    private static byte[] Field(int number, ReadOnlySpan<byte> value)
    {
        var field = new byte[SizeOf(value.Length)];
        value.CopyTo(field.AsSpan(Head(field, number, value.Length)));
        return field;
    }

    /// <summary>Returns the encoded size of a field whose value has the given length.</summary>
    private static int SizeOf(int length) => 1 + Varint.SizeOf((ulong)length) + length;

    private static int Head(Span<byte> destination, int field, int length)
    {
        destination[0] = (byte)((field << 3) | LengthPrefixed);
        return 1 + Varint.Write(destination[1..], (ulong)length);
    }
}

/// <summary>A link message inside a received envelope.</summary>
internal readonly ref struct DecodedLinkMessage
{
    /// <summary>The recipient's actor path.</summary>
    public ReadOnlySpan<byte> Recipient { get; init; }

    /// <summary>The sender's actor path, as claimed by the remote system.</summary>
    public ReadOnlySpan<byte> Sender { get; init; }

    /// <summary>
    /// The character that identifies the message type on the wire. See <see cref="LinkCodec.TypeOf"/>.
    /// </summary>
    public char Type { get; init; }

    /// <summary>The message's offset in the received PDU.</summary>
    public int Start { get; init; }

    /// <summary>The message's length in bytes.</summary>
    public int Length { get; init; }
}
