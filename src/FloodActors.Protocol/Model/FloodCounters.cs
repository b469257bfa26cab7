using System.Reflection;

namespace FloodActors;

/// <summary>
/// A node's counters since it started. Every undelivered message is recorded in one of them. New counters are declared
/// only here: metrics, <c>/stats</c>, JSON and the table in <c>docs/reference/metrics.md</c> follow
/// <see cref="CounterInfo.All"/>.
/// </summary>
public abstract class FloodCounters
{
    private const string NotDelivered = "Messages that left the log or were not delivered, by reason.";
    private const string Lagged = "Messages skipped for a lagging peer or subscriber.";
    private const string Replaced = "Keyed values replaced by newer ones before delivery (conflation).";
    private const string Failures = "Calls into the application that threw.";

    private long _undecodable;
    private long _callbackFailures;
    private long _listenerFailures;

    /// <summary>Messages appended (published) on this node.</summary>
    [Counter("flood.messages.appended", "Messages created here.")]
    public long Appended { get; internal set; }

    /// <summary>Appends that duplicated an earlier message.</summary>
    [Counter("flood.messages.appended_again", "Appends that duplicated an earlier message.")]
    public long AppendedAgain { get; internal set; }

    /// <summary>New messages from peers.</summary>
    [Counter("flood.messages.delivered", "New messages from peers.")]
    public long Delivered { get; internal set; }

    /// <summary>Messages from peers that had been seen before.</summary>
    [Counter("flood.messages.duplicate", "Messages from peers that had been seen before.")]
    public long Duplicates { get; internal set; }

    /// <summary>Full messages sent to peers, counted once for each peer. Id announcements are not counted.</summary>
    [Counter("flood.messages.forwarded", "Messages handed to links: payload transmissions.")]
    public long Forwarded { get; internal set; }

    /// <summary>The payload bytes of the messages sent to peers.</summary>
    [Counter("flood.forwarded.bytes", "Payload bytes handed to links.", "By")]
    public long ForwardedBytes { get; internal set; }

    /// <summary>Message ids announced to peers instead of sending the messages (IHAVE).</summary>
    [Counter("flood.ids.told", "Ids announced to peers instead of messages (IHAVE).", "{id}")]
    public long IdsTold { get; internal set; }

    /// <summary>
    /// Messages requested from peers (IWANT), because their ids were announced but the messages did not arrive in time.
    /// </summary>
    [Counter("flood.messages.wanted", "Announced messages requested from peers (IWANT).")]
    public long Wants { get; internal set; }

    /// <summary>Messages sent because a peer asked for them.</summary>
    [Counter("flood.messages.answered", "Messages sent because a peer asked for them.")]
    public long Answered { get; internal set; }

    /// <summary>Messages that had to wait here for an earlier message, to keep the order.</summary>
    [Counter("flood.messages.held_back", "Messages held back until their causal predecessors arrived.")]
    public long HeldBack { get; internal set; }

    /// <summary>
    /// Messages forwarded to a peer while this node was still holding them back for an earlier message.
    /// </summary>
    [Counter("flood.messages.early", "Messages passed on while they still had to wait here for an earlier message.")]
    public long Early { get; internal set; }

    /// <summary>
    /// The number of times this node asked a peer to send only ids instead of an origin's messages (Plumtree prune).
    /// </summary>
    [Counter("flood.routes.pruned", "Routes that became lazy at this node's request.", "{route}")]
    public long Prunes { get; internal set; }

    /// <summary>
    /// The number of times a peer asked this node to send an origin's full messages again instead of ids (Plumtree
    /// graft).
    /// </summary>
    [Counter("flood.routes.grafted", "Routes of this node that became eager again at a peer's request.", "{route}")]
    public long Grafts { get; internal set; }

    /// <summary>Messages evicted from memory because <c>capacity</c> was reached.</summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "capacity")]
    public long Dropped { get; internal set; }

    /// <summary>Messages still unsent when a disconnected peer was removed.</summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "unreachable")]
    public long Unreachable { get; internal set; }

    /// <summary>Messages not sent because they exceed the peer's size limit.</summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "too-large-for-peer")]
    public long TooLargeForPeer { get; internal set; }

