namespace FloodActors.Groups;

/// <summary>A request to cancel an unfinished message.</summary>
/// <param name="Position">The position of the request in this node's log.</param>
/// <param name="ReadAt">When this member read the request.</param>
/// <param name="IgnoredBy">
/// The id of another member that has reported that its handler call for the message keeps running, although the call's
/// cancellation token has fired; otherwise null.
/// </param>
internal readonly record struct OpenCancellation(long Position, long ReadAt, ulong? IgnoredBy = null);

/// <summary>Serves the requests to cancel a message.</summary>
/// <remarks>
/// Every member keeps a request until the message is finished, so the request survives the failure of the member that
/// owns the message's partition. After a partition has moved, its previous owner may still be running the message, and
/// may succeed. A member therefore records a waiting message as cancelled only when it would also be allowed to start
/// that message, which is after the previous owner has released it. If a handler call is running on this member,
/// <see cref="AttemptLifecycle"/> derives the outcome from the result of that call.
/// </remarks>
internal sealed class JobCanceller(
    GroupContext context, GroupCoordinator coordinator, UnfinishedMessageLoader loader, HandlerCallScheduler calls,
    AttemptLifecycle lifecycle, GroupDeadLetterTracker deadLetters)
{
    private const long SweepIntervalMs = 250;

    private readonly List<MessageId> _new = []; // the requests that no tick has seen yet
    private long _nextSweepAt = long.MinValue;

    public void OnRequested(MessageId id, long position)
    {
        if (context.Finished.Contains(id) || !context.Cancellations.TryAdd(id, new(position, context.Now))) return;
        calls.CancelJob(id);
        _new.Add(id);
    }

    public void OnIgnored(MessageId id, ulong member)
    {
        if (context.Cancellations.TryGetValue(id, out var request))
            context.Cancellations[id] = request with { IgnoredBy = member };
    }

    public void Tick()
    {
        foreach (var id in _new) Serve(id);
        _new.Clear();
        if (context.Cancellations.Count == 0 || context.Now < _nextSweepAt) return;
        _nextSweepAt = context.Now + SweepIntervalMs;
        foreach (var id in context.Cancellations.Keys) Serve(id);
    }

    private void Serve(MessageId id)
    {
        if (!context.Cancellations.TryGetValue(id, out var request)) return;
        if (context.Queues.Find(id) is { } item)
        {
            if (item.State != WorkItemState.InFlight && context.Queues.MayStart(item)) calls.CancelWaiting(item);
        }
        else if (deadLetters.Contains(id))
        {
            // The message became a dead letter while the cancellation request was in transit, so the owner of its
            // partition records the dead letter as cancelled. That is skipped if a retry of the dead letter has been
            // requested, because the message will then be queued again, and the branch above cancels it.
            if (deadLetters.RequestsFor(id).Length > 0 || !deadLetters.HasCopyOf(id) || calls.MaySucceed(id)) return;
            var letter = new WorkItem(id, request.Position, deadLetters.KeyHashOf(id));
            if (coordinator.Owned.Contains(letter.Partition) && !context.Queues.IsRunningElsewhere(letter))
                lifecycle.OnCancelled(letter);
        }
        else if (context.Finished.Contains(id) || IsAbsent(request))
        {
            context.Cancellations.Remove(id);
        }
    }

    /// <summary>
    /// Whether a request names a message that does not exist, given that the caller has not found the message. That is
    /// certain only once the member has loaded every message that precedes the request. The request must also be
    /// <c>StallMs</c> old, because a scheduled message can be published just after its cancellation.
    /// </summary>
    private bool IsAbsent(OpenCancellation request) => loader is { Pending: 0, IsSyncing: false, IsReplaying: false }
        && context.Now - request.ReadAt >= context.Timeouts.StallMs;
}
