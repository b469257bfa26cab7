using System.Buffers.Binary;
using System.Text;
using Akka.Actor;
using Google.Protobuf;

namespace FloodActors.Remoting;

/// <summary>
/// Reads fields of Akka.Remote's protocol data units (PDUs) without deserializing them: the address in a handshake, and
/// the sender and recipient of a message.
/// </summary>
internal static class AkkaPdu
{
    // Protobuf field numbers of AkkaProtocolMessage, which holds either a payload or an instruction.
    internal const int Payload = 1;
    private const int Instruction = 2;

    // Protobuf field numbers of the handshake: AkkaControlMessage, AkkaHandshakeInfo and AddressData.
    private const int Command = 1;
    private const int HandshakeInfo = 2;
    private const int Origin = 1;
    private const int Uid = 2;
    private const int System = 1;
    private const int Hostname = 2;
    private const int Port = 3;
    private const int Protocol = 4;

    // Protobuf field numbers of AckAndEnvelopeContainer, RemoteEnvelope and ActorRefData.
    internal const int Envelope = 2;
    internal const int Recipient = 1;
    internal const int Sender = 4;
    internal const int Number = 5;
    internal const int RefPath = 1;

    internal const int LengthPrefixed = 2;

    // Values of the command field in AkkaControlMessage.
    private const byte AssociateCommand = 1;
    private const byte HeartbeatCommand = 3;
    private const byte ShutdownCommand = 4;

    /// <summary>Akka's heartbeat PDU.</summary>
    public static ByteString Heartbeat { get; } = ByteString.CopyFrom(
        (Instruction << 3) | LengthPrefixed, 2, Command << 3, HeartbeatCommand);

    /// <summary>Akka's PDU that announces a shutdown.</summary>
    public static ByteString Shutdown { get; } = ByteString.CopyFrom(
        (Instruction << 3) | LengthPrefixed, 2, Command << 3, ShutdownCommand);

    /// <summary>
    /// The placeholder sequence number that Akka writes for ordinary messages. Only system messages have real sequence
    /// numbers.
    /// </summary>
    internal const ulong Unnumbered = ulong.MaxValue;

    /// <summary>Encodes Akka's handshake for a transport address, whose protocol has no <c>akka.</c> prefix.</summary>
    public static ByteString Handshake(Address origin, ulong uid)
    {
        const int Fixed64 = 1;
        var number = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(number, uid);
        byte[] address =
        [
            .. Text(System, origin.System), .. Text(Hostname, origin.Host!),
            Port << 3, .. Varint(origin.Port!.Value), .. Text(Protocol, origin.Protocol),
        ];
        var info = Field(HandshakeInfo, [.. Field(Origin, address), (Uid << 3) | Fixed64, .. number]);
        return ByteString.CopyFrom(Field(Instruction, [Command << 3, AssociateCommand, .. info]));

        static byte[] Text(int field, string text) => Field(field, Encoding.UTF8.GetBytes(text));
        static byte[] Field(int field, byte[] value) =>
            [(byte)((field << 3) | LengthPrefixed), .. Varint(value.Length), .. value];
        static byte[] Varint(int value) => value < 0x80 ? [(byte)value] : [(byte)(value | 0x80), .. Varint(value >> 7)];
    }

    /// <summary>Reads the address that the remote side announces in its handshake.</summary>
    /// <param name="pdu">The received PDU.</param>
    /// <param name="origin">
    /// The address, with the <c>akka.</c> prefix that the wire form omits; null if the PDU is not a handshake.
    /// </param>
    /// <param name="uid">The id of the remote system's incarnation.</param>
    /// <returns>False if the PDU is malformed or ambiguous, which Akka.Remote's PDUs never are.</returns>
    public static bool TryReadOrigin(ReadOnlySpan<byte> pdu, out Address? origin, out ulong uid)
    {
        (origin, uid) = (null, 0);
        if (!TryWalk(pdu, [Instruction, HandshakeInfo], out var info)) return false;
        if (info.IsEmpty) return true;
        if (!ProtobufField.TryFind(info, Uid, out var number) || !TryWalk(info, [Origin], out var address))
            return false;
        uid = number.Number;
        if (!ProtobufField.TryFind(address, System, out var system) ||
            !ProtobufField.TryFind(address, Hostname, out var hostname) ||
            !ProtobufField.TryFind(address, Port, out var port) ||
            !ProtobufField.TryFind(address, Protocol, out var protocol) || port.Number > ushort.MaxValue)
            return false;
        origin = new Address($"akka.{Text(protocol)}", Text(system), Text(hostname), (int)port.Number);
        return true;

        static string Text(ProtobufField field) => Encoding.UTF8.GetString(field.Bytes);
    }

    /// <summary>Whether the PDU is a connection-level instruction rather than a message.</summary>
    public static bool IsInstruction(ReadOnlySpan<byte> pdu) =>
        !pdu.IsEmpty && pdu[0] == ((Instruction << 3) | LengthPrefixed);

    /// <summary>Whether the PDU carries a message, rather than an instruction or only an acknowledgement.</summary>
    public static bool IsMessage(ReadOnlySpan<byte> pdu) => TryReadRecipient(pdu, out var path) && !path.IsEmpty;

    /// <summary>Whether an Akka.Remote control PDU announces that the remote system is shutting down.</summary>
    public static bool IsShutdown(ReadOnlySpan<byte> instruction) =>
        TryWalk(instruction, [Instruction], out var control)
        && ProtobufField.TryFind(control, Command, out var command) && command.Number == ShutdownCommand;

    /// <summary>Reads the sender and the kind of a message.</summary>
    /// <param name="pdu">The received PDU.</param>
    /// <param name="sender">The sender's path; empty if there is no sender or the PDU is not a message.</param>
    /// <param name="isSystemMessage">
    /// Whether the message has a sequence number, as only Akka system messages do. Akka buffers out-of-order system
    /// messages without a limit.
    /// </param>
    /// <returns>False if the PDU is malformed or ambiguous, which Akka.Remote's PDUs never are.</returns>
    public static bool TryReadMessage(ReadOnlySpan<byte> pdu, out ReadOnlySpan<byte> sender, out bool isSystemMessage)
    {
        sender = default;
        isSystemMessage = false;
        if (!TryWalk(pdu, [Payload, Envelope], out var envelope)) return false;
        if (envelope.IsEmpty) return true;
        if (!TryWalk(envelope, [Sender, RefPath], out sender)
            || !ProtobufField.TryFind(envelope, Number, out var number))
            return false;
        isSystemMessage = number.Number != Unnumbered;
        return true;
    }

    /// <summary>Reads the recipient's path, which is empty if the PDU is not a message.</summary>
    /// <returns>False if the PDU is malformed or ambiguous, which Akka.Remote's PDUs never are.</returns>
    public static bool TryReadRecipient(ReadOnlySpan<byte> pdu, out ReadOnlySpan<byte> path) =>
        TryWalk(pdu, [Payload, Envelope, Recipient, RefPath], out path);

    /// <summary>
    /// Follows a path of field numbers through nested protobuf messages, and returns the bytes of the last field. The
    /// result is empty if a field is missing.
    /// </summary>
    private static bool TryWalk(ReadOnlySpan<byte> message, ReadOnlySpan<int> fields, out ReadOnlySpan<byte> found)
    {
        found = message;
        foreach (var field in fields)
        {
            if (!ProtobufField.TryFind(found, field, out var next)) return false;
            found = next.Bytes;
        }
        return true;
    }
}
