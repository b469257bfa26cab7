using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>
/// Finds the members that an application has excluded in one direction. Their values are not meant to arrive, so they
/// are no lost data.
/// </summary>
internal static class JsonMemberExclusions
{
    /// <summary>True if an attribute says so, or if a resolver has removed the serializer's own setter.</summary>
    public static bool IsNeverRead(JsonPropertyInfo property) => !JsonRoundTripValidator.IsDeserialized(property)
        && (ConditionOf(property) == JsonIgnoreCondition.WhenReading || property.AttributeProvider switch
        {
            PropertyInfo { SetMethod: { } setter } member =>
                setter.IsPublic || member.IsDefined(typeof(JsonIncludeAttribute), inherit: false),
            var member => member is FieldInfo { IsInitOnly: false },
        });

    /// <summary>True if the member is never read, or never written.</summary>
    public static bool IsExcluded(JsonPropertyInfo property) =>
        IsNeverRead(property) || ConditionOf(property) == JsonIgnoreCondition.WhenWriting;

    private static JsonIgnoreCondition? ConditionOf(JsonPropertyInfo property) =>
        (property.AttributeProvider as MemberInfo)?.GetCustomAttribute<JsonIgnoreAttribute>(inherit: false)?.Condition;
}
