using System.Globalization;
using System.Text.Json.Serialization;
using FloodActors.Groups;
using FloodActors.Groups.Records;

namespace FloodActors.Jobs;

// Nodes of different releases exchange these records, so a release may only add optional properties.

/// <summary>Asks a node for a page of its members' jobs that are between two attempts.</summary>
/// <param name="Limit">The maximum number of jobs.</param>
/// <param name="Find">A text that a job must contain; empty for any.</param>
/// <param name="After">The <see cref="RetryingJob.KeyOf"/> after which the page starts.</param>
/// <param name="Topic">The topic of the groups; null for any.</param>
/// <param name="Group">The name of the groups; null for any.</param>
/// <param name="Id">The id of the message; null for any.</param>
/// <param name="MaxBytes">The size limit of the jobs in the answer.</param>
internal sealed record RetryingQuestion(
    [property: JsonPropertyName("limit")] int Limit,
    [property: JsonPropertyName("find")] string Find,
    [property: JsonPropertyName("after")] string? After = null,
    [property: JsonPropertyName("topic")] string? Topic = null,
    [property: JsonPropertyName("group")] string? Group = null,
    [property: JsonPropertyName("id")] string? Id = null,
    [property: JsonPropertyName("maxBytes")] int MaxBytes = 0)
{
    /// <summary>Whether to list the running jobs too.</summary>
    [JsonPropertyName("running"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IncludesRunning { get; init; }

    /// <summary>A singleton task has no topic and no jobs, and is never selected.</summary>
    public bool Selects(string? topic, string group) =>
        topic is not null && (Topic ?? topic) == topic && (Group ?? group) == group;
}

/// <summary>A node's page.</summary>
/// <param name="Jobs">The jobs, in the order of their keys.</param>
/// <param name="Total">The number of jobs on all pages, whatever text they contain.</param>
/// <param name="Partitions">For each group's key hash, the number of partitions that the answer covers.</param>
/// <param name="EndKey">The key of the last job that was examined; null if no job follows.</param>
internal sealed record RetryingAnswer(
    [property: JsonPropertyName("jobs")] IReadOnlyList<RetryingJob> Jobs,
    [property: JsonPropertyName("total")] int Total,
    [property: JsonPropertyName("partitions")] IReadOnlyDictionary<string, int> Partitions,
    [property: JsonPropertyName("endKey")] string? EndKey = null);

/// <summary>A <see cref="RetryingItem"/> with its group, its owner's node and, if readable, its message.</summary>
internal sealed record RetryingJob(
    [property: JsonPropertyName("key")] string Key,
    [property: JsonPropertyName("group")] string Group,
    [property: JsonPropertyName("topic")] string Topic,
    [property: JsonPropertyName("id")] string Id,
    [property: JsonPropertyName("node")] string Node,
    [property: JsonPropertyName("attempts")] int Attempts,
    [property: JsonPropertyName("postponed")] bool IsPostponed,
    [property: JsonPropertyName("nextTry")] DateTimeOffset NextTry,
    [property: JsonPropertyName("error")] string? Error = null,
    [property: JsonPropertyName("message")] MessageExcerpt? Message = null)
{
    /// <summary>Whether the job is running. <see cref="NextTry"/> is then the start of its attempt.</summary>
    [JsonPropertyName("running"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsRunning { get; init; }

    /// <summary>
    /// Returns a key that sorts running jobs first, and then by the time of the next or running attempt, the message's
    /// id and the group.
    /// </summary>
    public static string KeyOf(RetryingItem job, GroupDefinition group) => string.Create(
        CultureInfo.InvariantCulture,
        $"{(job.IsRunning ? "-" : "")}{Math.Max(0, job.NextTryUnixMs):x16}{job.Item.Id}{group.KeyHash}");
}

/// <summary>A message with only the start of its body, which has <paramref name="Size"/> bytes.</summary>
internal sealed record MessageExcerpt(
    [property: JsonPropertyName("kind")] PayloadKind Kind,
    [property: JsonPropertyName("body")] byte[] Body,
    [property: JsonPropertyName("size")] int Size,
    [property: JsonPropertyName("headers")] IReadOnlyDictionary<string, string>? Headers = null,
    [property: JsonPropertyName("traceId")] string? TraceId = null);

[JsonSerializable(typeof(RetryingQuestion)), JsonSerializable(typeof(RetryingAnswer))]
[JsonSourceGenerationOptions(
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class RetryingJsonContext : JsonSerializerContext;
