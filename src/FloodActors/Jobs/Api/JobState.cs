using System.Text.Json.Serialization;

namespace FloodActors.Jobs;

/// <summary>The state of a job, which is one message in one consumer group.</summary>
/// <remarks>
/// <code>
/// Waiting ◀─▶ Running ──▶ Succeeded
///    │         ▲   │ └──▶ DeadLettered ──▶ Discarded, or Waiting after an operator's retry
///    │         │   ▼
///    │        Retrying    Waiting, Running and Retrying ──▶ Cancelled
///    └──▶ PassedOver
/// </code>
/// </remarks>
[JsonConverter(typeof(JsonStringEnumConverter<JobState>))]
public enum JobState
{
    /// <summary>
    /// The state cannot be determined, for example because the message was not found, or because a member of the
    /// consumer group that may be running the job has not answered.
    /// </summary>
    [JsonStringEnumMemberName("unknown")]
    Unknown,

    /// <summary>
    /// The job waits for its due time, for a running member of its consumer group, for room within that member's
    /// concurrency limit, or for an earlier job with the same ordering key.
    /// </summary>
    [JsonStringEnumMemberName("waiting")]
    Waiting,

    /// <summary>The job's handler is running on a member of the consumer group.</summary>
    [JsonStringEnumMemberName("running")]
    Running,

    /// <summary>The job waits for another attempt, because the handler has failed or has postponed it.</summary>
    [JsonStringEnumMemberName("retrying")]
    Retrying,

    /// <summary>The job is in the dead-letter queue, where it stays until it is retried or discarded.</summary>
    [JsonStringEnumMemberName("dead-lettered")]
    DeadLettered,

    /// <summary>The handler has returned without an exception.</summary>
    [JsonStringEnumMemberName("succeeded")]
    Succeeded,

    /// <summary>The job was cancelled before it started, or its handler threw after the cancellation.</summary>
    [JsonStringEnumMemberName("cancelled")]
    Cancelled,

    /// <summary>The job was dead-lettered, and has then been discarded from the dead-letter queue.</summary>
    [JsonStringEnumMemberName("discarded")]
    Discarded,

    /// <summary>
    /// The consumer group skips the message, because the group does not handle the message's type, or because the
    /// message was published before the time from which the group consumes its topic.
    /// </summary>
    [JsonStringEnumMemberName("passed-over")]
    PassedOver,

    /// <summary>
    /// The job has ended, but its outcome was not recorded. For example, another flood that shares its outbox has
    /// finished it.
    /// </summary>
    [JsonStringEnumMemberName("finished")]
    Finished,
}
