using System.Collections.ObjectModel;
using System.Text.Json.Serialization;

namespace FloodActors.Groups.Records;

/// <summary>One member of a consumer group or singleton task.</summary>
/// <param name="Id">A random number, chosen anew each time a node joins the group.</param>
/// <param name="Node">The name of the member's node, which may stay the same over restarts.</param>
[method: JsonConstructor]
internal readonly record struct Member(
    [property: JsonPropertyName("id")] ulong Id,
    [property: JsonPropertyName("where")] string Node)
{
    public static ulong NewId() => (ulong)Random.Shared.NextInt64(1, long.MaxValue);
}

/// <summary>
/// Identifies a view (partition assignment), and orders all views totally. Every member follows the highest view that
/// it knows.
/// </summary>
/// <param name="Number">Higher than the number of every view that the author knew.</param>
/// <param name="Author">The member that proposed the view. It breaks ties between concurrent views.</param>
internal readonly record struct ViewId(long Number, ulong Author) : IComparable<ViewId>
{
    public int CompareTo(ViewId other) =>
        Number != other.Number ? Number.CompareTo(other.Number) : Author.CompareTo(other.Author);
}

/// <summary>
/// A record that members exchange through the log. The log is causally ordered, so a record follows everything that its
/// author had read. The handover rule of <c>GroupCoordinator</c> depends on that.
/// </summary>
internal closed record GroupMessage;

/// <summary>
/// Announces a member that will join when its node has caught up. The record is part of the initial sync, so members
/// whose nodes start together know of each other before they join.
/// </summary>
internal sealed record MemberStarting : GroupMessage;

/// <summary>Names the types that a starting member receives, so that other members do not pass over them.</summary>
internal sealed record TypesAnnounced(TypeSet Types) : GroupMessage;

/// <summary>
/// Announces a new member through the log, for members that do not receive its presence advertisement.
/// </summary>
internal sealed record MemberJoined(string Rule) : GroupMessage;

/// <summary>One generation of a group: its members, and the owner of each partition.</summary>
/// <param name="Id">The view's place in the order of views.</param>
/// <param name="Rule">The ordering key version and voters that all of <paramref name="Members"/> use.</param>
/// <param name="Members">The members that may own partitions.</param>
/// <param name="Owners">For each partition, the index of its owner in <paramref name="Members"/>.</param>
/// <param name="Others">Members without partitions that may have messages in flight under another view.</param>
internal sealed record View(
    ViewId Id, string Rule, IReadOnlyList<Member> Members, IReadOnlyList<int> Owners, IReadOnlyList<Member> Others)
    : GroupMessage
{
    private readonly Dictionary<ulong, PartitionSet> _partitions = Index(Members, Owners);

    public bool Contains(ulong member) => _partitions.ContainsKey(member);

    public Member OwnerOf(int partition) => Members[Owners[partition]];

    public PartitionSet PartitionsOf(ulong member) => _partitions.GetValueOrDefault(member);

    private static Dictionary<ulong, PartitionSet> Index(IReadOnlyList<Member> members, IReadOnlyList<int> owners)
    {
        var sets = new PartitionSet[members.Count];
        for (var partition = 0; partition < owners.Count; partition++)
            sets[owners[partition]] = sets[owners[partition]].With(partition);
        return members.Zip(sets).ToDictionary(pair => pair.First.Id, pair => pair.Second);
    }
}

/// <summary>
/// Acknowledges a view (partition assignment). The author promises to start no more messages in the partitions that it
/// lost.
/// </summary>
/// <param name="View">The acknowledged view.</param>
/// <param name="Rule">
/// The author's ordering key version and voters, which define the partitions in <paramref name="InFlight"/>.
/// </param>
/// <param name="InFlight">The lost partitions in which the author is still running a message.</param>
/// <param name="HasLeft">Whether the author has left the group, and will start nothing under any later view.</param>
internal sealed record ViewAck(ViewId View, string Rule, PartitionSet InFlight, bool HasLeft) : GroupMessage
{
    /// <summary>
    /// The ordering key hashes of the running messages. Other keys of their partitions are free for the new owner. The
    /// list is empty if the author does not name the keys, and each partition is then blocked as a whole.
    /// </summary>
    public IReadOnlyList<ulong> Keys { get; init; } = [];
}

