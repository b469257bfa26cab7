using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace FloodActors.Queries;

/// <summary>
/// Reads and writes the JSON that the attributes of <see cref="DirectMessage"/> describe. It copies the body as bytes,
/// whereas the serializer would have to build a document from it.
/// </summary>
internal sealed class DirectMessageCodec : IFloodCodec<DirectMessage>
{
    /// <summary>A recipient reads 64 levels, of which the message itself takes one.</summary>
    private const int MaxBodyDepth = 63;

    [ThreadStatic] private static Utf8JsonWriter? s_writer;

    public string Name => "json";

    public void Encode(DirectMessage value, IBufferWriter<byte> into)
    {
        var json = s_writer ??= new Utf8JsonWriter(into, new JsonWriterOptions { SkipValidation = true });
        json.Reset(into);
        json.WriteStartObject();
        json.WriteString("id"u8, value.Id);
        json.WriteString("from"u8, value.From);
        json.WriteStartArray("to"u8);
        foreach (var address in value.To) json.WriteStringValue(address);
        json.WriteEndArray();
        json.WriteString("name"u8, value.Name);
        json.WriteNumber("within"u8, value.TimeoutMs);
        if (value.RequestId is { } request) json.WriteString("question"u8, request);
        if (value.Body is { } body)
        {
            ThrowIfUnreadable(body, value.Name);
            json.WritePropertyName("body"u8);
            json.WriteRawValue(body, skipInputValidation: true);
        }
        if (value.Type is { } type) json.WriteBase64String("type"u8, type);
        if (value.Failure is { } failure) json.WriteString("failure"u8, failure);
        json.WriteEndObject();
        json.Flush();
    }

    /// <exception cref="JsonException">The message is invalid.</exception>
    public DirectMessage Decode(ReadOnlyMemory<byte> body) =>
        TryDecode(body.Span, out var message, out var problem) ? message : throw new JsonException(problem);

    /// <summary>Decodes a message, or says why it is invalid.</summary>
    public static bool TryDecode(
        ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out DirectMessage? message, out string problem)
    {
        try
        {
            (message, problem) = (Read(bytes), "");
        }
        // The reader throws the last two for a value of the wrong kind.
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            (message, problem) = (null, e.Message);
        }
        return message is not null;
    }

    private static DirectMessage Read(ReadOnlySpan<byte> bytes)
    {
        Guid? id = null, request = null;
        string? from = null, name = null, failure = null;
        string[]? to = null;
        byte[]? body = null, type = null;
        var timeoutMs = -1L;
        var json = new Utf8JsonReader(bytes);
        json.Read();
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            var property = json.ValueSpan;
            json.Read();
            if (json.TokenType == JsonTokenType.Null) continue;
            if (property.SequenceEqual("id"u8)) id = json.GetGuid();
            else if (property.SequenceEqual("from"u8)) from = json.GetString();
            else if (property.SequenceEqual("to"u8)) to = ReadAddresses(ref json);
            else if (property.SequenceEqual("name"u8)) name = json.GetString();
            else if (property.SequenceEqual("within"u8)) timeoutMs = json.GetInt64();
            else if (property.SequenceEqual("question"u8)) request = json.GetGuid();
            else if (property.SequenceEqual("body"u8)) body = bytes[SkipValue(ref json)].ToArray();
            else if (property.SequenceEqual("type"u8)) type = json.GetBytesFromBase64();
            else if (property.SequenceEqual("failure"u8)) failure = json.GetString();
            else json.Skip();
        }
        if (json.Read() || id is null || string.IsNullOrEmpty(from) || to is null || name is null || timeoutMs < 0)
            throw new JsonException("The record needs 'id', 'from', 'to', 'name', and a 'within' of at least 0.");
        return new DirectMessage(id.Value, from, to, name)
        {
            TimeoutMs = timeoutMs, RequestId = request, Body = body, Type = type, Failure = failure,
        };
    }

    private static string[] ReadAddresses(ref Utf8JsonReader json)
    {
        if (json.TokenType != JsonTokenType.StartArray) throw new JsonException("'to' is not an array.");
        List<string> addresses = [];
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            addresses.Add(json.GetString() is { Length: > 0 } address
                ? address : throw new JsonException("'to' contains null or an empty string."));
        }
        return [.. addresses];
    }

    private static Range SkipValue(ref Utf8JsonReader json)
    {
        var start = (int)json.TokenStartIndex;
        json.Skip();
        return start..(int)json.BytesConsumed;
    }

    /// <summary>
    /// Requires exactly one JSON value. An application's converter can write raw text, which could otherwise corrupt
    /// the message or replace its other properties.
    /// </summary>
    private static void ThrowIfUnreadable(ReadOnlySpan<byte> body, string name)
    {
        try
        {
            var json = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = MaxBodyDepth });
            while (json.Read()) json.Skip();
        }
        catch (JsonException e)
        {
            throw new InvalidOperationException(
                $"The value for '{UntrustedTextSanitizer.Escape(name)}' cannot be sent: {e.Message}", e);
        }
    }
}
