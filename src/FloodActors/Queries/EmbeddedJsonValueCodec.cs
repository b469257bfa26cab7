using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Akka.Event;
using FloodActors.Payloads;
using FloodActors.Presence;
using FloodActors.Topics;

namespace FloodActors.Queries;

/// <summary>An application's value as JSON, and its <see cref="DirectMessage.Type"/>.</summary>
internal readonly record struct EmbeddedValue(byte[] Body, byte[]? Type);

/// <summary>
/// Converts application values that are embedded in records: requests, responses and node descriptions. It uses the
/// JSON codec of topics, which preserves fields, tuples and non-public setters.
/// </summary>
/// <remarks>
/// Topics refuse a type that would lose data. Here, a value that is only written or only read may work, so such types
/// are converted by plain System.Text.Json with a warning.
/// </remarks>
internal sealed class EmbeddedJsonValueCodec<T>
{
    /// <summary>A direct message to a peer may exceed a small <c>max-message-size</c>, up to Akka's frame.</summary>
    private const int MinLimitBytes = 128_000;

    private static int s_hasWarned;
    private static EmbeddedJsonValueCodec<T>? s_reflection;

    private readonly PlainCodec _plain;
    private readonly IFloodCodec<T>? _lossless;
    private readonly string? _problem;

    private EmbeddedJsonValueCodec(JsonTypeInfo<T> plain, Func<IFloodCodec<T>> lossless)
    {
        _plain = new PlainCodec(plain);
        try
        {
            _lossless = lossless();
        }
        catch (NotSupportedException e)
        {
            _problem = e.Message;
        }
    }

    /// <summary>Creates a codec with the application's contract.</summary>
    public static EmbeddedJsonValueCodec<T> Of(JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        return new(type, () => FloodCodec.Json(type));
    }

    /// <summary>
    /// Returns the reflection-based codec. It uses the web defaults, because the wire format has camel-case names.
    /// </summary>
    [RequiresUnreferencedCode("Reflection of System.Text.Json.")]
    [RequiresDynamicCode("Reflection of System.Text.Json.")]
    public static EmbeddedJsonValueCodec<T> ByReflection() => s_reflection ??= new(
        (JsonTypeInfo<T>)JsonSerializerOptions.Web.GetTypeInfo(typeof(T)),
        () => FloodCodec.Json<T>(JsonSerializerOptions.Web));

    /// <summary>Encodes a value, and warns in the flood's log once per type if data may be lost.</summary>
    /// <param name="value">The value.</param>
    /// <param name="flood">The flood, whose <c>max-message-size</c> limits the encoding.</param>
    /// <param name="tooLarge">Creates the exception at that limit; by default an InvalidOperationException.</param>
    public EmbeddedValue Encode(T value, Flood flood, Func<string, Exception>? tooLarge = null)
    {
        var limit = Math.Max(flood.Settings.MaxMessageSize, MinLimitBytes);
        var problem = _problem;
        if (value is not null && _lossless is not null)
        {
            flood.WarnIfAmbiguous(_lossless);
            try
            {
                return EncodeWith(_lossless, value.GetType());
            }
            catch (NotSupportedException e)
            {
                problem = e.Message; // The type is supported, but this value would lose a member.
            }
        }
        if (problem is not null && Interlocked.Exchange(ref s_hasWarned, 1) == 0)
            BackgroundWork.LogOf(flood).Warning("Other nodes may receive incomplete values: {Reason}", problem);
        return EncodeWith(_plain, typeof(T));

        EmbeddedValue EncodeWith(IFloodCodec<T> codec, Type writtenAs)
        {
            using var buffer = EncodeBuffer.Rent(limit);
            try
            {
                var body = buffer.Encode(codec, value).ToArray();
                if (value is null || _lossless is null) return new(body, Type: null);
                var (_, type, unlisted) = TypedValueWriter<T>.Of(_lossless).Describe(writtenAs, body);
                if (unlisted is not null) flood.WarnOfUnlistedType(unlisted);
                return new(body, type);
            }
            catch (FloodRejectedException)
            {
                var text = $"The value is too large: it takes more than {limit} bytes. Use a topic for large values.";
                throw tooLarge?.Invoke(text) ?? new InvalidOperationException(text);
            }
        }
    }

    /// <summary>Decodes a value. A missing body stands for the JSON value <c>null</c>.</summary>
    /// <param name="body">The JSON.</param>
    /// <param name="type">The recorded type, or null.</param>
    /// <param name="isQuestion">True if the value is for a handler, which must not get a sibling type.</param>
    /// <exception cref="JsonException">The JSON does not match the type.</exception>
    public T Decode(byte[]? body, byte[]? type = null, bool isQuestion = false)
    {
        body ??= "null"u8.ToArray();
        return _lossless is JsonCodec<T> codec
            ? codec.Reader.Decode(body, MessageTypeName.Parse(type), hasOneType: !isQuestion) : _plain.Decode(body);
    }

    private sealed class PlainCodec(JsonTypeInfo<T> type) : IFloodCodec<T>
    {
        public string Name => "json";

        public void Encode(T value, IBufferWriter<byte> into)
        {
            using var writer = new Utf8JsonWriter(into, new JsonWriterOptions { Encoder = type.Options.Encoder });
            JsonSerializer.Serialize(writer, value, type);
        }

        public T Decode(ReadOnlyMemory<byte> body) => JsonSerializer.Deserialize(body.Span, type)!;
    }
}
