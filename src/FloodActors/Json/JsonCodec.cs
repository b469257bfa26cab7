using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Payloads;

namespace FloodActors.Topics;

/// <summary>The JSON codec of topics. It refuses a value that would lose data.</summary>
internal sealed class JsonCodec<T> : IFloodCodec<T>
{
    // Codecs are cached, because some applications create a topic object for every message.
    private static readonly ConditionalWeakTable<JsonTypeInfo<T>, JsonCodec<T>> Codecs = [];
    private static readonly ConditionalWeakTable<JsonTypeInfo<T>, JsonCodec<T>> ExactCodecs = [];

    [ThreadStatic] private static Utf8JsonWriter? s_idleWriter;

    private readonly JsonTypeInfo<T> _type;
    private readonly JsonRoundTripRisks _risks;
    private readonly bool _isCaseSensitive;
    private readonly bool _isHandBuilt;
    private bool _hasApplicationOptions;

    private JsonCodec(JsonTypeInfo<T> type, bool? isCaseSensitive)
    {
        // A contract that its options have not cached is used as it is. The application may have changed it, and
        // recreating it would lose the changes.
        _isHandBuilt = !(type.Options.TryGetTypeInfo(typeof(T), out var cached) && cached == type);
        _type = _isHandBuilt || isCaseSensitive is not null
            ? type : (JsonTypeInfo<T>)LosslessJsonOptions.Complete(type.Options).GetTypeInfo(typeof(T));
        _isCaseSensitive = isCaseSensitive ?? HasContextWithCaseRule(type.Options);
        _risks = JsonRoundTripValidator.Check(_type, checksValues: !_isHandBuilt);
        Router = TypeFamily.Of(typeof(T), _type) is { } family ? new TypeRouter(family) : null;
    }

    public string Name => "json";

    /// <inheritdoc cref="JsonRoundTripRisks.AmbiguousBaseType"/>
    public Type? AmbiguousBaseType => _risks.AmbiguousBaseType;

    public JsonValueReader<T> Reader => field ??=
        new(_type, _isCaseSensitive || HasWebOptions, _isHandBuilt, _hasApplicationOptions)
        {
            AllowsRenaming = !_isCaseSensitive, Router = Router,
        };

    public TypedValueWriter<T> Writer => field ??= new(_type, Router?.Family);

    /// <summary>Null if the type has no family.</summary>
    public TypeRouter? Router { get; }

    /// <summary>True if the type is written as an object with named members.</summary>
    public bool IsObject => _type.Kind == JsonTypeInfoKind.Object;

    /// <summary>True if this codec is the <see cref="CodecVariant.DefaultJson"/> of its type.</summary>
    public bool IsDefault { get; private set; }

    /// <summary>Reads what earlier releases wrote with this codec's options; null if they wrote the same.</summary>
    public CodecFallback<T>? Fallback { get; private set; }

    /// <summary>
    /// True if the options look like the web defaults. Such options keep their own case rule, because those defaults
    /// ignore case unless the application turns that off.
    /// </summary>
    private bool HasWebOptions => _hasApplicationOptions
        && _type.Options.NumberHandling == JsonNumberHandling.AllowReadingFromString
        && _type.Options.PropertyNamingPolicy == JsonNamingPolicy.CamelCase;

    /// <summary>Returns the codec of an application's options, or of the defaults for null.</summary>
    /// <exception cref="NotSupportedException">A value of this type would not round-trip.</exception>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public static JsonCodec<T> Of(JsonSerializerOptions? options, bool isCaseSensitive)
    {
        var codec = Of((JsonTypeInfo<T>)LosslessJsonOptions.Of(options).GetTypeInfo(typeof(T)), isCaseSensitive);
        codec._hasApplicationOptions = options is not null;
        // A type without a contract, such as JsonElement, has no default format: the application chooses its names.
        if (options is null) codec.IsDefault = codec._type.Kind != JsonTypeInfoKind.None;
        // A subclass without modifiers gets a fallback, because earlier releases mistook it for the default.
        else if (options.TypeInfoResolver is DefaultJsonTypeInfoResolver { Modifiers.Count: 0 } resolver
            && resolver.GetType() != typeof(DefaultJsonTypeInfoResolver))
            codec.Fallback ??= new CodecFallback<T>(
                codec, () => Of(new JsonSerializerOptions(options) { TypeInfoResolver = null }, isCaseSensitive));
        return codec;
    }

    /// <summary>Returns the codec of a contract.</summary>
    /// <param name="type">The contract.</param>
    /// <param name="isCaseSensitive">
    /// How member names are read, for a contract of <see cref="LosslessJsonOptions"/>. Null for an application's
    /// contract, which the codec completes itself.
    /// </param>
    /// <exception cref="NotSupportedException">A value of this type would not round-trip.</exception>
    public static JsonCodec<T> Of(JsonTypeInfo<T> type, bool? isCaseSensitive = null) =>
        (isCaseSensitive == true ? ExactCodecs : Codecs)
            .GetOrAdd(type, static (type, isCaseSensitive) => new JsonCodec<T>(type, isCaseSensitive), isCaseSensitive);

    /// <summary>
    /// True if a source-generated context sets <c>PropertyNameCaseInsensitive</c> in its attribute. In the options
    /// themselves, an explicit false cannot be told from the default.
    /// </summary>
    public static bool HasContextWithCaseRule(JsonSerializerOptions options) =>
        options.TypeInfoResolver is JsonSerializerContext context && context.GetType().CustomAttributes
            .SelectMany(attribute => attribute.NamedArguments)
            .Any(argument => argument.MemberName == nameof(options.PropertyNameCaseInsensitive));

    public void Encode(T value, IBufferWriter<byte> into)
    {
        if (_isHandBuilt && _type is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null })
            JsonRoundTripValidator.ThrowIfDerivedMembersAreLost(_type, value!);
        if (_risks.HasUnsettableMember) UnsettableMemberCheck.Write(this, value, into);
        else WriteUnchecked(value, into);
    }

    /// <summary>Serializes a value without the <see cref="UnsettableMemberCheck"/>.</summary>
    public void WriteUnchecked(T value, IBufferWriter<byte> into)
    {
        // Take the thread's writer, because a getter or a callback of the value may publish another value. A writer
        // that has thrown is not reused.
        var writer = s_idleWriter ?? new Utf8JsonWriter(into, SurrogateCheckingEncoder.WriterOptions);
        s_idleWriter = null;
        writer.Reset(into);
        JsonSerializer.Serialize(writer, value, _type);
        s_idleWriter = writer;
    }

    /// <summary>Does not refuse siblings, because a validator or a wrapping codec cannot pass over a message.</summary>
    public T Decode(ReadOnlyMemory<byte> body)
    {
        try
        {
            return Reader.Decode(body.Span, default(TypeDecision));
        }
        catch (JsonException) when (
            _type.PolymorphismOptions is null && JsonDiscriminator.RemoveAdded(body.Span, type: null) is { } plain)
        {
            return Reader.Decode(plain, default(TypeDecision));
        }
    }
}
