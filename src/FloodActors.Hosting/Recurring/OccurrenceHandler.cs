using Akka.Event;
using FloodActors.Hosting.Jobs;
using FloodActors.Storage;
using FloodActors.Together.Groups;
using FloodActors.Together.Presence;
using FloodActors.Together.Recurring;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Calls the handler of a recurring job, records each attempt for the operator, and ends the retries before the next
/// occurrence. All occurrences have one ordering key, so they never overlap.
/// </summary>
internal sealed class OccurrenceHandler(
    Flood flood, string job, JobSchedule schedule, Type handlerClass, Func<MessageContext<JobOccurrence>, Task> handler)
    : DecodingGroupHandler<JobOccurrence>(JobOccurrence.TopicOf(flood, job), _ => "", startFrom: default)
{
    private const int MaxErrorLength = 500;

    private static readonly RetryBackoff Backoff = JobDefaults.Backoff;

    private readonly RecurringJobStore _store = new(flood, job);
    private volatile Task _recordingCancellation = Task.CompletedTask;

    public override string Name => handlerClass.Name;

    public override IEnumerable<Type> Classes => [handlerClass];

    public Task<GroupConsumer> JoinAsync(RecurringJobOptions options, CancellationToken cancellation) =>
        FloodTogether.JoinAsync(
            JobOccurrence.TopicOf(flood, job), job, this,
            new ConsumerOptions<JobOccurrence>
            {
                MaxAttempts = JobDefaults.MaxAttempts, Backoff = Backoff, HandlerTimeout = options.HandlerTimeout,
                Quorum = options.Quorum,
            },
            cancellation);

    public override async Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation)
    {
        var context = ContextOf(message!, call, cancellation);
        var (dueAt, startedAt) = (context.Value.DueAt, flood.ScheduleTime);
        await _recordingCancellation.ConfigureAwait(false);
        var (_, previous) = await _store.ReadAsync().ConfigureAwait(false);
        var run = new JobRunDto(dueAt, PresenceService.NameOf(flood), startedAt, JobRunDto.Running)
        {
            Message = [message!.Id.High, message.Id.Low],
            Error = previous?.Result == JobRunDto.Running
                ? "An attempt did not end, because its process died or was cut off." : previous?.Error,
            // A success that a wrong clock has dated in the future must not cover the occurrences until then.
            Succeeded = previous?.Succeeded > startedAt ? startedAt : previous?.Succeeded,
        };
        await RecordAsync(run).ConfigureAwait(false);
        try
        {
            await handler(context).ConfigureAwait(false);
        }
        catch (RetryAfterException e) when (!e.CountsAsAttempt)
        {
            await RecordAsync(run with { Result = JobRunDto.Postponement }).ConfigureAwait(false);
            throw;
        }
        catch (Exception) when (call is { IsCancelled: true, TimedOutAt: null })
        {
            // A handover or a shutdown is no failure, and another member repeats the attempt. If somebody has cancelled
            // the run, OnJobCancelled replaces this result.
            await RecordAsync(run with { Result = JobRunDto.Interruption }).ConfigureAwait(false);
            throw;
        }
        catch (Exception e)
        {
            var error = call.TimedOutAt is null
                ? GroupMessageCodec.Truncate(DeadLetterReason.Describe(e), MaxErrorLength)
                : "The handler did not finish within its HandlerTimeout.";
            await RecordAsync(run with { Result = JobRunDto.Failure, Error = error }).ConfigureAwait(false);
            var delay = e is RetryAfterException retry ? retry.Delay : Backoff.DelayAfter(call.Attempt);
            if (e is DeadLetterException || delay < schedule.NextAfter(dueAt) - flood.ScheduleTime) throw;
            throw new DeadLetterException(e.Message, e);
        }
        await RecordAsync(run with
        {
            Result = JobRunDto.Success, Error = null, Succeeded = run.Succeeded > dueAt ? run.Succeeded : dueAt,
        }).ConfigureAwait(false);
    }

    public override void OnJobCancelled(MessageId id, FloodMessage? message)
    {
        var earlier = _recordingCancellation;
        _recordingCancellation = BackgroundWork.RunAsync(flood, "record a cancelled run", async () =>
        {
            await earlier.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            await RecordCancellationAsync(id, message).ConfigureAwait(false);
        });
    }

    /// <summary>A cancelled occurrence is no longer owed, so that it causes no alert.</summary>
    private async Task RecordCancellationAsync(MessageId id, FloodMessage? message)
    {
        var (_, run) = await _store.ReadAsync().ConfigureAwait(false);
        if (run?.Message is not [var high, var low] || new MessageId(high, low) != id)
        {
            // The occurrence has never started. If it is not in memory, it is the dead letter of an earlier run.
            if (message is null || JobOccurrence.TryRead(message) is not { } occurrence) return;
            run = new JobRunDto(occurrence.DueAt, PresenceService.NameOf(flood), flood.ScheduleTime, "")
            {
                Message = [id.High, id.Low], Succeeded = run?.Succeeded,
            };
        }
        await RecordAsync(run with
        {
            Result = JobRunDto.Cancellation, Error = null,
            Succeeded = run.Succeeded > run.DueAt ? run.Succeeded : run.DueAt,
        }).ConfigureAwait(false);
    }

    /// <summary>A record that cannot be written must neither prevent a run nor repeat it.</summary>
    private async Task RecordAsync(JobRunDto run)
    {
        try
        {
            await _store.WriteAsync(run).ConfigureAwait(false);
        }
        catch (Exception e) when (e is FloodRejectedException or ObjectDisposedException)
        {
            Log.Warning("The job's status will not show the result '{Result}': {Reason}", run.Result, e.Message);
        }
    }
}