/// <summary>
/// Reports that the group has finished messages, or has carried out requests to retry dead letters. <c>Ids</c> can hold
/// both kinds of id, because each <see cref="RetryRequest"/> has an id of its own.
/// </summary>
internal sealed record WorkCompleted(IReadOnlyList<MessageId> Ids) : GroupMessage
{
    /// <summary>The messages' content ids, which checkpoints omit. See <c>FinishedMessageSet</c>.</summary>
    public IReadOnlyList<MessageId> ContentIds { get; init; } = [];

    /// <summary>
    /// How each message ended, by its id. The dictionary is empty if an earlier build wrote the record. It also has
    /// no entry for a message that was finished before, and that this record only reports as finished once more.
    /// </summary>
    public IReadOnlyDictionary<MessageId, MessageOutcome> Outcomes { get; init; } =
        ReadOnlyDictionary<MessageId, MessageOutcome>.Empty;
}

/// <summary>
/// Requests the cancellation of a message: no further attempt may start, and a running handler call is asked to stop.
/// The group member that is running the message, or else the member that owns its partition, then marks the message as
/// finished. Any node may write the request, even a node without a member of the group.
/// </summary>
internal sealed record CancellationRequested(MessageId Id) : GroupMessage;

/// <summary>
/// Reports that a handler call has not stopped although its message was cancelled. The call is running on the member
/// that wrote this record. The group stops waiting for the call, so the next message with the same ordering key may
/// start. While the writing member is reachable, no other member records an outcome for the cancelled message, because
/// that outcome depends on how the call ends.
/// </summary>
internal sealed record CancellationIgnored(MessageId Id) : GroupMessage;

/// <summary>
/// Ends the retry delay of a message, so that its next attempt is due at once. Any node may write this record, even a
/// node without a member of the group.
/// </summary>
internal sealed record DelayEnded(MessageId Id) : GroupMessage;

/// <summary>Moves a message to the dead-letter queue.</summary>
/// <param name="Id">The message.</param>
/// <param name="Reason">Why the last attempt failed.</param>
/// <param name="Attempts">The number of attempts. With 0, the record only declines the retry requests.</param>
/// <param name="Requests">The retry requests that this record serves.</param>
/// <param name="IsSuspected">Whether an outage may be the cause, so that the message is retried automatically.</param>
internal sealed record WorkDeadLettered(
    MessageId Id, string Reason, int Attempts, IReadOnlyList<MessageId> Requests, bool IsSuspected = false)
    : GroupMessage
{
    /// <summary>
    /// The duration of the last attempt; null if no attempt was made, or if an earlier build wrote the record.
    /// </summary>
    public long? DurationMs { get; init; }
}

/// <summary>Asks for dead-lettered messages to be delivered again.</summary>
internal sealed record RetryRequested(IReadOnlyList<RetryRequest> Requests) : GroupMessage;

/// <summary>A request to deliver one dead-lettered message again.</summary>
/// <param name="Id">The request's own id, by which it is reported as served.</param>
/// <param name="Message">The message.</param>
/// <param name="KeyHash">The hash of the message's ordering key, as far as the requester knows it.</param>
/// <param name="IsForwarded">
/// Whether an owner without the payload has forwarded the request. <paramref name="KeyHash"/> then names a partition of
/// a member that has the payload.
/// </param>
/// <param name="Trigger">What caused the request.</param>
internal readonly record struct RetryRequest(
    MessageId Id, MessageId Message, ulong KeyHash, bool IsForwarded = false, RetryTrigger Trigger = default);

/// <summary>The cause of a <see cref="RetryRequest"/>. The numbers are part of the record format.</summary>
internal enum RetryTrigger
{
    Operator = 0,

    /// <summary>Another message has succeeded. If the dead letter fails again, it is a poison message.</summary>
    Success = 1,

