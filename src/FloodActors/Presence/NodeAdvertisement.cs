using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;

namespace FloodActors.Presence;

/// <summary>
/// A node's link-state advertisement, stored in <see cref="Topic"/> under <see cref="KeyOf"/> its address. Later
/// releases may add optional properties, but must not remove any or add constructor parameters.
/// </summary>
/// <param name="Address">The address of the node's flood actor.</param>
/// <param name="Name">The node's <c>node-name</c>.</param>
/// <param name="Since">The start time of the node's process, by its own clock.</param>
/// <param name="Links">The peers that the node has dialled, and its peers that publish no advertisement.</param>
/// <param name="Lost">The nodes that still advertise a link to this node although that link has ended.</param>
internal sealed record NodeAdvertisement(
    [property: JsonPropertyName("address")] string Address,
    [property: JsonPropertyName("name")] string Name,
    [property: JsonPropertyName("since")] DateTimeOffset Since,
    [property: JsonPropertyName("links")] IReadOnlyList<string> Links,
    [property: JsonPropertyName("lost")] IReadOnlyList<string> Lost)
{
    public const string Topic = "$flood.nodes";

    /// <summary>The codec of <see cref="Topic"/>, which decodes only valid advertisements.</summary>
    public static readonly IFloodCodec<NodeAdvertisement> Codec =
        new ValidatingCodec<NodeAdvertisement>(AdvertisementJsonContext.Default.NodeAdvertisement, Validate);

    // The setters below replace null, because the JSON source generator assigns null to a missing init-only property.

    /// <summary>The node's consumer group memberships.</summary>
    [JsonPropertyName("shares")]
    public IReadOnlyList<GroupMembershipDto> Shares { get; init => field = value ?? []; } = [];

    /// <summary>The names of the scatter-gather queries that the node answers.</summary>
    [JsonPropertyName("answers")]
    public IReadOnlyList<string> Answers { get; init => field = value ?? []; } = [];

    /// <summary>True if the node relays and receives addressed messages.</summary>
    [JsonPropertyName("addressed")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool SupportsAddressed { get; init; }

    /// <summary>True if the node has group members. Without it, a node of 7638116e omits their retrying jobs.</summary>
    [JsonPropertyName("listsRetrying")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ListsRetrying { get; init; }

    /// <summary>
    /// True if the node answers the queries of <see cref="Jobs.JobResponders"/>. The group members on such a node can
    /// also list running jobs, cancel jobs, and end a job's retry delay early.
    /// </summary>
    [JsonPropertyName("controlsJobs")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ControlsJobs { get; init; }

    /// <summary>True if the node has withdrawn its responders because it is leaving.</summary>
    [JsonPropertyName("leaving")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsLeaving { get; init; }

    /// <summary>The name of the node's application, escaped for logs.</summary>
    [JsonPropertyName("application")]
    public string? Application { get; init => field = value is null ? null : UntrustedTextSanitizer.Escape(value); }

    /// <summary>The application's description of the node.</summary>
    [JsonPropertyName("about")]
    public JsonElement? About { get; init; }

    /// <summary>
    /// Identifies the process that wrote this advertisement, so that two runs of a node at one address can be told
    /// apart. The receiving node computes the value with <see cref="PresenceService.WriterOf"/>; it is not serialized.
    /// </summary>
    [JsonIgnore]
    public ulong Writer { get; init; }

    /// <summary>
    /// Returns the key of a node's advertisement. Long addresses, as in Kubernetes, are shortened with a hash, because
    /// a key has at most 128 bytes.
    /// </summary>
    public static string KeyOf(string address) =>
        address.Length <= 120 ? address : $"{address[..80]}#{address.Aggregate(0UL, (hash, c) => (hash * 31) + c):x}";

    private static NodeAdvertisement Validate(NodeAdvertisement record)
    {
        if (!ActorPath.TryParse(record.Address, out _)) throw new JsonException("'address' is not an actor path.");
        if (record.Links.Concat(record.Lost).Concat(record.Answers).Any(string.IsNullOrEmpty))
            throw new JsonException("'links', 'lost' or 'answers' contains null or an empty string.");
        // Errors and logs quote the name. No node can be configured with control characters in its name.
        if (record.Name.Any(char.IsControl)) record = record with { Name = UntrustedTextSanitizer.Escape(record.Name) };
        // An invalid description does not invalidate the rest, without which the node would seem unreachable.
        return record.About is { } about && NodeDescriptionLimits.FindProblem(about, int.MaxValue) is not null
            ? record with { About = null } : record;
    }
}

/// <summary>A node's membership of a consumer group.</summary>
/// <param name="Name">The topic and the group's name.</param>
/// <param name="Id">The member's id, which is unique to each subscription.</param>
/// <param name="Rule">Identifies how the member assigns messages to partitions.</param>
/// <param name="IsAtWork">Whether the member has adopted a list of the group's members (a membership view).</param>
[method: JsonConstructor]
internal readonly record struct GroupMembershipDto(
    [property: JsonPropertyName("name")] string Name,
    [property: JsonPropertyName("id")] ulong Id,
    [property: JsonPropertyName("rule")] string Rule,
    [property: JsonPropertyName("isAtWork")] bool IsAtWork)
{
    /// <summary>
    /// The start of the operator's pause that the member honours, in Unix milliseconds; 0 if there is none.
    /// </summary>
    [JsonPropertyName("pausedSince")]
    public long? PausedSince { get; init; }

    /// <summary>
    /// If the group runs a recurring job, the cron expression and time zone that the application's code on this member
    /// has registered for the job. Null for other groups.
    /// </summary>
    [JsonPropertyName("jobSchedule")]
    public string? JobSchedule { get; init; }

    [JsonIgnore]
    public bool IsPaused => PausedSince is not (null or 0);
}

[JsonSerializable(typeof(NodeAdvertisement))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class AdvertisementJsonContext : JsonSerializerContext;
