using FloodActors.Deduplication;
using FloodActors.Subscriptions;

namespace FloodActors.Simulation;

/// <summary>A simulated subscriber with a configurable delay.</summary>
internal class SimSubscriber(
    SimNode owner, bool wantsDrops, bool replay, long delay, string? topic = null) : ISubscriberDriver
{
    private readonly HashSet<long> _drops = [];
    private HashSet<long> _data = []; // positions in the per-topic buffers at subscription time

    public Subscriber Subscriber { get; protected set; } = null!;

    /// <summary>Whether the subscription is durable. See <see cref="SimDurableSubscriber"/>.</summary>
    public virtual bool IsDurable => false;

    /// <summary>Whether the subscriber is still handling a batch.</summary>
    public virtual bool IsBusy => false;

    /// <summary>Whether the subscriber has unsubscribed, after which it must receive no events.</summary>
    public bool HasEnded { get; set; }

    /// <summary>
    /// The log positions of the next message, and of the next eviction notice, that the subscriber should receive.
    /// </summary>
    public long NextPosition { get; set; }

    /// <inheritdoc cref="NextPosition"/>
    public long NextDropPosition { get; set; }

    /// <summary>
    /// Whether a replay is allowed to omit the message at this position. With per-topic buffers, a replay omits
    /// messages that were evicted before it began. It may also omit messages that a small buffer evicts while the
    /// replay runs.
    /// </summary>
    public bool MayLack(long position, bool hasSmallBuffer) =>
        position < Subscriber?.DataEnd && (hasSmallBuffer || !_data.Contains(position));

    /// <summary>
    /// Records that the subscriber was notified of an evicted message. Returns false for a duplicate notification.
    /// </summary>
    public bool AddDrop(long position, bool isInOrder)
    {
        if (!isInOrder) return _drops.Add(position);
        if (position < NextDropPosition) return false;
        NextDropPosition = position + 1;
        return true;
    }

    /// <summary>The total number of skipped messages and events that <c>SubscriberLagged</c> events reported.</summary>
    public long LagReported { get; set; }

    /// <summary>The number of messages that this subscriber actually missed, whether reported or not.</summary>
    public long Missed { get; set; }

    /// <summary>The subscribed topic, or null for all topics.</summary>
    public string? Topic => topic;

    /// <summary>The number of key updates on the subscribed topic since the subscription started.</summary>
    public long KeysOffered { get; set; }

    /// <summary>The number of keyed values delivered.</summary>
    public long KeysDelivered { get; set; }

    /// <summary>
    /// The number of key updates that the node reported as skipped because a newer value replaced them.
    /// </summary>
    public long ConflatedReported { get; set; }

    /// <summary>The latest delivered version of each key.</summary>
    public Dictionary<string, (long, ulong)> Versions { get; } = [];

    /// <summary>The peers that are connected, according to the events that this subscriber has received.</summary>
    public HashSet<string> Connected { get; } = [];

    /// <summary>Whether the subscriber has received every event since the node started.</summary>
    public bool HasAllEvents { get; private set; }

    protected SimNode Owner => owner;

    protected SubscriberBatchDemand Demand { get; init; } = new();

    public virtual void Start()
    {
        var log = owner.Node.State.Log;
        var first = replay ? log.DataFirst : log.Next;
        if (log.TopicBuffers is { } buffers) _data = [.. buffers.All.Select(message => message.Position)];
        Subscriber = owner.Node.Subscribe(this, wantsDrops, replay, topic);
        if (replay) KeysOffered = owner.Node.State.Keys.Latest().Count(Matches);
        (NextPosition, NextDropPosition) = (first, log.DataStart);
        HasAllEvents = topic is null && owner.Node.State.Events.Next == 0;
        SignalDemand();
    }

    /// <summary>Whether a message matches the subscribed topic.</summary>
    public bool Matches(FloodMessage message) => topic is null || message.Topic == topic;

    /// <summary>
    /// Whether this subscriber is allowed to receive the given message or event. Durable and single-topic subscribers
    /// receive only messages, and events about skipped, missed or conflated messages.
    /// </summary>
    public bool MayReceive(SubscriberDeliveryItem notice) => notice.Message is { } message
        ? Matches(message) : (topic is null && !IsDurable) || notice.Event
            is SubscriberLagged or ValuesSpared or MessagesMissed;

    public virtual SubscriberBatchDemand? PollDemand(long news) => null;

    public virtual void Deliver(SubscriberBatchDemand demand)
    {
        owner.World.Mutation.Notifying(this, demand.Notices);
        owner.World.Oracle.Subscribers.OnDelivered(owner, this, demand.Notices);
        if (delay == 0) SignalDemand();
        else owner.World.Later(owner.Random.Between(0, delay), SignalDemand);
    }

    /// <summary>Asks the node for the next batch of messages and events.</summary>
    protected void SignalDemand()
    {
        owner.Post(() =>
        {
            if (HasEnded) return;
            Demand.Notices.Clear();
            owner.Node.OnDemand(Subscriber, Demand, owner.Time);
        });
        owner.Process.Run();
    }
}

/// <summary>
/// Wraps a node's deduplication set, to report local appends and log evictions to the invariant checkers.
/// </summary>
internal sealed class OracleReportingSeenSet(SeenSet seen, SimNode node) : SeenSet
{
    public override int Count => seen.Count;

    public override long ClosedGapIds => seen.ClosedGapIds;

    public override DeduplicationResult TryAdd(in MessageId id, long position, long now, int bringer, out long known)
    {
        var result = seen.TryAdd(id, position, now, bringer, out known);
        (ForgottenOrigins, LastForgotten) = (seen.ForgottenOrigins, seen.LastForgotten);
        // A message that did not come from a peer is a local append.
        if (bringer == NoSender)
        {
            var isNew = result == DeduplicationResult.New;
            node.Record.LastDedupResult = (id, isNew);
            node.Record.DedupResults.Enqueue((id, isNew, node.Node.AppendProcessor.AreHeld));
        }
        return result;
    }

    public override bool UsesSequenceIds => seen.UsesSequenceIds;

    public override bool IsUnstored(in MessageId id) => seen.IsUnstored(id);

    public override bool TryForgetUnstored(in MessageId id) => seen.TryForgetUnstored(id);

    public override NumberInterval[] NumbersOf(ulong origin) => seen.NumbersOf(origin);

    public override void Restore(ulong origin, IReadOnlyList<NumberInterval> numbers) => seen.Restore(origin, numbers);

    public override void Restore(in MessageId id, long position) => seen.Restore(id, position);

    public override void ReleaseSender(int bringer) => seen.ReleaseSender(bringer);

    public override void OnAppended(FloodMessage message) => seen.OnAppended(message);

    public override void RestoreIfReleased(in Wire.ReceivedRecord entry, long now) =>
        seen.RestoreIfReleased(entry, now);

    public override bool Contains(in MessageId id, long now, out long known) => seen.Contains(id, now, out known);

    public override void OnRemovedFromLog(in MessageId id)
    {
        seen.OnRemovedFromLog(id);
        node.World.Oracle.Delivery.OnLeftLog(node, id);
    }
}
