using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>
/// Derives the System.Text.Json options of topics. Unlike the serializer's own, they round-trip members without a
/// public setter and refuse a derived value that would arrive as its base type. With reflection they also include
/// public fields. Other values serialize to the same bytes as with the original options.
/// </summary>
internal static class LosslessJsonOptions
{
    private static readonly JsonSerializerOptions Defaults = new();
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Reflecting = [];
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Completed = [];

    /// <summary>Returns the options for reflection, or for the custom contracts that the given options have.</summary>
    /// <param name="options">Null for the defaults.</param>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public static JsonSerializerOptions Of(JsonSerializerOptions? options) =>
        Reflecting.GetValue(options ?? Defaults, static options =>
        {
            var resolver = options.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver();
            if (resolver is JsonSerializerContext) return Complete(options);
            var isDefault = resolver is DefaultJsonTypeInfoResolver { Modifiers.Count: 0 };
            if (isDefault) resolver = resolver.WithAddedModifier(RemoveBackingFields);
            return Derive(
                new JsonSerializerOptions(options)
                {
                    TypeInfoResolver = resolver.WithAddedModifier(BindParametersOfRemovedMembers),
                    IncludeFields = options.IncludeFields || isDefault,
                },
                setsEveryMember: isDefault);
        });

    /// <summary>Returns the options for source-generated or custom contracts, whose members stay as they are.</summary>
    public static JsonSerializerOptions Complete(JsonSerializerOptions options) =>
        Completed.GetValue(options, static options => Derive(options, setsEveryMember: false));

    private static JsonSerializerOptions Derive(JsonSerializerOptions options, bool setsEveryMember)
    {
        // A member gets a setter only if its type can be read. That may depend on the setters of the type's own
        // members, so those are assumed to exist; asking the final options would recurse without end.
        var plain = With(options, _ => { });
        var allSet = With(options, type => AddSetters(type, plain, setsEveryMember, _ => true));
        return With(options, type =>
        {
            AddSetters(type, plain, setsEveryMember, member =>
                JsonRoundTripValidator.IsReadable(member, plain) || JsonRoundTripValidator.IsReadable(member, allSet));
            RefuseLostDerivedTypes(type);
            UnsettableMemberCheck.AddTo(type);
        });
    }

    private static JsonSerializerOptions With(JsonSerializerOptions options, Action<JsonTypeInfo> modifier)
    {
        var derived = new JsonSerializerOptions(options)
        {
            TypeInfoResolver = options.TypeInfoResolver!.WithAddedModifier(modifier),
        };
        derived.MakeReadOnly();
        return derived;
    }

    /// <summary>
    /// Keeps a type readable if the application's resolver has removed the member of a constructor parameter. The
    /// serializer needs a member for each parameter, and never writes one that has no getter.
    /// </summary>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    private static void BindParametersOfRemovedMembers(JsonTypeInfo type)
    {
        if (type is not { CreateObject: null, ConstructorAttributeProvider: ConstructorInfo constructor }) return;
        foreach (var parameter in constructor.GetParameters())
        {
            var member = type.Type.GetProperties().FirstOrDefault(property =>
                property.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase)
                && property.PropertyType == parameter.ParameterType);
            if (member is not null && type.Properties.All(p => p.AssociatedParameter?.Name != parameter.Name))
                type.Properties.Add(type.CreateJsonPropertyInfo(member.PropertyType, member.Name));
        }
    }

    /// <summary>
    /// Removes the fields that back a property, also one that a resolver has removed. A field with
    /// <see cref="JsonIncludeAttribute"/> stays unless a property carries its value.
    /// </summary>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    private static void RemoveBackingFields(JsonTypeInfo type)
    {
        if (!type.Properties.Any(p => p.AttributeProvider is FieldInfo)) return;
        var backingFields = type.Properties.Select(p => p.AttributeProvider).OfType<PropertyInfo>()
            .Concat(type.Type.GetProperties()).Select(NonPublicSetterResolver.FieldOf).ToHashSet();
        var carriedFields = type.Properties
            .Where(p => JsonRoundTripValidator.IsSerialized(p) && !JsonMemberExclusions.IsExcluded(p))
            .Select(p => p.AttributeProvider).OfType<PropertyInfo>().Select(NonPublicSetterResolver.FieldOf).ToList();
        foreach (var property in type.Properties.ToList())
            if (property is { AttributeProvider: FieldInfo field, AssociatedParameter: null }
                && (field.IsDefined(typeof(NonSerializedAttribute)) || carriedFields.Contains(field)
                    || (backingFields.Contains(field) && !field.IsDefined(typeof(JsonIncludeAttribute)))))
                type.Properties.Remove(property);
    }

    private static void AddSetters(
        JsonTypeInfo type, JsonSerializerOptions plain, bool setsEveryMember, Func<Type, bool> isReadable)
    {
        foreach (var property in type.Properties.Where(JsonRoundTripValidator.IsSerialized))
        {
            if (property.AttributeProvider is not MemberInfo member) continue;
            if (JsonMemberExclusions.IsNeverRead(property))
            {
                // The serializer would refuse the type for a required member without a setter.
                property.IsRequired = false;
                continue;
            }
            var setter = (member as PropertyInfo)?.SetMethod;
            // The source generator cannot call a private setter, and emits one that throws for [JsonInclude].
            var needsSetter = JsonRoundTripValidator.IsDeserialized(property)
                ? type.OriginatingResolver is JsonSerializerContext && property.Set is not null
                    && setter is { IsPrivate: true } or { IsFamily: true }
                : setsEveryMember || setter is null;
            if (needsSetter && (property.CustomConverter is not null || isReadable(property.PropertyType)))
                property.Set = NonPublicSetterResolver.Of(
                    member, () => JsonRoundTripValidator.Empty(plain.GetTypeInfo(property.PropertyType)));
        }
    }

    /// <summary>Makes a contract throw for a derived value that it would write as the base type.</summary>
    private static void RefuseLostDerivedTypes(JsonTypeInfo type)
    {
        if (type.Kind != JsonTypeInfoKind.Object || type.Type.IsSealed) return;
        // Add to the callback instead of replacing it, because it calls the type's IJsonOnSerializing.
        type.OnSerializing += value => JsonRoundTripValidator.ThrowIfDerivedMembersAreLost(type, value);
    }
}
