using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace FloodActors;

/// <summary>
/// The payload of a message: text, a JSON value, bytes or an object. The factory methods throw only for null. The
/// append validates the payload and returns a <see cref="FloodRejection"/> if it cannot be sent.
/// </summary>
public sealed class FloodPayload
{
    private FloodPayload(PayloadKind kind, object content)
    {
        Kind = kind;
        Content = content;
    }

    /// <summary>
    /// The kind of the contents. A JSON value that is a string is sent as text, so the receiver sees
    /// <see cref="PayloadKind.Text"/> for it.
    /// </summary>
    public PayloadKind Kind { get; }

    /// <summary>
    /// The payload's raw content. Depending on the factory method, this is a string (text or JSON), a byte array (bytes
    /// or UTF-8 JSON), an <see cref="InvalidJson"/>, a <see cref="PreEncodedBytes"/>, or the application's object.
    /// </summary>
    internal object Content { get; }

    /// <summary>True if the payload bypasses deduplication. See <see cref="MayRepeat"/>.</summary>
    internal bool MayBeRepeated { get; private init; }

    /// <summary>The payload's topic, codec and key; null if it has no topic.</summary>
    internal TopicCodecAndKey? Subject { get; private init; }

    /// <summary>Creates a text payload. It is the same message as a JSON string with the same characters.</summary>
    public static FloodPayload Text(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return new FloodPayload(PayloadKind.Text, text);
    }

    /// <summary>
    /// Creates a JSON payload from a copy of the element, so its document may be disposed afterwards. Numbers are
    /// copied exactly as they were written.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The element's document has been disposed already.</exception>
    public static FloodPayload Json(JsonElement value)
        => value.ValueKind == JsonValueKind.Undefined
            ? new FloodPayload(PayloadKind.Json, new InvalidJson("it is an undefined element"))
            : new FloodPayload(PayloadKind.Json, JsonMarshal.GetRawUtf8Value(value).ToArray());

    /// <summary>
    /// Creates a JSON payload from a copy of the <c>JsonNode</c>, so later changes to it have no effect. A null
    /// argument becomes JSON's <c>null</c>.
    /// </summary>
    public static FloodPayload Json(JsonNode? value) => new(PayloadKind.Json, Payloads.JsonNodeSnapshot.Take(value));

    /// <summary>
    /// Creates a JSON payload from JSON text such as <c>{"a":1}</c>. To send a plain string unchanged, use
    /// <see cref="Text"/>.
    /// </summary>
    public static FloodPayload Json(string jsonText)
    {
        ArgumentNullException.ThrowIfNull(jsonText);
        return new FloodPayload(PayloadKind.Json, jsonText);
    }

    /// <summary>Creates a JSON payload from a copy of UTF-8 JSON text.</summary>
    public static FloodPayload Json(ReadOnlyMemory<byte> utf8) => new(PayloadKind.Json, utf8.ToArray());

    /// <summary>Creates a binary payload from a copy of the bytes.</summary>
    public static FloodPayload Bytes(ReadOnlyMemory<byte> bytes) => new(PayloadKind.Bytes, bytes.ToArray());

    /// <summary>
    /// Creates an object payload. The type must be listed in <c>flood.hyperion.types</c> or
    /// <see cref="FloodSettings.AllowObjects"/>, or be a bool, number, char, string, Guid, DateTime or DateTimeOffset,
    /// or an array of these. Do not modify the object before the append completes.
    /// <para>
    /// A node whose version of the type has different members reports the message as undecodable, so use JSON for types
    /// that evolve. Equal objects appended on two nodes may not be deduplicated, because the order of a set or
    /// dictionary affects the bytes.
    /// </para>
    /// </summary>
    public static FloodPayload Object(object value)
    {
        ArgumentNullException.ThrowIfNull(value);
        return new FloodPayload(PayloadKind.Object, value);
    }

    /// <summary>
    /// Returns a payload that bypasses deduplication, so that appending it creates a new message even if an equal value
    /// was appended before. With <c>message-id = sequence</c>, every append creates a new message anyway. With
    /// <c>message-id = content</c>, this method supports text payloads and any payload that has a topic.
    /// </summary>
    /// <example><code>
    /// await flood.AppendAsync(FloodPayload.Text("ping").MayRepeat());
    /// </code></example>
    internal FloodPayload MayRepeat() => new(Kind, Content) { Subject = Subject, MayBeRepeated = true };

    /// <summary>Converts a string to a <see cref="Text"/> payload.</summary>
    public static implicit operator FloodPayload(string text) => Text(text);

    /// <summary>Converts a byte array to a <see cref="Bytes"/> payload.</summary>
    public static implicit operator FloodPayload(byte[] bytes)
    {
        ArgumentNullException.ThrowIfNull(bytes);
        return Bytes(bytes);
    }

    /// <summary>Creates a payload from the output of a topic's codec, without copying the bytes.</summary>
    internal static FloodPayload Encoded(PayloadKind kind, byte[] body, TopicCodecAndKey subject) =>
        new(kind, new PreEncodedBytes(body)) { Subject = subject };

    /// <summary>Returns a copy of this payload with the given topic.</summary>
    internal FloodPayload WithSubject(TopicCodecAndKey subject) =>
        new(Kind, Content) { Subject = subject, MayBeRepeated = MayBeRepeated };

    /// <summary>Bytes that a codec has already encoded and that are sent unchanged.</summary>
    internal sealed record PreEncodedBytes(byte[] Body);

    /// <summary>
    /// Stands in for a JSON value that could not be copied, so that the append is rejected. The reason is added to the
    /// end of the rejection message.
    /// </summary>
    internal sealed record InvalidJson(string Reason);
}
