using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using static FloodActors.Topics.JsonMemberExclusions;

namespace FloodActors.Topics;

/// <summary>The ways in which some values or some readers of a supported type can lose data.</summary>
/// <param name="HasUnsettableMember">True if values need the <see cref="UnsettableMemberCheck"/>.</param>
/// <param name="AmbiguousBaseType">A type whose derived values may be written without a discriminator, or null.</param>
internal readonly record struct JsonRoundTripRisks(bool HasUnsettableMember, Type? AmbiguousBaseType);

/// <summary>
/// Checks, before the first message is sent, that values of a type survive a JSON round trip. System.Text.Json silently
/// omits data for some types, and fails only on deserialization for others.
/// </summary>
internal static class JsonRoundTripValidator
{
    private const DynamicallyAccessedMemberTypes Visible =
        DynamicallyAccessedMemberTypes.PublicProperties | DynamicallyAccessedMemberTypes.PublicFields;

    private const string Trimmed =
        "A member that was trimmed away is not found, and holds no value that could be lost.";

    private const string ObjectCastHint =
        "To publish a whole message as its runtime type, cast it to object, as in PublishAsync(topic, (object)value)";

    private const string AkkaCodecHint =
        "Unless the actor system is hardened, flood.Topic(name, FloodCodec.Akka<T>(system)) uses Akka's serializers, "
        + "which can send actor references, and several types in one topic";

    private static readonly ConcurrentDictionary<(Type Declared, Type Actual), string?> Additions = new();

    /// <param name="type">The contract.</param>
    /// <param name="checksValues">False if the contract cannot run the <see cref="UnsettableMemberCheck"/>.</param>
    /// <exception cref="NotSupportedException">Values would lose data. The message names the member.</exception>
    public static JsonRoundTripRisks Check(JsonTypeInfo type, bool checksValues)
    {
        var finder = new RoundTripDefectFinder(type.Options, [], checksValues);
        return finder.FindDefect(type.Type, type.Type.Name) is { } defect
            ? throw new NotSupportedException($"{type.Type} cannot be sent as JSON: {defect}.") : finder.Risks;
    }

    /// <summary>Lists the members that hold state and are written, but that a reader cannot set.</summary>
    public static List<JsonPropertyInfo> UnsettableMembersOf(JsonTypeInfo type)
    {
        var sent = type.Properties.Where(IsSerialized).ToList();
        var read = sent.FindAll(IsDeserialized);
        return [.. sent.Except(read).Where(member => !IsExcluded(member) && LosesField(member, read))];
    }

    /// <summary>Explains why a member cannot be set, and what to change.</summary>
    public static string DescribeUnsettable(JsonPropertyInfo member) =>
        $"{NameOf(member)} has no setter and cannot be restored"
        + (FindDefect(member.PropertyType, member.Options) is { } cause ? $" ({cause})" : "")
        + "; give it a supported type and 'init', or mark it with [JsonIgnore] to exclude it";

    /// <exception cref="NotSupportedException">
    /// The value's runtime type has members that the declared type lacks, or a reader would have to create an abstract
    /// type.
    /// </exception>
    public static void ThrowIfDerivedMembersAreLost(JsonTypeInfo contract, object value)
    {
        var (declared, actual) = (contract.Type, value.GetType());
        if (actual == declared) return;
        // An abstract type without derived types is supported only where readers do not set it.
        var lost = LostPartOf(declared, actual)
            ?? (declared.IsAbstract && contract.PolymorphismOptions is not null ? $"The type {actual.Name}" : null);
        if (lost is null) return;
        throw new NotSupportedException(
            $"{lost} would be lost, because the value is declared as {declared.Name}: add "
            + $"[JsonDerivedType(typeof({actual.Name}), \"{actual.Name}\")] to {declared.Name}, including the "
            + $"discriminator, or declare the value as {actual.Name}. {ObjectCastHint}. {AkkaCodecHint}.");
    }

    /// <summary>Describes what a value loses if it is written as its base type; null if it loses nothing.</summary>
    public static string? LostPartOf(Type declared, Type actual) =>
        Additions.GetOrAdd((declared, actual), static t => FindLostPart(t.Declared, t.Actual));

    /// <summary>True if a value of the type can be read back as it was written.</summary>
    public static bool IsReadable(Type type, JsonSerializerOptions options)
    {
        var finder = new RoundTripDefectFinder(options, [], checksValues: true);
        return finder.FindDefect(type, type.Name) is null && finder.Risks.AmbiguousBaseType is not { IsAbstract: true };
    }

