using System.Text.Json.Serialization;

namespace FloodActors.Jobs;

// Nodes of different releases exchange these records, so a release may only add optional properties.

/// <summary>What has happened to a message in the consumer groups of its topic.</summary>
public sealed record JobStatus
{
    /// <summary>
    /// The job's state in the consumer group of its topic. If the topic has several groups, this is whichever of their
    /// states is declared first in <see cref="JobState"/>. It is <see cref="JobState.Unknown"/> if there is no group.
    /// </summary>
    [JsonPropertyName("state")]
    public JobState State => Groups.Select(group => group.State).DefaultIfEmpty().Min();

    /// <summary>Whether the topic has at least one group, and the job has an outcome in every group.</summary>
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

    /// <summary>The state and history in each group, ordered by name.</summary>
    [JsonPropertyName("groups")]
    public IReadOnlyList<JobGroupStatus> Groups { get; init => field = value ?? []; } = [];

    /// <summary>Says why the state is unknown; otherwise null.</summary>
    [JsonPropertyName("note")]
    public string? Note { get; init; }
}

/// <summary>The state and history of a message in one consumer group.</summary>
/// <param name="Group">The name of the group.</param>
/// <param name="State">The job's state.</param>
public sealed record JobGroupStatus(
    [property: JsonPropertyName("group")] string Group, [property: JsonPropertyName("state")] JobState State)
{
    /// <summary>Whether the job has an outcome, and will not run again. A dead letter has none yet.</summary>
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

    /// <summary>When the delay of a retrying job ends, or has ended.</summary>
    [JsonPropertyName("nextAttemptAt")]
    public DateTimeOffset? NextAttemptAt { get; init; }

    /// <summary>When the outcome or the dead letter was recorded, by the clock of <see cref="Node"/>.</summary>
    [JsonPropertyName("endedAt")]
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>How long the handler call took that led to the outcome or the dead letter, if there was one.</summary>
    [JsonPropertyName("duration")]
    public TimeSpan? Duration { get; init; }

    /// <summary>The failed attempts, oldest first. The list has at most the latest 100.</summary>
    [JsonPropertyName("failures")]
    public IReadOnlyList<JobFailure> Failures { get; init => field = value ?? []; } = [];

    /// <summary>Why a dead-lettered or discarded job became a dead letter.</summary>
    [JsonPropertyName("deadLetterReason")]
    public string? DeadLetterReason { get; init; }

    /// <summary>Whether the job has been asked to cancel, and has no outcome yet.</summary>
    [JsonPropertyName("isCancellationRequested")]
    public bool IsCancellationRequested { get; init; }

    /// <summary>Says why the state is unknown, or that the group has no running member; otherwise null.</summary>
    [JsonPropertyName("note")]
    public string? Note { get; init; }
}

/// <summary>A failed attempt at a job.</summary>
/// <param name="Attempt">The number of the attempt. The retry of a dead letter starts again at 1.</param>
/// <param name="Node">The node that made the attempt.</param>
/// <param name="At">When the failure was recorded, by that node's clock.</param>
/// <param name="Error">The start of the error, with its innermost exception; null if it was not recorded.</param>
public sealed record JobFailure(
    [property: JsonPropertyName("attempt")] int Attempt, [property: JsonPropertyName("node")] string Node,
    [property: JsonPropertyName("at")] DateTimeOffset At, [property: JsonPropertyName("error")] string? Error = null);
