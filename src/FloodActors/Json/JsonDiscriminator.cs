using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>A top-level member of a JSON object that names the object's type.</summary>
/// <param name="Property">The member's name.</param>
/// <param name="Value">The member's value: a string, an integer, null, or else the JSON text.</param>
/// <param name="Start">The offset of the member's name.</param>
/// <param name="End">The offset after the member's value.</param>
internal readonly record struct JsonDiscriminator(string Property, object? Value, int Start, int End)
{
    /// <summary>Finds the first top-level member that has one of the given names. Malformed JSON has none.</summary>
    /// <param name="json">The message's body.</param>
    /// <param name="properties">The names; null to take the object's first member.</param>
    /// <param name="options">The options that say what is well-formed.</param>
    /// <param name="countsNull">Whether to return a member whose value is null, although it names no type.</param>
    public static JsonDiscriminator? Find(
        ReadOnlySpan<byte> json, string[]? properties, JsonSerializerOptions options, bool countsNull = false)
    {
        try
        {
            var reader = JsonMemberScanner.ReaderOf(json, options);
            if (json.IsEmpty || !reader.Read() || reader.TokenType != JsonTokenType.StartObject) return null;
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var start = (int)reader.TokenStartIndex;
                var property = properties is null ? reader.GetString() : NameAmong(properties, ref reader);
                reader.Read();
                if (property is null || (reader.TokenType == JsonTokenType.Null && !countsNull)) reader.Skip();
                else return new(property, ReadValue(json, ref reader), start, (int)reader.BytesConsumed);
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Decoding reports the error.
        }
        return null;
    }

    /// <summary>Copies a compact JSON object, and inserts an encoded member at its start.</summary>
    public static byte[] Insert(ReadOnlySpan<byte> member, ReadOnlySpan<byte> json) =>
        [.. "{"u8, .. member, .. json.SequenceEqual("{}"u8) ? [] : ","u8, .. json[1..]];

    /// <summary>
    /// Removes a discriminator that <c>PublishAsync</c> has added to a message. Returns null if there is none, or if
    /// the JSON is malformed.
    /// </summary>
    /// <param name="json">The message's body.</param>
    /// <param name="type">
    /// The recorded type. Earlier releases record none, so a leading <c>$type</c> then counts as added.
    /// </param>
    public static byte[]? RemoveAdded(ReadOnlySpan<byte> json, MessageTypeName? type)
    {
        var options = JsonMemberScanner.DefaultOptions;
        return (type?.HasAddedDiscriminator ?? json.StartsWith("{\"$type\":"u8))
            && JsonShape.NamesIn(json, options) is not null
                ? Find(json, properties: null, options)?.RemoveFrom(json, options) : null;
    }

    /// <summary>
    /// Returns the member of a contract that would get this discriminator as its value, or null. A second name in the
    /// message that differs only in case holds that member's real value.
    /// </summary>
    public JsonPropertyInfo? MemberIn(JsonTypeInfo contract, ReadOnlySpan<byte> json)
    {
        for (var i = 0; i < contract.Properties.Count; i++)
        {
            if (contract.Properties[i] is { Get: not null } member && IsNamed(member.Name))
                return HasNamesake(json, contract.Options) ? null : member;
        }
        return null;
    }

    /// <summary>Copies the object without this member, and without the comma that separated it.</summary>
    public byte[] RemoveFrom(ReadOnlySpan<byte> json, JsonSerializerOptions options)
    {
        var reader = JsonMemberScanner.ReaderOf(json, options);
        var previousEnd = 0;
        while (reader.Read() && reader.TokenStartIndex < End)
            if (reader.TokenStartIndex < Start) previousEnd = (int)reader.BytesConsumed;
        var isLast = reader.TokenType == JsonTokenType.EndObject;
        return [.. json[..(isLast ? previousEnd : Start)], .. json[(int)reader.TokenStartIndex..]];
    }

    private static string? NameAmong(string[] properties, ref Utf8JsonReader reader)
    {
        foreach (var property in properties)
            if (reader.ValueTextEquals(property)) return property;
        return null;
    }

    private static object? ReadValue(ReadOnlySpan<byte> json, ref Utf8JsonReader reader)
    {
        if (reader.TokenType is JsonTokenType.String or JsonTokenType.Null) return reader.GetString();
        if (reader.TokenType == JsonTokenType.Number && reader.TryGetInt32(out var number)) return number;
        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        return Encoding.UTF8.GetString(json[start..(int)reader.BytesConsumed]);
    }

    private bool IsNamed(string? name) => Property.Equals(name, StringComparison.OrdinalIgnoreCase);

    private bool HasNamesake(ReadOnlySpan<byte> json, JsonSerializerOptions options) =>
        JsonShape.NamesIn(json, options)?.Count(IsNamed) > 1;
}
