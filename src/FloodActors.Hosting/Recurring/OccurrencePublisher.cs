using System.Threading.Channels;
using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using FloodActors.ScheduledMessages;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// The singleton task of a recurring job. It publishes a due occurrence once the job's group has finished the previous
/// one and is not paused, so occurrences never pile up.
/// </summary>
internal sealed partial class OccurrencePublisher(string name, string floodName, JobSchedule schedule)
{
    private static readonly TimeSpan FencePollInterval = TimeSpan.FromMilliseconds(250);

    private readonly Channel<bool> _wakeUps = Channel.CreateBounded<bool>(1);

    public string Name => name;

    public FloodName FloodName { get; } = floodName;

    public JobSchedule Schedule => schedule;

    /// <summary>
    /// Stores the start and the result of each attempt that this instance makes at the job, for the job's status. Null
    /// until the host has started the job.
    /// </summary>
    public JobRunRecorder? Runs { get; set; }

    /// <summary>Returns true if the task has work, and then wakes it, because a test's clock jumps.</summary>
    public async Task<bool> WakeIfDueAsync(Flood flood)
    {
        if (Runs is { } runs) await runs.Updated.ConfigureAwait(false);
        if (flood.Services.Fences.OfRecurringJobs is { IsExcluded: true }) return false;
        var (stored, _, change) = await new RecurringJobStore(flood, name).ReadAsync().ConfigureAwait(false);
        var now = flood.ScheduleTime;
        if (stored?.Next > now && schedule.With(change).Adopt(stored, default, now) is null) return false;
        _wakeUps.Writer.TryWrite(true);
        var topic = RecurringJobStore.TopicOf(name);
        return flood.GetLocalGroups().Where(group => (group.Topic ?? group.Name) == topic).All(IsReady);
    }

    /// <summary>
    /// Logs the schedule that applies: the override that was set at run time if there is one, and otherwise the
    /// schedule in the code. It is called once this instance has joined the consumer group that runs the job.
    /// </summary>
    public async Task LogScheduleAsync(Flood flood, ILogger logger)
    {
        var (_, _, change) = await new RecurringJobStore(flood, name).ReadAsync().ConfigureAwait(false);
        if (schedule.TryWith(change) is { } current) LogSchedule(current, flood.ScheduleTime, logger);
    }