    /// <summary>
    /// Messages not sent to a peer that is a plain stream of values and cannot carry their kind of payload.
    /// </summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "unsuitable-for-peer")]
    public long UnsuitableForPeer { get; internal set; }

    /// <summary>
    /// Messages from a new origin that were refused because the deduplication table was full, or because the sending
    /// peer had used up its share of that table.
    /// </summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "origins-full")]
    public long OriginsFull { get; internal set; }

    /// <summary>
    /// Publishing nodes that were evicted from the deduplication table (see <see cref="OriginForgotten"/>).
    /// </summary>
    [Counter("flood.origins.forgotten", "Origins evicted from the deduplication table.", "{origin}")]
    public long OriginsForgotten { get; internal set; }

    /// <summary>
    /// Missing messages that the node stopped waiting for (see <see cref="MessagesGivenUp"/>). They are discarded if
    /// they arrive.
    /// </summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "given-up")]
    public long GivenUp { get; internal set; }

    /// <summary>
    /// Invalid input from peers: unusable stream values such as JSON with a lone surrogate, messages that falsely claim
    /// this node as their origin, and implausible sequence numbers.
    /// </summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "invalid")]
    public long InvalidFromPeer { get; internal set; }

    /// <summary>Keys set or removed on this node.</summary>
    [Counter("flood.keys.set", "Values of keys set or removed here.", "{value}")]
    public long KeysSet { get; internal set; }

    /// <summary>Keyed values from peers that were accepted because they were newer than the local value.</summary>
    [Counter("flood.keys.taken", "Newer values of keys from peers.", "{value}")]
    public long KeysTaken { get; internal set; }

    /// <summary>Keyed values from peers that were not newer than the local value.</summary>
    [Counter("flood.keys.stale", "Keyed values from peers that were not newer than the local value.", "{value}")]
    public long KeysStale { get; internal set; }

    /// <summary>Keyed values passed to links for sending.</summary>
    [Counter("flood.keys.forwarded", "Values of keys handed to links.", "{value}")]
    public long KeysForwarded { get; internal set; }

    /// <summary>Keyed values not sent to peers because newer values replaced them (conflation).</summary>
    [Counter("flood.keys.spared", Replaced, "{value}", Reason = "peer")]
    public long SparedPeers { get; internal set; }

    /// <summary>Keyed values not delivered to subscribers because newer values replaced them (conflation).</summary>
    [Counter("flood.keys.spared", Replaced, "{value}", Reason = "subscriber")]
    public long SparedSubscribers { get; internal set; }

    /// <summary>
    /// Tombstones evicted from the key table to make room. A compact record of each is kept, so that the deleted value
    /// is still recognized as stale.
    /// </summary>
    [Counter("flood.keys.forgotten", "Tombstones evicted from the key table.", "{key}")]
    public long RemovalsForgotten { get; internal set; }

    /// <summary>
    /// Addressed messages, such as queries and their answers, that this node could not pass on because the next link
    /// was missing, its queue was full, or they had waited too long in that queue. Their senders retry.
    /// </summary>
    [Counter("flood.addressed.dropped", "Queries and answers that could not be passed on; their senders retry.")]
    public long AddressedDropped { get; internal set; }

    /// <summary>Keyed values from peers that were refused because a key quota was full.</summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "keys-full")]
    public long KeysFull { get; internal set; }

    /// <summary>Messages from peers that the validator rejected.</summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "rejected")]
    public long RejectedFromPeer { get; internal set; }

    /// <summary>Messages from peers that the validator ignored.</summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "ignored")]
    public long Ignored { get; internal set; }

    /// <summary>Messages whose payload could not be decoded for a subscriber.</summary>
    [Counter("flood.messages.dropped", NotDelivered, Reason = "undecodable")]
    public long Undecodable => Volatile.Read(ref _undecodable);

    /// <summary>Messages not sent to a peer because it lagged.</summary>
    [Counter("flood.messages.lagged", Lagged, Reason = "peer")]
    public long Skipped { get; internal set; }

    /// <summary>
    /// Messages and eviction notifications that were skipped because a subscriber was too far behind.
    /// </summary>
    [Counter("flood.messages.lagged", Lagged, Reason = "subscriber")]
    public long SubscriberSkipped { get; internal set; }

