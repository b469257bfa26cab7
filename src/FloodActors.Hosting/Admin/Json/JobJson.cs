using System.Text.Json.Serialization;
using FloodActors.Jobs;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace FloodActors.Hosting.Admin;

[JsonIgnore(Condition = Never)]
internal sealed record JobsJson(
    IReadOnlyList<JobJson> Jobs, long Total, string? Next, IReadOnlyList<string> Incomplete) : IListJson;

internal sealed record JobJson(
    string Group, string Topic, string Id, JobState State, string Node, int Attempts, bool Postponed,
    [property: JsonIgnore(Condition = Never)] string? Error, string? StartedAt, string? NextAttemptAt,
    [property: JsonIgnore(Condition = Never)] ContentJson? Message);

[JsonIgnore(Condition = Never)]
internal sealed record RetryingJobsJson(
    IReadOnlyList<RetryingJson> Retrying, long Total, string? Next, IReadOnlyList<string> Incomplete) : IListJson;

internal sealed record RetryingJson(
    string Group, string Topic, string Id, string Node, int Attempts, bool Postponed,
    [property: JsonIgnore(Condition = Never)] string? Error, string? NextTry,
    [property: JsonIgnore(Condition = Never)] ContentJson? Message);

/// <summary>A message's id and position in the log, followed by the fields of its <see cref="JobStatus"/>.</summary>
internal sealed record JobStatusJson(
    string Id, long? Position, JobState State, bool HasEnded, string? Topic, DateTimeOffset? PublishedAt,
    DateTimeOffset? DueAt, IReadOnlyList<JobGroupStatus> Groups, string? Note);

[JsonIgnore(Condition = Never)]
internal sealed record RecurringJobsJson(IReadOnlyList<RecurringJobJson> Jobs, int Total, string? Next) : IListJson;

internal sealed record RecurringJobJson(
    string Name, string Topic, string Cron, string TimeZone, int Instances,
    [property: JsonIgnore(Condition = Never)] string? NextRun, JobRunJson? LastRun, PauseJson? Pause,
    [property: JsonIgnore(Condition = Never)] string? Problem, JobScheduleJson Registered, JobOverrideJson? Override,
    [property: JsonIgnore(Condition = WhenWritingDefault)] bool ChangePending);

[JsonIgnore(Condition = Never)]
internal sealed record JobRunJson(
    string DueAt, string StartedAt, string Node, string Result, string? Error, string? Id);

internal sealed record JobScheduleJson(string Cron, string TimeZone);

/// <remarks><c>UnsupportedMembers</c> is always empty. The previous release's clients fail without it.</remarks>
internal sealed record JobOverrideJson(
    string Cron, string TimeZone, string Since, IReadOnlyList<string> UnsupportedMembers);

[JsonIgnore(Condition = Never)]
internal sealed record RecurringRunsJson(IReadOnlyList<RecurringRunJson> Runs, string? Next, string Source) : IListJson;

/// <remarks>
/// One run of a recurring job, which is a message on the job's topic. <c>DueAt</c> is null if that message cannot be
/// decoded as a <see cref="JobOccurrence"/>.
/// </remarks>
[JsonIgnore(Condition = Never)]
internal sealed record RecurringRunJson(string Id, string? DueAt, JobGroupStatus Status);
