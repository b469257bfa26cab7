using FloodActors.Groups.Records;
using FloodActors.Jobs;

namespace FloodActors.Hosting.Recurring;

/// <summary>One step of a job's schedule.</summary>
/// <param name="Schedule">The value to store, after the occurrence has been published.</param>
/// <param name="Occurrence">The occurrence to publish, if any.</param>
/// <param name="Warning">
/// Says which occurrences are late or are skipped; null if there is nothing to report. The text completes a log message
/// that begins "The recurring job NAME".
/// </param>
internal sealed record ScheduleStep(JobScheduleDto Schedule, DateTimeOffset? Occurrence = null, string? Warning = null);

/// <summary>Decides which occurrences of a recurring job are published. It has no clock, and does no IO.</summary>
internal sealed class JobSchedule
{
    /// <summary>A stored occurrence that is further in the future stems from a wrong clock.</summary>
    private static readonly TimeSpan MaxClockDifference = TimeSpan.FromHours(1);

    private readonly string _job;
    private readonly ZonedCronExpression _registered;
    private readonly TimeSpan? _maxDelay;
    private readonly JobOverrideDto? _override;

    private JobSchedule(string job, ZonedCronExpression registered, TimeSpan? maxDelay, JobOverrideDto? change)
    {
        (_job, _registered, _maxDelay, _override) = (job, registered, maxDelay, change);
        Expression = change?.Schedule is { } other
            ? ZonedCronExpression.Parse(job, other.Cron, other.TimeZone) : registered;
    }

    /// <summary>
    /// The cron expression in effect. That is the job's override, which an operator sets at run time, if there is one.
    /// Otherwise it is the expression with which the application's code has registered the job.
    /// </summary>
    public ZonedCronExpression Expression { get; }

    /// <summary>The cron expression and time zone with which the application's code registers the job.</summary>
    public JobDefinitionDto Registered => _registered.Definition;

    public bool IsOverridden => _override?.Schedule is not null;

    /// <exception cref="ArgumentException">The expression or the time zone is invalid.</exception>
    public static JobSchedule Parse(string job, string? cron, RecurringJobOptions options) =>
        new(job, ZonedCronExpression.Parse(job, cron, options.TimeZone, nameof(options)), options.MaxDelay, null);

    /// <summary>
    /// Returns a schedule in which the given override, set by an operator, replaces the registered expression.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// This instance cannot use the override, for example because its machine lacks the override's time zone.
    /// </exception>
    public JobSchedule With(JobOverrideDto? change) =>
        change == _override ? this : new(_job, _registered, _maxDelay, change);

