using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Payloads;

namespace FloodActors.Queries;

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
    [property: JsonPropertyName("to")] string[] To,
    [property: JsonPropertyName("name")] string Name)
{
    /// <summary>The name of the addressed messages, and the topic that relays them past other nodes.</summary>
    public const string Topic = "$flood.letters";

    /// <summary>The codec for direct and relayed messages. It decodes only valid messages.</summary>
    public static readonly IFloodCodec<DirectMessage> Codec = new DirectMessageCodec();

    /// <summary>How long the requester waits for responses, in milliseconds.</summary>
    [JsonPropertyName("within")]
    public required long TimeoutMs { get; init; }

    /// <summary>In a response, the id of the request. Null in a request.</summary>
    [JsonPropertyName("question")]
    public Guid? RequestId { get; init; }

    /// <summary>The application's value as JSON. The value <c>null</c> is decoded as a missing body.</summary>
    [JsonPropertyName("body")]
    [JsonConverter(typeof(RawJsonConverter))]
    public byte[]? Body { get; init; }

    /// <summary>The value's encoded <see cref="MessageTypeName"/>; null if its type has no family.</summary>
    [JsonPropertyName("type")]
    public byte[]? Type { get; init; }

    /// <summary>In a response, the reason why the responder failed.</summary>
    [JsonPropertyName("failure")]
    public string? Failure { get; init; }

    /// <summary>How long the message is retried or relayed: the requester's timeout, but at most ten minutes.</summary>
    [JsonIgnore]
    public long LifetimeMs => Math.Min(TimeoutMs, 600_000);

    /// <summary>Returns a random id. <see cref="Guid.NewGuid"/> would make a system call for each one.</summary>
    public static Guid NewId()
    {
        Span<byte> bytes = stackalloc byte[16];
        Random.Shared.NextBytes(bytes);
        return new Guid(bytes);
    }

    /// <summary>Creates the response to this request from the node at an address.</summary>
    public DirectMessage CreateResponse(string from, EmbeddedValue? answer, string? failure) =>
        new(NewId(), from, [From], Name)
        {
            TimeoutMs = TimeoutMs, RequestId = Id, Body = answer?.Body, Type = answer?.Type, Failure = failure,
        };

    /// <summary>Returns the message as JSON.</summary>
    /// <exception cref="InvalidOperationException">The body cannot be encoded.</exception>
    public byte[] Encode()
    {
        using var buffer = EncodeBuffer.Rent(int.MaxValue);
        return buffer.Encode(Codec, this).ToArray();
    }

    /// <summary>Embeds bytes that are already JSON.</summary>
    internal sealed class RawJsonConverter : JsonConverter<byte[]>
    {
        public override byte[] Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader)).ToArray();

        public override void Write(Utf8JsonWriter writer, byte[] value, JsonSerializerOptions options) =>
            writer.WriteRawValue(value);
    }
}
