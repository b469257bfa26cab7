using System.Text.Json.Serialization;

namespace FloodActors.Groups.Records;

/// <summary>
/// The JSON form of a <see cref="GroupMessage"/>, as it is stored in <see cref="Topic"/>. At most one payload property
/// is set.
/// <para>
/// Members of different releases work together, so properties may be added but never removed. An added property must be
/// optional, and therefore not a constructor parameter. A release ignores a record whose payload it does not know.
/// </para>
/// </summary>
/// <param name="Name">The group's <c>GroupDefinition.Id</c>.</param>
/// <param name="Member">The author.</param>
/// <param name="Node">The name of the author's node.</param>
/// <param name="ResumePosition">The position in the author's own log from which it reads after a restart.</param>
/// <param name="ViewPosition">
/// The position of the author's current partition assignment in the same log; -1 if it has none.
/// </param>
internal sealed record GroupMessageDto(
    [property: JsonPropertyName("name")] string Name,
    [property: JsonPropertyName("member")] ulong Member,
    [property: JsonPropertyName("where")] string Node,
    [property: JsonPropertyName("openFrom")] long ResumePosition,
    [property: JsonPropertyName("viewAt")] long ViewPosition)
{
    public const string Topic = "$flood.shared";

    /// <summary>
    /// True if a checkpoint covers the log before <see cref="ResumePosition"/>. Null in records of earlier builds,
    /// which have no checkpoints.
    /// </summary>
    [JsonPropertyName("isCheckpointed")]
    public bool? IsCheckpointed { get; init; }

    [JsonPropertyName("starting")]
    public bool? IsStarting { get; init; }

    /// <summary>The encoded <see cref="TypesAnnounced.Types"/>.</summary>
    [JsonPropertyName("types")]
    public byte[]? Types { get; init; }

    [JsonPropertyName("rule")]
    public string? Rule { get; init; }

    [JsonPropertyName("view")]
    public ViewDto? View { get; init; }

    [JsonPropertyName("answer")]
    public ViewAckDto? Ack { get; init; }

    [JsonPropertyName("done")]
    public IReadOnlyList<MessageIdsDto>? Completed { get; init; }

    /// <summary>The packed <see cref="WorkCompleted.ContentIds"/>, which accompany <see cref="Completed"/>.</summary>
    [JsonPropertyName("doneIds")]
    public byte[]? CompletedContentIds { get; init; }

    /// <summary>
    /// How each finished message ended, as a number from <see cref="MessageOutcome.Pack"/>; 0 means no outcome. The
    /// array has one entry for each id in <see cref="Completed"/>, followed by one entry for each id in
    /// <see cref="CompletedContentIds"/>.
    /// </summary>
    [JsonPropertyName("outcomes")]
    public long[]? Outcomes { get; init; }

    [JsonPropertyName("cancel")]
    public MessageIdDto? Cancellation { get; init; }

    [JsonPropertyName("ignoresCancel")]
    public MessageIdDto? IgnoredCancellation { get; init; }

    [JsonPropertyName("endDelay")]
    public MessageIdDto? DelayEnd { get; init; }

    [JsonPropertyName("aside")]
    public WorkDeadLetteredDto? DeadLettered { get; init; }

    [JsonPropertyName("again")]
    public IReadOnlyList<RetryRequestDto>? Retries { get; init; }

    [JsonPropertyName("attempts")]
    public IReadOnlyList<AttemptRecord>? Attempts { get; init; }

    [JsonPropertyName("probe")]
    public long? Probe { get; init; }

    /// <inheritdoc cref="AssignmentProbe.AsksForLoad"/>
    [JsonPropertyName("asksForLoad")]
    public bool? AsksForLoad { get; init; }

    [JsonPropertyName("probeReply")]
    public AssignmentProbeReply? ProbeReply { get; init; }

    [JsonPropertyName("overdue")]
    public OverdueQueryDto? Overdue { get; init; }

    public static FloodTopic<GroupMessageDto> TopicOf(Flood flood) =>
        flood.Topic(Topic, GroupMessageJsonContext.Default.GroupMessageDto).MayRepeat();
}

