namespace FloodActors.Groups;

/// <summary>
/// One invocation of the application's handler: an attempt to handle a message, or one run of a singleton task.
/// </summary>
internal sealed class MessageHandlerInvocation(WorkItem item, int attempt, long fencingToken)
{
    public WorkItem Item { get; } = item;

    /// <summary>
    /// The message's payload; null if it is not in memory, so that the driver must read it from the store.
    /// </summary>
    public object? Payload { get; } = item.Payload;

    /// <summary>The <see cref="WorkItem.Route"/>. If it is null, the driver sets it once it has the message.</summary>
    public HandlerRoute? Route { get; set; } = item.Route;

    public int Attempt { get; } = attempt;

    public long FencingToken { get; } = fencingToken;

    /// <summary>
    /// Whether the attempt is written to the log before the handler starts, so that it counts towards the message's
    /// attempt limit even if the process dies.
    /// </summary>
    public bool IsRecorded { get; init; }

    /// <summary>
    /// Whether no other handler call may run at the same time, so that a process crash can be blamed on this call's
    /// message.
    /// </summary>
    public bool RunsAlone { get; init; }

    /// <summary>A number that increases with each handler call that this member starts.</summary>
    public long Sequence { get; init; }

    /// <summary>
    /// The ticket of the store flush that must make the attempt's log record durable before the handler starts. Zero
    /// until that flush is requested; null if the call is not waiting for a flush.
    /// </summary>
    public long? AwaitedFlush { get; set; }

    public long StartedAt { get; set; }

    /// <summary>
    /// The monotonic time, in milliseconds, from which the handler timeout is measured. It moves forward to exclude
    /// process freezes and time spent in a handler actor's mailbox.
    /// </summary>
    public long ClockStartedAt { get; set; }

    public long? TimedOutAt { get; set; }

    public bool IsCancelled { get; set; }

    /// <summary>When the member learned that somebody has cancelled the call's message; null if nobody has.</summary>
    public long? JobCancelledAt { get; set; }

    /// <summary>
    /// Whether the member has stopped waiting for this call, because the handler kept running after its timeout or
    /// after its job was cancelled.
    /// </summary>
    public bool IsAbandoned { get; set; }

    /// <summary>
    /// Data that the <c>IGroupDriver</c> running the handler attaches to this call. The state machine never reads it.
    /// </summary>
    public object? DriverState { get; set; }

    /// <summary>
    /// An exception that the handler threw without ending the call, as when a handler actor throws and never replies.
    /// It is reported if the call times out.
    /// </summary>
    public Exception? LastError { get; set; }
}

/// <summary>How a <see cref="MessageHandlerInvocation"/> ended.</summary>
internal readonly record struct HandlerCallResult(
    HandlerCallOutcome Outcome, Exception? Error = null, long RetryAfterMs = 0)
{
    public string Reason => Error?.Message ?? "";

    /// <summary>
    /// Whether the member has decided not to call the handler. That counts neither as a success nor as a failure.
    /// </summary>
    public bool IsDeclined =>
        Outcome is HandlerCallOutcome.Sibling or HandlerCallOutcome.Withheld or HandlerCallOutcome.Obsolete;

    public bool CountsAsAttempt => Error is not RetryAfterException { CountsAsAttempt: false };
}

internal enum HandlerCallOutcome
{
    Succeeded,
    Failed,

    /// <summary>This member cannot deserialize the message.</summary>
    Unreadable,

    /// <summary>The handler asked for a retry after a delay.</summary>
    Postponed,

    /// <summary>The handler asked for the message to be dead-lettered.</summary>
    Rejected,

    /// <summary>The store no longer has the message.</summary>
    Missing,

    /// <summary>The store cannot be read at present. This does not count as a failure of the message.</summary>
    StoreFailed,

    /// <summary>The handler was not called, because the message has a sibling type.</summary>
    Sibling,

    /// <summary>
    /// The handler was not called, because another flood may be responsible for the message. The message came from an
    /// outbox, and several floods (separate clusters of nodes) can share an outbox's database. Only the flood that
    /// holds a lease in that database may handle the outbox's messages. The member tries the message again later.
    /// </summary>
    Withheld,

    /// <summary>
    /// The handler was not called, because the message came from an outbox, and its row in the outbox's database has
    /// been deleted. The row is deleted only when the message's work is finished or cancelled, for example by another
    /// flood that shares the database, so there is nothing left to do.
    /// </summary>
    Obsolete,
}
