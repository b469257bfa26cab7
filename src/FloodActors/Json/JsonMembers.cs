using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace FloodActors.Topics;

/// <summary>A value at any level of a JSON document. The elements of an array share a path.</summary>
/// <param name="Path">A hash of the names that lead to the value. A hash keeps the cost linear for long names.</param>
/// <param name="CaselessPath">The hash of those names in upper case.</param>
/// <param name="Value">A string, a double or a Boolean; the <see cref="JsonValueKind"/> of an object or array.</param>
internal readonly record struct JsonMember(long Path, long CaselessPath, object Value)
{
    /// <summary>The kind of value, which a converter may change. 9.95, 995 and "995" all differ in kind.</summary>
    public object Kind => Value switch
    {
        double number when double.IsInteger(number) => typeof(long),
        JsonValueKind => Value,
        _ => Value.GetType(),
    };
}

/// <summary>The values of a JSON document, except nulls, indexed to compare the output of two codecs.</summary>
internal sealed class JsonMembers
{
    private readonly HashSet<long> _paths = [];
    private readonly HashSet<(long Path, object Kind)> _kinds = [];
    private readonly HashSet<(long CaselessPath, object Value)> _caseless = [];

    /// <exception cref="JsonException">The document is not JSON.</exception>
    public JsonMembers(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        Add(document.RootElement, path: 0, caselessPath: 0);
    }

    public HashSet<JsonMember> All { get; } = [];

    public bool HasPath(JsonMember member) => _paths.Contains(member.Path);

    public bool HasPathAndKind(JsonMember member) => _kinds.Contains((member.Path, member.Kind));

    /// <summary>True if the document has the member's value under names that differ in case.</summary>
    public bool HasInOtherCase(JsonMember member) =>
        !HasPath(member) && _caseless.Contains((member.CaselessPath, member.Value));

    private void Add(JsonElement element, long path, long caselessPath)
    {
        if (element.ValueKind == JsonValueKind.Null) return;
        var member = new JsonMember(path, caselessPath, element.ValueKind switch
        {
            JsonValueKind.String => element.GetString()!,
            JsonValueKind.Number => element.GetDouble(),
            JsonValueKind.True or JsonValueKind.False => element.GetBoolean(),
            var kind => kind,
        });
        All.Add(member);
        _paths.Add(path);
        _kinds.Add((path, member.Kind));
        _caseless.Add((caselessPath, member.Value));
        if (element.ValueKind == JsonValueKind.Array)
            foreach (var item in element.EnumerateArray()) Add(item, path, caselessPath);
        if (element.ValueKind != JsonValueKind.Object) return;
        foreach (var child in element.EnumerateObject())
            Add(child.Value, Extend(path, child.Name), Extend(caselessPath, child.Name.ToUpperInvariant()));
    }

    private static long Extend(long path, ReadOnlySpan<char> name) =>
        (long)XxHash3.HashToUInt64(MemoryMarshal.AsBytes(name), seed: path);
}
