using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Payloads;

namespace FloodActors.Topics;

/// <summary>
/// Reads and writes the type discriminators that a type's base classes and interfaces declare. System.Text.Json uses
/// them only for a value that is declared as the base type, so it would read any sibling as the derived type.
/// </summary>
internal sealed class JsonTypeHierarchy
{
    private readonly JsonTypeInfo _contract;
    private readonly Entry[] _entries; // those of the most general base type come first
    private readonly ConcurrentDictionary<Type, JsonTypeInfo?> _derivedContracts = [];

    private JsonTypeHierarchy(JsonTypeInfo contract, Entry[] entries) => (_contract, _entries) = (contract, entries);

    /// <summary>The types that have a discriminator.</summary>
    public IEnumerable<Type> Types => _entries.Select(entry => entry.Type);

    /// <summary>The type's discriminator, or else its name. A discriminator survives a renaming of the type.</summary>
    public string TypeName => $"{EntryOf(_contract.Type)?.Id ?? _contract.Type.Name}";

    /// <summary>True if System.Text.Json, and so an earlier release, would refuse an added discriminator.</summary>
    private bool RefusesDiscriminator => _contract.PolymorphismOptions is not null
        || (_contract.Options.ReferenceHandler is { } references && references != ReferenceHandler.IgnoreCycles)
        || (_contract.UnmappedMemberHandling ?? _contract.Options.UnmappedMemberHandling)
            == JsonUnmappedMemberHandling.Disallow;

    /// <summary>Returns null if none of the type's base classes and interfaces declares a discriminator.</summary>
    public static JsonTypeHierarchy? Of(JsonTypeInfo contract)
    {
        if (contract.Kind != JsonTypeInfoKind.Object) return null;
        var inherited = AncestorsOf(contract.Type)
            .SelectMany(ancestor => EntriesOf(PolymorphismOf(ancestor, contract.Options), isInherited: true))
            // A member with the name of the discriminator holds the application's data.
            .Where(entry => !contract.Properties.Any(member => member.Name == entry.Property && member.Get is not null))
            .ToList();
        return inherited.Count == 0
            ? null : new(contract, [.. inherited, .. EntriesOf(contract.PolymorphismOptions, isInherited: false)]);
    }

