using Akka.Actor;
using Akka.Serialization;
using FloodActors.Actors;

namespace FloodActors.Wire;

/// <summary>
/// The Akka serializer for link messages, based on <see cref="LinkCodec"/>. It rejects all other types.
/// </summary>
public sealed class FloodSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>The serializer's id on the wire.</summary>
    public const int Id = 7463;

    /// <summary>
    /// Creates the serializer and ignores the settings. Akka calls this overload when the serializer is registered
    /// under a name that has settings, such as <c>json</c>.
    /// </summary>
    public FloodSerializer(ExtendedActorSystem system, Akka.Configuration.Config settings)
        : this(system)
    {
        ArgumentNullException.ThrowIfNull(settings);
    }

    /// <inheritdoc/>
    public override int Identifier => Id;

    /// <inheritdoc/>
    public override string Manifest(object o) =>
        o is LinkLetter { Message: not MalformedLinkMessage and var message }
            ? LinkCodec.TypeOf(message).ToString() : throw Unknown(o);

    /// <inheritdoc/>
    public override byte[] ToBinary(object obj) =>
        obj is LinkLetter { Message: not MalformedLinkMessage and var message }
            ? LinkCodec.Encode(message)
            : throw Unknown(obj);

    /// <inheritdoc/>
    public override object FromBinary(byte[] bytes, string manifest) => new LinkLetter(
        manifest.Length == 1 ? LinkCodec.Decode(manifest[0], bytes) : LinkCodec.OfUnknownType(manifest));

    private static ArgumentException Unknown(object o) =>
        new($"{nameof(FloodSerializer)} serializes link messages only, not {(o as LinkLetter)?.Message ?? o}.");
}
