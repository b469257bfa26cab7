using System.Text.Json;

namespace FloodActors.Topics;

/// <content>
/// Translates the names of another naming policy. In an object without any exact name, a name matches a member without
/// regard to case and separators. Otherwise a change to snake case would turn stored values into empty objects.
/// </content>
internal sealed partial class JsonMemberScanner
{
    /// <summary>Returns a copy of a message with the contract's names, or null if no name would change.</summary>
    /// <param name="json">The message's body.</param>
    /// <param name="mismatch">Why the copy still seems to be written for another type; null if it fits.</param>
    public byte[]? Rename(ReadOnlySpan<byte> json, out string? mismatch)
    {
        var scan = ScanInto(json, new JsonMemberScan { Renames = [] });
        mismatch = scan.Mismatch;
        if (scan.Renames is not { Count: > 0 } renames) return null;
        json = scan.Rewritten ?? json;
        var (renamed, copied) = (new List<byte>(json.Length), 0);
        foreach (var (start, length, name) in renames)
        {
            renamed.AddRange(json[copied..start]);
            renamed.AddRange(JsonEncodedText.Encode(name).EncodedUtf8Bytes);
            copied = start + length;
        }
        return [.. renamed, .. json[copied..]];
    }

    /// <summary>
    /// Returns the members that an object does not set, by their normalized names. Returns null if the object has an
    /// exact name, or if its type keeps unknown names. The reader is a copy, so it looks ahead.
    /// </summary>
    private static Dictionary<string, int>? RenamableMembers(Utf8JsonReader reader, Shape shape)
    {
        if (shape.HasExtensionData) return null;
        var unset = new Dictionary<string, int>(shape.NormalizedIndexes);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            reader.Skip();
            if (!shape.Indexes.TryGetValue(name, out var index)) continue;
            if (name == shape.Members[index].Name) return null;
            unset.Remove(Normalize(name));
        }
        return unset;
    }

    /// <summary>Leading underscores stay, because they mark metadata such as "_id", and separate no words.</summary>
    public static string Normalize(ReadOnlySpan<char> name)
    {
        var words = name.TrimStart('_').ToString();
        return string.Concat(name[..^words.Length], words.Replace("_", "").Replace("-", "").ToUpperInvariant());
    }
}
