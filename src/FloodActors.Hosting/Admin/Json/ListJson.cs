using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace FloodActors.Hosting.Admin;

/// <summary>One page of a list.</summary>
internal interface IListJson
{
    /// <summary>The cursor of the next page; null after the last one.</summary>
    string? Next { get; }
}

[JsonIgnore(Condition = Never)]
internal sealed record HistoryJson(
    IReadOnlyList<MessageJson> Messages, string? Next, long Scanned, string? ScannedTo, string Source) : IListJson;

[JsonIgnore(Condition = Never)]
internal sealed record MapsJson(IReadOnlyList<MapJson> Maps, int Matches, string? Next) : IListJson;

[JsonIgnore(Condition = Never)]
internal sealed record MapJson(string Name, int Keys, int Undecodable, string? Type);

[JsonIgnore(Condition = Never)]
internal sealed record MapValuesJson(
    IReadOnlyList<MessageJson> Values, int Total, int Matches, string? Next) : IListJson;

[JsonIgnore(Condition = Never)]
internal sealed record ScheduleJson(
    IReadOnlyList<ScheduledJson> Scheduled, int Total, string? Next, int Scanned, string? Problem) : IListJson;

[JsonIgnore(Condition = Never)]
internal sealed record ScheduledJson(string Topic, string Id, string? DueAt, string? Error, ContentJson Message);

[JsonIgnore(Condition = Never)]
internal sealed record DeadLettersJson(
    int Total, IReadOnlyList<DeadLetterJson> DeadLetters, int Matches, int Unsearched, string? Next,
    IReadOnlyList<DeadLetterCauseJson> Causes, int OtherCauses);

internal sealed record DeadLetterJson(
    string Id, string Reason, [property: JsonIgnore(Condition = Never)] string? Exception, int Attempts, string Since,
    long? Position, MessageJson Message, string LastFailure, string Cause, bool Retrying,
    [property: JsonIgnore(Condition = Never)] string? TraceId, string? InnerError);

/// <summary>
/// Summarizes the dead letters that have the same error. <c>Label</c> is the error's text. <c>Cause</c> is an id
/// derived from that text, which a client can send to select these dead letters.
/// </summary>
internal sealed record DeadLetterCauseJson(string Cause, string Label, int Count);