/// <inheritdoc cref="Records.View"/>
internal sealed record ViewDto(
    [property: JsonPropertyName("number")] long Number,
    [property: JsonPropertyName("rule")] string Rule,
    [property: JsonPropertyName("members")] IReadOnlyList<Member> Members,
    [property: JsonPropertyName("owners")] IReadOnlyList<int> Owners,
    [property: JsonPropertyName("others")] IReadOnlyList<Member> Others);

/// <inheritdoc cref="ViewAck"/>
internal sealed record ViewAckDto(
    [property: JsonPropertyName("number")] long Number,
    [property: JsonPropertyName("author")] ulong Author,
    [property: JsonPropertyName("rule")] string Rule,
    [property: JsonPropertyName("inHand")] IReadOnlyList<int> InFlight,
    [property: JsonPropertyName("hasLeft")] bool HasLeft)
{
    [JsonPropertyName("keys")]
    public IReadOnlyList<ulong>? Keys { get; init; }
}

/// <summary>
/// The JSON form of a <see cref="MessageId"/>. <c>Origin</c> is its high 64 bits, and <c>Number</c> its low 64 bits.
/// </summary>
internal sealed record MessageIdDto(
    [property: JsonPropertyName("origin")] ulong Origin, [property: JsonPropertyName("number")] ulong Number)
{
    [JsonIgnore]
    public MessageId Id => new(Origin, Number);
}

/// <summary>The ids of messages or retry requests that share a <see cref="MessageId.High"/>.</summary>
[method: JsonConstructor]
internal readonly record struct MessageIdsDto(
    [property: JsonPropertyName("origin")] ulong Origin,
    [property: JsonPropertyName("numbers")] IReadOnlyList<ulong> Numbers);

/// <inheritdoc cref="WorkDeadLettered"/>
internal sealed record WorkDeadLetteredDto(
    [property: JsonPropertyName("origin")] ulong Origin,
    [property: JsonPropertyName("number")] ulong Number,
    [property: JsonPropertyName("reason")] string Reason,
    [property: JsonPropertyName("attempts")] int Attempts,
    [property: JsonPropertyName("wishes")] IReadOnlyList<MessageIdsDto> Requests)
{
    /// <inheritdoc cref="WorkDeadLettered.IsSuspected"/>
    [JsonPropertyName("isSuspected"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSuspected { get; init; }

    /// <inheritdoc cref="WorkDeadLettered.DurationMs"/>
    [JsonPropertyName("duration")]
    public long? DurationMs { get; init; }
}

/// <inheritdoc cref="RetryRequest"/>
[method: JsonConstructor]
internal readonly record struct RetryRequestDto(
    [property: JsonPropertyName("wish")] ulong Request,
    [property: JsonPropertyName("origin")] ulong Origin,
    [property: JsonPropertyName("number")] ulong Number)
{
    [JsonPropertyName("line")]
    public ulong? KeyHash { get; init; }

    [JsonPropertyName("isPassedOn")]
    public bool? IsForwarded { get; init; }

    [JsonPropertyName("trigger"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public RetryTrigger Trigger { get; init; }
}

/// <inheritdoc cref="OverdueMessagesQuery"/>
internal sealed record OverdueQueryDto(
    [property: JsonPropertyName("owner")] ulong Owner,
    [property: JsonPropertyName("ids")] IReadOnlyList<MessageIdsDto> Ids);

[JsonSerializable(typeof(GroupMessageDto))]
[JsonSerializable(typeof(GroupValueDto))]
[JsonSerializable(typeof(GroupNameDto))]
[JsonSourceGenerationOptions(
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class GroupMessageJsonContext : JsonSerializerContext;
