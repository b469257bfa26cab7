using System.Text.Json.Serialization;

namespace FloodActors.Jobs;

// Nodes of different releases exchange these records, so a release may only add optional properties.

/// <summary>What has happened to a message in the consumer groups of its topic.</summary>
public sealed record JobStatus
{
    /// <summary>
    /// The job's state in the consumer group of its topic. If the topic has several groups, this is the state with the
    /// lowest <see cref="JobState"/> value, so the job counts as ended only when it has ended in every group. The state
    /// is <see cref="JobState.Unknown"/> if the topic has no group.
    /// </summary>
    [JsonPropertyName("state")]
    public JobState State => Groups.Select(group => group.State).DefaultIfEmpty().Min();

    /// <summary>
    /// Whether the topic has at least one group, and <see cref="JobGroupStatus.HasEnded"/> is true in every group.
    /// </summary>
    [JsonPropertyName("hasEnded")]
    public bool HasEnded => State >= JobState.Succeeded;

    /// <summary>The message's topic; null if the message was not found.</summary>
    [JsonPropertyName("topic")]
    public string? Topic { get; init; }

    /// <summary>When the message was published; null if this node's log does not have it.</summary>
    [JsonPropertyName("publishedAt")]
    public DateTimeOffset? PublishedAt { get; init; }

    /// <summary>The due time of a scheduled job that has not been published yet; otherwise null.</summary>
    [JsonPropertyName("dueAt")]
    public DateTimeOffset? DueAt { get; init; }

    /// <summary>The job's state and history in each consumer group, ordered by the group's name.</summary>
    [JsonPropertyName("groups")]
    public IReadOnlyList<JobGroupStatus> Groups { get; init => field = value ?? []; } = [];

    /// <summary>An explanation of why <see cref="State"/> is unknown; null if the state is known.</summary>
    [JsonPropertyName("note")]
    public string? Note { get; init; }
}

/// <summary>The state and history of a message in one consumer group.</summary>
/// <param name="Group">The name of the group.</param>
/// <param name="State">The job's state.</param>
public sealed record JobGroupStatus(
    [property: JsonPropertyName("group")] string Group, [property: JsonPropertyName("state")] JobState State)
{
    /// <summary>
    /// Whether the job has a final outcome, such as succeeded or cancelled, and will not run again. This is false for a
    /// dead-lettered job, because it can still be retried.
    /// </summary>
    [JsonPropertyName("hasEnded")]
    public bool HasEnded => State >= JobState.Succeeded;

    /// <summary>The node that is running the job, or that has recorded its outcome or dead letter.</summary>
    [JsonPropertyName("node")]
    public string? Node { get; init; }

    /// <summary>The number of the running attempt; null unless the job is running.</summary>
    [JsonPropertyName("attempt")]
    public int? Attempt { get; init; }

    /// <summary>When the running attempt started; null unless the job is running.</summary>
    [JsonPropertyName("startedAt")]
    public DateTimeOffset? StartedAt { get; init; }

    /// <summary>
    /// When the next attempt of a retrying job is due. The time is in the past if that attempt is overdue.
    /// </summary>
    [JsonPropertyName("nextAttemptAt")]
    public DateTimeOffset? NextAttemptAt { get; init; }

    /// <summary>When the outcome or the dead letter was recorded, by the clock of <see cref="Node"/>.</summary>
    [JsonPropertyName("endedAt")]
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>
    /// The duration of the handler call that ended or dead-lettered the job; null if no handler call did so.
    /// </summary>
    [JsonPropertyName("duration")]
    public TimeSpan? Duration { get; init; }

    /// <summary>The failed attempts, oldest first. The list has at most the latest 100.</summary>
    [JsonPropertyName("failures")]
    public IReadOnlyList<JobFailure> Failures { get; init => field = value ?? []; } = [];

    /// <summary>Why a dead-lettered or discarded job became a dead letter.</summary>
    [JsonPropertyName("deadLetterReason")]
    public string? DeadLetterReason { get; init; }

    /// <summary>Whether somebody has requested the job's cancellation, and the job has not ended yet.</summary>
    [JsonPropertyName("isCancellationRequested")]
    public bool IsCancellationRequested { get; init; }

    /// <summary>
    /// A note for an operator, which explains why <see cref="State"/> is unknown, or says that the consumer group has
    /// no running member. It is null in all other cases.
    /// </summary>
    [JsonPropertyName("note")]
    public string? Note { get; init; }
}

/// <summary>A failed attempt at a job.</summary>
/// <param name="Attempt">The number of the attempt. The retry of a dead letter starts again at 1.</param>
/// <param name="Node">The node that made the attempt.</param>
/// <param name="At">When the failure was recorded, by that node's clock.</param>
/// <param name="Error">
/// The failure's reason and the message of its innermost exception, truncated if the text is long; null if the error
/// was not recorded.
/// </param>
public sealed record JobFailure(
    [property: JsonPropertyName("attempt")] int Attempt, [property: JsonPropertyName("node")] string Node,
    [property: JsonPropertyName("at")] DateTimeOffset At, [property: JsonPropertyName("error")] string? Error = null);