    /// <param name="member">This instance's member of the job's group.</param>
    /// <param name="startedAt">When this instance started.</param>
    /// <param name="logger">
    /// Logs changes of the schedule, and warnings about occurrences that run late or are skipped.
    /// </param>
    /// <param name="cancellation">Fires when the task must stop on this instance.</param>
    public async Task RunAsync(
        GroupRunner member, DateTimeOffset startedAt, ILogger logger, CancellationToken cancellation)
    {
        var (flood, store) = (member.Flood, new RecurringJobStore(member.Flood, name));
        var blockedUntil = startedAt;
        var fence = flood.Services.Fences.OfRecurringJobs;
        using var timer = new Timer(_ => _wakeUps.Writer.TryWrite(true));
        try
        {
            for (var isFirst = true; !cancellation.IsCancellationRequested; isFirst = false)
            {
                if (fence is not null && (isFirst || !fence.IsWorking))
                    await TakeOverAsync(fence, store, cancellation).ConfigureAwait(false);
                var (stored, _, change) = await store.ReadAsync().ConfigureAwait(false);
                var current = schedule.With(change);
                var step = current.Adopt(stored, startedAt, flood.ScheduleTime);
                if (step is null && stored!.Next <= flood.ScheduleTime)
                    step = await AdvanceAsync(current, stored).ConfigureAwait(false);
                if (step is null)
                {
                    var wait = stored!.Next - flood.ScheduleTime;
                    timer.Change(
                        wait > TimeSpan.Zero && wait < MessageScheduler.MaxSleep ? wait : MessageScheduler.MaxSleep,
                        Timeout.InfiniteTimeSpan);
                    await _wakeUps.Reader.ReadAsync(cancellation).ConfigureAwait(false);
                    continue;
                }
                if (step.Warning is { } warning) LogOmission(logger, name, warning);
                if (stored is not null && stored.OverriddenAt != step.Schedule.OverriddenAt)
                    LogSchedule(current, flood.ScheduleTime, logger);
                // If this process dies between the two writes, its successor publishes a message with the same id.
                if (step.Occurrence is { } dueAt)
                    await new JobOccurrence(name, dueAt).PublishAsync(flood, cancellation).ConfigureAwait(false);
                await store.WriteAsync(step.Schedule).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (MessageScheduler.IsNodeStopping(e))
        {
            // The next instance continues from the stored schedule.
            await flood.Completion.WaitAsync(cancellation).ConfigureAwait(false);
        }

        async Task<ScheduleStep?> AdvanceAsync(JobSchedule current, JobScheduleDto stored)
        {
            if (!IsReady(await member.GetCurrentStatusAsync(cancellation).ConfigureAwait(false)))
            {
                blockedUntil = flood.ScheduleTime;
                return null;
            }
            // The last run's result precedes its completion, so it is read after the status.
            var (_, lastRun, _) = await store.ReadAsync().ConfigureAwait(false);
            var now = flood.ScheduleTime;
            // The last argument decides whether a late run is warned of. A test can advance its fake clock far past the
            // due time in one step, which must not cause that warning. With such a clock, the run therefore counts as
            // late only if this instance's start, an unfinished run or a pause held it up.
            return current.Advance(stored, lastRun, now, flood.TestClock is null ? now : blockedUntil);
        }
    }

    /// <summary>
    /// Waits until this flood may run recurring jobs. Floods (clusters of linked nodes) that share an outbox's database
    /// take turns, by means of a lease in that database. The lease's holder saves each job's schedule there, with the
    /// latest occurrence that it has dealt with. The method copies that saved schedule into <paramref name="store"/>,
    /// unless the schedule there has got at least as far, so that finished occurrences do not run again. It also
    /// restores the saved schedule's override, unless the store has a later one.
    /// </summary>
    private async Task TakeOverAsync(IOutboxFence fence, RecurringJobStore store, CancellationToken cancellation)
    {
        while (!fence.IsWorking) await Task.Delay(FencePollInterval, cancellation).ConfigureAwait(false);
        var saved = await fence.ReadScheduleAsync(name, cancellation).ConfigureAwait(false);
        var (stored, _, change) = await store.ReadAsync().ConfigureAwait(false);
        if (saved?.OverriddenAt is { } since && !(change?.Since >= since))
            await store.WriteAsync(new JobOverrideDto(since, saved.Registered is null ? null : saved.Definition))
                .ConfigureAwait(false);
        if (saved is not null && !(stored?.Last >= saved.Last)) await store.WriteAsync(saved).ConfigureAwait(false);
    }

    private static bool IsReady(GroupStatus group) => group is { Lag: 0, Pause: null };

    [LoggerMessage(LogLevel.Warning, "The recurring job {Job} {Omission}")]
    private static partial void LogOmission(ILogger logger, string job, string omission);

    [LoggerMessage(LogLevel.Information, "The recurring job {Job} has the schedule {Schedule}. {Runs}")]
    private static partial void LogRuns(ILogger logger, string job, string schedule, string runs);

    [LoggerMessage(LogLevel.Warning, "The cron expression '{Cron}' of the recurring job {Job} {Reading} {Runs}")]
    private static partial void LogAmbiguity(ILogger logger, string cron, string job, string reading, string runs);

    private void LogSchedule(JobSchedule current, DateTimeOffset now, ILogger logger)
    {
        var (definition, runs) = (current.Expression.Definition, current.Expression.DescribeRunsAfter(now));
        var text = current.IsOverridden ? $"{definition}, which overrides {current.Registered}" : $"{definition}";
        LogRuns(logger, name, text, runs);
        if (current.Expression.Ambiguity is { } reading) LogAmbiguity(logger, definition.Cron, name, reading, runs);
    }
}
