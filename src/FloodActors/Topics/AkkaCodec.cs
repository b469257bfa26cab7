using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Akka.Actor;
using Akka.Serialization;

namespace FloodActors.Topics;

/// <summary>
/// Encodes values with an actor system's serializers. Like Akka.Remote, it records the serializer and the manifest:
/// <code>
///   serializer id    4 bytes, big-endian
///   manifest length  2 bytes, big-endian
///   manifest         UTF-8
///   value            the remaining bytes, as the serializer wrote them
/// </code>
/// </summary>
internal sealed class AkkaCodec<T> : IFloodCodec<T>
    where T : notnull
{
    private const int PrefixLength = sizeof(int) + sizeof(ushort);

    private readonly ExtendedActorSystem _system;

    /// <exception cref="FloodConfigurationException">The system is hardened.</exception>
    public AkkaCodec(ExtendedActorSystem system)
    {
        if (FloodHardening.DistrustsPeers(system))
            throw new FloodConfigurationException(
                $"The Akka codec cannot be used in the hardened actor system '{system.Name}', because it lets every "
                + "peer choose the serializers and types that this process runs. Use FloodCodec.Json. If all peers "
                + "are trusted, turn hardening off instead: set \"Hardened\": false for AddFloodNode, or remove "
                + "FloodHardening.Config() and akka.remote.untrusted-mode.");
        _system = system;
    }

    public string Name => "akka";

    public void Encode(T value, IBufferWriter<byte> into)
    {
        var serializer = _system.Serialization.FindSerializerFor(value);
        var manifest = Encoding.UTF8.GetBytes(Serialization.ManifestFor(serializer, value));
        // Serialize with this system's address, so that an IActorRef is written as a remote path. Other nodes would
        // resolve a local path to their own actors.
        var bytes = Serialization.WithTransport(
            _system, (serializer, value), static state => state.serializer.ToBinary(state.value));
        var prefix = into.GetSpan(PrefixLength);
        BinaryPrimitives.WriteInt32BigEndian(prefix, serializer.Identifier);
        BinaryPrimitives.WriteUInt16BigEndian(prefix[sizeof(int)..], checked((ushort)manifest.Length));
        into.Advance(PrefixLength);
        into.Write(manifest);
        into.Write(bytes);
    }

    public T Decode(ReadOnlyMemory<byte> body)
    {
        var bytes = body.Span;
        var start = bytes.Length < PrefixLength
            ? int.MaxValue : PrefixLength + BinaryPrimitives.ReadUInt16BigEndian(bytes[sizeof(int)..]);
        if (start > bytes.Length) throw new UndecodablePayloadException("The Akka message is truncated.");
        var value = _system.Serialization.Deserialize(
            bytes[start..].ToArray(), BinaryPrimitives.ReadInt32BigEndian(bytes),
            Encoding.UTF8.GetString(bytes[PrefixLength..start]));
        return value is T typed
            ? typed : throw new UndecodablePayloadException($"The Akka message is of type {value?.GetType()}.");
    }
}
