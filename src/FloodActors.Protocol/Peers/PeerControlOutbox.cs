using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>
/// The outbound state of one link apart from log messages and keyed values: requests, responses and control records.
/// </summary>
internal sealed class PeerControlOutbox
{
    /// <summary>
    /// How long message id announcements (IHAVE) and prune requests are collected before they are sent. If the peer
    /// shows meanwhile that it has a message, that id is not announced.
    /// </summary>
    internal const long BatchDelayMs = 200;

    private readonly List<QueuedControlRecord> _controlRecords = [];

    /// <summary>
    /// True if the message ids queued for the peer must be sent now instead of being batched further.
    /// </summary>
    public bool MustAnnounce { get; set; }

    /// <summary>
    /// Keeps a publisher's messages behind the keyed values that it wrote before them. Created when the first keyed
    /// value of an application is queued for the peer.
    /// </summary>
    public ValueBarriers? ValueBarriers { get; set; }

    /// <summary>The ids to request from the peer.</summary>
    public List<MessageId> Wants { get; } = [];

    /// <summary>
    /// The ids that the peer requested, in order, with their log positions at the time of the request.
    /// </summary>
    public Queue<(MessageId Id, long Position)> PendingResponses { get; } = new();

    /// <summary>
    /// The ids of messages that the peer requested but that this node no longer has. The peer must be told so.
    /// </summary>
    public List<MessageId> Gone { get; } = [];

    /// <summary>Finds requested messages in the store; null until one is needed.</summary>
    public StoredMessageLookup? Lookup { get; set; }

    /// <summary>
    /// Reads the stored log for the peer; null unless the peer needs messages that have been evicted from memory.
    /// </summary>
    public StoredLogReader? StoreReader { get; set; }

    /// <summary>The peer expects no message before this position, but is offered the kept ones.</summary>
    public long LossesFrom { get; set; }

    /// <summary>
    /// The catch-up request of a peer that is offered the whole stored log, while that lasts. Messages that the peer
    /// already has are left out.
    /// </summary>
    public CatchUpRequest? StoreFilter { get; set; }

    /// <summary>
    /// The log range of recent history (<c>data</c>) that must still be offered to the peer before normal sending
    /// starts. It is used only when this node has a store and a new peer has none, because the whole stored log would
    /// be too long for that peer.
    /// </summary>
    public (long Next, long End) DataToOffer { get; set; }

    /// <summary>
    /// The messages offered from <see cref="DataToOffer"/>. They are kept here because they may be evicted before the
    /// peer requests them.
    /// </summary>
    public Dictionary<MessageId, FloodMessage>? Offered { get; set; }

    /// <summary>
    /// The cached log position of the next message that is in the in-memory history (<c>data</c>) but not in the store.
    /// </summary>
    public long NextUnstored { get; set; } = -1;

    public bool HasDataToOffer => DataToOffer.Next < DataToOffer.End;

    /// <summary>
    /// The log position of the last replication checkpoint sent to the peer, and the time at which it was sent, in
    /// milliseconds of the monotonic clock.
    /// </summary>
    public long CheckpointPosition { get; set; }

    /// <inheritdoc cref="CheckpointPosition"/>
    public long CheckpointAt { get; set; }

    /// <summary>
    /// Exchanges replication checkpoints and on-disk confirmations with the peer; null unless both nodes have a store.
    /// </summary>
    public IDurabilityExchange? Durability { get; set; }

    /// <summary>The number of the next held-back message to consider for forwarding ahead of causal order.</summary>
    public long EarlyNext { get; set; }

    /// <summary>
    /// The bytes of keyed values minus the bytes of log messages sent while both were waiting. Used to share the link
    /// fairly between them.
    /// </summary>
    public long KeysAhead { get; set; }

    /// <summary>The addressed messages that wait for the link; null until first needed.</summary>
    public AddressedMessageQueue? Addressed { get; private set; }

    /// <summary>The state of the comparison of the two key tables; null until first needed.</summary>
    public KeyReconciliationState? Keys { get; private set; }

    /// <summary>True if control records are queued.</summary>
    public bool HasControlRecords => _controlRecords.Count > 0;

    /// <summary>
    /// True if this node has message requests to send to the peer, or has not yet answered the peer's requests.
    /// </summary>
    public bool HasRequests => Lookup is not null || PendingResponses.Count + Wants.Count + Gone.Count > 0;

    /// <summary>True if there may be anything to send.</summary>
    public bool HasAny => MustAnnounce || HasDataToOffer || HasControlRecords || KeysAhead != 0 || HasRequests
        || Addressed is { Count: > 0 };

    /// <summary>Returns <see cref="Addressed"/>, creating it if necessary.</summary>
    public AddressedMessageQueue EnsureAddressed() => Addressed ??= new AddressedMessageQueue();

    /// <summary>Returns <see cref="Keys"/>, creating it if necessary.</summary>
    public KeyReconciliationState EnsureKeys() => Keys ??= new KeyReconciliationState();

    /// <summary>True if a control record of this type has been queued but not sent.</summary>
    public bool IsQueued(RecordType type) => _controlRecords.Exists(queued => queued.Record.Type == type);

    /// <summary>
    /// Queues a control record. A record replaces an unsent one of the same type, so the queue cannot grow behind a
    /// stalled link.
    /// </summary>
    /// <param name="record">The control record.</param>
    /// <param name="position">The record waits until the log has been sent up to this position.</param>
    /// <param name="keyChange">The record waits until all keys up to this change have been sent.</param>
    /// <param name="aloneAt">Before this time (monotonic milliseconds), the record is sent only together with other
    /// data.</param>
    public void EnqueueControl(in LinkRecord record, long position = 0, long keyChange = 0, long aloneAt = 0)
    {
        var queued = new QueuedControlRecord(record, position, keyChange, aloneAt);
        for (var i = 0; i < _controlRecords.Count; i++)
        {
            if (_controlRecords[i].Record.Type != record.Type) continue;
            _controlRecords[i] = queued with { AloneAt = Math.Min(aloneAt, _controlRecords[i].AloneAt) };
            return;
        }
        _controlRecords.Add(queued);
    }

    /// <summary>Dequeues a control record that is ready to be sent.</summary>
    /// <param name="sent">The log position up to which the peer has been sent everything.</param>
    /// <param name="keysSent">The change number up to which all keys have been sent.</param>
    /// <param name="now">
    /// The current time if there is nothing else to send; otherwise <see cref="long.MaxValue"/>.
    /// </param>
    /// <param name="record">The control record.</param>
    public bool TryDequeueControl(long sent, long keysSent, long now, out LinkRecord record)
    {
        for (var i = 0; i < _controlRecords.Count; i++)
        {
            var queued = _controlRecords[i];
            if (queued.Position > sent || queued.KeyChange > keysSent || queued.AloneAt > now) continue;
            _controlRecords.RemoveAt(i);
            record = queued.Record;
            return true;
        }
        record = default;
        return false;
    }

    private readonly record struct QueuedControlRecord(LinkRecord Record, long Position, long KeyChange, long AloneAt);
}
