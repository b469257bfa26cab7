using System.Text.Json.Serialization;

namespace FloodActors.Groups.Records;

/// <summary>
/// A keyed value in <see cref="GroupMessageDto.Topic"/> that holds a checkpoint, a pause, a dead letter, a postponed
/// message or the state of a recurring job. All are keyed values because those reach every node and are not deleted by
/// retention. A record in
/// <see cref="ConsumerGroupKeyFormat.RelocationTopic"/> has the same form as the value for a postponed message.
/// </summary>
/// <param name="Group">The name of the group or singleton task.</param>
internal sealed record GroupValueDto([property: JsonPropertyName("group")] string Group)
{
    /// <summary>The topic that the group consumes; null for a singleton task.</summary>
    [JsonPropertyName("topic")]
    public string? Topic { get; init; }

    [JsonPropertyName("checkpoint")]
    public CheckpointDto? Checkpoint { get; init; }

    [JsonPropertyName("deadLetter")]
    public DeadLetterDto? DeadLetter { get; init; }

    [JsonPropertyName("postponed")]
    public PostponedDto? Postponed { get; init; }

    /// <summary>The finished messages of a deleted group, as an encoded <see cref="MessageIdRangeSet"/>.</summary>
    [JsonPropertyName("deleted")]
    public byte[]? Deleted { get; init; }

    /// <summary>The operator's pause. Under the pause's key, null means that the group has been resumed.</summary>
    [JsonPropertyName("pause")]
    public PauseDto? Pause { get; init; }

    [JsonPropertyName("jobSchedule")]
    public JobScheduleDto? JobSchedule { get; init; }

    [JsonPropertyName("jobRun")]
    public JobRunDto? JobRun { get; init; }

    [JsonPropertyName("jobOverride")]
    public JobOverrideDto? JobOverride { get; init; }

    public static FloodTopic<GroupValueDto> TopicOf(Flood flood) =>
        flood.Topic(GroupMessageDto.Topic, GroupMessageJsonContext.Default.GroupValueDto);

    /// <summary>Parses and validates the value of a key.</summary>
    /// <exception cref="InvalidDataException">The value is malformed.</exception>
    public static GroupValueDto Parse(string key, ReadOnlySpan<byte> json)
    {
        var value = GroupMessageCodec.Parse(json, GroupMessageJsonContext.Default.GroupValueDto);
        var hash = ConsumerGroupKeyFormat.Hash(value.Topic, value.Group);
        if (value.Checkpoint is { } checkpoint)
        {
            GroupMessageCodec.Require(
                key == ConsumerGroupKeyFormat.Checkpoint(hash, checkpoint.Member),
                "the key does not match the checkpoint");
            GroupMessageCodec.Require(
                checkpoint.Problems.Concat(checkpoint.Voters).All(text => text is not null), "a text is null");
        }
        if (value.DeadLetter is { } dead)
        {
            GroupMessageCodec.Require(
                key == ConsumerGroupKeyFormat.DeadLetter(hash, dead.Id),
                "the key does not match the dead-lettered message");
        }
        if (value.Postponed is { Attempt: var attempt })
        {
            GroupMessageCodec.Require(
                key == ConsumerGroupKeyFormat.Postponed(hash, attempt.Id),
                "the key does not match the postponed message");
            GroupMessageCodec.Validate(attempt);
        }
        GroupMessageCodec.Require(
            value.Pause is null || key == ConsumerGroupKeyFormat.Pause(hash), "the key does not match the pause");
        GroupMessageCodec.Require(
            (value.JobSchedule is null || key == ConsumerGroupKeyFormat.JobSchedule(hash))
                && (value.JobRun is null || key == ConsumerGroupKeyFormat.JobRun(hash))
                && (value.JobOverride is null || key == ConsumerGroupKeyFormat.JobOverride(hash)),
            "the key does not match the recurring job");
        return value;
    }

