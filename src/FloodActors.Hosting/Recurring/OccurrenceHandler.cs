using FloodActors.Storage;
using FloodActors.Together.Groups;
using FloodActors.Together.Recurring;

namespace FloodActors.Hosting.Recurring;

/// <summary>
/// Calls the handler of a recurring job, and records each attempt for the operator. All occurrences have one ordering
/// key, so they never overlap.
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

    public Task<GroupConsumer> JoinAsync(CancellationToken cancellation) => FloodTogether.JoinAsync(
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
        // The handler's token has fired, normally because of a rebalance or a shutdown. Another instance then repeats
        // the attempt, so record it as interrupted, and not as failed. If somebody has cancelled the run instead,
        // OnJobCancelled replaces this result.
        : call.IsCancelled ? (JobRunDto.Interruption, null)
        : (JobRunDto.Failure, DeadLetterReason.Describe(error));

    private sealed record Attempt(MessageHandlerInvocation Call, DateTimeOffset? NextOccurrence);
}
