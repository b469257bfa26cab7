using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;

namespace FloodActors.Topics;

/// <summary>The findings of <see cref="JsonMemberScanner.Scan"/>.</summary>
/// <param name="HasExactName">True if any name in the message is that of a member, in the same case.</param>
/// <param name="Mismatch">Why the message seems to be written for another type; null if it fits.</param>
/// <param name="Rewritten">A copy of the message to deserialize in its place; null to use the original.</param>
internal record struct JsonMemberScan(bool HasExactName, string? Mismatch, byte[]? Rewritten)
{
    /// <summary>True if an object has an unknown name and no exact one, so it may use another naming policy.</summary>
    public bool MayNeedRenaming { get; set; }

    /// <summary>
    /// True if the top-level object has none of its type's members. An empty object fits a type with nothing to set.
    /// </summary>
    public bool BindsNoMember { get; set; }

    /// <summary>The names to replace, in the order of the message; null if the scan does not collect them.</summary>
    public List<(int Start, int Length, string Name)>? Renames { get; init; }
}

/// <summary>
/// Compares the names in a JSON message with the members of a contract, at every level. System.Text.Json does not
/// report the names that it skips, and when it ignores case, the last of "p" and "P" wins instead of the exact one.
/// </summary>
/// <param name="contract">The contract to read with.</param>
/// <param name="keepsDeclaredCase">
/// Whether a name from a <see cref="JsonPropertyNameAttribute"/> must be exact in an object that has any exact name.
/// The writer of such an object follows the type's spelling, so its "P" is not the member "p".
/// </param>
internal sealed partial class JsonMemberScanner(JsonTypeInfo contract, bool keepsDeclaredCase)
{
    private const int MaxStackItems = 64;

    private readonly ConcurrentDictionary<Type, Shape> _shapes = new() { [contract.Type] = Shape.Of(contract) };

    /// <summary>The serializer's defaults. Unlike its own instance, they can be created without reflection.</summary>
    public static JsonSerializerOptions DefaultOptions { get; } = new();

    public JsonTypeInfo Contract => contract;

    public static bool HasDeclaredName(JsonPropertyInfo member) =>
        member.AttributeProvider?.GetCustomAttributes(typeof(JsonPropertyNameAttribute), inherit: false)
            is [JsonPropertyNameAttribute attribute] && attribute.Name == member.Name;

