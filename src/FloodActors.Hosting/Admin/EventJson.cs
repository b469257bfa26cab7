using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;
using FloodActors.Jobs;

namespace FloodActors.Hosting.Admin;

// Scripts read the fields of these records, so their names and order must not change. Null fields are omitted unless a
// record says otherwise.

internal sealed record EventJson(
    string Event, string? Name = null, string? Peer = null, string? Address = null, string? Url = null,
    string? Reason = null, bool? Left = null, long? Count = null, long? Missed = null, string? Message = null);

internal sealed record LaggedJson(
    string Event, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Peer, long Skipped);

internal sealed record UnreachableJson(
    string Event, string Address, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Hint);

internal sealed record DroppedJson(string Event, PayloadJson Payload, int? Size);

internal sealed record MessageJson(
    string Event, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Peer, string Origin,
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

internal sealed record ScheduledJson(
    string Topic, string Id, string? DueAt, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Error,
    ContentJson Message);

/// <remarks>Each time is a <see cref="DateTime"/> in UTC, or a <see cref="DateTimeOffset"/> for the CLI.</remarks>
internal sealed record DeadLetterJson(
    string Id, string Reason, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Exception,
    int Attempts, object Since, long? Position, MessageJson Message, object LastFailure, string Cause, bool Retrying,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? TraceId, string? InnerError);

/// <summary>
/// Summarizes the dead letters that have the same error. <c>Label</c> is the error's text. <c>Cause</c> is an id
/// derived from that text, which a client of the HTTP API can send to select these dead letters.
/// </summary>
internal sealed record DeadLetterCauseJson(string Cause, string Label, int Count);

internal sealed record RetryingJson(
    string Group, string Topic, string Id, string Node, int Attempts, bool Postponed,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Error, string? NextTry,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] ContentJson? Message);

internal sealed record JobJson(
    string Group, string Topic, string Id, JobState State, string Node, int Attempts, bool Postponed,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Error, string? StartedAt,
    string? NextAttemptAt, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] ContentJson? Message);

/// <remarks>
/// One run of a recurring job, which is a message on the job's topic. <c>DueAt</c> is null if that message cannot be
/// decoded as a <see cref="JobOccurrence"/>.
/// </remarks>
internal sealed record RecurringRunJson(
    string Id, [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? DueAt, JobGroupStatus Status);

/// <remarks>
/// The result of a command that cancels or retries a job. If the command has changed nothing, the HTTP API answers with
/// an error status. Every error response must have a <c>Reason</c>, so <c>Reason</c> then repeats <c>Description</c>.
/// Otherwise <c>Reason</c> is null.
/// </remarks>
internal sealed record JobCommandJson(
    JobCommandOutcome Outcome, string Description, string? Group, JobState? State, IReadOnlyList<string> Unconfirmed,
    string? Reason);

/// <summary>The statistics that follow the node's counters.</summary>
internal sealed record StatsJson(
    int Peers, int LogCount, long LogBytes, long RetainedBytes, int Seen, int AppendsWaiting, int Keys, long KeyBytes,
    long Spared, bool IsCaughtUp, Dictionary<string, long> Rejected, StoreJson? Store);

internal sealed record StoreJson(
    long Messages, long Bytes, long Unsaved, long BehindMs,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Oldest,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] string? Failure);

[JsonSerializable(typeof(EventJson)), JsonSerializable(typeof(LaggedJson)), JsonSerializable(typeof(UnreachableJson))]
[JsonSerializable(typeof(DroppedJson)), JsonSerializable(typeof(MessageJson)), JsonSerializable(typeof(StatsJson))]
[JsonSerializable(typeof(DeadLetterJson)), JsonSerializable(typeof(DeadLetterCauseJson))]
[JsonSerializable(typeof(RetryingJson)), JsonSerializable(typeof(JobJson))]
[JsonSerializable(typeof(RecurringRunJson)), JsonSerializable(typeof(JobCommandJson))]
[JsonSerializable(typeof(DateTime)), JsonSerializable(typeof(DateTimeOffset))]
[JsonSerializable(typeof(ScheduledJson))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
internal sealed partial class EventJsonContext : JsonSerializerContext;

/// <summary>
/// A message's payload. Text becomes a string, and JSON is embedded as is. Binary payloads and invalid text or JSON are
/// written as Base64.
/// </summary>
/// <param name="Message">The message.</param>
/// <param name="MaxBytes">The limit beyond which the payload is truncated.</param>
[JsonConverter(typeof(Converter))]
internal readonly record struct PayloadJson(FloodMessage Message, int MaxBytes)
{
    /// <summary>The size of a payload that is truncated; otherwise null.</summary>
    public int? FullSize => Message.Body.Length > MaxBytes ? Message.Body.Length : null;

    internal sealed class Converter : JsonConverter<PayloadJson>
    {
        public override PayloadJson Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            throw new NotSupportedException("Payloads are only written.");

        public override void Write(Utf8JsonWriter json, PayloadJson payload, JsonSerializerOptions options)
        {
            var message = payload.Message;
            var body = message.Body.Span;
            if (payload.FullSize is not null)
                json.WriteStringValue(message.Kind is PayloadKind.Text or PayloadKind.Json
                    ? Encoding.UTF8.GetString(body[..payload.MaxBytes]).TrimEnd('\uFFFD') : "");
            else if (message.Kind == PayloadKind.Text && Utf8.IsValid(body)) json.WriteStringValue(body);
            else if (message.Kind == PayloadKind.Json && JsonOf(message) is { } value)
            {
                // The output must stay on one line. JSON without a topic is already compact, but a topic's codec may
                // have added line feeds, so that JSON is rewritten.
                if (message.Topic is null) json.WriteRawValue(body, skipInputValidation: true);
                else value.WriteTo(json);
            }
            else
            {
                json.WriteStartObject();
                json.WriteBase64String("base64", body);
                json.WriteEndObject();
            }
        }

        private static JsonElement? JsonOf(FloodMessage message)
        {
            try
            {
                return message.AsJson();
            }
            catch (UndecodablePayloadException)
            {
                return null;
            }
        }
    }
}
