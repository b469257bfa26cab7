using System.Text.Json;

namespace FloodActors.Host.Tests;

/// <summary>
/// A parsed line of a node's JSON output. Large payloads are truncated, and their length is retained.
/// </summary>
internal sealed record NodeJsonOutputEvent(string Name, string? Peer, string? Text, long Length, string? Reason,
    JsonElement? Json)
{
    private const int MaxTextLength = 256;

    public static NodeJsonOutputEvent Parse(string line)
    {
        using var document = JsonDocument.Parse(line);
        var root = document.RootElement;
        var text = root.TryGetProperty("payload", out var payload) && payload.ValueKind == JsonValueKind.String
            ? payload.GetString() : null;
        return new NodeJsonOutputEvent(
            root.GetProperty("event").GetString()!, StringOf(root, "peer"), text is { Length: > MaxTextLength }
                ? text[..MaxTextLength]
                : text, text?.Length ?? 0,
            StringOf(root, "reason") ?? StringOf(root, "message"), text is null or { Length: <= MaxTextLength }
                ? root.Clone()
                : null);
    }

    private static string? StringOf(JsonElement root, string name) => root.TryGetProperty(name, out var value)
        && value.ValueKind == JsonValueKind.String ? value.GetString() : null;
}
