using System.Text.Json.Serialization;
using FloodActors.Groups.Records;

namespace FloodActors.Jobs;

/// <summary>A snapshot of a recurring job.</summary>
/// <param name="Name">The name of the job.</param>
/// <param name="Registered">The schedule in the job's code.</param>
public sealed record RecurringJobInfo(string Name, RecurringJobSchedule Registered)
{
    /// <summary>
    /// The schedule that has been set at run time with <see cref="IFloodRecurringJobs.OverrideAsync"/>, and that
    /// applies instead of <see cref="Registered"/>; null if there is none.
    /// </summary>
    public RecurringJobSchedule? Override { get; init; }

    /// <summary>
    /// Whether <see cref="Override"/> has been set, changed or removed, but the job still uses its previous schedule,
    /// for example because no instance is running.
    /// </summary>
    public bool IsChangePending { get; init; }

    /// <summary>
    /// When the next run is due, in UTC; null if the schedule is <c>@manual</c> or no running instance has the job. The
    /// time is in the past if the run is already due, but must wait because the previous run has not finished or the
    /// job is paused.
    /// </summary>
    public DateTimeOffset? NextRun { get; init; }

    /// <summary>The latest attempt; null before the first.</summary>
    public RecurringJobRun? LastRun { get; init; }

    /// <summary>The number of running instances that have registered the job.</summary>
    public int Instances { get; init; }

    /// <summary>When an operator paused the job, and until when; null if the job is not paused.</summary>
    public GroupPause? Pause { get; init; }

    /// <summary>
    /// A sentence that describes a problem which needs an operator's attention; null if there is none. The sentence can
    /// quote the handler's exception.
    /// </summary>
    public string? Problem { get; init; }

    internal static RecurringJobInfo Of(RecurringJobStatus job) => new(job.Group.Name, ScheduleOf(job.Registered))
    {
        Override = job.Override?.Schedule is { } schedule ? ScheduleOf(schedule) : null,
        IsChangePending = job.IsChangePending,
        NextRun = job.HasInstances ? job.NextRun : null,
        LastRun = job.LastRun is { } run
            ? new(run.Id.GetValueOrDefault(), run.DueAt, ResultOf(job.Result))
            {
                StartedAt = run.StartedAt, Node = run.Node, Error = run.Error,
            }
            : null,
        Instances = job.Group.Members.Count, Pause = job.Group.Pause, Problem = job.Problem,
    };

    private static RecurringJobSchedule ScheduleOf(JobDefinitionDto stored) => new(stored.Cron, stored.TimeZone);

    private static RecurringRunResult ResultOf(string? name) =>
        Enum.TryParse<RecurringRunResult>(name, ignoreCase: true, out var result) ? result : RecurringRunResult.Unknown;
}

/// <summary>The schedule of a recurring job.</summary>
/// <param name="Cron">The cron expression, or <see cref="Manual"/>.</param>
/// <param name="TimeZone">The expression's time zone.</param>
public sealed record RecurringJobSchedule(string Cron, string TimeZone)
{
    /// <summary>The expression of a job that runs only when it is triggered.</summary>
    public const string Manual = JobDefinitionDto.Manual;
}

/// <summary>The latest attempt to run a recurring job.</summary>
/// <param name="Id">The run's id. <see cref="IFloodJobs.GetStatusAsync"/> returns its state and history.</param>
/// <param name="DueAt">The time of the occurrence, in UTC.</param>
/// <param name="Result">The result of the attempt.</param>
public sealed record RecurringJobRun(MessageId Id, DateTimeOffset DueAt, RecurringRunResult Result)
{
    /// <summary>When the attempt began.</summary>
    public DateTimeOffset StartedAt { get; init; }

    /// <summary>The name of the node that made the attempt.</summary>
    public string Node { get; init; } = "";

    /// <summary>
    /// The error of the job's latest failed attempt, which may be earlier than this attempt. It is reset to null when a
    /// run succeeds or is cancelled.
    /// </summary>
    public string? Error { get; init; }
}

/// <summary>
/// The result of a recurring job's latest attempt. The result is stored separately from the message log, so unlike a
/// <see cref="JobState"/> it is still available after the log has dropped the run's message.
/// </summary>
[JsonConverter(typeof(JsonStringEnumConverter<RecurringRunResult>))]
public enum RecurringRunResult
{
    /// <summary>A newer release of FloodActors has recorded a result that this release does not know.</summary>
    [JsonStringEnumMemberName("unknown")]
    Unknown,

    /// <summary>The attempt has not ended.</summary>
    [JsonStringEnumMemberName("running")]
    Running,

    /// <summary>The handler has returned.</summary>
    [JsonStringEnumMemberName("succeeded")]
    Succeeded,

    /// <summary>The attempt has failed, and another one will follow.</summary>
    [JsonStringEnumMemberName("retrying")]
    Retrying,

    /// <summary>
    /// The handler has asked to be called again later. That does not count towards the limit on attempts.
    /// </summary>
    [JsonStringEnumMemberName("postponed")]
    Postponed,

    /// <summary>
    /// The attempt has failed and no retry follows, because it was the last attempt or the job has no running instance.
    /// </summary>
    [JsonStringEnumMemberName("failed")]
    Failed,

    /// <summary>Somebody has cancelled the run.</summary>
    [JsonStringEnumMemberName("cancelled")]
    Cancelled,

    /// <summary>The instance that made the attempt has stopped or died. The run will be attempted again.</summary>
    [JsonStringEnumMemberName("interrupted")]
    Interrupted,
}
