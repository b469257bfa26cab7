using System.Text.Json.Serialization;

namespace FloodActors.Together.Groups;

/// <summary>A cron expression and its time zone.</summary>
internal sealed record JobDefinitionDto(
    [property: JsonPropertyName("cron")] string Cron, [property: JsonPropertyName("timeZone")] string TimeZone)
{
    /// <summary>The expression of a job that runs only when it is triggered.</summary>
    public const string Manual = "@manual";

    [JsonIgnore]
    public bool IsManual => Cron == Manual;

    public override string ToString() => $"{Cron} ({TimeZone})";
}

/// <summary>
/// The latest change of a recurring job's override, which is a schedule that an operator sets in place of the one in
/// the code. Any node may write this value.
/// </summary>
/// <param name="Since">The time of the change, by the clock of the node that made it.</param>
/// <param name="Schedule">Replaces the schedule in the code. Null once the job has returned to that schedule.</param>
internal sealed record JobOverrideDto(
    [property: JsonPropertyName("since")] DateTimeOffset Since,
    [property: JsonPropertyName("schedule")] JobDefinitionDto? Schedule = null);

/// <summary>The schedule of a recurring job, and how far it has got. Only the job's singleton task writes it.</summary>
/// <param name="Cron">The cron expression that the task follows.</param>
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

    /// <summary>
    /// The schedule in the code of the instance that publishes the occurrences. The property is set only while an
    /// override replaces that schedule; <see cref="Cron"/> and <see cref="TimeZone"/> then hold the override.
    /// </summary>
    [JsonPropertyName("registered")]
    public JobDefinitionDto? Registered { get; init; }

    /// <summary>
    /// The <see cref="JobOverrideDto.Since"/> of the latest change of the override that has been applied by the task
    /// that publishes the occurrences.
    /// </summary>
    [JsonPropertyName("overriddenAt")]
    public DateTimeOffset? OverriddenAt { get; init; }

    /// <summary>
    /// Whether occurrences are being omitted, because the publishing instance's clock is behind <see cref="Last"/>.
    /// </summary>
    [JsonPropertyName("waitsForClock"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WaitsForClock { get; init; }

    [JsonIgnore]
    public JobDefinitionDto Definition => new(Cron, TimeZone);

    /// <summary>
    /// The schedule in the code of the instance that publishes the occurrences, whether or not an override replaces
    /// that schedule.
    /// </summary>
    [JsonIgnore]
    public JobDefinitionDto InCode => Registered ?? Definition;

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

    [JsonIgnore]
    public MessageId? Id => Message is [var high, var low] ? new MessageId(high, low) : null;

    /// <summary>The job's latest error, until an attempt succeeds.</summary>
    [JsonPropertyName("error")]
    public string? Error { get; init; }

    /// <summary>
    /// The due time of the latest occurrence whose run has succeeded or was cancelled. No occurrence up to this time
    /// counts as overdue. <see cref="DueAt"/> can be earlier, if an operator has retried a dead-lettered run.
    /// </summary>
    [JsonPropertyName("succeeded")]
    public DateTimeOffset? Succeeded { get; init; }
}