    /// <summary>Returns a clause that describes the data loss, or null if the type round-trips.</summary>
    private static string? FindDefect(Type type, JsonSerializerOptions options) =>
        new RoundTripDefectFinder(options, [], checksValues: true).FindDefect(type, type.Name);

    /// <summary>True if the member is serialized.</summary>
    public static bool IsSerialized(JsonPropertyInfo property) =>
        property is { Get: not null, IsExtensionData: false } && !IsIgnoredAsReadOnly(property);

    /// <summary>True if the member is populated on deserialization.</summary>
    public static bool IsDeserialized(JsonPropertyInfo property) =>
        property.Set is not null || property.AssociatedParameter is not null
        || property.ObjectCreationHandling == JsonObjectCreationHandling.Populate;

    /// <summary>Deserializes an empty collection. Returns null if the type is not a collection.</summary>
    /// <exception cref="NotSupportedException">The collection cannot be created.</exception>
    public static object? Empty(JsonTypeInfo type) => type.Kind switch
    {
        JsonTypeInfoKind.Enumerable => JsonSerializer.Deserialize("[]"u8, type),
        JsonTypeInfoKind.Dictionary => JsonSerializer.Deserialize("{}"u8, type),
        _ => null,
    };

    /// <param name="options">Provides the JSON contracts.</param>
    /// <param name="seen">Types that have been checked or are being checked.</param>
    /// <param name="checksValues">Whether an unsettable member is a risk instead of a defect.</param>
    private sealed class RoundTripDefectFinder(JsonSerializerOptions options, HashSet<Type> seen, bool checksValues)
    {
        public JsonRoundTripRisks Risks { get; private set; }

        public string? FindDefect(Type type, string path)
        {
            type = Nullable.GetUnderlyingType(type) ?? type;
            if (!seen.Add(type)) return null;
            if (typeof(Akka.Actor.IActorRef).IsAssignableFrom(type))
                return $"{path} has the type {type.Name}, which is not a data type. {AkkaCodecHint}";
            if (IsNonDataType(type)) return $"{path} has the type {type.Name}, which is not a data type";
            JsonTypeInfo contract;
            try
            {
                contract = options.GetTypeInfo(type);
            }
            catch (Exception e) when (e is NotSupportedException or InvalidOperationException)
            {
                return $"{path}: {e.Message.TrimEnd('.')}";
            }
            return contract.Kind switch
            {
                JsonTypeInfoKind.Object => FindObjectDefect(contract, path),
                JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary => FindCollectionDefect(contract, path),
                JsonTypeInfoKind.Union => contract.UnionCases
                    .Select(one => FindDefect(one.CaseType, $"({one.CaseType.Name}){path}"))
                    .FirstOrDefault(defect => defect is not null),
                _ => null,
            };
        }

        private static bool IsNonDataType(Type type) =>
            typeof(Delegate).IsAssignableFrom(type) || typeof(MemberInfo).IsAssignableFrom(type)
            || typeof(Stream).IsAssignableFrom(type) || typeof(Exception).IsAssignableFrom(type)
            || type == typeof(IntPtr) || type == typeof(UIntPtr)
            // These types would lose their state, because only properties such as Length or IsRunning are serialized.
            || type == typeof(StringBuilder) || type == typeof(Stopwatch);

        /// <summary>.NET 11 can serialize these unions, but their contracts list no cases to check.</summary>
        private static bool IsFSharpUnion(Type type)
        {
            // These are values of F#'s SourceConstructFlags.
            const int sumType = 1, kindMask = 31;
            return type.CustomAttributes.Any(attribute =>
                attribute.AttributeType.FullName == "Microsoft.FSharp.Core.CompilationMappingAttribute"
                && attribute.ConstructorArguments is [{ Value: int flags }] && (flags & kindMask) == sumType);
        }

        private string? FindCollectionDefect(JsonTypeInfo contract, string path)
        {
            var type = contract.Type;
            if (IsStack(type))
                return $"{path} has the type {type.Name}, which is deserialized in reverse order; use a List";
            try
            {
                Empty(contract);
            }
            catch (NotSupportedException)
            {
                return $"{path} has the type {type.Name}, which cannot be read back; use a List, an array or a "
                    + "Dictionary";
            }
            // Ignore other exceptions. They come from the collection's constructor and do not show that data would be
            // lost.
            catch (Exception e) when (e is not OutOfMemoryException)
            {
            }
            if (OwnMember(type) is { } own)
                return $"{path}.{own} would be lost, because only the elements of a collection are sent";
            if (contract.KeyType is { } key && options.GetTypeInfo(key).Kind != JsonTypeInfoKind.None)
                return $"{path} has keys of the type {key.Name}, but JSON keys must be strings or numbers";
            return contract.ElementType is { } element ? FindDefect(element, $"{path}[]") : null;
        }

