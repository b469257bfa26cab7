using System.Text.Json;

namespace FloodActors.AspNetCore.Input;

/// <summary>A text or JSON message from the CLI or the HTTP API, with an optional topic and key.</summary>
internal sealed record OutgoingMessage
{
    public string? Text { get; init; }

    /// <summary>A JSON value as UTF-8; used when there is no <see cref="Text"/>.</summary>
    public ReadOnlyMemory<byte> Json { get; init; }

    public string? Topic { get; init; }

    public string? Key { get; init; }

    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>
    /// True to send the message even if an identical message was already sent. Otherwise a node that deduplicates by
    /// content hash would drop it.
    /// </summary>
    public bool MayRepeat { get; init; }

    /// <summary>True to remove the key. A removal has no value.</summary>
    public bool Removes { get; init; }

    /// <summary>The line number in the input file, or 0.</summary>
    public long Line { get; init; }

    /// <summary>The approximate size of the value in bytes.</summary>
    public int Size => Text?.Length ?? Json.Length;

    /// <summary>Why the topic or the combination of fields is invalid, or null if the message is valid.</summary>
    public string? ValidationError =>
        Topic is null && Key is not null ? "a key requires a topic"
        : Removes && Key is null ? "a removal requires a key"
        : Removes && (Text is not null || !Json.IsEmpty) ? "a removal cannot have a value"
        : !Removes && Text is null && Json.IsEmpty ? "either text or JSON is required"
        : Text is not null && !Json.IsEmpty ? "a message cannot have both text and JSON"
        : ReservedTopicError(Topic);

    /// <summary>
    /// Returns an error text if the topic is reserved for FloodActors, or null if users may send to it.
    /// </summary>
    public static string? ReservedTopicError(string? topic) =>
        topic?.StartsWith("$flood.", StringComparison.Ordinal) == true
            ? "topics that start with $flood. are reserved for FloodActors; choose another name" : null;

    /// <summary>Appends the message. The payload is encoded before this method returns.</summary>
    /// <exception cref="ArgumentException">The topic, the key or a header is invalid.</exception>
    /// <exception cref="JsonException">The value is not JSON, or nested too deeply.</exception>
    public Task<AppendResult> AppendTo(Flood flood)
    {
        var appendOptions = new AppendOptions { Key = Key, MayRepeat = MayRepeat, Headers = Headers };
        if (Topic is null)
        {
            var payload = Text is null ? FloodPayload.Json(Json) : FloodPayload.Text(Text);
            return flood.AppendPayloadAsync(MayRepeat ? payload.MayRepeat() : payload, appendOptions);
        }
        if (Removes) return flood.Topic(Topic, FloodCodec.Text).RemoveAsync(Key!, Headers);
        if (Text is not null) return flood.Topic(Topic, FloodCodec.Text).AppendAsync(Text, appendOptions);
        var options = new JsonDocumentOptions { MaxDepth = flood.Settings.JsonMaxDepth };
        using var value = JsonDocument.Parse(Json, options);
        return flood.Topic(Topic, FloodCodec.Json<JsonElement>()).AppendAsync(value.RootElement, appendOptions);
    }
}
