namespace FloodActors.Together.Groups;

/// <summary>
/// Remembers that the handler kept failing on this member, until a call succeeds on any member or the failed messages
/// have left the queue or been postponed. Without this record, the member would stop reporting the failing handler
/// whenever the work moves to another member. A member never reports a failure that it did not have itself.
/// </summary>
/// <remarks>
/// A singleton task is one message that is never finished, so <see cref="SingletonFailureTracker"/> decides when its
/// failure is resolved.
/// </remarks>
internal sealed class UnresolvedFailureTracker(PendingWorkQueues queues)
{
    private readonly HashSet<MessageId> _failed = []; // since the last success on any member

    /// <summary>Whether this member has reported its failures as a problem, and they are not resolved yet.</summary>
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

    /// <summary>Forgets the failed messages that have left the queue, for example as dead letters.</summary>
    /// <param name="isReported">Whether the member reports a failing handler now.</param>
    public void Update(bool isReported)
    {
        _failed.RemoveWhere(id => queues.Find(id) is null);
        IsProblem = HasFailures && (IsProblem || isReported);
    }
}
