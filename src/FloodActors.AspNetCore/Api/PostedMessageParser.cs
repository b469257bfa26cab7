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

    /// <summary>More headers than this cannot fit in a message, so the append is rejected without the rest.</summary>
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
    public static OutgoingMessage Read(in ReadOnlySequence<byte> body, int maxDepth)
    {
        if (body.IsEmpty) throw new ArgumentException($"The body is empty. {Usage}");
        try
        {
            var message = ReadFields(body, maxDepth);
            return message.ValidationError is { } error
                ? throw new ArgumentException($"The message is invalid: {error}. {Usage}")
                : message;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            var bytes = body.ToArray();
            throw new ArgumentException(
                !Utf8.IsValid(bytes) ? $"The body {Utf8InputConverter.NotUtf8}."
                : e is JsonException syntax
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

    /// <summary>Reads an object of headers. A number or a Boolean becomes its text, and null omits a header.</summary>
    private static Dictionary<string, string> ReadHeaders(ref Utf8JsonReader reader)
    {
        const string usage = "\"headers\" must be an object of strings, as in {\"tenant\": \"acme\"}.";
        if (reader.TokenType != JsonTokenType.StartObject) throw new ArgumentException(usage);
        var headers = new Dictionary<string, string>();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.GetString()!;
            reader.Read();
            if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
                throw new ArgumentException(usage);
            if (reader.TokenType == JsonTokenType.Null || headers.Count > MaxHeaders) continue;
            headers[name] = reader.TokenType == JsonTokenType.String
                ? reader.GetString()! : JsonElement.ParseValue(ref reader).GetRawText();
        }
        return headers;
    }
}