    public static bool SkipsUnknownNames(JsonTypeInfo type) =>
        (type.UnmappedMemberHandling ?? type.Options.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Skip;

    /// <summary>False if the serializer always skips the member's value.</summary>
    public static bool MayBeRead(JsonTypeInfo type, JsonPropertyInfo member) => member is not { Get: null, Set: null }
        && (JsonRoundTripValidator.IsDeserialized(member)
            || (member.PropertyType is { IsValueType: false, IsArray: false } && member.PropertyType != typeof(string)
                && (type.PreferredPropertyObjectCreationHandling ?? type.Options.PreferredObjectCreationHandling)
                    == JsonObjectCreationHandling.Populate));

    /// <exception cref="JsonException">The message is not JSON.</exception>
    public JsonMemberScan Scan(ReadOnlySpan<byte> json) => ScanInto(json, default);

    public static Utf8JsonReader ReaderOf(ReadOnlySpan<byte> json, JsonSerializerOptions options) =>
        new(json, new JsonReaderOptions
        {
            AllowTrailingCommas = options.AllowTrailingCommas,
            CommentHandling = options.ReadCommentHandling,
            MaxDepth = options.MaxDepth,
        });

    private JsonMemberScan ScanInto(ReadOnlySpan<byte> json, JsonMemberScan scan)
    {
        var reader = ReaderOf(json, contract.Options);
        reader.Read();
        ScanValue(json, ref reader, contract.Type, ref scan);
        return scan;
    }

    private void ScanValue(ReadOnlySpan<byte> json, ref Utf8JsonReader reader, Type type, ref JsonMemberScan scan)
    {
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray)) return;
        var shape = ShapeOf(type);
        if (shape.Contract.Kind == JsonTypeInfoKind.Union && shape.UnionCases[reader.TokenType].ToList() is [var only])
            shape = ShapeOf(only);
        if (shape.Contract.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary)
        {
            while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
                ScanValue(json, ref reader, shape.Contract.ElementType!, ref scan);
        }
        else if (shape.Contract.Kind == JsonTypeInfoKind.Object && reader.TokenType == JsonTokenType.StartObject)
            ScanObject(json, ref reader, shape, ref scan);
        else reader.Skip();
    }

    private void ScanObject(ReadOnlySpan<byte> json, ref Utf8JsonReader reader, Shape shape, ref JsonMemberScan scan)
    {
        var polymorphism = shape.Contract.PolymorphismOptions;
        if (polymorphism is not null && DerivedTypeAt(reader, polymorphism) is { } type) shape = ShapeOf(type);
        var members = shape.Members;
        var found = members.Length <= MaxStackItems
            ? stackalloc FoundName[members.Length] : new FoundName[members.Length];
        Span<char> buffer = stackalloc char[MaxStackItems];
        var unknown = ReadOnlySpan<byte>.Empty;
        var hasExactName = false;
        var renamable = scan.Renames is null ? null : RenamableMembers(reader, shape);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            ReadOnlySpan<char> name =
                !reader.ValueIsEscaped && Encoding.UTF8.TryGetChars(reader.ValueSpan, buffer, out var length)
                    ? buffer[..length] : NameAt(ref reader);
            if (renamable?.Remove(Normalize(name), out var index) == true)
                scan.Renames!.Add(((int)reader.TokenStartIndex + 1, reader.ValueSpan.Length, members[index].Name));
            else if (!shape.Indexes.TryGetValue(name, out index))
            {
                // Names such as $type and $id are the serializer's metadata.
                if (name is not ['$', ..] && !name.SequenceEqual(polymorphism?.TypeDiscriminatorPropertyName))
                    unknown = reader.ValueSpan;
                reader.Skip();
                continue;
            }
            var current = new FoundName(
                (int)reader.TokenStartIndex + 1, reader.ValueSpan.Length, name.SequenceEqual(members[index].Name));
            var earlier = found[index];
            var (kept, other) = earlier.IsExact && !current.IsExact ? (earlier, current) : (current, earlier);
            var isRead = MayBeRead(shape.Contract, members[index]);
            // Names do not compete for a member that is not read, so hiding one must not make the message fail.
            if (!shape.HasExtensionData && (isRead || SkipsUnknownNames(shape.Contract)))
                HideIfInexact(json, other, ref scan);
            found[index] = kept;
            hasExactName |= current.IsExact;
            reader.Read();
            // Skip a member with its own converter, which may write anything. Its type may also have no contract.
            if (members[index].CustomConverter is not null || !isRead) reader.Skip();
            else ScanValue(json, ref reader, members[index].PropertyType, ref scan);
        }
        scan.HasExactName |= hasExactName;
        foreach (var index in keepsDeclaredCase && hasExactName ? shape.DeclaredNames : [])
        {
            if (MayBeRead(shape.Contract, members[index]) && HideIfInexact(json, found[index], ref scan))
                scan.Mismatch = $"it has the member '{members[index].Name}' of {shape.Contract.Type.Name} only in "
                    + "another case, which is read only with PropertyNameCaseInsensitive";
        }
        if (reader.CurrentDepth == 0 && !shape.HasExtensionData && !found.ContainsAnyExcept(default(FoundName)))
            scan.BindsNoMember = !unknown.IsEmpty || members.Any(JsonRoundTripValidator.IsDeserialized);
        if (unknown.IsEmpty || shape.HasExtensionData) return;
        scan.Mismatch ??= FindMismatch(shape, found, unknown);
        scan.MayNeedRenaming |= !hasExactName && found.Contains(default(FoundName));
    }

    /// <summary>A name that is not valid UTF-8 counts as unknown, and the serializer decides on it.</summary>
    private static string NameAt(ref Utf8JsonReader reader) =>
        Utf8.IsValid(reader.ValueSpan) ? reader.GetString()! : Encoding.UTF8.GetString(reader.ValueSpan);

    /// <summary>Overwrites a name that is in another case, so that the serializer skips it as unknown.</summary>
    private static bool HideIfInexact(ReadOnlySpan<byte> json, FoundName name, ref JsonMemberScan scan)
    {
        if (name is not { Length: > 0, IsExact: false }) return false;
        (scan.Rewritten ??= json.ToArray()).AsSpan(name.Start, name.Length).Fill((byte)'?');
        return true;
    }

    /// <summary>
    /// Decides whether an object with an unknown name was written for another type. An unknown name alone is normal,
    /// because a newer version may add members.
    /// </summary>
    private static string? FindMismatch(Shape shape, ReadOnlySpan<FoundName> found, ReadOnlySpan<byte> unknown)
    {
        var isUnrelated = !found.ContainsAnyExcept(default(FoundName));
        for (var i = 0; i < found.Length; i++)
        {
            var isParameter = shape.Members[i].AssociatedParameter is { IsMemberInitializer: false };
            if (found[i] != default || !(isUnrelated || isParameter)) continue;
            var name = UntrustedTextSanitizer.Sanitize(Encoding.UTF8.GetString(unknown), maxLength: 64);
            var missing = isUnrelated ? "every member" : $"the member '{shape.Members[i].Name}'";
            return $"it has the unknown member '{name}' and lacks {missing} of {shape.Contract.Type.Name}";
        }
        return null;
    }

    /// <summary>Finds the type that an object's discriminator names. The reader is a copy, so it looks ahead.</summary>
    private static Type? DerivedTypeAt(Utf8JsonReader reader, JsonPolymorphismOptions polymorphism)
    {
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var isDiscriminator = reader.ValueTextEquals(polymorphism.TypeDiscriminatorPropertyName);
            reader.Skip();
            if (!isDiscriminator) continue;
            object? id = reader.TokenType == JsonTokenType.String ? reader.GetString()
                : reader.TokenType == JsonTokenType.Number && reader.TryGetInt32(out var number) ? number : null;
            return polymorphism.DerivedTypes.FirstOrDefault(type => Equals(type.TypeDiscriminator, id)).DerivedType;
        }
        return null;
    }

    private Shape ShapeOf(Type type) =>
        _shapes.GetOrAdd(type, static (type, options) => Shape.Of(options.GetTypeInfo(type)), contract.Options);

    /// <summary>The position of a member's name in the message; the default if the name has not occurred.</summary>
    private readonly record struct FoundName(int Start, int Length, bool IsExact);

    /// <summary>A contract with an index of its members' names.</summary>
    private sealed class Shape
    {
        private Shape(JsonTypeInfo contract)
        {
            Contract = contract;
            Members = [.. contract.Properties.Where(p => !p.IsExtensionData && p is not { Get: null, Set: null })];
            DeclaredNames = [.. Enumerable.Range(0, Members.Length).Where(index => HasDeclaredName(Members[index]))];
            HasExtensionData = contract.Properties.Any(property => property.IsExtensionData);
            var comparer = contract.Options.PropertyNameCaseInsensitive
                ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
            Indexes = Members.Index().ToDictionary(member => member.Item.Name, member => member.Index, comparer)
                .GetAlternateLookup<ReadOnlySpan<char>>();
        }

        public JsonTypeInfo Contract { get; }

        public JsonPropertyInfo[] Members { get; }

        /// <summary>The indexes of the members that have a <see cref="JsonPropertyNameAttribute"/>.</summary>
        public int[] DeclaredNames { get; }

        public Dictionary<string, int>.AlternateLookup<ReadOnlySpan<char>> Indexes { get; }

        public bool HasExtensionData { get; }

        /// <summary>The cases of a union that are objects or arrays, by their first token.</summary>
        public ILookup<JsonTokenType, Type> UnionCases => field ??= Contract.UnionCases.Select(one => one.CaseType)
            .ToLookup(type => Contract.Options.GetTypeInfo(type).Kind switch
            {
                JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary => JsonTokenType.StartObject,
                JsonTypeInfoKind.Enumerable => JsonTokenType.StartArray,
                _ => JsonTokenType.None,
            });

        /// <summary>
        /// The members by their normalized names, without ambiguous names. A declared name of one letter counts as
        /// ambiguous, because compact formats use "p" and "P" for different members.
        /// </summary>
        public Dictionary<string, int> NormalizedIndexes => field ??= Enumerable.Range(0, Members.Length)
            .Except(DeclaredNames.Where(index => Members[index].Name.Length == 1))
            .GroupBy(index => Normalize(Members[index].Name)).Where(same => same.Count() == 1)
            .ToDictionary(same => same.Key, same => same.Single());

        /// <summary>A nullable struct or an F# option has the shape of its value.</summary>
        public static Shape Of(JsonTypeInfo contract) =>
            contract is { Kind: not JsonTypeInfoKind.None, ElementType: { } value }
            && (contract.Kind == JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(contract.Type) is not null)
                ? Of(contract.Options.GetTypeInfo(value)) : new(contract);
    }
}
