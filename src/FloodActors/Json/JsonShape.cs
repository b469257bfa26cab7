using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace FloodActors.Topics;

/// <summary>How well the top-level names of a JSON object match the members of a type.</summary>
internal enum JsonFit : byte
{
    /// <summary>The object has an unknown name, or lacks a member without which the type cannot be created.</summary>
    None,

    /// <summary>An earlier version of the type may have written the object.</summary>
    Loose,

    /// <summary>The object lacks only members that have a declared default, or that a writer may omit.</summary>
    Exact,
}

/// <summary>The top-level members of a type, compared without regard to case and separators.</summary>
internal sealed class JsonShape(JsonTypeInfo contract)
{
    private readonly ILookup<string, JsonPropertyInfo> _members = contract.Properties
        .Where(member => !member.IsExtensionData).ToLookup(member => JsonMemberScanner.Normalize(member.Name));

    private readonly bool _hasExtensionData = contract.Properties.Any(member => member.IsExtensionData);

    /// <summary>Lists an object's top-level names. Returns null for other values and for malformed JSON.</summary>
    public static List<string>? NamesIn(ReadOnlySpan<byte> json, JsonSerializerOptions options)
    {
        try
        {
            var reader = JsonMemberScanner.ReaderOf(json, options);
            if (json.IsEmpty || !reader.Read() || reader.TokenType != JsonTokenType.StartObject) return null;
            List<string> names = [];
            for (; reader.Read() && reader.TokenType == JsonTokenType.PropertyName; reader.Skip())
                names.Add(reader.GetString()!);
            return names;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Decoding reports the error.
            return null;
        }
    }

    /// <summary>Normalizes names for <see cref="FitOf"/>, and omits metadata such as <c>$id</c>.</summary>
    public static HashSet<string> Normalize(List<string> names) =>
        [.. names.Where(name => name is not ['$', ..]).Select(name => JsonMemberScanner.Normalize(name))];

    public JsonFit FitOf(HashSet<string> names)
    {
        var fit = names.All(_members.Contains) ? JsonFit.Exact : _hasExtensionData ? JsonFit.Loose : JsonFit.None;
        foreach (var members in _members)
        {
            if (fit == JsonFit.None) break;
            if (!names.Contains(members.Key) && FitWithout(members.First()) is var without && without < fit)
                fit = without;
        }
        return fit;
    }

    private static JsonFit FitWithout(JsonPropertyInfo member)
    {
        if (member.IsRequired) return JsonFit.None;
        if (MayBeOmitted(member) || member.AssociatedParameter is { HasDefaultValue: true }) return JsonFit.Exact;
        return member.AssociatedParameter is { IsMemberInitializer: false, IsNullable: false }
            ? JsonFit.None : JsonFit.Loose;
    }

    private static bool MayBeOmitted(JsonPropertyInfo member) =>
        member.Name is ['$', ..] || member.ShouldSerialize is not null
        || !JsonRoundTripValidator.IsSerialized(member) || !JsonRoundTripValidator.IsDeserialized(member)
        || member.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingDefault
        || (member.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingNull && member.IsGetNullable);
}
