using System.Text.Json.Serialization;
using FloodActors.Jobs;

namespace FloodActors.Groups;

/// <summary>What one member of a group knows about a message.</summary>
internal sealed record MemberJobReport(
    [property: JsonPropertyName("topic")] string Topic, [property: JsonPropertyName("group")] string Group)
{
    /// <summary>
    /// The message's state as the member sees it; <c>Unknown</c> if the member has not loaded the message.
    /// </summary>
    [JsonPropertyName("state")]
    public JobState State { get; init; }

    /// <summary>
    /// Whether the reporting member is the one member of its group that may start a handler for the message now. If so,
    /// no other member is handling the message.
    /// </summary>
    [JsonPropertyName("isOwner")]
    public bool IsOwner { get; init; }

    /// <summary>The number of partitions that the member owns.</summary>
    [JsonPropertyName("partitions")]
    public int Partitions { get; init; }

    /// <summary>Which attempt of the message is running; set only if the state is <c>Running</c>.</summary>
    [JsonPropertyName("attempt")]
    public int Attempt { get; init; }

    /// <summary>
    /// A time in Unix milliseconds. In the state <c>Running</c>, it is the start of the attempt. In the state
    /// <c>Retrying</c>, it is the time at which the next attempt is due.
    /// </summary>
    [JsonPropertyName("at")]
    public long UnixMs { get; init; }

    [JsonPropertyName("knowsCancellation")]
    public bool KnowsCancellation { get; init; }

    /// <summary>
    /// Whether this report alone decides the job's state, so that the other members' reports are not needed.
    /// </summary>
    [JsonIgnore]
    public bool IsConclusive => IsOwner || State is JobState.Running or JobState.DeadLettered or JobState.Finished;
}
