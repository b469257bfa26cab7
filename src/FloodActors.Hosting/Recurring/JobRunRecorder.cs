using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using FloodActors.Presence;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Maintains one stored record per recurring job, which describes the job's latest attempt and appears in the job's
/// status. An update reads the record, changes it and writes it back. This object runs its updates one at a time, in
/// the order of the calls, so that none of them overwrites a later one.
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
    /// Records the result of an attempt, unless a late result would overwrite newer information. A result is late if
    /// the job's consumer group has abandoned the call (stopped waiting for a handler that ignored its cancellation
    /// token), or has already finished or dead-lettered the run's message.
    /// </summary>
    public Task EndAsync(MessageHandlerInvocation call, JobRunDto run, string result, string? error = null)
    {
        var (isAbandoned, isClosed) = (call.IsAbandoned, call.Item.IsClosed);
        return UpdateAsync(latest =>
        {
            var (isOwn, ended) = (latest?.Id == run.Id, End(run, result, error));
            if (latest is null || !(isAbandoned || isClosed)) return ended;
            // The result is late. The consumer group counts even a late success, so record a success, unless the stored
            // record now describes another run. Record any other result only if the stored record still shows this run
            // as running and the call was not abandoned. OnFailed or OnCancelled records the end of an abandoned call.
            if (result == JobRunDto.Success) return isOwn ? ended : null;
            return !isAbandoned && isOwn && latest.Result == JobRunDto.Running ? ended : null;
        });
    }

    /// <summary>
    /// Records that a run was cancelled. The job's status treats a cancelled run like a successful one, so it does not
    /// report the job as overdue for that run.
    /// </summary>
    public void OnCancelled(MessageId id, DateTimeOffset? dueAt) => UpdateAsync(latest =>
        latest?.Id == id ? End(latest, JobRunDto.Cancellation)
        // The stored record describes another run. The caller passes dueAt only if the cancelled run's message is in
        // memory. That run was then waiting to start, so it becomes the latest run. Without dueAt, as when the dead
        // letter of an earlier run is cancelled, keep the stored record.
        : dueAt is { } time ? End(Create(id, time, latest), JobRunDto.Cancellation) : null);

    /// <summary>
    /// Records a failure that the consumer group has detected, and that may never reach <see cref="EndAsync"/>: for
    /// example, the handler keeps running after its timeout, or the message cannot be decoded. If the stored record
    /// already shows this run as failed, it is left unchanged.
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

    /// <summary>
    /// Queues an update that passes the stored record to <paramref name="change"/> and stores the result. If the result
    /// is null, the record is left unchanged.
    /// </summary>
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
