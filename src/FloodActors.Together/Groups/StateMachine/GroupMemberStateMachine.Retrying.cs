namespace FloodActors.Together.Groups;

/// <summary>A message that waits for its next attempt.</summary>
/// <param name="Item">The message's place in the queues.</param>
/// <param name="Attempts">The attempts that have counted so far.</param>
/// <param name="IsPostponed">Whether the handler has requested the delay.</param>
/// <param name="Error">Why the last counted attempt failed; null if that is unknown.</param>
/// <param name="NextTryUnixMs">When the delay ends, or has ended.</param>
internal sealed record RetryingItem(WorkItem Item, int Attempts, bool IsPostponed, string? Error, long NextTryUnixMs);

/// <content>The messages that are between two attempts.</content>
internal sealed partial class GroupMemberStateMachine
{
    /// <summary>
    /// Returns the messages of this member's partitions that wait for another attempt. Only the owner knows them all,
    /// because not every attempt is recorded.
    /// </summary>
    /// <returns>The messages, and the number of partitions for which they are complete.</returns>
    public (List<RetryingItem> Items, int Partitions) FindRetrying()
    {
        var (items, isComplete) = (new List<RetryingItem>(), !_loader.IsSyncing && !_loader.IsReplaying);
        foreach (var (id, history) in _attempts.All)
        {
            // An attempt that was cancelled, as by a rebalance, does not count.
            if (history is { Count: 0, Postponement: null }) continue;
            if (_context.Queues.Find(id) is not { } item) isComplete &= _loader.Pending == 0;
            else if (item.State != WorkItemState.InFlight && _coordinator.Owned.Contains(item.Partition))
            {
                var isPostponed = history is { State: AttemptState.Ended, Postponement: not null };
                items.Add(new(item, history.Count, isPostponed, history.LastError, history.NextTryUnixMs));
            }
        }
        return (items, isComplete ? _coordinator.Owned.Count() : 0);
    }
}
