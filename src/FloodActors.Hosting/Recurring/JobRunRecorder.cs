using FloodActors.Together.Groups;
using FloodActors.Together.Presence;
using FloodActors.Together.Recurring;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Stores the latest attempt of a recurring job, which the job's status shows. Each update reads the stored record
/// after the previous update has been written, so this instance's updates apply in the order in which they were
/// requested.
/// </summary>
internal sealed partial class JobRunRecorder(Flood flood, string job, ILogger logger)
{
    private const int MaxErrorLength = 500;

    private readonly RecurringJobStore _store = new(flood, job);
    private readonly Lock _gate = new();

    /// <summary>Completes when every update that has been requested so far is written.</summary>
    public Task Updated { get; private set; } = Task.CompletedTask;

    /// <summary>Records the start of an attempt, and returns the record.</summary>
    public async Task<JobRunDto> StartAsync(MessageId id, DateTimeOffset dueAt)
    {
        var run = Create(id, dueAt, previous: null);
        await UpdateAsync(previous => run = Create(id, dueAt, previous)).ConfigureAwait(false);
        return run;
    }

    /// <summary>
    /// Records the result of an attempt. If the job's consumer group has stopped waiting for the handler, or has
    /// already finished the message, the result is recorded only under the conditions below.
    /// </summary>
    public Task EndAsync(MessageHandlerInvocation call, JobRunDto run, string result, string? error = null)
    {
        var (isAbandoned, isClosed) = (call.IsAbandoned, call.Item.IsClosed);
        return UpdateAsync(latest =>
        {
            var (isOwn, ended) = (latest?.Id == run.Id, End(run, result, error));
            if (latest is null || !(isAbandoned || isClosed)) return ended;
            // The result is late. The group still accepts a late success, so record one, unless the record already
            // belongs to a later run. Any other late result only replaces this run's "running", and only if the group
            // was still waiting for the handler.
            if (result == JobRunDto.Success) return isOwn ? ended : null;
            return !isAbandoned && isOwn && latest.Result == JobRunDto.Running ? ended : null;
        });
    }

    /// <summary>
    /// Records that an occurrence was cancelled. Like a success, that keeps the job from counting as overdue.
    /// </summary>
    public void OnCancelled(MessageId id, DateTimeOffset? dueAt) => UpdateAsync(latest =>
        latest?.Id == id ? End(latest, JobRunDto.Cancellation)
        // The record is about another message. If the cancelled one has a due time, it never started, and gets a new
        // record. A message that is not in memory, such as an earlier run's dead letter, has no due time, and leaves
        // the record unchanged.
        : dueAt is { } time ? End(Create(id, time, latest), JobRunDto.Cancellation) : null);

    /// <summary>
    /// Records a failure that the handler has not reported itself, such as an ignored timeout or an undecodable
    /// message. A failure that is already recorded stays as it is.
    /// </summary>
    public void OnFailed(MessageId id, DateTimeOffset? dueAt, string reason) => UpdateAsync(latest =>
        latest?.Id != id ? End(Create(id, dueAt ?? flood.ScheduleTime, latest), JobRunDto.Failure, reason)
        : latest.Result != JobRunDto.Failure ? End(latest, JobRunDto.Failure, reason) : null);

    private static JobRunDto End(JobRunDto run, string result, string? error = null) =>
        result is JobRunDto.Success or JobRunDto.Cancellation
            ? run with
            {
                Result = result, Error = null, Succeeded = run.Succeeded > run.DueAt ? run.Succeeded : run.DueAt,
            }
            : run with
            {
                Result = result, Error = error is null ? run.Error : GroupMessageCodec.Truncate(error, MaxErrorLength),
            };

    [LoggerMessage(LogLevel.Warning, "The status of the recurring job {Job} will not show a result: {Reason}")]
    private static partial void LogNotRecorded(ILogger logger, string job, string reason);

    private JobRunDto Create(MessageId id, DateTimeOffset dueAt, JobRunDto? previous)
    {
        var now = flood.ScheduleTime;
        return new JobRunDto(dueAt, PresenceService.NameOf(flood), now, JobRunDto.Running)
        {
            Message = [id.High, id.Low],
            Error = previous?.Result == JobRunDto.Running
                ? "An attempt did not end, because its process died or was cut off." : previous?.Error,
            // A success that a wrong clock has dated in the future must not cover the occurrences until then.
            Succeeded = previous?.Succeeded > now ? now : previous?.Succeeded,
        };
    }

    /// <summary>Replaces the stored record with the function's result, unless that is null.</summary>
    private Task UpdateAsync(Func<JobRunDto?, JobRunDto?> change)
    {
        lock (_gate)
        {
            var earlier = Updated;
            return Updated = BackgroundWork.RunAsync(flood, "record a run", () => WriteAfterAsync(earlier, change));
        }
    }

    /// <summary>A record that cannot be written must neither prevent a run nor repeat it.</summary>
    private async Task WriteAfterAsync(Task earlier, Func<JobRunDto?, JobRunDto?> change)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            var (_, latest, _) = await _store.ReadAsync().ConfigureAwait(false);
            if (change(latest) is { } run) await _store.WriteAsync(run).ConfigureAwait(false);
        }
        catch (Exception e) when (e is FloodRejectedException or ObjectDisposedException)
        {
            LogNotRecorded(logger, job, e.Message);
        }
    }
}