    /// <summary>No message has succeeded for a while, so the dead letter tests whether the outage is over.</summary>
    Timer = 2,
}

/// <summary>Shares the delivery attempt counts of messages, so that they survive a crash or a rebalance.</summary>
internal sealed record AttemptsRecorded(IReadOnlyList<AttemptRecord> Attempts) : GroupMessage;

/// <summary>The attempt count of one message, as it is shared between members.</summary>
/// <param name="Origin">The <see cref="MessageId.High"/> of the message.</param>
/// <param name="Number">The <see cref="MessageId.Low"/> of the message.</param>
/// <param name="Count">The attempts so far, including one that has only started.</param>
/// <param name="State">The state of the latest attempt.</param>
/// <param name="Crashes">How often a process has died while it ran only this message.</param>
[method: JsonConstructor]
internal readonly record struct AttemptRecord(
    [property: JsonPropertyName("origin")] ulong Origin,
    [property: JsonPropertyName("number")] ulong Number,
    [property: JsonPropertyName("count")] int Count,
    [property: JsonPropertyName("state")] AttemptState State,
    [property: JsonPropertyName("crashes")] int Crashes)
{
    public AttemptRecord(MessageId id, int count, AttemptState state, int crashes)
        : this(id.High, id.Low, count, state, crashes)
    {
    }

    [JsonIgnore]
    public MessageId Id => new(Origin, Number);

    /// <summary>The delay before the next attempt; 0 if it may start at once.</summary>
    [JsonPropertyName("delay"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long DelayMs { get; init; }

    /// <summary>When the delay ends, in Unix milliseconds on the author's clock.</summary>
    [JsonPropertyName("retryAt"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long RetryAtUnixMs { get; init; }

    /// <summary>The start of the reason why the attempt failed; null in records of earlier builds.</summary>
    [JsonPropertyName("error")]
    public string? Error { get; init; }

    /// <summary>
    /// A fuller description of the failure, which the job's history shows instead of <see cref="Error"/>; null if there
    /// is none. It includes the innermost exception. If the handler itself has asked for a retry and that call counts
    /// as an attempt, this text holds the reason for the retry.
    /// </summary>
    [JsonPropertyName("detail")]
    public string? Detail { get; init; }
}

/// <summary>The state of a message's latest attempt. The numbers are part of the record format.</summary>
internal enum AttemptState
{
    /// <summary>The attempt was cancelled or postponed, so it neither succeeded nor failed.</summary>
    Ended = 0,
    Started = 1,
    StartedAlone = 2,
    Failed = 3,
}

/// <summary>
/// Sent by a member whose process was paused, to learn whether its partition assignment is still current. A few other
/// members answer with an <see cref="AssignmentProbeReply"/>.
/// </summary>
internal sealed record AssignmentProbe(long Nonce) : GroupMessage
{
    /// <summary>
    /// Whether the author instead has messages that wait for a slot. Every member then answers, and reports its load.
    /// </summary>
    public bool AsksForLoad { get; init; }
}

/// <summary>
/// Answers the <see cref="AssignmentProbe"/> of <paramref name="Member"/> with the generation of the partition
/// assignment that the author follows.
/// </summary>
internal sealed record AssignmentProbeReply(
    [property: JsonPropertyName("member")] ulong Member,
    [property: JsonPropertyName("nonce")] long Nonce,
    [property: JsonPropertyName("generation")] long Generation) : GroupMessage
{
    /// <summary>The author's <c>MaxConcurrency</c>; null unless the probe asked for it.
    /// </summary>
    [JsonPropertyName("slots")]
    public int? Slots { get; init; }

    /// <summary>How many further messages the author would start at once.</summary>
    [JsonPropertyName("freeSlots"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int FreeSlots { get; init; }
}

/// <summary>
/// Asks a partition's owner about messages that have stayed unfinished for a long time, in case they are missing from
/// its log.
/// </summary>
internal sealed record OverdueMessagesQuery(ulong Owner, IReadOnlyList<MessageId> Ids) : GroupMessage;
