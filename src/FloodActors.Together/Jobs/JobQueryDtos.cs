using System.Text.Json.Serialization;
using FloodActors.Jobs;

namespace FloodActors.Together.Jobs;

// Nodes of different releases exchange these records, so a release may only add optional properties.

/// <summary>Asks a node about a message.</summary>
/// <param name="Id">The message's id, as text.</param>
/// <param name="Topic">Its topic. If that is null, only the members that hold the message unfinished report.</param>
/// <param name="MaxBytes">The size limit of a <see cref="JobLookup"/>.</param>
internal sealed record JobQuestion(
    [property: JsonPropertyName("id")] string Id, [property: JsonPropertyName("topic")] string? Topic = null,
    [property: JsonPropertyName("maxBytes")] int MaxBytes = 0)
{
    /// <summary>
    /// Whether the asking node needs only the groups, the outcomes and the dead letters. The answering node then does
    /// not ask the group members on other nodes whether they are running the message.
    /// </summary>
    [JsonPropertyName("skipsMembers"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SkipsMembers { get; init; }
}

/// <summary>What one member of a group knows about a message.</summary>
internal sealed record MemberJobReport(
    [property: JsonPropertyName("topic")] string Topic, [property: JsonPropertyName("group")] string Group)
{
    /// <summary>The state as the member sees it. It is unknown if the member has not loaded the message.</summary>
    [JsonPropertyName("state")]
    public JobState State { get; init; }

    /// <summary>
    /// Whether the member is the one that may start the message. If so, no other member is running the message.
    /// </summary>
    [JsonPropertyName("isOwner")]
    public bool IsOwner { get; init; }

    /// <summary>The number of partitions that the member owns.</summary>
    [JsonPropertyName("partitions")]
    public int Partitions { get; init; }

    /// <summary>The number of the running attempt.</summary>
    [JsonPropertyName("attempt")]
    public int Attempt { get; init; }

    /// <summary>When the running attempt started, or when the delay of a retrying message ends.</summary>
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

/// <summary>
/// A job's status, and the members that may not have received the latest command for the job, such as a request to
/// cancel it.
/// </summary>
/// <param name="Status">The status.</param>
/// <param name="Unconfirmed">For each group, the nodes whose members may not know of a command.</param>
internal sealed record JobLookup(
    [property: JsonPropertyName("status")] JobStatus Status,
    [property: JsonPropertyName("unconfirmed")] IReadOnlyDictionary<string, UnconfirmedMembers> Unconfirmed)
{
    public static JobLookup Of(JobStatus status) => new(status, new Dictionary<string, UnconfirmedMembers>());

    public static JobLookup NotFound(string note) => Of(new JobStatus { Note = note });
}

/// <summary>The nodes whose members may not know of a command for a job, such as a request to cancel it.</summary>
/// <param name="Behind">The nodes that have answered, and are about to read the command.</param>
/// <param name="Silent">The nodes that are unreachable, have not answered, or run an earlier release.</param>
internal sealed record UnconfirmedMembers(
    [property: JsonPropertyName("behind")] IReadOnlyList<string> Behind,
    [property: JsonPropertyName("silent")] IReadOnlyList<string> Silent)
{
    public static UnconfirmedMembers None { get; } = new([], []);
}

/// <summary>Asks a member of a recurring job to reserve a triggered run.</summary>
internal sealed record TriggerQuestion([property: JsonPropertyName("job")] string Job);

/// <summary>The answer to a <see cref="TriggerQuestion"/>.</summary>
/// <param name="IsReserved">Whether the caller may publish the run; null if the node has no member of the job.</param>
internal sealed record TriggerAnswer([property: JsonPropertyName("reserved")] bool? IsReserved = null);

[JsonSerializable(typeof(TriggerQuestion)), JsonSerializable(typeof(TriggerAnswer))]
[JsonSerializable(typeof(JobQuestion)), JsonSerializable(typeof(MemberJobReport[]))]
[JsonSerializable(typeof(JobLookup)), JsonSerializable(typeof(JobState))]
[JsonSourceGenerationOptions(
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class JobJsonContext : JsonSerializerContext;
