using System.Text.Json.Nodes;

namespace FloodActors.Hosting.Admin;

/// <summary>Reads a node's links, statistics and newest messages.</summary>
internal static class NodeView
{
    public static LocalNodeJson DescribeLocally(LocalNodeDescription node) =>
        new(node.Name, node.Address, node.TlsFile, node.StorePath, node.SharedSettings.ToDictionary());

    public static async Task<PeersJson> ReadPeersAsync(Flood flood, ListQuery query, CancellationToken cancellation) =>
        PeersJson.Of(await flood.PeersAsync().WaitAsync(cancellation).ConfigureAwait(false));

    /// <summary>Lists every node. The first call makes this node advertise its own details and links.</summary>
    public static async Task<NodesJson> ReadNodesAsync(Flood flood, ListQuery query, CancellationToken cancellation) =>
        NodesJson.Of(await flood.NodesAsync().WaitAsync(cancellation).ConfigureAwait(false));

    public static async Task<JsonObject> ReadStatsAsync(Flood flood, ListQuery query, CancellationToken cancellation) =>
        StatsJson.Of(await flood.StatsAsync().WaitAsync(cancellation).ConfigureAwait(false));

    public static async Task<DataJson> ReadDataAsync(Flood flood, ListQuery query, CancellationToken cancellation) =>
        DataJson.Of(await flood.DataAsync().WaitAsync(cancellation).ConfigureAwait(false));
}
