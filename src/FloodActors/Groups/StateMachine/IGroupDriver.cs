using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// The I/O that the <see cref="GroupMemberStateMachine"/> requests: log writes, network sends and handler calls. An
/// implementation makes no decisions, and must not call back into the member before the method has returned. It
/// carries out the operations on dead letters in the order of their requests.
/// </summary>
internal interface IGroupDriver
{
    /// <summary>
    /// The wall clock. It is used only to number partition assignments, and for times that other processes must share.
    /// </summary>
    long UnixTimeMs { get; }

    /// <summary>Null if the driver keeps postponed messages only in the log.</summary>
    IPostponedMessageStore? PostponedStore => null;

    /// <summary>Names the types that the member's handlers are declared with; null for a singleton task.</summary>
    string? TypeName => null;

    /// <summary>The types that the member's handlers receive, including their derived types.</summary>
    TypeSet Types => TypeSet.Empty;

    /// <summary>Decides what to do with a message's type. Returns null if the driver knows no types.</summary>
    HandlerRoute? RouteOf(object payload) => null;

    /// <summary>Logs that the member has passed over a message on a guess. Called at most once.</summary>
    void WarnOfGuess(HandlerRoute route)
    {
    }

    /// <summary>The hash of a message's ordering key; null if this program cannot decode the message.</summary>
    ulong? KeyHashOf(object payload, HandlerRoute? route = null);

    /// <summary>Appends a record to the log, after all earlier ones.</summary>
    void Append(GroupMessage record);

    /// <summary>
    /// Calls <see cref="GroupMemberStateMachine.OnFlushed"/> when the log is durable, or the write has failed.
    /// </summary>
    void Flush(long ticket);

    /// <summary>
    /// Asks the driver to read the log range in <see cref="GroupMemberStateMachine.BacklogRequest"/> and pass it to the
    /// member.
    /// </summary>
    void RequestBacklog();

    void SendVote(LeaseVote vote);

    void SendHeartbeat();

    /// <summary>
    /// Updates this member's entry in the node's presence advertisement. A null <c>rule</c> removes the entry.
    /// </summary>
    void Advertise(string? rule, bool isActive);

    /// <summary>
    /// Replaces this member's checkpoint, and then calls <see cref="GroupMemberStateMachine.OnCheckpointWritten"/>.
    /// </summary>
    void WriteCheckpoint(byte[] finished, GroupStatus status);

    /// <summary>Removes another member's checkpoint, unless that member has replaced the given version.</summary>
    void ExpireCheckpoint(ulong member, MessageId version);

    /// <summary>Tells the store to keep the log from this position on.</summary>
    void RetainFrom(long position);

    /// <summary>
    /// Writes a message to the node's own dead-letter table, and then calls
    /// <see cref="GroupMemberStateMachine.OnDeadLetterCopied"/> or
    /// <see cref="GroupMemberStateMachine.OnDeadLetterMissing"/>.
    /// </summary>
    void CopyDeadLetter(DeadLetterWriteRequest copy);

    void DeleteDeadLetterCopy(MessageId id);

    /// <summary>
    /// Replicates this node's copy of a dead-lettered message to all nodes as a key-value entry, if the size limits
    /// allow it.
    /// </summary>
    void ReplicateDeadLetter(ReplicatedDeadLetter letter);

    void RemoveReplicatedDeadLetter(MessageId id);

    /// <summary>Calls the handler, and then <see cref="GroupMemberStateMachine.OnCallEnded"/>.</summary>
    void Start(MessageHandlerInvocation call);

    /// <summary>
    /// Fires a call's cancellation token. If the token has fired for another reason and the job is then cancelled, the
    /// member calls this method again, so that the handler can find out that its job is cancelled.
    /// </summary>
    void Cancel(MessageHandlerInvocation call);

    /// <summary>
    /// Called before this member records a message as cancelled, so that a recurring job can update the record of its
    /// run. <paramref name="payload"/> is the message itself, or null if the message is not in memory.
    /// </summary>
    void OnJobCancelled(MessageId id, object? payload)
    {
    }

    /// <summary>
    /// Called when this member stops waiting for a call that has timed out, or dead-letters a message. The handler's
    /// own code may never see such a failure, so this method lets a recurring job record its run as failed.
    /// <paramref name="payload"/> is the message itself, or null if the message is not in memory.
    /// </summary>
    void OnJobFailed(MessageId id, object? payload, string reason)
    {
    }

    void Report(GroupDiagnosticEvent report);
}

/// <summary>A request to write a message to the node's own dead-letter table.</summary>
/// <param name="Id">The message.</param>
/// <param name="Reason">Why the last attempt failed.</param>
/// <param name="Attempts">The number of attempts.</param>
/// <param name="Payload">The message itself. If it is null, the driver reads its earlier copy or the log.</param>
/// <param name="Position">The message's position in the log, if known.</param>
internal sealed record DeadLetterWriteRequest(
    MessageId Id, string Reason, int Attempts, object? Payload, long? Position)
{
    /// <summary>False if this member only copies the dead letter of another member, which has logged it.</summary>
    public bool HasFailedHere { get; init; }
}

/// <summary>What a replicated dead letter holds in addition to the row in a node's dead-letter table.</summary>
/// <param name="Id">The message.</param>
/// <param name="SequenceId">The message's origin and number; equal to <paramref name="Id"/> if unknown.</param>
/// <param name="IsSuspected">Whether an outage may be the cause, so that the message is retried automatically.</param>
internal readonly record struct ReplicatedDeadLetter(MessageId Id, MessageId SequenceId, bool IsSuspected = false)
{
    /// <summary>
    /// When the message was first dead-lettered. The driver sets this time when it passes a dead letter that it has
    /// read to the member. The member leaves it null when it calls <see cref="IGroupDriver.ReplicateDeadLetter"/>.
    /// </summary>
    public long? SinceUnixMs { get; init; }
}

/// <summary>A failure or health change in a consumer group, which the driver logs or counts in a metric.</summary>
internal sealed record GroupDiagnosticEvent(GroupDiagnosticEventKind Kind, string Text, Exception? Error = null)
{
    /// <summary>True if the handler has already warned of the cause, so that the event is not logged.</summary>
    public bool RepeatsWarning { get; init; }

    /// <summary>The number of messages that the event concerns.</summary>
    public int Count { get; init; } = 1;
}

internal enum GroupDiagnosticEventKind
{
    AttemptFailed,
    DeadLettered,
    DeadLetterEvicted,
    MessageLost,
    PauseChanged,
    ProblemStarted,
    ProblemEnded,
    RelocationRefused,
    TypesDiffer,
    Yielded,
    Interrupted,
    JobCancelled,
}
