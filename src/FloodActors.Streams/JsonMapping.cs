using System.Text.Json;
using System.Text.Json.Nodes;

namespace FloodActors.Streams;

/// <summary>
/// Converts byte and object messages to and from JSON, so that they can be sent over a JSON stream. Both directions are
/// needed: otherwise a value that a peer echoes back would count as a new JSON message and be broadcast again.
/// </summary>
/// <param name="ToJson">
/// Converts a message of bytes or an object to JSON. Returns null for a message that must not be sent.
/// </param>
/// <param name="FromJson">
/// Converts a value from the peer back to its payload. Returns null for a value that is plain JSON.
/// </param>
public sealed record JsonMapping(Func<FloodMessage, JsonElement?> ToJson, Func<JsonElement, FloodPayload?> FromJson)
{
    /// <summary>
    /// Sends bytes as a JSON object with one member, <c>{"$bytes":"aGVsbG8="}</c>. Messages of objects are not sent.
    /// </summary>
    /// <param name="name">The member's name.</param>
    public static JsonMapping BytesAsBase64(string name = "$bytes") => new(
        message =>
            message.Kind == PayloadKind.Bytes
                ? JsonElement.Parse(
                    new JsonObject { [name] = Convert.ToBase64String(message.Body.Span) }.ToJsonString())
                : null,
        value =>
            value.ValueKind == JsonValueKind.Object && value.GetPropertyCount() == 1
                && value.TryGetProperty(name, out var text)
            && text.ValueKind == JsonValueKind.String && text.TryGetBytesFromBase64(out var bytes)
            ? FloodPayload.Bytes(bytes)
            : null);
}
