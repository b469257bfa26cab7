using System.Collections.Immutable;

namespace FloodActors.Together.Fencing;

/// <summary>The fences of a node. A node has none unless an outbox of its application keeps its rows.</summary>
internal sealed class OutboxFences
{
    private ImmutableArray<IOutboxFence> _all = [];

    public bool IsEmpty => _all.IsEmpty;

    /// <summary>The fence of the first outbox, whose lease also decides which flood runs recurring jobs.</summary>
    public IOutboxFence? OfRecurringJobs => _all.FirstOrDefault();

    public static OutboxFences Of(Flood flood) => flood.StateOf<OutboxFences>();

    public void Add(IOutboxFence fence) => ImmutableInterlocked.Update(ref _all, all => all.Add(fence));

    public IEnumerable<string> DescribeLeases() => _all.Select(fence => fence.Description);

    /// <param name="mark">The message's kept row; null if it has none.</param>
    public async ValueTask<FenceVerdict> CheckAsync(KeptRowMark? mark)
    {
        if (mark is null) return FenceVerdict.Deliver;
        foreach (var fence in _all)
            if (await fence.CheckAsync(mark.Value).ConfigureAwait(false) is not FenceVerdict.Deliver and var verdict)
                return verdict;
        return FenceVerdict.Deliver;
    }
}
