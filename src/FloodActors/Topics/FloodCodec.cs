using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using FloodActors.Topics;

namespace FloodActors;

/// <summary>The built-in codecs. docs/reference/serialization.md shows how to write a custom codec.</summary>
public static class FloodCodec
{
    internal const string Reflects =
        "Reflection of System.Text.Json. Give a codec, or the JsonTypeInfo of a source-generated context.";

    /// <summary>A codec that encodes strings as UTF-8. The codec's name is <c>text</c>.</summary>
    public static IFloodCodec<string> Text { get; } = new TextCodec();

    /// <summary>Raw bytes, of which each reader gets a copy. The codec's name is <c>bytes</c>.</summary>
    public static IFloodCodec<byte[]> Bytes { get; } = new BytesCodec();

    /// <summary>
    /// A System.Text.Json codec that uses a source-generated context and so works in a trimmed application. Native
    /// AOT is not supported with any codec. The codec's name is <c>json</c>. Unknown members are ignored and missing
    /// members keep their defaults, unless the context specifies otherwise.
    /// </summary>
    /// <exception cref="NotSupportedException">
    /// A value of this type would lose data. The message names the member.
    /// </exception>
    public static IFloodCodec<T> Json<T>(JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return JsonCodec<T>.Of(type);
    }

    /// <summary>
    /// A reflection-based System.Text.Json codec. The codec's name is <c>json</c>. Public fields and members without a
    /// public setter also round-trip, unless the options have custom contracts.
    /// </summary>
    /// <param name="options">
    /// The serializer's options; null for the defaults. An exact name wins when a value is read, and otherwise case is
    /// ignored. In a JSON object without any exact name, separators are ignored too. If the options do not ignore case
    /// and an object has one exact name, each name set by a <see cref="JsonPropertyNameAttribute"/> must match exactly
    /// too. With the web defaults, that rule applies to every member. <see cref="CaseSensitiveJson"/> reads only exact
    /// names.
    /// </param>
    /// <exception cref="NotSupportedException">
    /// A value of this type would lose data. The message names the member.
    /// </exception>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IFloodCodec<T> Json<T>(JsonSerializerOptions? options = null) => JsonCodec<T>.Of(
        options, isCaseSensitive: options is not null && JsonCodec<T>.HasContextWithCaseRule(options));

    /// <summary>
    /// Like <see cref="Json{T}(JsonSerializerOptions?)"/>, but a name in another case never sets a member. Use this in
    /// place of <c>PropertyNameCaseInsensitive = false</c>, which cannot be told apart from the default.
    /// </summary>
    /// <inheritdoc cref="Json{T}(JsonSerializerOptions?)" path="/exception"/>
    /// <param name="options">The serializer's options; null for the defaults.</param>
    /// <exception cref="ArgumentException">The options ignore case.</exception>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IFloodCodec<T> CaseSensitiveJson<T>(JsonSerializerOptions? options = null) =>
        options is { PropertyNameCaseInsensitive: true }
            ? throw new ArgumentException("Set PropertyNameCaseInsensitive to false.", nameof(options))
            : JsonCodec<T>.Of(options, isCaseSensitive: true);

    /// <summary>
    /// Returns a codec that uses the Hyperion binary serializer, like <see cref="FloodPayload.Object"/>. The type must
    /// be listed in <c>flood.hyperion.types</c>. The codec's name is <c>hyperion</c>.
    /// </summary>
    public static IFloodCodec<T> Objects<T>()
        where T : notnull => new HyperionMarkerCodec<T>();

    /// <summary>
    /// A codec that uses an actor system's serializers and <c>serialization-bindings</c>, so a value may contain an
    /// <see cref="IActorRef"/>. The codec's name is <c>akka</c>.
    /// </summary>
    /// <remarks>
    /// The message names its serializer and type, as in Akka.Remote. The codec therefore trusts everything that can add
    /// messages to the flood to run any of the system's serializers. See docs/guides/security.md.
    /// </remarks>
    /// <param name="system">The actor system in which the flood runs.</param>
    /// <exception cref="FloodConfigurationException">The system is hardened.</exception>
    public static IFloodCodec<T> Akka<T>(ActorSystem system)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(system);
        return new AkkaCodec<T>((ExtendedActorSystem)system);
    }

    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    internal static IFloodCodec<T> DefaultOf<T>() =>
        Text as IFloodCodec<T> ?? Bytes as IFloodCodec<T> ?? Json<T>();

    /// <summary>Returns the header fields for the values that a codec writes to a topic.</summary>
    /// <inheritdoc cref="TopicCodecAndKey.Of(string, string)" path="/exception"/>
    internal static TopicCodecAndKey SubjectOf<T>(string topic, IFloodCodec<T> codec)
    {
        ArgumentNullException.ThrowIfNull(topic);
        // The formats of reserved topics are fixed.
        var variant = topic.StartsWith(ReservedTopics.Prefix, StringComparison.Ordinal) ? CodecVariant.Unrecorded
            : codec is JsonCodec<T> { IsDefault: true } ? CodecVariant.DefaultJson : CodecVariant.Other;
        return TopicCodecAndKey.Of(topic, codec.Name, variant);
    }

    private sealed class TextCodec : IFloodCodec<string>
    {
        private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

        public string Name => "text";

        public void Encode(string value, IBufferWriter<byte> into) => Strict.GetBytes(value, into);

        public string Decode(ReadOnlyMemory<byte> body) => Strict.GetString(body.Span);
    }

    private sealed class BytesCodec : IFloodCodec<byte[]>
    {
        public string Name => "bytes";

        public void Encode(byte[] value, IBufferWriter<byte> into) => into.Write(value);

        public byte[] Decode(ReadOnlyMemory<byte> body) => body.ToArray();
    }
}

/// <summary>
/// A marker codec for Hyperion objects. The flood does the encoding, because it owns the list of allowed types.
/// </summary>
internal sealed class HyperionMarkerCodec<T> : IFloodCodec<T>
{
    public string Name => "hyperion";

    public void Encode(T value, IBufferWriter<byte> into) =>
        throw new NotSupportedException("Objects are encoded by the flood whose topic has this codec.");

    public T Decode(ReadOnlyMemory<byte> body) =>
        throw new NotSupportedException("Objects are decoded by the flood whose topic has this codec.");
}
