using System.Collections.Concurrent;
using FloodActors.Storage;

namespace FloodActors.Subscriptions;

/// <summary>
/// The calls that a node makes to a subscriber's driver, which passes messages to the application's callback, actor or
/// channel.
/// </summary>
internal interface ISubscriberDriver
{
    /// <summary>Delivers a batch to the subscriber, inside the request object that the subscriber supplied.</summary>
    void Deliver(SubscriberBatchDemand demand);

    /// <summary>
    /// Asks whether the subscriber is ready for a batch. The node calls this when there may be something to deliver, so
    /// an idle subscriber need not send a request. Returns null if the subscriber is busy or sends its own requests.
    /// </summary>
    /// <param name="version">A counter that increases whenever there is something new for the subscriber. A busy
    /// subscriber requests another batch when it finishes, if this counter has exceeded
    /// <see cref="SubscriberBatchDemand.Version"/>.</param>
    SubscriberBatchDemand? PollDemand(long version) => null;
}

/// <summary>
/// A subscriber's request for the next batch, together with the messages and events that the node puts into it. The
/// subscriber and the node pass one instance back and forth.
/// </summary>
internal class SubscriberBatchDemand
{
    /// <summary>The value of <see cref="Version"/> when more was available than the batch could hold.</summary>
    public const long HasMore = -1;

    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _handled;
    private long _dueTicks;
    private FloodMessage? _current;
    private FailureText? _lastError;

    public List<SubscriberDeliveryItem> Notices { get; } = [];

    /// <summary>
    /// The node's counter of new items for the subscriber when the batch was delivered (see
    /// <see cref="ISubscriberDriver.PollDemand"/>), or <see cref="HasMore"/>. While the counter is unchanged there is
    /// nothing more to deliver, so the subscriber need not request another batch yet.
    /// </summary>
    public long Version { get; set; }

    /// <summary>
    /// For a durable subscription: the batch's messages before this position have been handled. The subscriber's thread
    /// writes this value, and the node may read it at any time.
    /// </summary>
    public long Handled
    {
        get => Volatile.Read(ref _handled);
        set => Volatile.Write(ref _handled, value);
    }

    /// <summary>
    /// For a durable subscription that handles one message at a time: the message being handled. The node treats a
    /// different object here as progress when it checks for stalled subscribers.
    /// </summary>
    public FloodMessage? Current
    {
        get => Volatile.Read(ref _current);
        set => Volatile.Write(ref _current, value);
    }

    /// <summary>
    /// When the latest delay that the handler requested ends, in UTC ticks; 0 if there was none. The messages behind
    /// the postponed one are due no earlier, so the value outlasts the batch.
    /// </summary>
    public long DueTicks
    {
        get => Volatile.Read(ref _dueTicks);
        set => Volatile.Write(ref _dueTicks, value);
    }

    /// <summary>
    /// The total time that the application has spent on the subscriber's batches, without the time for scheduling and
    /// decoding. Null if the driver does not measure it; all time then counts as the application's.
    /// </summary>
    public virtual long? HandlerMs => null;

    /// <summary>The error from the last failed attempt at the current message, or null.</summary>
    public FailureText? LastError
    {
        get => Volatile.Read(ref _lastError);
        set => Volatile.Write(ref _lastError, value);
    }

    /// <summary>
    /// Messages added to or removed from the dead-letter queue. An update is queued before <see cref="Handled"/> passes
    /// its message, so the message cannot be lost in between.
    /// </summary>
    public ConcurrentQueue<DeadLetterUpdate> DeadLetterUpdates { get; } = new();

    /// <summary>
    /// True when the node is stopping. The rest of the batch after the current message must not be delivered.
    /// </summary>
    public bool MustStop => _stopped.Task.IsCompleted;

    /// <summary>Completes when <see cref="MustStop"/> becomes true.</summary>
    public Task Stopped => _stopped.Task;

    /// <inheritdoc cref="MustStop"/>
    public void Stop() => _stopped.TrySetResult();

    /// <summary>
    /// Clears the handled position, current message and last error before the batch is delivered to a durable
    /// subscription.
    /// </summary>
    public void Begin() => (Handled, Current, LastError) = (0, null, null);
}

/// <summary>Adds a message to a subscription's dead-letter queue, or removes one that has now been handled.</summary>
/// <param name="Message">The message.</param>
/// <param name="Cause">The cause, or <see cref="DeadLetterCause.None"/> if the message was handled.</param>
/// <param name="Reason">The error text.</param>
/// <param name="Attempts">The number of attempts.</param>
internal readonly record struct DeadLetterUpdate(
    FloodMessage Message, DeadLetterCause Cause, string Reason, int Attempts)
{
    /// <inheritdoc cref="DeadLetterEntry.NewAttempts"/>
    public int NewAttempts { get; init; }

    /// <summary>When the message was dead-lettered, in UTC ticks; 0 for the time of the store's next write.</summary>
    public long Ticks { get; init; }

    /// <summary>When the message failed, in UTC ticks; 0 if it has just failed.</summary>
    public long LastFailureTicks { get; init; }

    /// <inheritdoc cref="DeadLetterEntry.OnStored"/>
    public Action? OnStored { get; init; }

    /// <summary>True if the update only adds the message to the <see cref="PostponedCopies"/>.</summary>
    public bool IsPostponement { get; init; }
}
