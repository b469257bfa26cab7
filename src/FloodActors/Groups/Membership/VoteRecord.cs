using System.Text.Json.Serialization;
using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// A <see cref="LeaseVote"/> or a heartbeat, as the value of the sender's key in <see cref="Topic"/>.
/// </summary>
internal sealed record VoteRecord(
    [property: JsonPropertyName("name")] string Name,
    [property: JsonPropertyName("member")] Member Member,
    [property: JsonPropertyName("number")] long Number,
    [property: JsonPropertyName("author")] ulong Author,
    [property: JsonPropertyName("wish")] long Request,
    [property: JsonPropertyName("granted")] IReadOnlyList<LeaseGrantDto> Granted,
    [property: JsonPropertyName("blocked")] PartitionSet Blocked)
{
    public const string Topic = "$flood.votes";

    /// <inheritdoc cref="LeaseVote.BlockedKeys"/>
    [JsonPropertyName("blockedKeys"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<ulong>? BlockedKeys { get; init; }

    /// <summary>
    /// The group name under which heartbeats are sent. A heartbeat is an empty vote. No real group can have this name.
    /// </summary>
    public static string HeartbeatName(string group) => $"{group}\nheartbeat";

    public static VoteRecord Heartbeat(string group, Member member) =>
        new(HeartbeatName(group), member, 0, 0, 0, [], default);

    public static VoteRecord Of(string group, LeaseVote vote) => new(
        group, vote.Member, vote.View.Number, vote.View.Author, vote.Request,
        [.. vote.Granted.Select(grant => new LeaseGrantDto(grant.Key, grant.Value))], vote.Blocked)
    {
        BlockedKeys = vote.BlockedKeys.Count > 0 ? vote.BlockedKeys : null,
    };

    /// <exception cref="InvalidDataException">The bytes are not a record.</exception>
    public static VoteRecord Parse(ReadOnlySpan<byte> json) =>
        GroupMessageCodec.Parse(json, VoteJsonContext.Default.VoteRecord);

    /// <exception cref="InvalidDataException">The record is malformed.</exception>
    public LeaseVote ToVote()
    {
        GroupMessageCodec.Require(Member.Id != 0 && Member.Node is not null, "the member is empty");
        GroupMessageCodec.Require(Number >= 0, "the view number is negative");
        // Reject absurdly high request numbers. After one, voters would ignore all of the member's real requests as
        // outdated.
        GroupMessageCodec.Require(Request is >= 0 and < 1L << 48, "the request number is out of range");
        return new LeaseVote(
            Member, new ViewId(Number, Author), Request,
            Granted.DistinctBy(grant => grant.Member).ToDictionary(grant => grant.Member, grant => grant.Request),
            Blocked)
        {
            BlockedKeys = BlockedKeys ?? [],
        };
    }
}

/// <summary>The latest lease request of a member that a voter has granted.</summary>
[method: JsonConstructor]
internal readonly record struct LeaseGrantDto(
    [property: JsonPropertyName("member")] ulong Member,
    [property: JsonPropertyName("wish")] long Request);

[JsonSerializable(typeof(VoteRecord))]
[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class VoteJsonContext : JsonSerializerContext;
