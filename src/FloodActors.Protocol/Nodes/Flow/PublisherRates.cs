using System.Runtime.InteropServices;
using FloodActors.Log;

namespace FloodActors.Nodes;

/// <summary>
/// Estimates how many nodes are publishing in bulk. Every node receives every message, so the nodes reach about the
/// same estimate without exchanging it.
/// </summary>
internal sealed class PublisherRates
{
    private const long HalfLifeMs = 1000;

    /// <summary>The recent cost of about 100 small messages a second. Less than that is not a bulk load.</summary>
    private const long MinBulkCost = 150 * PacingFloor.MinMessageCost;

    /// <summary>Messages of this cost arrive together only if they have waited at their origin.</summary>
    private const long MinBurstCost = 24 * PacingFloor.MinMessageCost;

    private const long BurstMemoryMs = 5000;

    // When each origin's latest burst arrived. An entry is removed after BurstMemoryMs.
    private readonly Dictionary<int, long> _burstAt = [];

    // The recent cost of each origin, by its route number. An entry is removed when its cost has decayed to 0.
    private readonly Dictionary<int, long> _costs = [];
    private long _halvedAt;
    private long _highest;
    private long _total;

    /// <summary>
    /// The number of shares into which the rate limit is divided: the total publish rate divided by the highest rate of
    /// one node, rounded. A light publisher therefore counts as only part of a share.
    /// </summary>
    public int Shares { get; private set; } = 1;

    /// <summary>
    /// Like <see cref="IsShared"/>, but the value stays true until an overload ends, because publishers that wait, or
    /// whose messages arrive late, seem to have stopped.
    /// </summary>
    public bool HasSeveralPublishers { get; private set; }

    /// <summary>True unless nearly all of the recent load comes from one node.</summary>
    public bool IsShared { get; private set; }

    /// <summary>
    /// True if all nodes but the busiest one have almost stopped publishing. Unlike <see cref="IsShared"/>, the value
    /// does not change when the busiest node sends a burst.
    /// </summary>
    public bool AreOthersQuiet => _total - _highest < MinBulkCost / 4;

    /// <summary>
    /// Counts the other origins that may have a backlog, because they publish much or their messages arrive in bursts.
    /// The rate alone says too little, since a starved node receives only a small part of what is published.
    /// </summary>
    public int BackloggedExcept(int route)
    {
        var count = 0;
        foreach (var (origin, cost) in _costs)
            if (origin != route && (cost >= _highest / 8 || _burstAt.ContainsKey(origin))) count++;
        return count;
    }

    /// <summary>An origin's part of the recent load, from 0 to 1.</summary>
    public double FractionOf(int route) => _costs.GetValueOrDefault(route) / (_total + 1.0);

    /// <summary>True if an origin publishes at least half as much as any other.</summary>
    public bool IsAmongHighest(int route) => _costs.GetValueOrDefault(route) >= _highest / 2;

    /// <summary>Counts the log's messages from a position on.</summary>
    public void Add(FloodLog log, long position, long now)
    {
        for (position = Math.Max(position, log.First); position < log.Next;)
        {
            var (start, route) = (position++, log.MetadataOf(position - 1).Route);
            while (position < log.Next && log.MetadataOf(position).Route == route) position++;
            Add(route, PacingFloor.CostOf(position - start, log.BytesBetween(start, position)), now);
        }
    }

    public void Add(int route, long cost, long now)
    {
        if ((now - _halvedAt) / HalfLifeMs is > 0 and var halvings)
        {
            foreach (var (origin, recent) in _costs)
            {
                if (recent >> (int)Math.Min(halvings, 63) is > 0 and var decayed) _costs[origin] = decayed;
                else _costs.Remove(origin);
            }
            foreach (var (origin, at) in _burstAt)
                if (now - at >= BurstMemoryMs) _burstAt.Remove(origin);
            _halvedAt = now;
        }
        if (cost >= MinBurstCost) _burstAt[route] = now;
        CollectionsMarshal.GetValueRefOrAddDefault(_costs, route, out _) += cost;
    }

    /// <summary>Recomputes the estimates.</summary>
    public void Update(bool isOverloaded = false)
    {
        var (total, highest) = (0L, 1L);
        foreach (var cost in _costs.Values) (total, highest) = (total + cost, Math.Max(highest, cost));
        (_total, _highest) = (total, highest);
        IsShared = total - highest > Math.Max(MinBulkCost, highest / 8);
        HasSeveralPublishers = IsShared || (HasSeveralPublishers && isOverloaded);
        Shares = HasSeveralPublishers ? Math.Max(1, (int)((total + (highest / 2)) / highest)) : 1;
    }
}
