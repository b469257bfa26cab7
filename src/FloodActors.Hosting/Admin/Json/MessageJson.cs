using System.Text.Json;
using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace FloodActors.Hosting.Admin;

internal sealed record MessageJson(
    string Event, [property: JsonIgnore(Condition = Never)] string? Peer, string Origin,
    string? Stream, string? Topic, string? Key, bool? Removed, PayloadJson Payload, int? Size, int Hops, long? Position,
    string? Time, IReadOnlyDictionary<string, string>? Headers, string? Id = null, string? Kind = null,
    string? TraceId = null, string? Error = null)
{
    /// <summary>Describes a message as an event.</summary>
    public static MessageJson EventOf(FloodMessage message, int maxPayloadBytes)
    {
        var payload = new PayloadJson(message, maxPayloadBytes);
        return new MessageJson(
            JsonEventNames.Message, message.From, message.Origin, message.OriginStream, message.Topic, message.Key,
            message.IsRemoval ? true : null, payload, payload.FullSize, message.Hops,
            message.Position >= 0 ? message.Position : null, AdminJson.Time(message.Received),
            message.Headers is { Count: > 0 } headers ? headers : null);
    }

    /// <summary>Describes the message of a list's row, which also has an id, a kind and a trace id.</summary>
    public static MessageJson Of(FloodMessage message, int maxPayloadBytes) => EventOf(message, maxPayloadBytes) with
    {
        Id = message.Id.ToString(), Kind = JsonNamingPolicy.CamelCase.ConvertName($"{message.Kind}"),
        TraceId = message.Trace?.TraceId.ToString(),
    };
}

/// <summary>The part of a <see cref="MessageJson"/> that does not depend on a place in this node's log.</summary>
internal sealed record ContentJson(
    PayloadJson Payload, int? Size, string? Kind, IReadOnlyDictionary<string, string>? Headers, string? TraceId)
{
    public static ContentJson Of(MessageJson message) =>
        new(message.Payload, message.Size, message.Kind, message.Headers, message.TraceId);
}

/// <summary>A node's log, and the latest value of each key if there are keys.</summary>
/// <remarks><c>Event</c> is set only in the output of <c>flood run --json</c>.</remarks>
internal sealed record DataJson(string? Event, IEnumerable<MessageJson> Messages, IEnumerable<MessageJson>? Latest)
{
    public static DataJson Of(FloodData data) =>
        new(Event: null, data.Messages.Select(Describe), data.Latest.Count > 0 ? data.Latest.Select(Describe) : null);

    private static MessageJson Describe(FloodMessage message) => MessageJson.EventOf(message, int.MaxValue);
}

internal sealed record ValuesJson(IReadOnlyList<MessageJson> Values);
