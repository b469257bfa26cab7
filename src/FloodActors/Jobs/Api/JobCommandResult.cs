using System.Text.Json.Serialization;

namespace FloodActors.Jobs;

/// <summary>The result of cancelling a job, or of retrying it now.</summary>
/// <param name="Outcome">What the command has achieved.</param>
/// <param name="Description">Says what has happened, in sentences for an operator.</param>
public sealed record JobCommandResult(JobCommandOutcome Outcome, string Description)
{
    /// <summary>The job's status after the command; null if the job was not found.</summary>
    public JobGroupStatus? Status { get; init; }

    /// <summary>
    /// The names of the nodes that run a member of the job's consumer group but have not confirmed the command, because
    /// they are unreachable or slow. Those nodes may still run a job that has been cancelled.
    /// </summary>
    public IReadOnlyList<string> UnconfirmedMembers { get; init; } = [];
}

/// <summary>What a command has done to a job.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobCommandOutcome>))]
public enum JobCommandOutcome
{
    /// <summary>
    /// The job was not found, so the command has not been stored. If the job's message arrives later, the job runs as
    /// usual.
    /// </summary>
    [JsonStringEnumMemberName("not-found")]
    NotFound,

    /// <summary>The command does not apply to the job's state, for example because the job has finished.</summary>
    [JsonStringEnumMemberName("unchanged")]
    Unchanged,

    /// <summary>
    /// The command is stored, but has not been seen to take effect yet. It takes effect when the group member that is
    /// responsible for the job reads it. The cancellation of a running job must also wait for the handler to end.
    /// </summary>
    [JsonStringEnumMemberName("requested")]
    Requested,

    /// <summary>The command has taken effect: the job is cancelled, or no longer waits for its retry delay.</summary>
    [JsonStringEnumMemberName("applied")]
    Applied,
}
