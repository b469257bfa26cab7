using FloodActors.Nodes;

namespace FloodActors.Together.Groups;

/// <summary>Writes a keyed value that must survive a restart, such as a pause or the override of a schedule.</summary>
internal static class OperatorValueWriter
{
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Writes the value, and waits for this node's store and that of a linked peer.</summary>
    /// <exception cref="FloodRejectedException">The node has rejected the value.</exception>
    /// <exception cref="TimeoutException">The value applies, but no store has confirmed it.</exception>
    public static async Task WriteAsync(Flood flood, string key, GroupValueDto value, TimeSpan? lifetime, string effect)
    {
        var hasStore = flood.Settings.StorePath.Length > 0;
        var stores = await flood.Invoke(node => node.Expected.PeerStores.State).ConfigureAwait(false);
        var level = Saved.OnPeers(stores == PeerStoreState.Linked ? 1 : 0) with { Within = StoreTimeout };
        var options = new AppendOptions { Key = key, Until = hasStore ? level : null, Lifetime = lifetime };
        var appended = await GroupValueDto.TopicOf(flood).AppendAsync(value, options).OrThrow().ConfigureAwait(false);
        if (hasStore && appended is { IsOnDisk: false, PeerDisks: 0 })
            throw new TimeoutException(
                $"{effect}, but a restart may undo that, because no store has confirmed the change. Check this node's "
                + "store, and try again.");
    }
}
