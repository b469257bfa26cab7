using System.Text.Json;
using System.Text.Json.Serialization;
using FloodActors.Diagnostics;
using FloodActors.Subscriptions;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace FloodActors.Hosting.Admin;

internal sealed record NodeNameJson(string Name, string Address);

/// <remarks><c>Config</c> and <c>Store</c> are paths. <c>Settings</c> are those that a peer must share.</remarks>
[JsonIgnore(Condition = Never)]
internal sealed record LocalNodeJson(
    string Name, string Address, string? Config, string? Store, IReadOnlyDictionary<string, string> Settings);

internal sealed record NodesJson(IReadOnlyList<NodeJson> Nodes)
{
    public static NodesJson Of(IEnumerable<FloodNode> nodes) => new([.. nodes.Select(node => new NodeJson(
        node.Name, node.Address, node.IsSelf, node.Since, NullIfEmpty(node.Links), NullIfEmpty(node.Shares),
        NullIfEmpty(node.Answers), node.About, node.Application))]);

    private static IReadOnlyList<string>? NullIfEmpty(IReadOnlyList<string> texts) => texts.Count > 0 ? texts : null;
}

internal sealed record NodeJson(
    string Name, string Address, [property: JsonIgnore(Condition = WhenWritingDefault)] bool Self,
    DateTimeOffset? Since, IReadOnlyList<string>? Links, IReadOnlyList<string>? Shares, IReadOnlyList<string>? Answers,
    JsonElement? About, string? Application);

/// <remarks><c>Event</c> is set only in the output of <c>flood run --json</c>.</remarks>
internal sealed record PeersJson(string? Event, IReadOnlyList<PeerJson> Peers)
{
    public static PeersJson Of(IEnumerable<PeerInfo> peers) => new(Event: null, [.. peers.Select(peer => new PeerJson(
        peer.Id, NodeAddressFormatter.Of(peer.Address), peer.Connected, peer.Dialled, peer.IsCaughtUp,
        AdminJson.Time(peer.Connected ? peer.Since : null), peer.Behind, peer.Forwarded, peer.Received, peer.Duplicates,
        peer.EagerRoutes, peer.LazyRoutes))]);
}

[JsonIgnore(Condition = Never)]
internal sealed record PeerJson(
    string Peer, string Address, bool Connected, bool Dialled, bool CaughtUp, string? Since, long Behind,
    long Forwarded, long Received, long Duplicates, int EagerRoutes, int LazyRoutes);

/// <remarks>See <see cref="TopicCounters.Untracked"/>. <c>Total</c> includes unlisted topics.</remarks>
internal sealed record TopicsJson(int Total, long Untracked, IReadOnlyList<TopicJson> Topics);

[JsonIgnore(Condition = Never)]
internal sealed record TopicJson(
    string? Topic, long Messages, double Rate, string? Last, string? Problem, IReadOnlyList<string> Patterns,
    int SubscriberCount, IReadOnlyList<SubscriberStatistics> Subscribers);

/// <summary>The answer of <c>/healthz</c> and <c>/readyz</c>.</summary>
internal sealed record HealthJson(string Status, int? Peers = null, string? Store = null, string? Reason = null);

/// <summary>A refusal. The admin socket has no status codes, so it sets <c>Invalid</c> or <c>NotFound</c>.</summary>
internal sealed record ErrorJson(string? Reason, bool? Invalid = null, bool? NotFound = null);
