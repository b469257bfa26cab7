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
    /// The nodes whose members have not confirmed the command, because they are unreachable or run an earlier release.
    /// After a cancellation, they may still run the job.
    /// </summary>
    public IReadOnlyList<string> UnconfirmedMembers { get; init; } = [];
}

/// <summary>What a command has done to a job.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<JobCommandOutcome>))]
public enum JobCommandOutcome
{
    /// <summary>The job was not found, and nothing has been stored. If the job arrives later, it runs.</summary>
    [JsonStringEnumMemberName("not-found")]
    NotFound,

    /// <summary>The command does not apply to the job's state, for example because the job has finished.</summary>
    [JsonStringEnumMemberName("unchanged")]
    Unchanged,

    /// <summary>
    /// The command is stored, but has not been seen to take effect. It does so when the job's running handler ends, or
    /// when the group member that is responsible for the job reads the command.
    /// </summary>
    [JsonStringEnumMemberName("requested")]
    Requested,

    /// <summary>The job is cancelled, or its delay has ended.</summary>
    [JsonStringEnumMemberName("applied")]
    Applied,
}
