using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>
/// The family of one type: the types that it, its base classes and its interfaces list with discriminators.
/// System.Text.Json uses that list only for a value that is declared as the base type.
/// </summary>
internal sealed class TypeFamily
{
    private readonly Dictionary<string, ListedType> _byDiscriminator;
    private readonly Dictionary<string, ListedType> _byDiscriminatorInAnyCase;
    private readonly Dictionary<string, Type> _byClassName;
    private readonly Dictionary<Type, ListedType[]> _byType;
    private readonly string[] _properties;

    private TypeFamily(Type type, JsonSerializerOptions options, JsonTypeInfo? contract, ListedType[] listed)
    {
        (Type, Options, Listed) = (type, options, listed);
        _byType = listed.GroupBy(one => one.Type).ToDictionary(same => same.Key, same => same.ToArray());
        Contract = contract is { Kind: JsonTypeInfoKind.Object } ? contract : null;
        (Own, IsBase) = (ListingOf(type), listed.Any(one => one.Base == type));
        _properties = [.. listed.Select(one => one.Property).Distinct()];
        // Two base types can give one discriminator different meanings. Prefer the meaning for this type.
        var preferred = listed.OrderBy(one => !Accepts(one.Type)).DistinctBy(one => one.Discriminator).ToList();
        _byDiscriminator = preferred.ToDictionary(one => one.Discriminator);
        _byDiscriminatorInAnyCase = IndexUnambiguous(preferred, one => [one.Discriminator], one => one.Type);
        _byClassName = IndexUnambiguous(
            listed.SelectMany(one => new[] { one.Type, one.Base }).Append(type),
            one => [SimpleNameOf(one), one.ToString()], one => one);
    }

    public Type Type { get; }

    public JsonSerializerOptions Options { get; }

    /// <summary>The type's members; null if the application's codec or converter reads and writes the type.</summary>
    public JsonTypeInfo? Contract { get; }

    /// <summary>The listed types. Those of the most general base type come first.</summary>
    public IReadOnlyList<ListedType> Listed { get; }

    /// <summary>The listing of <see cref="Type"/> itself, or null.</summary>
    public ListedType? Own { get; }

    /// <summary>True if <see cref="Type"/> lists derived types itself.</summary>
    public bool IsBase { get; }

    /// <summary>True if <see cref="Type"/> stands for every type of the family, also for an unknown one.</summary>
    public bool IsRoot { get; private init; }

    /// <summary>True if a base type sets <c>IgnoreUnrecognizedTypeDiscriminators</c>.</summary>
    public bool IgnoresUnknownTypes { get; private init; }

    /// <summary>The type's discriminator, or else its name. A discriminator survives a renaming of the type.</summary>
    public string Name => NameOf(Type);

    /// <summary>The base type on which to list further types.</summary>
    public string BaseName => SimpleNameOf(Listed[0].Base);

    /// <summary>Returns the family of a type, or null if it has none.</summary>
    /// <param name="type">The type.</param>
    /// <param name="contract">The contract of the type or of a base type; null for a codec without contracts.</param>
    public static TypeFamily? Of(Type type, JsonTypeInfo? contract)
    {
        var options = contract?.Options ?? JsonMemberScanner.DefaultOptions;
        List<ListedType> listed = [];
        List<Type> ignoring = [];
        foreach (var declaring in TypeFamilyResolver.AncestorsOf(type).Append(type))
        {
            // The codec's own contract takes precedence, because the application may have changed it by hand.
            var polymorphism = declaring == contract?.Type ? contract.PolymorphismOptions
                : JsonRoundTripValidator.IsOfSystem(declaring) ? null
                : TypeFamilyResolver.PolymorphismOf(declaring, options);
            if (polymorphism is null) continue;
            if (polymorphism.IgnoreUnrecognizedTypeDiscriminators) ignoring.Add(declaring);
            listed.AddRange(polymorphism.DerivedTypes.Where(one => one.TypeDiscriminator is not null).Select(one =>
                new ListedType(
                    one.DerivedType, declaring, polymorphism.TypeDiscriminatorPropertyName, one.TypeDiscriminator!)));
        }
        return listed.Count == 0 ? null : new(type, options, contract?.Type == type ? contract : null, [.. listed])
        {
            IsRoot = listed[0].Base == type || ignoring.Contains(type), IgnoresUnknownTypes = ignoring.Count > 0,
        };
    }

    /// <summary>Names a type without its namespace, but with its type arguments.</summary>
    public static string SimpleNameOf(Type type) => !type.IsGenericType ? type.Name
        : $"{type.Name.Split('`')[0]}<{string.Join(',', type.GenericTypeArguments.Select(SimpleNameOf))}>";

    /// <inheritdoc cref="Name"/>
    public string NameOf(Type type) => ListingOf(type)?.Discriminator ?? ClassNameOf(type);

    /// <summary>Names a class. The name is qualified if a reader could mistake it for another listed type.</summary>
    public string ClassNameOf(Type type)
    {
        var name = SimpleNameOf(type);
        return Listed.Any(one => one.Type != type && (IsSame(SimpleNameOf(one.Type)) || IsSame(one.Discriminator)))
            ? type.ToString() : name;

        bool IsSame(string other) => name.Equals(other, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// True if a reader of <see cref="Type"/> gets the values of a type. A type that is not listed has no discriminator
    /// of its own, so it also reads the messages of its base types.
    /// </summary>
    public bool Accepts(Type type) =>
        type.IsAssignableTo(Type) || (Own is null && !IsBase && type.IsAssignableFrom(Type));

    public ListedType? ListingOf(Type type) => _byType.GetValueOrDefault(type)?[0];

    /// <summary>True if a type is listed with any of the given discriminators.</summary>
    public bool IsListedAs(Type type, string[] discriminators)
    {
        foreach (var listing in _byType.GetValueOrDefault(type, []))
            if (discriminators.Contains(listing.Discriminator)) return true;
        return false;
    }

    public bool HasMemberNamed(string name) =>
        Contract?.Properties.Any(member => member.Name == name && member.Get is not null) == true;

    /// <summary>Finds a discriminator. Case is ignored if there is no exact match, and that is unambiguous.</summary>
    public ListedType? FindListed(string discriminator) =>
        _byDiscriminator.GetValueOrDefault(discriminator) ?? _byDiscriminatorInAnyCase.GetValueOrDefault(discriminator);

    public Type? FindClass(string className) => _byClassName.GetValueOrDefault(className);

    /// <summary>Finds one of the family's discriminator properties in a message.</summary>
    public JsonDiscriminator? FindDiscriminator(ReadOnlySpan<byte> json, bool countsNull = false) =>
        JsonDiscriminator.Find(json, _properties, Options, countsNull);

    /// <summary>Indexes items by their names in any case, and by the abbreviations of those names.</summary>
    private static Dictionary<string, TItem> IndexUnambiguous<TItem>(
        IEnumerable<TItem> items, Func<TItem, string[]> namesOf, Func<TItem, Type> typeOf) => items
        .SelectMany(item => namesOf(item).SelectMany(name => new[] { name, MessageTypeName.Abbreviate(name) }),
            (item, name) => (Item: item, Name: name))
        .GroupBy(one => one.Name, one => one.Item, StringComparer.OrdinalIgnoreCase)
        .Where(same => same.DistinctBy(typeOf).Count() == 1)
        .ToDictionary(same => same.Key, same => same.First(), StringComparer.OrdinalIgnoreCase);
}