        private string? FindObjectDefect(JsonTypeInfo contract, string path)
        {
            var type = contract.Type;
            // The contract of an F# option has the kind of its value, but not the members.
            if (contract.ElementType is { } value) return FindDefect(value, path);
            if (contract.CreateObject is null && IsFSharpUnion(type))
                return $"{path} has the type {type.Name}, which is an F# union; use a record, or add a converter";
            if (contract.PolymorphismOptions is { } polymorphism)
            {
                var derived = polymorphism.DerivedTypes.Select(d => FindDefect(d.DerivedType, d.DerivedType.Name));
                if (derived.FirstOrDefault(defect => defect is not null) is { } defect) return defect;
                if (polymorphism.DerivedTypes.Any(d => d.TypeDiscriminator is null && d.DerivedType != type))
                    Risks = Risks with { AmbiguousBaseType = type };
                if (type.IsAbstract) return null;
            }
            if (type.IsAbstract)
                return $"{path} is declared as {type.Name}, which has no instances; name the types that it can be with "
                    + $"[JsonDerivedType] on {type.Name}, each with a discriminator, as in "
                    + $"[JsonDerivedType(typeof(Card), \"card\")]. {(path == type.Name ? $"{ObjectCastHint}. " : "")}"
                    + AkkaCodecHint;
            if (FindConstructorDefect(contract, path) is { } missing) return missing;

            var sent = contract.Properties.Where(IsSerialized).ToList();
            if (LostMember(contract, sent) is { } lost) return $"{path}.{lost}";
            var read = sent.Where(IsDeserialized).ToList();
            if (UnsettableMembersOf(contract) is [var unsettable, ..])
            {
                if (!checksValues) return $"{path}.{DescribeUnsettable(unsettable)}";
                Risks = Risks with { HasUnsettableMember = true };
            }
            if (read.Count == 0 && !sent.Exists(IsExcluded) && !contract.Properties.Any(p => p.IsExtensionData)
                && FieldsOf(type).FirstOrDefault() is not null)
                return $"{path} has the type {type.Name}, none of whose members can be set; use a type of your own, "
                    + "or text";
            return read.Where(p => p.CustomConverter is null && !IsExcluded(p))
                .Select(p => FindDefect(p.PropertyType, $"{path}.{NameOf(p)}")).FirstOrDefault(f => f is not null);
        }

        private static string? FindConstructorDefect(JsonTypeInfo contract, string path)
        {
            if (contract.CreateObject is not null) return null;
            // Generated code passes init and required members as parameters, also to a struct's implicit constructor,
            // which reflection cannot find.
            if (contract.ConstructorAttributeProvider is not ConstructorInfo constructor)
                return contract.Properties.Any(p => p.AssociatedParameter is not null) ? null
                    : $"{path} has the type {contract.Type.Name}, and it is not clear which constructor to call; mark "
                        + "one with [JsonConstructor]";
            var bound = contract.Properties.Select(p => p.AssociatedParameter?.Name).ToHashSet();
            var alone = constructor.GetParameters().FirstOrDefault(parameter => !bound.Contains(parameter.Name));
            return alone is null ? null
                : $"the constructor of {contract.Type.Name} has the parameter '{alone.Name}', and no member has its "
                    + "name and type; give both the same name";
        }
    }

    /// <summary>Describes a member whose value is not serialized, or is serialized but not deserialized.</summary>
    private static string? LostMember(JsonTypeInfo contract, List<JsonPropertyInfo> sent)
    {
        const string Remedy = "; mark it with [JsonInclude], or with [JsonIgnore] to exclude it";
        foreach (var property in sent.Where(property => !IsDeserialized(property) && !IsExcluded(property)))
        {
            if (property.AttributeProvider is not PropertyInfo member) continue;
            if (member.SetMethod is not null) return $"{member.Name} has no public setter{Remedy}";
            if (contract.Type.IsValueType && HasBackingField(member))
                return $"{member.Name} has no setter; give it 'init', or mark a constructor with [JsonConstructor]";
        }
        if (contract.Options.IncludeFields) return null;
        var known = contract.Properties.Select(p => (p.AttributeProvider as MemberInfo)?.Name).ToList();
        if (known.Contains(null)) return null;
        // Look for a public field that is not serialized. Ignore a field that backs a property, because its value is
        // serialized through that property.
        return FieldsOf(contract.Type).FirstOrDefault(f => f.IsPublic
            && !known.Contains(f.Name.Trim('_', '@'), StringComparer.OrdinalIgnoreCase)
            && !f.IsDefined(typeof(JsonIgnoreAttribute)) && !f.IsDefined(typeof(NonSerializedAttribute))) is { } field
            ? $"{field.Name} is a field{Remedy}" : null;
    }