    /// <summary>True if a message names a known type that a reader of this type does not receive.</summary>
    public bool IsSibling(ReadOnlySpan<byte> json)
    {
        try
        {
            return Find(json) is { Entry: { } entry } && !Accepts(entry.Type);
        }
        // Malformed JSON names no type. Decoding reports the error.
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Returns the type to deserialize a message as.</summary>
    /// <param name="json">The message. An inherited discriminator is removed, because it is no member.</param>
    /// <exception cref="JsonDiscriminatorException">The discriminator is unknown, or names a sibling.</exception>
    public Type Resolve(ref ReadOnlySpan<byte> json)
    {
        var type = _contract.Type;
        if (Find(json) is not var (entry, start, end) || entry is { IsInherited: false }) return type;
        if (entry is null)
        {
            if (_contract.PolymorphismOptions is { IgnoreUnrecognizedTypeDiscriminators: true }) return type;
            var text = UntrustedTextSanitizer.Sanitize(Encoding.UTF8.GetString(json[start..end]), maxLength: 128);
            throw new JsonDiscriminatorException(
                $"The type discriminator {text} is unknown. List its type on the base type of {type.Name}.");
        }
        if (!Accepts(entry.Type))
            throw new JsonDiscriminatorException($"The value has the type {entry.Type.Name}, not {type.Name}.");
        json = WithoutMember(json, start, end);
        return entry.Type.IsAssignableTo(type) ? entry.Type : type;
    }

    /// <summary>Adds the discriminator of a value to its compact JSON, unless readers would refuse it.</summary>
    public ReadOnlyMemory<byte> AddDiscriminator(ReadOnlyMemory<byte> json, Type valueType)
    {
        if (RefusesDiscriminator || (EntryOf(valueType) ?? EntryOf(_contract.Type)) is not { } entry) return json;
        // Extension data can hold a discriminator already.
        if (json.Span.IndexOf(entry.Utf8Property) >= 0 && Find(json.Span, countsNull: true) is not null) return json;
        return (byte[])[.. "{"u8, .. entry.Member, .. json.Span.SequenceEqual("{}"u8) ? [] : ","u8, .. json.Span[1..]];
    }

    /// <summary>
    /// Writes a value of a listed derived type that adds members, with its discriminator, so that a handler can forward
    /// what it has received. Returns false for other values, which the codec writes or refuses.
    /// </summary>
    public bool TryWriteDerived(object value, out ReadOnlyMemory<byte> json)
    {
        json = default;
        var type = value.GetType();
        if (type == _contract.Type || _derivedContracts.GetOrAdd(type, DerivedContractOf) is not { } derived)
            return false;
        var buffer = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(buffer, SurrogateCheckingEncoder.WriterOptions);
        JsonSerializer.Serialize(writer, value, derived);
        json = AddDiscriminator(buffer.WrittenMemory, type);
        return true;
    }

    private JsonTypeInfo? DerivedContractOf(Type type)
    {
        if (RefusesDiscriminator || EntryOf(type) is null
            || JsonRoundTripValidator.LostPartOf(_contract.Type, type) is null
            || !_contract.Options.TryGetTypeInfo(type, out var derived) || derived.Kind != JsonTypeInfoKind.Object)
            return null;
        JsonRoundTripValidator.Check(derived, checksValues: false);
        return derived;
    }

    /// <summary>A type that is not listed has no messages of its own, so it reads those of its base types.</summary>
    private bool Accepts(Type named) => named.IsAssignableTo(_contract.Type)
        || (named.IsAssignableFrom(_contract.Type) && _contract.PolymorphismOptions is null
            && EntryOf(_contract.Type) is null);

    private Entry? EntryOf(Type type) => Array.Find(_entries, entry => entry.Type == type);

    /// <summary>
    /// Finds the discriminator among the top-level members; null if there is none. Its entry is null if it is unknown.
    /// A JSON null names no type, so readers treat it as a missing discriminator.
    /// </summary>
    private (Entry? Entry, int Start, int End)? Find(ReadOnlySpan<byte> json, bool countsNull = false)
    {
        var reader = JsonMemberScanner.ReaderOf(json, _contract.Options);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject) return null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader;
            reader.Skip();
            if (reader.TokenType == JsonTokenType.Null && !countsNull) continue;
            var isDiscriminator = false;
            Entry? found = null;
            foreach (var entry in _entries)
            {
                if (!name.ValueTextEquals(entry.Utf8Property)) continue;
                isDiscriminator = true;
                // Two base types can give one discriminator different meanings. Prefer that for the reader's type.
                if (entry.Matches(ref reader) && (found is null || Accepts(entry.Type))) found = entry;
            }
            if (isDiscriminator) return (found, (int)name.TokenStartIndex, (int)reader.BytesConsumed);
        }
        return null;
    }

    /// <summary>Copies an object without one member, and without the comma that separated that member.</summary>
    private byte[] WithoutMember(ReadOnlySpan<byte> json, int start, int end)
    {
        var reader = JsonMemberScanner.ReaderOf(json, _contract.Options);
        var previousEnd = 0;
        while (reader.Read() && reader.TokenStartIndex < end)
            if (reader.TokenStartIndex < start) previousEnd = (int)reader.BytesConsumed;
        var isLast = reader.TokenType == JsonTokenType.EndObject;
        return [.. json[..(isLast ? previousEnd : start)], .. json[(int)reader.TokenStartIndex..]];
    }

    /// <summary>Lists a type's base classes and then its interfaces, each with the most general first.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "No message has a trimmed interface's type.")]
    private static IEnumerable<Type> AncestorsOf(Type type)
    {
        var classes = new Stack<Type>();
        for (var parent = type.BaseType; parent is not null; parent = parent.BaseType) classes.Push(parent);
        var interfaces = type.GetInterfaces();
        return classes
            .Concat(interfaces.OrderBy(one => interfaces.Count(one.IsAssignableTo))
                .ThenBy(one => one.FullName, StringComparer.Ordinal))
            .Where(ancestor => !JsonRoundTripValidator.IsOfSystem(ancestor));
    }

    /// <summary>
    /// Asks the resolver for a base type's derived types. The attributes apply if the resolver has no contract, as when
    /// a source-generated context lists only the derived type.
    /// </summary>
    private static JsonPolymorphismOptions? PolymorphismOf(Type type, JsonSerializerOptions options)
    {
        try
        {
            if (options.TypeInfoResolver?.GetTypeInfo(type, options) is { } known) return known.PolymorphismOptions;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A resolver is application code, and may throw for a type that the application never serializes.
        }
        var polymorphism = new JsonPolymorphismOptions
        {
            TypeDiscriminatorPropertyName =
                type.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false)?.TypeDiscriminatorPropertyName,
        };
        foreach (var derived in type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false))
        {
            if (derived.TypeDiscriminator is string text) polymorphism.DerivedTypes.Add(new(derived.DerivedType, text));
            if (derived.TypeDiscriminator is int id) polymorphism.DerivedTypes.Add(new(derived.DerivedType, id));
        }
        return polymorphism;
    }

    private static IEnumerable<Entry> EntriesOf(JsonPolymorphismOptions? polymorphism, bool isInherited) =>
        polymorphism?.DerivedTypes.Where(derived => derived.TypeDiscriminator is not null).Select(derived => new Entry(
            derived.DerivedType, polymorphism.TypeDiscriminatorPropertyName, derived.TypeDiscriminator!, isInherited))
        ?? [];

    /// <summary>A type and its discriminator.</summary>
    /// <param name="Type">The derived type.</param>
    /// <param name="Property">The discriminator's name.</param>
    /// <param name="Id">The discriminator's value: a string or an integer.</param>
    /// <param name="IsInherited">False if the reader's own type declares it, so that the serializer reads it.</param>
    private sealed record Entry(Type Type, string Property, object Id, bool IsInherited)
    {
        public byte[] Utf8Property { get; } = Encoding.UTF8.GetBytes(Property);

        /// <summary>The discriminator as the member of a JSON object.</summary>
        public byte[] Member { get; } = Encoding.UTF8.GetBytes(
            FormattableString.Invariant($"{Quote(Property)}:{(Id is string text ? Quote(text) : Id)}"));

        public bool Matches(ref Utf8JsonReader value) => Id is string text
            ? value.TokenType == JsonTokenType.String && value.ValueTextEquals(text)
            : value.TokenType == JsonTokenType.Number && value.TryGetInt32(out var number) && number == (int)Id;

        private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
    }
}

/// <summary>A message's discriminator rules out the reader's type, so no other reading may be tried.</summary>
internal sealed class JsonDiscriminatorException(string message) : JsonException(message);
