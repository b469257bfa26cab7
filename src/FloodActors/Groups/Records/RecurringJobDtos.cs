using System.Text.Json.Serialization;

namespace FloodActors.Groups.Records;

/// <summary>A cron expression and its time zone.</summary>
internal sealed record JobDefinitionDto(
    [property: JsonPropertyName("cron")] string Cron, [property: JsonPropertyName("timeZone")] string TimeZone)
{
    /// <summary>
    /// The value of <see cref="Cron"/> for a job that has no schedule, and runs only when it is triggered.
    /// </summary>
    public const string Manual = "@manual";

    [JsonIgnore]
    public bool IsManual => Cron == Manual;

    public override string ToString() => $"{Cron} ({TimeZone})";
}

/// <summary>
/// Records the latest setting or removal of a recurring job's override. An override is a schedule that an operator sets
/// in place of the one in the application's code. Any node may write this value.
/// </summary>
/// <param name="Since">When the override was set or removed, by the clock of the node that did so.</param>
/// <param name="Schedule">
/// The override; null if it has been removed, so that the schedule in the code applies again.
/// </param>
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
    /// The schedule that the application's code registers, on the instance that publishes the job's occurrences (a
    /// message for each due time). Null unless an operator has overridden that schedule. During an override,
    /// <see cref="Cron"/> and <see cref="TimeZone"/> hold the operator's schedule.
    /// </summary>
    [JsonPropertyName("registered")]
    public JobDefinitionDto? Registered { get; init; }

    /// <summary>
    /// Identifies the latest setting or removal of an override that this schedule reflects, by that change's
    /// <see cref="JobOverrideDto.Since"/>. The task that publishes the job's occurrences compares the two times to find
    /// out whether it has a newer change to apply.
    /// </summary>
    [JsonPropertyName("overriddenAt")]
    public DateTimeOffset? OverriddenAt { get; init; }

    /// <summary>
    /// Whether the job is omitting occurrences because <see cref="Last"/> lies in the future by the clock of the
    /// instance that publishes them. That happens after a clock that was ahead has run the job. No occurrence up to
    /// <see cref="Last"/> is published again, so the job waits until the clock has passed that time.
    /// </summary>
    [JsonPropertyName("waitsForClock"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool WaitsForClock { get; init; }

    [JsonIgnore]
    public JobDefinitionDto Definition => new(Cron, TimeZone);

    /// <summary>
    /// The schedule that the application's code registers, on the instance that publishes the job's occurrences. Unlike
    /// <see cref="Registered"/>, this property also has a value when no operator has overridden that schedule.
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
    /// The latest due time for which a run has succeeded or was cancelled. The job does not count as overdue for any
    /// due time up to this one. The value is stored apart from <see cref="DueAt"/>, because the latest attempt can be
    /// for an earlier due time, if an operator has retried an old dead-lettered run.
    /// </summary>
    [JsonPropertyName("succeeded")]
    public DateTimeOffset? Succeeded { get; init; }
}