    /// <summary>
    /// True if a member that is not deserialized returns a field that no other member restores. A constructor with
    /// parameters is assumed to compute such a field, unless it is a collection, which callers can fill.
    /// </summary>
    private static bool LosesField(JsonPropertyInfo member, List<JsonPropertyInfo> read) =>
        FieldOf(member) is { } field && !read.Any(other => FieldOf(other) == field)
        && (IsFillableCollection(member.PropertyType)
            || !read.Any(other => other.AssociatedParameter is { IsMemberInitializer: false }));

    /// <summary>True if the options omit this read-only member. The serializer never omits a collection.</summary>
    private static bool IsIgnoredAsReadOnly(JsonPropertyInfo property) =>
        property is { Set: null, ShouldSerialize: null }
        && (property.AttributeProvider is FieldInfo
            ? property.Options.IgnoreReadOnlyFields : property.Options.IgnoreReadOnlyProperties)
        && !property.PropertyType.IsArray && !IsFillableCollection(property.PropertyType);

    private static FieldInfo? FieldOf(JsonPropertyInfo property) => property.AttributeProvider is PropertyInfo member
        ? NonPublicSetterResolver.FieldOf(member) : property.AttributeProvider as FieldInfo;

    private static string NameOf(JsonPropertyInfo property) =>
        (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;

    /// <summary>True if the type is a stack, which is deserialized in reverse order.</summary>
    public static bool IsStack(Type type) =>
        type == typeof(Stack) || (type.IsGenericType && type.GetGenericTypeDefinition().Name
            is "Stack`1" or "ConcurrentStack`1" or "ImmutableStack`1" or "IImmutableStack`1");

    /// <summary>True if the type is a collection that callers can fill through a getter.</summary>
    private static bool IsFillableCollection(Type type) =>
        !type.IsArray && type != typeof(string) && typeof(IEnumerable).IsAssignableFrom(type);

    /// <summary>True if the property is an auto-property with a compiler-generated backing field.</summary>
    private static bool HasBackingField(PropertyInfo property) =>
        FieldsOf(property.DeclaringType!).Any(field => field.Name == $"<{property.Name}>k__BackingField");

    /// <summary>Finds a public member that a custom collection has in addition to its elements.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Trimmed)]
    private static string? OwnMember(Type type)
    {
        for (var t = type; t is not null && !IsOfSystem(t); t = t.BaseType)
            if (OwnMembers(t, HasBackingField).FirstOrDefault() is { } member) return member;
        return null;
    }

    /// <summary>Lists the public members that this class declares, excluding computed properties.</summary>
    private static IEnumerable<string> OwnMembers(
        [DynamicallyAccessedMembers(Visible)] Type type, Func<PropertyInfo, bool> holdsState)
    {
        const BindingFlags flags = BindingFlags.Instance | BindingFlags.Public | BindingFlags.DeclaredOnly;
        return type.GetProperties(flags)
            .Where(p => p.GetMethod?.GetBaseDefinition() == p.GetMethod && (p.SetMethod is not null || holdsState(p)))
            .Cast<MemberInfo>().Concat(type.GetFields(flags))
            .Where(member => !member.IsDefined(typeof(JsonIgnoreAttribute))).Select(member => member.Name);
    }

    /// <summary>Names what a value loses when it is written as its base type; null if it loses nothing.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Trimmed)]
    private static string? FindLostPart(Type declared, Type actual)
    {
        for (var t = actual; t is not null && t != declared; t = t.BaseType)
            if (OwnMembers(t, ReturnsOwnField).FirstOrDefault() is { } member) return $"{actual.Name}.{member}";
        return null;

        static bool ReturnsOwnField(PropertyInfo property) =>
            NonPublicSetterResolver.FieldOf(property)?.DeclaringType == property.DeclaringType;
    }

    public static bool IsOfSystem(Type type) =>
        type.Namespace is { } name && (name == "System" || name.StartsWith("System.", StringComparison.Ordinal));

    /// <summary>Lists the instance fields of a type and of its base types.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = Trimmed)]
    public static IEnumerable<FieldInfo> FieldsOf(Type type)
    {
        const BindingFlags flags =
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        for (var t = type; t is not null; t = t.BaseType)
            foreach (var field in t.GetFields(flags)) yield return field;
    }
}
