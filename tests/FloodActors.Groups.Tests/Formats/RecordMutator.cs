using System.Text;
using System.Text.Json.Nodes;

namespace FloodActors.Groups.Tests;

/// <summary>Derives malformed and extreme variants from a valid JSON record.</summary>
internal sealed class RecordMutator(int seed)
{
    private const string Marker = "<replace>";

    private static readonly string[] s_values =
    [
        "null", "\"\"", "\" \"", "0", "-1", "1.5", "true", "[]", "{}", "[null]", "[\"\"]", "[[]]", "[{}]",
        $"{int.MaxValue}", $"{long.MaxValue}", $"{long.MinValue}", $"{ulong.MaxValue}", "1e400", "\"\\ud800\"",
        "\"a\\nb\\u0000\"", "\"akka.tcp://\"", "\"akka.tcp://a@b:99999999999/c\"", $"\"{new string('é', 300)}\"",
        "\"9999-12-31T23:59:59-14:00\"", new string('[', 62) + new string(']', 62),
        new string('[', 70) + new string(']', 70),
    ];

    private readonly Random _random = new(seed);

    /// <summary>Removes or replaces one value at any depth, or damages the bytes.</summary>
    public byte[] Mutate(string json)
    {
        var root = JsonNode.Parse(json)!;
        var nodes = Descendants(root).ToList();
        var target = nodes[_random.Next(nodes.Count)];
        var kind = _random.Next(10);
        if (kind < 2 && target.Parent is JsonObject parent) parent.Remove(target.GetPropertyName());
        else if (kind < 9) target.ReplaceWith(Marker);
        var bytes = Encoding.UTF8.GetBytes(root.ToJsonString().Replace(
            JsonValue.Create(Marker)
                .ToJsonString(), s_values[_random.Next(s_values.Length)], StringComparison.Ordinal));
        if (kind < 9) return bytes;
        if (_random.Next(2) == 0) return bytes[.._random.Next(bytes.Length)];
        bytes[_random.Next(bytes.Length)] = (byte)_random.Next(256);
        return bytes;
    }

    private static IEnumerable<JsonNode> Descendants(JsonNode node)
    {
        var children = node switch
        {
            JsonObject properties => properties.Select(property => property.Value),
            JsonArray items => items.Take(3),
            _ => [],
        };
        return children.OfType<JsonNode>().SelectMany(child => Descendants(child).Prepend(child));
    }
}
