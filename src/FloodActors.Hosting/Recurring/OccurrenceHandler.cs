using FloodActors.Groups;
using FloodActors.Groups.Records;
using FloodActors.Jobs;
using FloodActors.Storage;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Calls the handler of a recurring job, and records each attempt so that the job's status can show it. All of the
/// job's messages have the same ordering key, and a consumer group handles the messages of one key one at a time, so
/// runs never overlap.
/// </summary>
internal sealed class OccurrenceHandler(
    Flood flood, string job, JobSchedule schedule, RecurringJobOptions options, JobRunRecorder runs, Type handlerClass,
    Func<MessageContext<JobOccurrence>, Task> handler)
    : DecodingGroupHandler<JobOccurrence>(JobOccurrence.TopicOf(flood, job), _ => "", startFrom: default)
{
    private readonly RecurringJobStore _store = new(flood, job);
    private volatile Attempt? _latest;

    public override string Name => handlerClass.Name;

    public override IEnumerable<Type> Classes => [handlerClass];

    public override string JobSchedule => schedule.Registered.ToString();

    public Task<GroupConsumer> JoinAsync(CancellationToken cancellation) => FloodGroupExtensions.JoinAsync(
        JobOccurrence.TopicOf(flood, job), job, this,
        new ConsumerOptions<JobOccurrence>
        {
            MaxAttempts = options.MaxAttempts, Backoff = options.Backoff, HandlerTimeout = options.HandlerTimeout,
            Quorum = options.Quorum,
        },
        cancellation);

    public override DeliveryPolicy Extend(DeliveryPolicy policy) => policy with
    {
        KeptDeadLetters = options.MaxDeadLetters,
        TimeUntilSuperseded = call =>
            _latest is { } latest && latest.Call == call ? latest.NextOccurrence - flood.ScheduleTime : null,
    };

    public override async Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation)
    {
        var context = ContextOf(message!, call, cancellation);
        var (_, _, change) = await _store.ReadAsync().ConfigureAwait(false);
        _latest = new Attempt(call, schedule.TryWith(change)?.SuccessorOf(context.Value.DueAt));
        var run = await runs.StartAsync(message!.Id, context.Value.DueAt).ConfigureAwait(false);
        try
        {
            await handler(context).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            var (result, error) = Describe(call, e);
            await runs.EndAsync(call, run, result, error).ConfigureAwait(false);
            throw;
        }
        await runs.EndAsync(call, run, JobRunDto.Success).ConfigureAwait(false);
    }

    public override void OnJobCancelled(MessageId id, FloodMessage? message) => runs.OnCancelled(id, DueAtOf(message));

    public override void OnJobFailed(MessageId id, FloodMessage? message, string reason) =>
        runs.OnFailed(id, DueAtOf(message), reason);

    private static DateTimeOffset? DueAtOf(FloodMessage? message) =>
        message is null ? null : JobOccurrence.TryRead(message)?.DueAt;

    private static (string Result, string? Error) Describe(MessageHandlerInvocation call, Exception error) =>
        error is RetryAfterException { CountsAsAttempt: false } ? (JobRunDto.Postponement, null)
        : call.TimedOutAt is not null ? (JobRunDto.Failure, "The handler did not finish within its HandlerTimeout.")
        // The handler's cancellation token has fired, normally because this instance is shutting down or the consumer
        // group has moved the job to another instance. The attempt will be repeated, so record it as interrupted, and
        // not as failed. If the token fired because a user cancelled the run, OnJobCancelled later overwrites this
        // result with "cancelled".
        : call.IsCancelled ? (JobRunDto.Interruption, null)
        : (JobRunDto.Failure, DeadLetterReason.Describe(error));

    private sealed record Attempt(MessageHandlerInvocation Call, DateTimeOffset? NextOccurrence);
}