    /// <summary>Parses and validates a relocation.</summary>
    /// <exception cref="InvalidDataException">The record is malformed.</exception>
    public static PostponedDto ParseRelocation(ReadOnlySpan<byte> json)
    {
        var value = GroupMessageCodec.Parse(json, GroupMessageJsonContext.Default.GroupValueDto);
        GroupMessageCodec.Require(value.Postponed?.Exported is not null, "the relocation has no message");
        GroupMessageCodec.Validate(value.Postponed.Attempt);
        return value.Postponed;
    }
}

/// <summary>An operator's pause. The times are only for display, because the value's TTL ends the pause.</summary>
internal sealed record PauseDto(
    [property: JsonPropertyName("since")] DateTimeOffset Since,
    [property: JsonPropertyName("until")] DateTimeOffset? Until = null);

/// <summary>The names in a <see cref="GroupValueDto"/>, which can be read even if the rest is invalid.</summary>
internal sealed record GroupNameDto(
    [property: JsonPropertyName("group")] string Group, [property: JsonPropertyName("topic")] string? Topic = null);

/// <summary>
/// A group member's progress and status. Each member writes its own key, and the group's progress is the union of all
/// members' finished messages.
/// </summary>
/// <param name="Member">The author.</param>
/// <param name="Node">The name of the author's node.</param>
/// <param name="Finished">The handled and discarded messages, as an encoded <see cref="MessageIdRangeSet"/>.</param>
/// <param name="State">The author's <c>GroupState</c>.</param>
/// <param name="Generation">The number of the author's view.</param>
/// <param name="Partitions">How many partitions the author owns.</param>
/// <param name="InFlight">How many handler calls the author is running.</param>
/// <param name="Lag">The group's lag as the author sees it.</param>
/// <param name="Voters">The quorum's voters; empty without a quorum.</param>
/// <param name="Problems">Why the author is unhealthy.</param>
internal sealed record CheckpointDto(
    [property: JsonPropertyName("member")] ulong Member,
    [property: JsonPropertyName("where")] string Node,
    [property: JsonPropertyName("finished")] byte[] Finished,
    [property: JsonPropertyName("state")] int State,
    [property: JsonPropertyName("generation")] long Generation,
    [property: JsonPropertyName("partitions")] int Partitions,
    [property: JsonPropertyName("inFlight")] int InFlight,
    [property: JsonPropertyName("lag")] long Lag,
    [property: JsonPropertyName("voters")] IReadOnlyList<string> Voters,
    [property: JsonPropertyName("problems")] IReadOnlyList<string> Problems)
{
    /// <summary>Names the types of the author's handlers. Null for a singleton task and earlier builds.</summary>
    [JsonPropertyName("type")]
    public string? TypeName { get; init; }

    /// <summary>The encoded <see cref="TypeSet"/> that the author receives. Null if it is empty or unknown.</summary>
    [JsonPropertyName("types")]
    public byte[]? Types { get; init; }

    /// <summary>The member that wrote this checkpoint skips messages published before this time.</summary>
    [JsonPropertyName("startFrom")]
    public DateTimeOffset? StartFrom { get; init; }

    /// <summary>
    /// When the first unfinished message is or was due; <c>long.MaxValue</c> if there is none. Null until the author
    /// has seen a postponement.
    /// </summary>
    [JsonPropertyName("dueAt")]
    public long? DueUnixMs { get; init; }

    /// <summary>The author's successful calls since it started.</summary>
    [JsonPropertyName("handled"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Handled { get; init; }

    /// <summary>The author's failed calls since it started.</summary>
    [JsonPropertyName("failed"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Failed { get; init; }

    /// <summary>
    /// Whether this member's last round of a singleton task failed. Null if the task has worked elsewhere since, if it
    /// has moved since a success, and in earlier builds. It is kept current only while another member has a problem.
    /// </summary>
    [JsonPropertyName("roundFailed"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? HasRoundFailed { get; init; }

    /// <summary>When the oldest unfinished message arrived or came due. Null if none is due.</summary>
    [JsonPropertyName("waitingSince")]
    public DateTimeOffset? OldestWaitingSince { get; init; }

    /// <summary>The messages that the group has passed over on a guess, as far as the author knows.</summary>
    [JsonPropertyName("guessed"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Guessed { get; init; }

    /// <summary>The name of the author's application; null if an earlier build wrote it.</summary>
    [JsonPropertyName("application")]
    public string? Application { get; init; }

    /// <summary>The hashes of the author's handler classes; null if an earlier build wrote it.</summary>
    [JsonPropertyName("handlers")]
    public IReadOnlyList<uint>? Handlers { get; init; }
}

/// <summary>A dead-lettered message with its payload. It is void once a checkpoint lists the message as finished.
/// </summary>
/// <param name="Origin">The <see cref="MessageId.High"/> of the message.</param>
/// <param name="Number">The <see cref="MessageId.Low"/> of the message.</param>
/// <param name="Reason">Why the last attempt failed.</param>
/// <param name="Attempts">The number of attempts.</param>
/// <param name="Since">When the message was dead-lettered.</param>
/// <param name="Message">The message, as <see cref="MessageCopyCodec.Encode"/> writes it.</param>
internal sealed record DeadLetterDto(
    [property: JsonPropertyName("origin")] ulong Origin,
    [property: JsonPropertyName("number")] ulong Number,
    [property: JsonPropertyName("reason")] string Reason,
    [property: JsonPropertyName("attempts")] int Attempts,
    [property: JsonPropertyName("since")] DateTimeOffset Since,
    [property: JsonPropertyName("message")] byte[] Message)
{
    /// <summary>The origin and number of a message with a content id, as two numbers.</summary>
    [JsonPropertyName("sequence")]
    public IReadOnlyList<ulong>? Sequence { get; init; }

    /// <summary>The end of the message's header if it holds only baggage.</summary>
    [JsonPropertyName("headerExtension"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public byte[]? HeaderExtension { get; init; }

    /// <summary>When the message last failed; null if that is <see cref="Since"/>, and in earlier builds.</summary>
    [JsonPropertyName("lastFailure"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? LastFailure { get; init; }

    /// <inheritdoc cref="WorkDeadLettered.IsSuspected"/>
    [JsonPropertyName("isSuspected"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsSuspected { get; init; }

    [JsonIgnore]
    public MessageId Id => new(Origin, Number);

    /// <summary>The message's origin and number; equal to <see cref="Id"/> if unknown.</summary>
    [JsonIgnore]
    public MessageId SequenceId => Sequence is [var origin, var number] ? new MessageId(origin, number) : Id;
}

/// <summary>The state of a postponed message, in its copy, its mirror or its relocation.</summary>
/// <param name="Attempt">The message's id, attempt count and delay.</param>
/// <param name="Sequence">The origin and number of the message, as two numbers.</param>
internal sealed record PostponedDto(
    [property: JsonPropertyName("attempt")] AttemptRecord Attempt,
    [property: JsonPropertyName("sequence")] IReadOnlyList<ulong> Sequence)
{
    /// <summary>The message as <see cref="MessageCopyCodec.Encode"/> writes it. Null in a local copy.</summary>
    [JsonPropertyName("message")]
    public byte[]? Message { get; init; }

    /// <summary>
    /// Replaces <see cref="Message"/> in a mirror or relocation with a rank.
    /// </summary>
    [JsonPropertyName("rankedMessage"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public byte[]? RankedMessage { get; init; }

    /// <summary>The message's place in its ordering key, from 1; 0 if it has none.</summary>
    [JsonPropertyName("rank"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Rank { get; init; }

    /// <summary>
    /// Whether the cancellation of the postponed message has been requested. The request is a
    /// <see cref="CancellationRequested"/> record in the log, which retention can delete while this stored copy of the
    /// message remains. The flag keeps a member that finds only the copy from running the cancelled message.
    /// </summary>
    [JsonPropertyName("cancel"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsCancellationRequested { get; init; }

    [JsonIgnore]
    public byte[]? Exported => Message ?? RankedMessage;

    [JsonIgnore]
    public MessageId SequenceId => Sequence is [var origin, var number] ? new MessageId(origin, number) : Attempt.Id;

    public PostponedDto WithMessage(byte[] exported) =>
        Rank == 0 ? this with { Message = exported } : this with { RankedMessage = exported };
}
