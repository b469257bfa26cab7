using System.Buffers;
using System.Text.Json;
using System.Text.Unicode;
using FloodActors.AspNetCore.Input;
using FloodActors.Hosting.Admin;
using FloodActors.Sections;

namespace FloodActors.AspNetCore;

/// <summary>
/// Parses the body of <c>POST /api/messages</c>: <c>{"text": "..."}</c> or <c>{"json": value}</c>, optionally with
/// <c>topic</c>, <c>key</c> and <c>headers</c>. The body
/// <c>{"topic": "...", "key": "...", "removed": true}</c> removes a key.
/// </summary>
internal static class PostedMessageParser
{
    public const string Usage = "Send application/json: {\"text\": \"...\"} or {\"json\": value}, "
        + "with \"topic\" and \"key\" if it is for a topic.";

    private const string HeadersUsage =
        "\"headers\" must be an object of strings or arrays of strings, as in {\"tenant\": \"acme\"}.";

    /// <summary>
    /// The parser stops collecting headers, or values of one header, once their count exceeds this limit. Such a
    /// message already exceeds the size limit for headers.
    /// </summary>
    private const int MaxHeaders = 8192;

    // "headers" is not listed, because bodies with a similar field, such as "header", have always been accepted.
    private static readonly string[] Names = ["text", "json", "topic", "key", "removed"];

    /// <summary>
    /// Parses and validates a request body. A misspelt field name is rejected, because ignoring it would send the
    /// message to the wrong subscribers.
    /// </summary>
    /// <param name="body">The request body.</param>
    /// <param name="maxDepth">The value of <c>flood.json.max-depth</c>.</param>
    /// <exception cref="ArgumentException">
    /// The body is invalid. The exception's message is meant for the client.
    /// </exception>
    public static OutgoingMessage Read(ReadOnlySequence<byte> body, int maxDepth)
    {
        // Utf8JsonReader rejects the byte-order mark that a posted file may have.
        if (new SequenceReader<byte>(body).IsNext("\uFEFF"u8)) body = body.Slice("\uFEFF"u8.Length);
        if (body.IsEmpty) throw new ArgumentException($"The body is empty. {Usage}");
        // Utf8JsonReader does not validate the strings that it skips, such as those inside "json".
        var bytes = body.ToArray();
        if (!Utf8.IsValid(bytes) || bytes.Contains((byte)0))
            throw new ArgumentException(
                "The body is not UTF-8. If it is UTF-16 or in a legacy code page, convert it to UTF-8.");
        try
        {
            var message = ReadFields(body, maxDepth);
            return message.ValidationError is { } error
                ? throw new ArgumentException($"The message is invalid: {error}. {Usage}")
                : message;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new ArgumentException(
                e is JsonException syntax
                    ? $"The body is not valid JSON at {JsonSyntaxErrorFormatter.Describe(syntax, bytes, maxDepth)}"
                    : "The body has a string with an unpaired surrogate escape, such as \\ud800.",
                e);
        }
    }

    /// <exception cref="InvalidOperationException">A string is not valid Unicode.</exception>
    private static OutgoingMessage ReadFields(in ReadOnlySequence<byte> body, int maxDepth)
    {
        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = maxDepth + 1 });
        var message = new OutgoingMessage();
        var hasOtherText = false;
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
            throw new ArgumentException($"The body is not a JSON object. {Usage}");
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            if (!Names.Contains(name) && SpellingSuggester.Hint(name, Names) is { Length: > 0 } hint)
                throw new ArgumentException($"Unknown field \"{TerminalSanitizer.Of(name)}\".{hint}");
            reader.Read();
            var start = reader.TokenStartIndex;
            message = (name, reader.TokenType) switch
            {
                ("text", JsonTokenType.String) => message with { Text = reader.GetString() },
                ("topic", JsonTokenType.String) => message with { Topic = reader.GetString() },
                ("key", JsonTokenType.String) => message with { Key = reader.GetString() },
                ("removed", JsonTokenType.True) => message with { Removes = true },
                ("headers", not JsonTokenType.Null) => message with { Headers = ReadHeaders(ref reader) },
                ("topic" or "key", not JsonTokenType.Null) =>
                    throw new ArgumentException($"\"{name}\" must be a string."),
                _ => message,
            };
            hasOtherText |= name == "text" && reader.TokenType is not (JsonTokenType.String or JsonTokenType.Null);
            reader.Skip();
            if (name == "json" && message.Json.IsEmpty)
                message = message with { Json = body.Slice(start, reader.BytesConsumed - start).ToArray() };
        }
        // The reader throws if anything but white space follows the object.
        reader.Read();
        // A "text" field that is not a string is an error only if the body has no JSON value and removes no key.
        return hasOtherText && message is { Text: null, Json.IsEmpty: true, Removes: false }
            ? throw new ArgumentException("\"text\" must be a string. Send any other value as \"json\".")
            : message;
    }

    /// <summary>Reads an object of headers. A header without a value is omitted.</summary>
    private static Dictionary<string, string> ReadHeaders(ref Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.StartObject) throw new ArgumentException(HeadersUsage);
        var headers = new Dictionary<string, string>();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            reader.Read();
            var value = reader.TokenType == JsonTokenType.StartArray ? JoinValues(ref reader) : ReadValue(ref reader);
            if (value is not null && headers.Count <= MaxHeaders) headers[name] = value;
        }
        return headers;
    }

    /// <summary>Joins an array as HTTP joins a repeated header. Returns null if the array has no value.</summary>
    private static string? JoinValues(ref Utf8JsonReader reader)
    {
        List<string> values = [];
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            if (ReadValue(ref reader) is { } value && values.Count <= MaxHeaders) values.Add(value);
        return values.Count > 0 ? string.Join(", ", values) : null;
    }

    /// <summary>Reads one value of a header. A number or a Boolean becomes its text.</summary>
    private static string? ReadValue(ref Utf8JsonReader reader) => reader.TokenType switch
    {
        JsonTokenType.StartObject or JsonTokenType.StartArray => throw new ArgumentException(HeadersUsage),
        JsonTokenType.String or JsonTokenType.Null => reader.GetString(),
        _ => JsonElement.ParseValue(ref reader).GetRawText(),
    };
}
