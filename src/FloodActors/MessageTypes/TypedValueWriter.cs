using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Payloads;

namespace FloodActors.Topics;

/// <summary>An encoded value and its type.</summary>
/// <param name="Body">The bytes; empty for a Hyperion object, which the flood encodes.</param>
/// <param name="Type">The encoded <see cref="MessageTypeName"/>; null if the type has no family.</param>
/// <param name="Unlisted">The family of a type that no base type lists, and of which to warn; otherwise null.</param>
internal readonly record struct TypedValue(ReadOnlyMemory<byte> Body, byte[]? Type, TypeFamily? Unlisted = null);

/// <summary>Encodes the values of every way of sending, and records the type of each value that has a family.</summary>
/// <param name="contract">The contract of a built-in JSON codec; null for other codecs.</param>
/// <param name="declared">The family of <typeparamref name="T"/>, or null.</param>
internal sealed class TypedValueWriter<T>(JsonTypeInfo? contract, TypeFamily? declared)
{
    private readonly ConcurrentDictionary<Type, WrittenType?> _types = [];
    private WrittenType? _declaredType;

    private static TypedValueWriter<T> OfOtherCodecs => field ??= new(null, TypeFamily.Of(typeof(T), null));

    /// <summary>False if System.Text.Json would refuse an added discriminator.</summary>
    private bool AllowsDiscriminator => declared is { Contract: { PolymorphismOptions: null } members }
        && (members.Options.ReferenceHandler ?? ReferenceHandler.IgnoreCycles) == ReferenceHandler.IgnoreCycles
        && (members.UnmappedMemberHandling ?? members.Options.UnmappedMemberHandling)
            != JsonUnmappedMemberHandling.Disallow;

    public static TypedValueWriter<T> Of(IFloodCodec<T> codec) => (codec as JsonCodec<T>)?.Writer ?? OfOtherCodecs;

    /// <summary>Encodes a value. The codec's exceptions propagate.</summary>
    /// <param name="codec">The codec of this writer.</param>
    /// <param name="value">The value.</param>
    /// <param name="buffer">Holds the bytes until it is disposed.</param>
    /// <param name="addsDiscriminator">
    /// Whether the JSON gets the discriminator too, for readers that see only the JSON. An append passes false,
    /// because its bytes are its id.
    /// </param>
    public TypedValue Write(IFloodCodec<T> codec, T value, EncodeBuffer buffer, bool addsDiscriminator)
    {
        var type = value is null ? null : Find(typeof(T).IsValueType ? typeof(T) : value.GetType());
        var body = codec is HyperionMarkerCodec<T> ? default
            : type?.DerivedContract is { } derived ? Serialize(value!, derived) : buffer.Encode(codec, value);
        if (type is null) return new(body, null);
        return (addsDiscriminator || type.DerivedContract is not null) && type.Discriminator is { } listed
            && !HasDiscriminator(body.Span, listed)
                ? new(JsonDiscriminator.Insert(listed.JsonMember, body.Span), type.NameWithDiscriminator, type.Unlisted)
                : new(body, type.Name, type.Unlisted);
    }

    /// <summary>Returns the type of a value whose bytes the caller has written as that type.</summary>
    public TypedValue Describe(Type valueType, byte[] body) =>
        Find(valueType) is { } type ? new(body, type.Name, type.Unlisted) : new(body, null);

    private static ReadOnlyMemory<byte> Serialize(object value, JsonTypeInfo derived)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, SurrogateCheckingEncoder.WriterOptions);
        JsonSerializer.Serialize(writer, value, derived);
        return buffer.WrittenMemory;
    }

    /// <summary>Extension data can hold a discriminator already.</summary>
    private bool HasDiscriminator(ReadOnlySpan<byte> json, ListedType listed) =>
        json.IndexOf(listed.JsonProperty) >= 0 && declared!.FindDiscriminator(json, countsNull: true) is not null;

    private WrittenType? Find(Type type) => type != typeof(T)
        ? _types.GetOrAdd(type, static (type, writer) => writer.Create(type), this)
        : declared is null ? null : _declaredType ??= Create(type);

    private WrittenType? Create(Type valueType)
    {
        if ((valueType == typeof(T) ? declared : TypeFamily.Of(valueType, contract)) is not { } family) return null;
        // If several base types list a type, the discriminator that the declared type uses comes first.
        var lineage = family.Listed.Where(one => one.Type.IsAssignableFrom(valueType))
            .OrderByDescending(one => TypeFamilyResolver.AncestorsOf(one.Type).Count())
            .ThenByDescending(one => (one.Base == typeof(T), one.Base.IsAssignableFrom(typeof(T)))).ToList();
        // A subclass that is not listed, such as a proxy, is sent as the declared type or as a listed subtype of it.
        var type = lineage.FirstOrDefault()?.Type is { } nearest && nearest.IsAssignableTo(typeof(T)) ? nearest
            : declared is { IsBase: false, Type.IsAbstract: false } ? typeof(T) : valueType;
        var name = new MessageTypeName(
            family.ClassNameOf(type), [.. lineage.Select(one => one.Discriminator).Distinct()],
            IsListed: lineage.FirstOrDefault()?.Type == type);
        var own = WritableListingOf(valueType);
        return new WrittenType(name.Encode(), (name with { HasAddedDiscriminator = true }).Encode())
        {
            Discriminator = own ?? WritableListingOf(typeof(T)),
            DerivedContract = own is null || valueType == typeof(T) ? null : DerivedContractOf(valueType),
            Unlisted = !name.IsListed && (type == typeof(T) ? declared : family) is { IsBase: false } of ? of : null,
        };
    }

    /// <summary>Returns null if a member has the name of the discriminator, because that member holds data.</summary>
    private ListedType? WritableListingOf(Type type) => AllowsDiscriminator
        ? declared!.Listed.FirstOrDefault(one => one.Type == type && !declared.HasMemberNamed(one.Property)) : null;

    /// <summary>
    /// Returns the contract of a listed subtype that adds members. Such a value is written whole, so that a handler can
    /// forward what it has received.
    /// </summary>
    private JsonTypeInfo? DerivedContractOf(Type type)
    {
        if (JsonRoundTripValidator.LostPartOf(typeof(T), type) is null
            || !contract!.Options.TryGetTypeInfo(type, out var derived) || derived.Kind != JsonTypeInfoKind.Object)
            return null;
        JsonRoundTripValidator.Check(derived, checksValues: false);
        return derived;
    }

    /// <summary>How the values of one runtime type are written.</summary>
    /// <param name="Name">The encoded <see cref="MessageTypeName"/>.</param>
    /// <param name="NameWithDiscriminator">The name for a message to which the discriminator has been added.</param>
    private sealed record WrittenType(byte[] Name, byte[] NameWithDiscriminator)
    {
        /// <summary>The discriminator that may be added to the JSON, or null.</summary>
        public ListedType? Discriminator { get; init; }

        public JsonTypeInfo? DerivedContract { get; init; }

        public TypeFamily? Unlisted { get; init; }
    }
}
