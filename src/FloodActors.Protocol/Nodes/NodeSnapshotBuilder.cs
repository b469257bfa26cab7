namespace FloodActors.Nodes;

/// <summary>Builds the public snapshots of a node's messages, peers and statistics.</summary>
internal static class NodeSnapshotBuilder
{
    public static FloodData DataOf(NodeServices node)
    {
        return new FloodData(
            [.. node.State.Log.Data.Where(message => !ReservedTopics.Has(message.Header))],
            [.. node.State.Keys.Latest().Where(message => !ReservedTopics.Has(message.Header))]);
    }

    public static IReadOnlyList<PeerInfo> PeersOf(NodeServices node) => node.State.Peers.Select(peer =>
    {
        var (state, link) = (node.State, peer.Link);
        return new PeerInfo(
            peer.Id, link?.Where ?? "", link is not null, link?.IsDialled ?? false, link?.Since ?? default,
            state.Log.Next - peer.Cursor.Acked, peer.Forwarded, peer.Received, peer.Duplicates)
        {
            EagerRoutes = link is null ? 0 : state.Routes.Count - peer.Routes.LazyBothWays,
            LazyRoutes = peer.Routes.LazyBothWays,
            KeysBehind = peer.KeysBehind(node.At.Now),
            Spared = peer.DirtyKeys?.TotalConflated ?? 0,
            Refused = peer.ValidationFailures?.Counts ?? new Dictionary<string, long>(),
            IsCaughtUp = peer.Connected && peer.InitialSync.IsDone,
            Incarnation = peer.Incarnation,
        };
    }).ToArray();

    public static FloodStats StatsOf(NodeServices node, AppendProcessor appendProcessor, ExpectedMembers expected)
    {
        var state = node.State;
        var stats = new FloodStats
        {
            Rejected = appendProcessor.Refused,
            Peers = node.Links.UpCount,
            LogCount = state.Log.Count,
            LogBytes = state.Log.DataBytes,
            RetainedBytes = state.Retention.LagBytes,
            Seen = state.SeenCount,
            AppendsWaiting = appendProcessor.Count,
            Keys = state.Keys.UserCount,
            KeyBytes = state.Keys.Bytes,
            IsCaughtUp = state.CatchUp.HasCaughtUp,
            MayRunAlone = expected.AloneAfter > TimeSpan.Zero,
            RefusingAddresses = expected.RefusingAddresses,
            WaitReason = expected.StoreCopy.Status ?? expected.DescribeWait(),
            StaleStoreWait = expected.StaleStore.Status,
            Store = node.Durability.GetStats(node.At),
        };
        stats.CopyFrom(state.Counters);
        return stats;
    }
}
