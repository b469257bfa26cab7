using FloodActors.Groups.Records;
using FloodActors.Nodes;

namespace FloodActors.Groups;

/// <summary>
/// Writes an operator's setting, such as a group's pause or the override of a recurring job's schedule, as a keyed
/// value that must survive a restart of the nodes.
/// </summary>
internal static class OperatorValueWriter
{
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Writes the value. A node with a store then waits until the value is in that store, and also in one peer's store
    /// if a peer with a store is linked.
    /// </summary>
    /// <exception cref="FloodRejectedException">The node has rejected the value.</exception>
    /// <exception cref="TimeoutException">
    /// The value has taken effect, but no store has confirmed it, so a restart may lose it.
    /// </exception>
    public static async Task WriteAsync(Flood flood, string key, GroupValueDto value, TimeSpan? lifetime, string effect)
    {
        var hasStore = flood.Settings.StorePath.Length > 0;
        var stores = await flood.Invoke(node => node.Expected.PeerStores.State).ConfigureAwait(false);
        var level = DurabilityLevel.OnPeers(stores == PeerStoreState.Linked ? 1 : 0) with { Timeout = StoreTimeout };
        var options = new AppendOptions { Key = key, Until = hasStore ? level : null, Lifetime = lifetime };
        var appended = await GroupValueDto.TopicOf(flood).AppendAsync(value, options).OrThrow().ConfigureAwait(false);
        if (hasStore && appended is { IsOnDisk: false, PeerDisks: 0 })
            throw new TimeoutException(
                $"{effect}, but a restart may undo that, because no store has confirmed the change. Check this node's "
                + "store, and try again.");
    }
}
