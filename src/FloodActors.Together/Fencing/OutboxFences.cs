using System.Collections.Immutable;

namespace FloodActors.Together.Fencing;

/// <summary>
/// Holds a node's <see cref="IOutboxFence"/>s, one for each outbox that has <c>KeepUntilFinished</c>. Most nodes have
/// none. Such an outbox has a lease in its database, which lets only one flood handle the outbox's work.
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
    /// Returns the first verdict of a fence that forbids delivery, if there is one. A message that names no outbox row
    /// has no mark, and is always delivered.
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
