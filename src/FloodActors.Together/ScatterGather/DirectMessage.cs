using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Together.Presence;

namespace FloodActors.Together.ScatterGather;

/// <summary>
/// A scatter-gather request or response. It is addressed to specific nodes and never enters the message log.
/// </summary>
/// <param name="Id">The message's id.</param>
/// <param name="From">The sender's address.</param>
/// <param name="To">The recipients' addresses. Empty in an addressed message, whose path names the node.</param>
/// <param name="Name">The name of the query.</param>
internal sealed record DirectMessage(
    [property: JsonPropertyName("id")] Guid Id,
    [property: JsonPropertyName("from")] string From,
    [property: JsonPropertyName("to")] IReadOnlyList<string> To,
    [property: JsonPropertyName("name")] string Name)
{
    /// <summary>The name of the addressed messages, and the topic that relays messages for earlier releases.</summary>
    public const string Topic = "$flood.letters";

    /// <summary>The codec for direct and relayed messages. It decodes only valid messages.</summary>
    public static readonly IFloodCodec<DirectMessage> Codec =
        new ValidatingCodec<DirectMessage>(DirectMessageJsonContext.Default.DirectMessage, Validate);

    /// <summary>How long the requester waits for responses, in milliseconds.</summary>
    [JsonPropertyName("within")]
    public required long TimeoutMs { get; init; }

    /// <summary>In a response, the id of the request. Null in a request.</summary>
    [JsonPropertyName("question")]
    public Guid? RequestId { get; init; }

    /// <summary>The application's value. The JSON value <c>null</c> is decoded as a missing body.</summary>
    [JsonPropertyName("body")]
    public JsonElement? Body { get; init; }

    /// <summary>In a response, the reason why the responder failed.</summary>
    [JsonPropertyName("failure")]
    public string? Failure { get; init; }

    /// <summary>How long the message is retried or relayed: the requester's timeout, but at most ten minutes.</summary>
    [JsonIgnore]
    public long LifetimeMs => Math.Min(TimeoutMs, 600_000);

    /// <summary>Returns the message as JSON.</summary>
    /// <exception cref="InvalidOperationException">The body cannot be encoded.</exception>
    public byte[] Encode()
    {
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(this, DirectMessageJsonContext.Default.DirectMessage);
        }
        catch (JsonException e)
        {
            throw new InvalidOperationException(
                $"The value for '{UntrustedTextSanitizer.Escape(Name)}' cannot be sent: {e.Message}", e);
        }
    }

    /// <summary>Decodes a message. Reports an invalid message, and returns null for it.</summary>
    public static DirectMessage? TryDecode(ReadOnlyMemory<byte> bytes, Flood flood, string sender)
    {
        try
        {
            return Codec.Decode(bytes);
        }
        catch (JsonException e)
        {
            InvalidRecords.Report(flood, Topic, sender, e.Message);
            return null;
        }
    }

    private static DirectMessage Validate(DirectMessage message)
    {
        if (message.To.Append(message.From).Any(string.IsNullOrEmpty))
            throw new JsonException("'from' or 'to' contains null or an empty string.");
        return message.TimeoutMs >= 0 ? message : throw new JsonException("'within' is negative.");
    }
}

[JsonSerializable(typeof(DirectMessage))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class DirectMessageJsonContext : JsonSerializerContext;
