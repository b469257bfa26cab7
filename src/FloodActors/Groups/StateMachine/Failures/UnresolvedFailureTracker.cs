namespace FloodActors.Groups;

/// <summary>
/// Remembers which messages the handler has failed on this member. Without this record, the member's status would stop
/// reporting a failing handler whenever the work moves to another member. The failures are resolved when a call
/// succeeds on any member, or when all those messages have left the queue or been postponed. Failures on other members
/// are not tracked.
/// </summary>
/// <remarks>
/// A singleton task is modelled as a single message that never leaves the queue, so
/// <see cref="SingletonFailureTracker"/> decides when the task's failure is resolved.
/// </remarks>
internal sealed class UnresolvedFailureTracker(PendingWorkQueues queues)
{
    private readonly HashSet<MessageId> _failed = []; // since the last success on any member

    /// <summary>
    /// Whether the member's status has reported a failing handler, and the failures are not resolved yet.
    /// </summary>
    public bool IsProblem { get; private set; }

    public bool HasFailures => _failed.Count > 0;

    public void OnFailure(MessageId id) => _failed.Add(id);

    /// <summary>
    /// Forgets a failed message whose handler, on any member, has since asked for a delay with
    /// <c>RetryAfterException</c>. That is a deliberate result, and so shows that the handler works again.
    /// </summary>
    public void OnPostponed(MessageId id) => _failed.Remove(id);

    public void Resolve()
    {
        _failed.Clear();
        IsProblem = false;
    }

    /// <summary>
    /// Forgets the failed messages that have left the queue, for example as dead letters, and updates
    /// <see cref="IsProblem"/>.
    /// </summary>
    /// <param name="isReported">
    /// Whether the member's status reports a failing handler at present, judging by the member's own recent calls.
    /// </param>
    public void Update(bool isReported)
    {
        _failed.RemoveWhere(id => queues.Find(id) is null);
        IsProblem = HasFailures && (IsProblem || isReported);
    }
}
