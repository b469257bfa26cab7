using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>
/// Recreates a contract for the paths of <see cref="JsonValueReader{T}"/>. Each method returns null if a modifier
/// refuses one of the contract's types, or if case cannot be ignored because two members' names differ only in case.
/// </summary>
internal static class JsonReadingContracts
{
    /// <summary>Returns a contract that ignores case, for messages that have been scanned.</summary>
    public static JsonTypeInfo? IgnoringCase(JsonTypeInfo type) => Derive(
        type.Type, RefuseExtensionData, new JsonSerializerOptions(type.Options)
        {
            PropertyNameCaseInsensitive = true,
            Converters =
            {
                new CaseSensitiveJsonNodeConverter<JsonNode>(),
                new CaseSensitiveJsonNodeConverter<JsonObject>(),
                new CaseSensitiveJsonNodeConverter<JsonArray>(),
            },
        });

    /// <summary>Returns a contract that throws for unknown or competing names.</summary>
    public static JsonTypeInfo? WithoutUnknownMembers(JsonTypeInfo type, bool ignoreCase, bool keepsDeclaredCase) =>
        DeriveStrict(type, DisallowUnknownNames, ignoreCase, keepsDeclaredCase);

    /// <summary>Returns a contract that throws for missing members or competing names.</summary>
    public static JsonTypeInfo? WithoutMissingMembers(JsonTypeInfo type, bool ignoreCase, bool keepsDeclaredCase) =>
        DeriveStrict(type, RequireMembers, ignoreCase, keepsDeclaredCase);

    /// <summary>Returns a contract that calls the converters, but no constructor, setter or callback.</summary>
    public static JsonTypeInfo? WithOnlyConverters(JsonTypeInfo type) =>
        Derive(type.Type, SkipObjectCode, new JsonSerializerOptions(type.Options));

    private static JsonTypeInfo? DeriveStrict(
        JsonTypeInfo type, Action<JsonTypeInfo> restrict, bool ignoreCase, bool keepsDeclaredCase)
    {
        return Derive(type.Type, Modify, new JsonSerializerOptions(type.Options)
        {
            PropertyNameCaseInsensitive = ignoreCase,
            AllowDuplicateProperties = type.Options.AllowDuplicateProperties && !ignoreCase,
        });

        void Modify(JsonTypeInfo contract)
        {
            RefuseExtensionData(contract);
            RefuseDependenceOnOptions(contract);
            if (ignoreCase && keepsDeclaredCase) RefuseDeclaredNames(contract);
            if (contract.Kind == JsonTypeInfoKind.Object) restrict(contract);
        }
    }

    private static JsonTypeInfo? Derive(Type type, Action<JsonTypeInfo> modifier, JsonSerializerOptions options)
    {
        options.TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(modifier);
        options.MakeReadOnly();
        try
        {
            return options.GetTypeInfo(type);
        }
        catch (InvalidOperationException)
        {
            return null;
        }
    }

    private static void SkipObjectCode(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object || Nullable.GetUnderlyingType(type.Type) is not null) return;
        foreach (var member in type.Properties.Where(member => JsonMemberScanner.MayBeRead(type, member)))
        {
            member.Set = static (_, _) => { };
            member.ObjectCreationHandling = JsonObjectCreationHandling.Replace;
            if (member.IsExtensionData) member.Get = static _ => null;
        }
        (type.OnDeserializing, type.OnDeserialized) = (null, null);
        if (!type.Type.IsAbstract) type.CreateObject = () => CreateUninitialized(type.Type);
    }

    [UnconditionalSuppressMessage("Trimming", "IL2067", Justification = "The type's own contract constructs it.")]
    [SuppressMessage("Usage", "CA1816", Justification = "A finalizer expects that a constructor has run.")]
    private static object CreateUninitialized(Type type)
    {
        var value = RuntimeHelpers.GetUninitializedObject(type);
        GC.SuppressFinalize(value);
        return value;
    }

    private static void DisallowUnknownNames(JsonTypeInfo type) =>
        type.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;

    /// <summary>Requires every member that is read. A type that cannot do so disallows unknown names instead.</summary>
    private static void RequireMembers(JsonTypeInfo type)
    {
        var read = type.Properties.Where(member => JsonMemberScanner.MayBeRead(type, member)).ToList();
        if (read.Count == 0 || read.Exists(member => member is { Set: null, AssociatedParameter: null }))
        {
            DisallowUnknownNames(type);
            return;
        }
        foreach (var member in read)
        {
            // A required member must have a setter, even though the constructor receives its value.
            member.Set ??= static (_, _) => throw new JsonException();
            member.IsRequired = true;
        }
    }

    /// <summary>
    /// Throws for a type with extension data, so that it keeps its own case rule. Otherwise an extension entry named
    /// "id" would overwrite a member named "Id".
    /// </summary>
    private static void RefuseExtensionData(JsonTypeInfo type)
    {
        if (type.Properties.Any(property => property.IsExtensionData))
            throw new InvalidOperationException($"{type.Type} has extension data.");
    }

    /// <summary>Throws for a type with declared names, whose case only the scanner can check.</summary>
    private static void RefuseDeclaredNames(JsonTypeInfo type)
    {
        if (type.Properties.Any(JsonMemberScanner.HasDeclaredName))
            throw new InvalidOperationException($"{type.Type} has declared names.");
    }

    /// <summary>
    /// Throws for a type that a stricter contract could read differently. An application's converter can catch
    /// exceptions, a JSON node takes its case rule from the options, and a union can choose its case by the contracts.
    /// </summary>
    private static void RefuseDependenceOnOptions(JsonTypeInfo type)
    {
        if (type.Type.IsAssignableTo(typeof(JsonNode)) || type.Kind == JsonTypeInfoKind.Union
            || type.Properties.Select(property => property.CustomConverter).Append(type.Converter)
                .Any(converter => converter is not null && converter.GetType().Assembly != typeof(JsonNode).Assembly))
            throw new InvalidOperationException($"{type.Type} depends on the options that it is read with.");
    }

    /// <summary>Keeps the names in a <see cref="JsonNode"/> case-sensitive, because they are data.</summary>
    private sealed class CaseSensitiveJsonNodeConverter<TNode> : JsonConverter<TNode>
        where TNode : JsonNode
    {
        public override TNode? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonNode.Parse(ref reader) as TNode ?? throw new JsonException();

        public override void Write(Utf8JsonWriter writer, TNode value, JsonSerializerOptions options) =>
            value.WriteTo(writer, options);
    }
}
