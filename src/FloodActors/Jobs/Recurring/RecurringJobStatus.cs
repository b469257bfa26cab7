using FloodActors.Groups;
using FloodActors.Groups.Records;

namespace FloodActors.Jobs;

/// <summary>What an operator sees of a recurring job. It needs only values that every node has.</summary>
/// <param name="Group">The status of the job's consumer group.</param>
/// <param name="Schedule">The job's schedule.</param>
/// <param name="LastRun">The latest attempt; null before the first.</param>
/// <param name="Now">The time of the snapshot.</param>
internal sealed record RecurringJobStatus(
    GroupStatus Group, JobScheduleDto Schedule, JobRunDto? LastRun, DateTimeOffset Now)
{
    /// <summary>A failover or a restart can delay a run by up to this time, which is no problem.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The latest setting or removal of the job's override. An override is a schedule that an operator sets in place of
    /// the one in the application's code. Null if the job has never had an override.
    /// </summary>
    public JobOverrideDto? Override { get; init; }

    /// <summary>
    /// Tells whether this flood or another one holds the lease in the outbox's database. If several floods share that
    /// database, only the lease's holder runs recurring jobs. Null if the application has no outbox with such a lease.
    /// </summary>
    public IOutboxFence? Fence { get; init; }

    /// <summary>
    /// The schedule in the application's code, even if an override replaces it. The application's instances can run
    /// different code. One of them at a time publishes a message for each due time (occurrence) of the job, and this
    /// property has the schedule of the instance that does so now or did so last.
    /// </summary>
    public JobDefinitionDto Registered => Schedule.InCode;

    /// <summary>
    /// Whether an operator has set or removed an override, but the instance that publishes the job's occurrences still
    /// follows the previous schedule.
    /// </summary>
    public bool IsChangePending => Override?.Schedule is { } wanted
        ? Schedule.Definition != wanted : Schedule.Registered is not null;

    /// <summary>The job's next due time; null if the job has no schedule and runs only when it is triggered.</summary>
    public DateTimeOffset? NextRun => Schedule.Definition.IsManual ? null : Schedule.Next;

    /// <summary>Whether an attempt has failed, and no run has succeeded or been cancelled since.</summary>
    public bool IsFailing => LastRun?.Error is not null;

    /// <summary>Whether an instance has the job. A removed job looks like one whose instances are down.</summary>
    public bool HasInstances => Group.Members.Count > 0;

    /// <summary>
    /// How long the job has been overdue, measured from the earliest due time after which no run has succeeded or been
    /// cancelled. It does not matter whether the run for that due time failed, was skipped or never started. The value
    /// is zero if no instance of the application has the job, if the job is paused, or if another flood may be running
    /// the job (see <see cref="Fence"/>). It is also zero during a run, unless the previous attempt has failed.
    /// </summary>
    public TimeSpan Overdue =>
        !HasInstances || Group.Pause is not null || Fence is { IsExcluded: true }
            || (LastRun is { Result: JobRunDto.Running, Error: null } && IsBusy)
            ? TimeSpan.Zero : TimeSpan.FromTicks(Math.Max(0, (Now - Schedule.FirstOwed(LastRun)).Ticks));

    /// <summary>The recorded result, refined by what the group has done with the message since.</summary>
    public string? Result => LastRun?.Result switch
    {
        JobRunDto.Failure when IsBusy && HasInstances => "retrying",
        JobRunDto.Running when !HasInstances || (!IsBusy && Overdue > Grace) => JobRunDto.Interruption,
        var result => result,
    };

    /// <summary>What needs an operator, as a sentence; otherwise null.</summary>
    public string? Problem =>
        HasInstances && UnescapedProblem is { } problem ? UntrustedTextSanitizer.EscapeMessage(problem) : null;

    private bool IsBusy => Group.Lag > 0;

    private string? UnescapedProblem => IsFailing ? $"The job has failed: {LastRun!.Error}"
        : Overdue > Grace ? $"No run has succeeded for the occurrence at {Schedule.FirstOwed(LastRun):u}, or since."
        : ScheduleProblems.FindWrongClock(Schedule)
            ?? ScheduleProblems.FindDisagreement(Group.Members.Select(one => (one.Application, one.JobSchedule)));

    /// <exception cref="KeyNotFoundException">The job is unknown.</exception>
    public static async Task<RecurringJobStatus> FindAsync(Flood flood, string name, CancellationToken cancellation) =>
        (await ListAsync(flood, cancellation, name).ConfigureAwait(false)).FirstOrDefault()
            ?? throw new KeyNotFoundException(UntrustedTextSanitizer.EscapeMessage(
                $"This node knows no recurring job '{name}'. 'flood recurring' lists the jobs."
                + flood.Services.Fences.StandbyHint));

    /// <summary>Returns the flood's recurring jobs, or only the one with the given name.</summary>
    public static async Task<List<RecurringJobStatus>> ListAsync(
        Flood flood, CancellationToken cancellation, string? only = null)
    {
        var jobs = new List<RecurringJobStatus>();
        IReadOnlyList<GroupStatus>? groups = null;
        foreach (var name in await RecurringJobStore.ListAsync(flood).WaitAsync(cancellation).ConfigureAwait(false))
        {
            if (name != (only ?? name)) continue;
            groups ??= await flood.GetGroupsAsync(cancellation).ConfigureAwait(false);
            var topic = RecurringJobStore.TopicOf(name);
            var group = groups.FirstOrDefault(one => one.Name == name && one.Topic == topic)
                ?? new GroupStatus(name, topic) { State = GroupState.NoMembers };
            var values = await new RecurringJobStore(flood, name).ReadAsync().WaitAsync(cancellation)
                .ConfigureAwait(false);
            if (values is ({ } schedule, var run, var change))
                jobs.Add(new(group, schedule, run, flood.ScheduleTime)
                {
                    Override = change, Fence = flood.Services.Fences.OfRecurringJobs,
                });
        }
        return jobs;
    }

    /// <summary>Returns the status of a local member's recurring job, without a wait; null for other groups.</summary>
    public static RecurringJobStatus? Of(GroupRunner member) => member.RecurringJob is not ({ } schedule, var lastRun)
        ? null
        : new(member.Status, schedule, lastRun, member.Flood.ScheduleTime)
        {
            Fence = member.Flood.Services.Fences.OfRecurringJobs,
        };
}