    /// <summary>
    /// Like <see cref="With"/>, but returns null if this instance cannot use the override. The caller need not log
    /// that, because the task that publishes the job's occurrences (<see cref="OccurrencePublisher"/>) calls
    /// <see cref="With"/>, and so reports the error by failing.
    /// </summary>
    public JobSchedule? TryWith(JobOverrideDto? change)
    {
        try
        {
            return With(change);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    public DateTimeOffset NextAfter(DateTimeOffset time) => Expression.NextAfter(time);

    /// <summary>
    /// Returns when the next occurrence is due after the run that was due at <paramref name="dueAt"/>. The next
    /// occurrence supersedes a failed run, so the returned time is the deadline for that run's retries.
    /// </summary>
    public DateTimeOffset SuccessorOf(DateTimeOffset dueAt) => NextAfter(Max(dueAt, _override?.Since ?? dueAt));

    /// <summary>
    /// Compares this instance's schedule with <paramref name="stored"/>, the job's schedule and progress that all
    /// instances share. Returns the step that brings the stored value into line with this schedule, or null if no
    /// change is needed.
    /// </summary>
    public ScheduleStep? Adopt(JobScheduleDto? stored, DateTimeOffset startedAt, DateTimeOffset now)
    {
        if (stored is null) return new(StartAfter(Min(startedAt, now)));
        if (stored.Last - now > MaxClockDifference)
            return new(
                StartAfter(now),
                Warning: $"has reached {stored.Last:u}, which is in the future. It continues from now, and "
                    + "may repeat a run. Check the clocks of its instances");
        // If the schedule has changed, start the new one no earlier than stored.Last, the time up to which the previous
        // schedule has already published its occurrences. Otherwise the job could run twice for the same period.
        if (FindChange(stored, startedAt, now) is { } changedAt)
        {
            var start = Max(stored.Last, Min(changedAt, now));
            return new(StartAfter(start), Warning: DescribeOmission(stored, start, now));
        }
        // The schedule is unchanged. Compute the next occurrence again anyway, because the instance that stored it may
        // have different time zone data.
        var current = StartAfter(stored.Last) with
        {
            OwedSince = stored.OwedSince,
            WaitsForClock = stored.Last - now > RecurringJobStatus.Grace && NextAfter(now) < stored.Last,
        };
        return current == stored ? null : new(current);
    }

    /// <summary>Returns the step for a schedule that is due. Only the latest due occurrence runs.</summary>
    /// <param name="stored">The stored schedule.</param>
    /// <param name="lastRun">The job's latest attempt.</param>
    /// <param name="now">The current time.</param>
    /// <param name="delayedUntil">
    /// The time up to which the run counts as delayed, normally <paramref name="now"/>. If it is more than
    /// <see cref="RecurringJobStatus.Grace"/> after the due time, the step warns that the run is late. Null turns that
    /// warning off.
    /// </param>
    public ScheduleStep Advance(
        JobScheduleDto stored, JobRunDto? lastRun, DateTimeOffset now, DateTimeOffset? delayedUntil = null)
    {
        const string Causes = "it was still running, was paused, or had no working instance";
        var due = FindLatest(stored.Next, now);
        var schedule = StartAfter(due) with { OwedSince = stored.FirstOwed(lastRun) };
        // A predecessor has published the occurrence, and has died before it could say so.
        if (lastRun?.DueAt == due) return new(schedule);
        if (now - due > _maxDelay)
            return new(
                schedule, Warning: $"skips what was due up to {due:u}, because that is longer ago than its MaxDelay");
        return new(
            schedule, due,
            due != stored.Next ? $"runs once for its occurrences from {stored.Next:u} to {due:u}, because {Causes}"
            : delayedUntil - due > RecurringJobStatus.Grace
                ? $"runs now for its occurrence at {due:u}, because {Causes}. Set MaxDelay to skip a run this late"
            : null);
    }

    private static DateTimeOffset Min(DateTimeOffset first, DateTimeOffset second) => first < second ? first : second;

    private static DateTimeOffset Max(DateTimeOffset first, DateTimeOffset second) => first > second ? first : second;

    /// <summary>
    /// Returns the time at which this schedule takes over from the stored one, or null if the schedule has not changed.
    /// Only occurrences after that time run. An override takes over at the time when it was set. An expression that was
    /// changed in the code takes over at <paramref name="startedAt"/>, when this instance started.
    /// </summary>
    private DateTimeOffset? FindChange(JobScheduleDto stored, DateTimeOffset startedAt, DateTimeOffset now)
    {
        // Setting or removing an override counts as a change even if the resulting expression equals the stored one.
        // For example, an operator may have turned the job off and on again while no instance was running. The stored
        // expression is then the same, but the occurrences from the time when the job was off must not run.
        if (FindUnappliedOverride(stored) is { } since && since > stored.Last)
            return IsOverridden || stored.InCode == Registered ? since : Max(since, startedAt);
        if (stored.Definition == Expression.Definition) return null;
        // The expression has changed, so it normally takes over at this instance's start. If the stored expression is
        // "@manual" (no automatic runs), go back at most Grace (one minute) from now. This instance may have been up
        // for days while another instance, whose code says "@manual", controlled the schedule. The job was off during
        // those days, so their occurrences must not run now.
        return stored.Definition.IsManual ? Max(startedAt, now - RecurringJobStatus.Grace) : startedAt;
    }

    /// <summary>
    /// Returns when the override, which replaces the schedule in the code at run time, was last set or removed. Returns
    /// null if the stored schedule already reflects that change.
    /// </summary>
    private DateTimeOffset? FindUnappliedOverride(JobScheduleDto stored) =>
        _override?.Since == stored.OverriddenAt ? null : _override?.Since;

    /// <summary>
    /// Returns a warning that names the due occurrences which are skipped when this schedule replaces the stored one,
    /// or null if none are skipped.
    /// </summary>
    private string? DescribeOmission(JobScheduleDto stored, DateTimeOffset start, DateTimeOffset now) =>
        stored.Next <= now ? $"has a new schedule, and omits what the previous one has had due since {stored.Next:u}"
        : stored.Definition.IsManual && FindUnappliedOverride(stored) is { } since && NextAfter(since) <= start
            ? $"was turned on at {since:u}, but has learnt of that late, and omits its occurrences up to {start:u}"
        : null;

    /// <summary>
    /// Finds the latest occurrence at or before <paramref name="now"/> by binary search, starting from the occurrence
    /// <paramref name="due"/>. The result always comes from <see cref="NextAfter"/>, so every instance computes exactly
    /// the same time for an occurrence, however late it is. That matters because the message id is derived from this
    /// time, and equal ids let the flood drop a duplicate run.
    /// </summary>
    private DateTimeOffset FindLatest(DateTimeOffset due, DateTimeOffset now)
    {
        for (var end = now; NextAfter(due) <= now;)
        {
            var middle = due + ((end - due) / 2);
            if (NextAfter(middle) <= now) due = NextAfter(middle);
            else end = middle;
        }
        return due;
    }

    private JobScheduleDto StartAfter(DateTimeOffset time) =>
        new(Expression.Definition.Cron, Expression.Definition.TimeZone, time, NextAfter(time))
        {
            Registered = IsOverridden ? Registered : null, OverriddenAt = _override?.Since,
        };
}
