using System.Collections.Immutable;

namespace FloodActors.Groups;

/// <summary>
/// Holds a node's <see cref="IOutboxFence"/>s, one for each outbox that has <c>KeepUntilFinished</c>. Most nodes have
/// none. Several floods can share such an outbox's database. Only the flood that holds a lease in that database may
/// handle the outbox's messages, and the fence enforces that rule on this node.
/// </summary>
internal sealed class OutboxFences
{
    private ImmutableArray<IOutboxFence> _all = [];

    public bool IsEmpty => _all.IsEmpty;

    /// <summary>
    /// The fence that decides whether this flood may run recurring jobs; null if the node has no fence. Recurring jobs
    /// belong to no outbox, so they follow the lease of the outbox that was added first.
    /// </summary>
    public IOutboxFence? OfRecurringJobs => _all.FirstOrDefault();

    /// <summary>
    /// Text to append to an error message: a space, and a sentence that says who holds the first outbox's lease. The
    /// text is empty unless other floods hold the leases of all of this node's outboxes.
    /// </summary>
    public string StandbyHint => !IsEmpty && _all.All(fence => fence.IsStandby) ? $" {_all[0].Description}" : "";

    public void Add(IOutboxFence fence) => ImmutableInterlocked.Update(ref _all, all => all.Add(fence));

    public IEnumerable<string> DescribeLeases() => _all.Select(fence => fence.Description);

    /// <summary>
    /// Refuses an operator's command if other floods hold the leases of all of this node's outboxes. The command would
    /// change only this flood, and so would not reach the floods that do the work.
    /// </summary>
    /// <exception cref="InvalidOperationException">Another flood holds the lease.</exception>
    public void ThrowIfStandby(string command)
    {
        if (StandbyHint is { Length: > 0 } hint)
            throw new InvalidOperationException($"{command} would have no effect here.{hint}");
    }

    /// <summary>
    /// Asks each fence whether the message may be delivered, and returns the first refusal, if any. A message that does
    /// not come from an outbox with <c>KeepUntilFinished</c> has a null <paramref name="mark"/>, and is always
    /// delivered.
    /// </summary>
    public async ValueTask<FenceVerdict> CheckAsync(KeptRowMark? mark, PendingDelivery? delivery)
    {
        if (mark is null) return FenceVerdict.Deliver;
        foreach (var fence in _all)
        {
            var verdict = await fence.CheckAsync(mark.Value, delivery).ConfigureAwait(false);
            if (verdict != FenceVerdict.Deliver) return verdict;
        }
        return FenceVerdict.Deliver;
    }
}
