using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using static System.Text.Json.Serialization.JsonIgnoreCondition;

namespace FloodActors.Hosting.Admin;

internal sealed record PageAccessJson(bool MayChange);

internal sealed record PageHistoryJson(IReadOnlyList<ThroughputSampleJson> Counts);

internal sealed record ThroughputSampleJson(
    double At, long Published, long Received, long Delivered, long Appended, long Forwarded, long Duplicates,
    long Handled, long Failed);

internal sealed record PageMessagesJson(long PassedOver, IEnumerable<object> Events);

internal sealed record PageValuesJson(bool First, int Most, IEnumerable<MessageJson> Values);

/// <remarks><c>Stats</c>, <c>Peers</c> and <c>Subscribers</c> are null if the node does not answer.</remarks>
internal sealed record PageStatusJson(
    string Name, string Address, bool Answers, string Join, double Milliseconds, JsonObject? Stats,
    IReadOnlyList<PeerJson>? Peers, IReadOnlyList<SubscriberJson>? Subscribers, IEnumerable<OriginJson> Origins,
    long Others, IReadOnlyList<UndecodableJson> Undecodable,
    [property: JsonIgnore(Condition = Never)] string? ScheduleProblem, IEnumerable<string> Leases,
    [property: JsonIgnore(Condition = Never)] string? SearchRefusal);

internal sealed record OriginJson(string Origin, long Messages);

internal sealed record UndecodableJson(string Map, int Count);
