using System.Text.Json.Serialization;

namespace FloodActors.Together.Groups;

/// <summary>The schedule of a recurring job, and how far it has got. Only the job's singleton task writes it.</summary>
/// <param name="Cron">The cron expression of the instance that runs the task.</param>
/// <param name="TimeZone">The expression's time zone.</param>
/// <param name="Last">No occurrence up to this time is published again.</param>
/// <param name="Next">The first occurrence after <paramref name="Last"/>, so that a reader needs no zone data.</param>
internal sealed record JobScheduleDto(
    [property: JsonPropertyName("cron")] string Cron,
    [property: JsonPropertyName("timeZone")] string TimeZone,
    [property: JsonPropertyName("last")] DateTimeOffset Last,
    [property: JsonPropertyName("next")] DateTimeOffset Next)
{
    /// <summary>
    /// The first occurrence that no success had followed when this value was written. Null before the first occurrence.
    /// </summary>
    [JsonPropertyName("owedSince")]
    public DateTimeOffset? OwedSince { get; init; }

    /// <summary>Returns the first occurrence that no successful run has followed. It may be in the future.</summary>
    public DateTimeOffset FirstOwed(JobRunDto? run) => run?.Succeeded >= Last ? Next : OwedSince ?? Next;
}

/// <summary>The latest attempt to run a recurring job. The member that makes the attempt writes it.</summary>
/// <param name="DueAt">The time of the occurrence.</param>
/// <param name="Node">The name of the member's node.</param>
/// <param name="StartedAt">When the attempt began.</param>
/// <param name="Result">One of the constants of this type.</param>
internal sealed record JobRunDto(
    [property: JsonPropertyName("dueAt")] DateTimeOffset DueAt,
    [property: JsonPropertyName("where")] string Node,
    [property: JsonPropertyName("startedAt")] DateTimeOffset StartedAt,
    [property: JsonPropertyName("result")] string Result)
{
    public const string Running = "running", Success = "succeeded", Failure = "failed", Postponement = "postponed";
    public const string Interruption = "interrupted", Cancellation = "cancelled";

    /// <summary>The two halves of the message's id, so that deleting the job can finish that message.</summary>
    [JsonPropertyName("message")]
    public IReadOnlyList<ulong>? Message { get; init; }

    /// <summary>The job's latest error, until an attempt succeeds.</summary>
    [JsonPropertyName("error")]
    public string? Error { get; init; }

    /// <summary>
    /// The latest occurrence that has succeeded or was cancelled, and is therefore not owed. A retried dead letter can
    /// be an earlier one.
    /// </summary>
    [JsonPropertyName("succeeded")]
    public DateTimeOffset? Succeeded { get; init; }
}
