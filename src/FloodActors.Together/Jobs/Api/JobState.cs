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
    /// <summary>The message was not found, or the member that may be running it has not answered.</summary>
    [JsonStringEnumMemberName("unknown")]
    Unknown,

    /// <summary>The job waits for its due time, a member, a free slot, or an earlier job of its ordering key.</summary>
    [JsonStringEnumMemberName("waiting")]
    Waiting,

    /// <summary>A member is calling the handler.</summary>
    [JsonStringEnumMemberName("running")]
    Running,

    /// <summary>The job waits for another attempt, because the handler has failed or has postponed it.</summary>
    [JsonStringEnumMemberName("retrying")]
    Retrying,

    /// <summary>The job is in the dead-letter queue, where it stays until it is retried or discarded.</summary>
    [JsonStringEnumMemberName("dead-lettered")]
    DeadLettered,

    /// <summary>The handler has returned.</summary>
    [JsonStringEnumMemberName("succeeded")]
    Succeeded,

    /// <summary>The job was cancelled before it started, or its handler threw after the cancellation.</summary>
    [JsonStringEnumMemberName("cancelled")]
    Cancelled,

    /// <summary>The job's dead letter was discarded.</summary>
    [JsonStringEnumMemberName("discarded")]
    Discarded,

    /// <summary>
    /// The group skips the message, because it does not receive the message's type, or because the group's starting
    /// position is after the message.
    /// </summary>
    [JsonStringEnumMemberName("passed-over")]
    PassedOver,

    /// <summary>
    /// The job has ended on a node with an earlier release of this library, which does not record the outcome.
    /// </summary>
    [JsonStringEnumMemberName("finished")]
    Finished,
}
