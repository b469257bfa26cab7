using System.Text.Json.Serialization;
using FloodActors.Groups;

namespace FloodActors.Jobs;

// Nodes of different releases exchange these records, so a release may only add optional properties.

/// <summary>Asks another node for the state of a job's message.</summary>
/// <param name="Id">The message's id, as text.</param>
/// <param name="Topic">
/// The message's topic; null if the asking node does not know it. Without the topic, a consumer group member can tell
/// that the message belongs to its group only while it holds the unfinished message, and reports only in that case.
/// </param>
/// <param name="MaxBytes">
/// The size limit of the answer when a store is asked for a <see cref="JobLookup"/>. A question to the group members
/// does not use it.
/// </param>
internal sealed record JobQuestion(
    [property: JsonPropertyName("id")] string Id, [property: JsonPropertyName("topic")] string? Topic = null,
    [property: JsonPropertyName("maxBytes")] int MaxBytes = 0)
{
    /// <summary>
    /// Whether the asking node only needs to know which consumer groups the job has, and whether the job has ended or
    /// is dead-lettered in each. The answering node then saves the time of asking the group members on other nodes
    /// whether they are running the job.
    /// </summary>
    [JsonPropertyName("skipsMembers"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SkipsMembers { get; init; }
}

/// <summary>
/// A job's status, and the consumer group members that may not have received the latest command for the job, such as a
/// request to cancel it.
/// </summary>
/// <param name="Status">The job's status.</param>
/// <param name="Unconfirmed">For each group name, the nodes whose members may not have received that command.</param>
internal sealed record JobLookup(
    [property: JsonPropertyName("status")] JobStatus Status,
    [property: JsonPropertyName("unconfirmed")] IReadOnlyDictionary<string, UnconfirmedMembers> Unconfirmed)
{
    public static JobLookup Of(JobStatus status) => new(status, new Dictionary<string, UnconfirmedMembers>());

    public static JobLookup NotFound(string note) => Of(new JobStatus { Note = note });
}

/// <summary>
/// The nodes whose consumer group members may not know of a command for a job, such as a request to cancel it.
/// </summary>
/// <param name="Behind">
/// The nodes whose members have answered a query about the job, but have not yet read the command from the log.
/// </param>
/// <param name="Silent">
/// The nodes that are unreachable, or have not answered that query.
/// </param>
internal sealed record UnconfirmedMembers(
    [property: JsonPropertyName("behind")] IReadOnlyList<string> Behind,
    [property: JsonPropertyName("silent")] IReadOnlyList<string> Silent)
{
    public static UnconfirmedMembers None { get; } = new([], []);
}

/// <summary>
/// Asks a member of a recurring job's consumer group for permission to trigger a run outside the schedule. The member
/// reserves the run for the caller only if the job has no other unfinished run.
/// </summary>
internal sealed record TriggerQuestion([property: JsonPropertyName("job")] string Job);

/// <summary>The answer to a <see cref="TriggerQuestion"/>.</summary>
/// <param name="IsReserved">
/// Whether the caller may publish the message that starts the run; null if the answering node has no member of the
/// job's consumer group.
/// </param>
internal sealed record TriggerAnswer([property: JsonPropertyName("reserved")] bool? IsReserved = null);

/// <summary>Asks a node with a store to delete the group of a job.</summary>
internal sealed record DeletionQuestion([property: JsonPropertyName("job")] string Job);

/// <summary>The answer to a <see cref="DeletionQuestion"/>: false if there is no such group.</summary>
internal sealed record DeletionAnswer([property: JsonPropertyName("deleted")] bool IsDeleted);

[JsonSerializable(typeof(DeletionQuestion)), JsonSerializable(typeof(DeletionAnswer))]
[JsonSerializable(typeof(TriggerQuestion)), JsonSerializable(typeof(TriggerAnswer))]
[JsonSerializable(typeof(JobQuestion)), JsonSerializable(typeof(MemberJobReport[]))]
[JsonSerializable(typeof(JobLookup)), JsonSerializable(typeof(JobState))]
[JsonSourceGenerationOptions(
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class JobJsonContext : JsonSerializerContext;
