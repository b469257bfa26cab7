namespace FloodActors.Together.Groups;

/// <summary>A request to cancel a message that is not finished yet.</summary>
/// <param name="Position">The position of the request in this node's log.</param>
/// <param name="ReadAt">When this member read the request.</param>
/// <param name="IgnoredBy">The other member whose call ignores the request, if any.</param>
internal readonly record struct OpenCancellation(long Position, long ReadAt, ulong? IgnoredBy = null);

/// <summary>Serves the requests to cancel a message.</summary>
/// <remarks>
/// Every member keeps a request until the message is finished, so a request survives the failure of its owner. Only a
/// member that could start the message finishes it, under the same handover rule. The cancellation therefore cannot
/// contradict a success on the previous owner. A call that is running decides the outcome itself, in
/// <see cref="AttemptLifecycle"/>.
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
            // The message became a dead letter while the request was in transit. If its retry has been requested,
            // it will get a work item, which the branch above cancels.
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
    /// Whether the cancelled message is known not to exist: the member has loaded every message that precedes the
    /// request, and has not found it. The member also waits briefly, because a scheduled message can be published just
    /// after its cancellation.
    /// </summary>
    private bool IsAbsent(OpenCancellation request) => loader is { Pending: 0, IsSyncing: false, IsReplaying: false }
        && context.Now - request.ReadAt >= context.Timeouts.StallMs;
}
