using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>
/// Asks System.Text.Json for the contracts of a family's types: first the codec's resolver, and then reflection. A
/// source-generated context often lists only the derived type, and other codecs have no resolver.
/// </summary>
internal static class TypeFamilyResolver
{
    private const string Trimmed = "If trimming has removed what reflection needs, the attributes still apply.";

    /// <summary>Lists a type's base classes and then its interfaces, each with the most general first.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "No message has a trimmed interface's type.")]
    public static IEnumerable<Type> AncestorsOf(Type type)
    {
        var classes = new Stack<Type>();
        for (var parent = type.BaseType; parent is not null; parent = parent.BaseType) classes.Push(parent);
        var interfaces = type.GetInterfaces();
        return classes
            .Concat(interfaces.OrderBy(one => interfaces.Count(one.IsAssignableTo))
                .ThenBy(one => one.FullName, StringComparer.Ordinal))
            .Where(ancestor => !JsonRoundTripValidator.IsOfSystem(ancestor));
    }

    /// <summary>Returns the derived types that a type lists, or null.</summary>
    public static JsonPolymorphismOptions? PolymorphismOf(Type type, JsonSerializerOptions options)
    {
        if (Ask(options.TypeInfoResolver, type, options) is { } known) return known.PolymorphismOptions;
        // Reflection is slow, so skip the types that cannot list others. A closed class is abstract.
        if (!type.IsAbstract && !type.IsDefined(typeof(JsonDerivedTypeAttribute), inherit: false)) return null;
        return Reflect(type, options) is { } reflected ? reflected.PolymorphismOptions : ReadAttributes(type);
    }

    /// <summary>Returns a type's contract, or null if System.Text.Json cannot describe the type.</summary>
    public static JsonTypeInfo? ContractOf(Type type, JsonSerializerOptions options) =>
        Ask(options.TypeInfoResolver, type, options) ?? Reflect(type, options);

    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = Trimmed)]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = Trimmed)]
    private static JsonTypeInfo? Reflect(Type type, JsonSerializerOptions options) =>
        Ask(new DefaultJsonTypeInfoResolver(), type, options);

    private static JsonTypeInfo? Ask(IJsonTypeInfoResolver? resolver, Type type, JsonSerializerOptions options)
    {
        try
        {
            return resolver?.GetTypeInfo(type, options);
        }
        // A resolver may throw for a type that the application never serializes as JSON.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    /// <summary>The last resort. It omits open generic types, which only System.Text.Json can resolve.</summary>
    private static JsonPolymorphismOptions ReadAttributes(Type type)
    {
        var declared = type.GetCustomAttribute<JsonPolymorphicAttribute>(inherit: false);
        var polymorphism = new JsonPolymorphismOptions
        {
            TypeDiscriminatorPropertyName = declared?.TypeDiscriminatorPropertyName,
            IgnoreUnrecognizedTypeDiscriminators = declared?.IgnoreUnrecognizedTypeDiscriminators == true,
        };
        foreach (var derived in type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false))
        {
            if (derived.DerivedType.ContainsGenericParameters) continue;
            if (derived.TypeDiscriminator is string text) polymorphism.DerivedTypes.Add(new(derived.DerivedType, text));
            if (derived.TypeDiscriminator is int id) polymorphism.DerivedTypes.Add(new(derived.DerivedType, id));
        }
        return polymorphism;
    }
}
