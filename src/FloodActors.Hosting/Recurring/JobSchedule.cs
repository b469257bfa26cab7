using FloodActors.Together.Groups;
using FloodActors.Together.Recurring;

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

    /// <summary>The expression that applies: the override's if there is one, and otherwise the code's.</summary>
    public ZonedCronExpression Expression { get; }

    /// <summary>The expression and zone in the code.</summary>
    public JobDefinitionDto Registered => _registered.Definition;

    public bool IsOverridden => _override?.Schedule is not null;

    /// <exception cref="ArgumentException">The expression or the time zone is invalid.</exception>
    public static JobSchedule Parse(string job, string? cron, RecurringJobOptions options) =>
        new(job, ZonedCronExpression.Parse(job, cron, options.TimeZone, nameof(options)), options.MaxDelay, null);

    /// <summary>Returns this schedule with the job's stored override applied.</summary>
    /// <exception cref="ArgumentException">
    /// This instance cannot use the override, for example because its machine lacks the override's time zone.
    /// </exception>
    public JobSchedule With(JobOverrideDto? change) =>
        change == _override ? this : new(_job, _registered, _maxDelay, change);

    /// <summary>
    /// Like <see cref="With"/>, but returns null instead of throwing. The caller need not report an unusable override,
    /// because <see cref="OccurrencePublisher"/> calls <see cref="With"/> and fails with that error.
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
    /// Returns the due time of the occurrence that follows the run due at <paramref name="dueAt"/>. If that run fails,
    /// it is retried only until the returned time.
    /// </summary>
    public DateTimeOffset SuccessorOf(DateTimeOffset dueAt) => NextAfter(Max(dueAt, _override?.Since ?? dueAt));

    /// <summary>Returns the step that updates the stored schedule to this one; null if it is up to date.</summary>
    public ScheduleStep? Adopt(JobScheduleDto? stored, DateTimeOffset startedAt, DateTimeOffset now)
    {
        if (stored is null) return new(StartAfter(Min(startedAt, now)));
        if (stored.Last - now > MaxClockDifference)
            return new(
                StartAfter(now),
                Warning: $"has reached {stored.Last:u}, which is in the future. It continues from now, and "
                    + "may repeat a run. Check the clocks of its instances");
        // A new schedule starts after the latest occurrence that the previous schedule has published, so that no period
        // runs twice.
        if (FindChange(stored, startedAt, now) is { } changedAt)
        {
            var start = Max(stored.Last, Min(changedAt, now));
            return new(StartAfter(start), Warning: DescribeOmission(stored, start, now));
        }
        // While an override turns the job off, keep moving stored.Last past the occurrences of the schedule in the
        // code. An instance of an earlier release ignores overrides. If it took over the job, it would otherwise regard
        // those occurrences as missed, and run the latest one.
        if (stored.Definition.IsManual && _registered.NextAfter(stored.Last) <= now) return new(StartAfter(now));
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
    /// The time that is compared with the due time to decide whether to warn of a late run; null for no such warning.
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
    /// Returns the time after which this schedule's occurrences begin, or null if it continues the stored schedule. An
    /// override begins when it was set. A schedule that was changed in the code begins at <paramref name="startedAt"/>,
    /// when this instance started.
    /// </summary>
    private DateTimeOffset? FindChange(JobScheduleDto stored, DateTimeOffset startedAt, DateTimeOffset now)
    {
        // When an override has been set or removed, the schedule begins anew even if the expression equals the stored
        // one. The job may have been turned off and on again while no instance ran, and the occurrences in between must
        // not run.
        if (FindUnappliedOverride(stored) is { } since && since > stored.Last)
            return IsOverridden || stored.InCode == Registered ? since : Max(since, startedAt);
        if (stored.Definition == Expression.Definition) return null;
        // A changed schedule normally begins at this instance's start. If the stored schedule is "@manual", the new one
        // begins at most a minute ago instead. This instance may have been up for days while another instance, with
        // "@manual", was in charge of the schedule, and the occurrences of those days must not run.
        return stored.Definition.IsManual ? Max(startedAt, now - RecurringJobStatus.Grace) : startedAt;
    }

    /// <summary>
    /// Returns when the override, which replaces the schedule in the code at run time, was last set or removed. Returns
    /// null if the stored schedule already reflects that change.
    /// </summary>
    private DateTimeOffset? FindUnappliedOverride(JobScheduleDto stored) =>
        _override?.Since == stored.OverriddenAt ? null : _override?.Since;

    /// <summary>Says which occurrences get no run if this schedule replaces the stored one; otherwise null.</summary>
    private string? DescribeOmission(JobScheduleDto stored, DateTimeOffset start, DateTimeOffset now) =>
        stored.Next <= now ? $"has a new schedule, and omits what the previous one has had due since {stored.Next:u}"
        : stored.Definition.IsManual && FindUnappliedOverride(stored) is { } since && NextAfter(since) <= start
            ? $"was turned on at {since:u}, but has learnt of that late, and omits its occurrences up to {start:u}"
        : null;

    /// <summary>
    /// Finds the latest due occurrence by bisection. Only <see cref="NextAfter"/> computes times, so a late instance
    /// gives an occurrence the same time, and thus the same message id, as a punctual instance.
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