    /// <summary>Events skipped for a lagging subscriber.</summary>
    [Counter("flood.events.lost", "Events skipped for a lagging subscriber.", "{event}")]
    public long EventsLost { get; internal set; }

    /// <summary>Calls of the application's callbacks that threw an exception.</summary>
    [Counter("flood.callback.failures", Failures, "{call}", Reason = "callback")]
    public long CallbackFailures => Volatile.Read(ref _callbackFailures);

    /// <summary>
    /// Exceptions thrown by the application's <c>ActivityListener</c> or <c>MeterListener</c> callbacks.
    /// </summary>
    [Counter("flood.callback.failures", Failures, "{call}", Reason = "diagnostics")]
    public long ListenerFailures => Volatile.Read(ref _listenerFailures);

    /// <summary>Calls of the validator that threw.</summary>
    [Counter("flood.callback.failures", Failures, "{call}", Reason = "validator")]
    public long ValidatorFailures { get; internal set; }

    /// <summary>Calls of the validator that took longer than <c>validator-time</c>.</summary>
    [Counter("flood.validator.slow", "Calls of the validator that took longer than validator-time.", "{call}")]
    public long ValidatorSlow { get; internal set; }

    /// <summary>
    /// The transmissions saved by announcing a message's id to a peer that then never requested the message.
    /// </summary>
    public long Spared => Math.Max(0, IdsTold - Answered);

    // These are atomic because application code runs on other threads than the node.
    internal void CountUndecodable() => Interlocked.Increment(ref _undecodable);

    internal void CountCallbackFailure() => Interlocked.Increment(ref _callbackFailures);

    internal void CountListenerFailure() => Interlocked.Increment(ref _listenerFailures);

    /// <summary>Copies all counts from another instance.</summary>
    internal void CopyFrom(FloodCounters other)
    {
        foreach (var counter in CounterInfo.All) counter.Copy(other, this);
        (_undecodable, _callbackFailures, _listenerFailures) =
            (other.Undecodable, other.CallbackFailures, other.ListenerFailures);
    }
}

/// <summary>The counters of a running node. Only its actor writes them; other threads read them individually.</summary>
internal sealed class NodeCounters : FloodCounters;

/// <summary>Maps a counter to a metric.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class CounterAttribute(string metric, string description, string unit = "{message}") : Attribute
{
    public string Metric { get; } = metric;

    /// <summary>What the metric counts, in a sentence.</summary>
    public string Description { get; } = description;

    public string Unit { get; } = unit;

    /// <summary>The value of the <c>reason</c> tag, if several counters share one metric.</summary>
    public string? Reason { get; init; }
}

/// <summary>Describes a counter, for code that enumerates or exports all counters.</summary>
internal sealed class CounterInfo
{
    private readonly PropertyInfo _property;
    private readonly Func<FloodCounters, long> _read;

    private CounterInfo(PropertyInfo property, CounterAttribute attribute)
    {
        _property = property;
        _read = property.GetMethod!.CreateDelegate<Func<FloodCounters, long>>();
        (Metric, Description, Unit, Reason) =
            (attribute.Metric, attribute.Description, attribute.Unit, attribute.Reason);
    }

    /// <summary>All counters, in the order in which they are shown.</summary>
    public static IReadOnlyList<CounterInfo> All { get; } =
    [
        .. typeof(FloodCounters).GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Select(property => (Property: property, Attribute: property.GetCustomAttribute<CounterAttribute>()))
            .Where(pair => pair.Attribute is not null)
            .OrderBy(pair => pair.Property.MetadataToken)
            .Select(pair => new CounterInfo(pair.Property, pair.Attribute!)),
    ];

    /// <summary>The property's name.</summary>
    public string Name => _property.Name;

    /// <summary>The name of the metric that the counter contributes to.</summary>
    public string Metric { get; }

    /// <summary>What the metric counts, in a sentence.</summary>
    public string Description { get; }

    /// <summary>The metric's unit.</summary>
    public string Unit { get; }

    /// <summary>The value of the tag <c>reason</c>; null when the counter is the whole metric.</summary>
    public string? Reason { get; }

    /// <summary>Reads the counter's value.</summary>
    public long Read(FloodCounters counters) => _read(counters);

    internal void Copy(FloodCounters from, FloodCounters to)
    {
        if (_property.SetMethod is not null) _property.SetValue(to, Read(from));
    }
}
