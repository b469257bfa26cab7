using System.Collections.Immutable;

namespace FloodActors.Together.Fencing;

/// <summary>
/// The <see cref="IOutboxFence"/> of each of the application's outboxes that has <c>KeepUntilFinished</c>. Most nodes
/// have none.
/// </summary>
internal sealed class OutboxFences
{
    private ImmutableArray<IOutboxFence> _all = [];

    public bool IsEmpty => _all.IsEmpty;

    /// <summary>The fence of the first outbox, whose lease also decides which flood runs recurring jobs.</summary>
    public IOutboxFence? OfRecurringJobs => _all.FirstOrDefault();

    /// <summary>
    /// A space and a sentence that names the lease's holder, for error messages. It is empty unless other floods hold
    /// the leases of all of this node's outboxes.
    /// </summary>
    public string StandbyHint => !IsEmpty && _all.All(fence => fence.IsStandby) ? $" {_all[0].Description}" : "";

    public static OutboxFences Of(Flood flood) => flood.StateOf<OutboxFences>();

    public void Add(IOutboxFence fence) => ImmutableInterlocked.Update(ref _all, all => all.Add(fence));

    public IEnumerable<string> DescribeLeases() => _all.Select(fence => fence.Description);

    /// <summary>
    /// Refuses an operator's command on a node whose flood does not hold the lease. The command would change only this
    /// flood, whereas another one does the work.
    /// </summary>
    /// <exception cref="InvalidOperationException">Another flood holds the lease.</exception>
    public void ThrowIfStandby(string command)
    {
        if (StandbyHint is { Length: > 0 } hint)
            throw new InvalidOperationException($"{command} would have no effect here.{hint}");
    }

    /// <summary>Asks each fence. A message without a kept row is always delivered.</summary>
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
