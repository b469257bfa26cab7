using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Subscriptions;

namespace FloodActors.Hosting.Admin;

/// <summary>
/// The lists that the admin socket, the HTTP API and the dashboard share. Each method writes one array into the open
/// JSON object. Scripts read the fields of the records below, so their names and order must not change.
/// </summary>
[JsonSerializable(typeof(IEnumerable<GroupJson>))]
[JsonSerializable(typeof(IEnumerable<MapJson>))]
[JsonSerializable(typeof(IEnumerable<NodeJson>))]
[JsonSerializable(typeof(IEnumerable<PeerJson>))]
[JsonSerializable(typeof(IEnumerable<RecurringJobJson>))]
[JsonSerializable(typeof(IEnumerable<SubscriberJson>))]
[JsonSerializable(typeof(IEnumerable<TopicJson>))]
[JsonSerializable(typeof(IEnumerable<UndecodableJson>))]
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
internal sealed partial class AdminJson : JsonSerializerContext
{
    public static void WriteGroups(Utf8JsonWriter json, IEnumerable<GroupStatus> groups, JobCounter? jobs = null) =>
        Write(json, "groups", Default.IEnumerableGroupJson, groups.Select(group => new GroupJson(
            group.Name, group.Topic, group.IsLocal, NameOf(group.State), group.Generation, group.Lag, group.InFlight,
            group.DeadLetters,
            group.Members.Select(one => new MemberJson(
                one.Node, one.IsSelf, NameOf(one.State), one.Partitions, one.InFlight, one.Application)),
            group.Quorum is { } quorum ? new(quorum.HasMajority, quorum.Voters, quorum.MissingVoters) : null,
            group is { IsHealthy: true, OtherMembersProblems: [] }, [.. group.Problems, .. group.OtherMembersProblems],
            jobs?.RateOf(group), Time(group.OldestWaitingSince),
            group.Pause is { } pause ? new(Time(pause.Since), Time(pause.Until)) : null, group.PassedOverByGuess)));

    public static void WritePauseResult(Utf8JsonWriter json, GroupPauseResult result)
    {
        WriteGroups(json, result.Groups);
        Write(json, "unsupported", Default.IReadOnlyListString, []);
        Write(json, "unconfirmed", Default.IReadOnlyListString, result.UnconfirmedMembers);
    }

    public static void WriteMaps(Utf8JsonWriter json, IEnumerable<MapJson> maps) =>
        Write(json, "maps", Default.IEnumerableMapJson, maps);

    public static void WriteRecurringJobs(Utf8JsonWriter json, IEnumerable<RecurringJobJson> jobs) =>
        Write(json, "jobs", Default.IEnumerableRecurringJobJson, jobs);

    public static void WriteUndecodable(Utf8JsonWriter json, IEnumerable<UndecodableJson> maps) =>
        Write(json, "undecodable", Default.IEnumerableUndecodableJson, maps);

    public static void WriteNodes(Utf8JsonWriter json, IEnumerable<FloodNode> nodes) =>
        Write(json, "nodes", Default.IEnumerableNodeJson, nodes.Select(node => new NodeJson(
            node.Name, node.Address, node.IsSelf, node.Since, NullIfEmpty(node.Links), NullIfEmpty(node.Shares),
            NullIfEmpty(node.Answers), node.About, node.Application)));

    public static void WritePeers(Utf8JsonWriter json, IEnumerable<PeerInfo> peers) =>
        Write(json, "peers", Default.IEnumerablePeerJson, peers.Select(peer => new PeerJson(
            peer.Id, NodeAddressFormatter.Of(peer.Address), peer.Connected, peer.Dialled, peer.IsCaughtUp,
            Time(peer.Connected ? peer.Since : null), peer.Behind, peer.Forwarded, peer.Received, peer.Duplicates,
            peer.EagerRoutes, peer.LazyRoutes)));

    public static void WriteSubscribers(Utf8JsonWriter json, IEnumerable<NamedSubscriber> subscribers) =>
        Write(json, "subscribers", Default.IEnumerableSubscriberJson, subscribers.Select(one => new SubscriberJson(
            one.Name, one.Topic, one.IsPresent, one.Behind, Time(one.Oldest), (long)one.Running.TotalMilliseconds,
            one.SetAside, one.Trouble)));

    public static void WriteTopics(Utf8JsonWriter json, TopicView view)
    {
        json.WriteNumber("total", view.Total);
        json.WriteNumber("untracked", view.Untracked);
        Write(json, "topics", Default.IEnumerableTopicJson, view.Topics);
    }

    /// <summary>Formats a time in UTC, with all seven decimals.</summary>
    public static string? Time(DateTimeOffset? time) => time?.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    private static void Write<T>(Utf8JsonWriter json, string name, JsonTypeInfo<T> type, T value)
    {
        json.WritePropertyName(name);
        JsonSerializer.Serialize(json, value, type);
    }

    private static string NameOf(GroupState state) => JsonNamingPolicy.KebabCaseLower.ConvertName(state.ToString());

    private static IReadOnlyList<string>? NullIfEmpty(IReadOnlyList<string> texts) => texts.Count > 0 ? texts : null;
}

internal sealed record GroupJson(
    string Name, string? Topic, bool Local, string State, long Generation, long Lag, int InFlight, int DeadLetters,
    IEnumerable<MemberJson> Members, QuorumJson? Quorum, bool Healthy, IReadOnlyList<string> Problems,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] double? Rate,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? OldestWaiting,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] PauseJson? Pause,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] long PassedOverByGuess);

internal sealed record PauseJson(string? Since, string? Until);

internal sealed record MemberJson(
    string Node, bool Self, string State, int Partitions, int InFlight,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Application);

internal sealed record QuorumJson(bool Majority, IReadOnlyList<string> Voters, IReadOnlyList<string> Missing);

internal sealed record MapJson(string Name, int Keys, int Undecodable, string? Type);

internal sealed record UndecodableJson(string Map, int Count);

internal sealed record NodeJson(
    string Name, string Address,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Self,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? Since,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyList<string>? Links,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyList<string>? Shares,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IReadOnlyList<string>? Answers,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] JsonElement? About,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Application);

internal sealed record PeerJson(
    string Peer, string Address, bool Connected, bool Dialled, bool CaughtUp, string? Since, long Behind,
    long Forwarded, long Received, long Duplicates, int EagerRoutes, int LazyRoutes);

internal sealed record SubscriberJson(
    string Subscriber, string? Topic, bool Present, long Behind, string? Oldest, long RunningMs, int SetAside,
    string? Trouble);

internal sealed record TopicJson(
    string? Topic, long Messages, double Rate, string? Last, string? Problem, IReadOnlyList<string> Patterns,
    int SubscriberCount, IEnumerable<SubscriberStatistics> Subscribers);
