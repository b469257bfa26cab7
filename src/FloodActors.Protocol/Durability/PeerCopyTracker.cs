using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Durability;

/// <summary>
/// Tracks which peers have stored the messages that appends wait for. After such messages are sent to a peer that the
/// <see cref="PeerCopySelector"/> has chosen, a <c>Sync</c> request follows. Each link has at most one request
/// outstanding, and the next request batches the messages sent in the meantime.
/// </summary>
internal sealed class PeerCopyTracker
{
    private readonly SharedNodeContext _shared;
    private readonly PeerCopySelector _selector;
    private readonly List<PendingPeerCopies> _awaited = []; // ordered by Number
    private long _last;
    private ulong _requestNumber;

    public PeerCopyTracker(SharedNodeContext shared, DeadlineRegistry deadlines) =>
        (_shared, _selector) = (shared, new PeerCopySelector(_awaited, shared, deadlines));

    /// <summary>The number of responses from peers to requests to confirm that messages are on disk.</summary>
    public long ResponseCount { get; private set; }

    public void Await(PendingPeerCopies message)
    {
        message.Number = ++_last;
        _awaited.Add(message);
        _selector.OnAwaiting(message);
        _shared.PendingWork |= PendingWork.RequestReplicaAcks;
    }

    public void Tick() => _selector.Tick();

    /// <summary>Removes the messages that no append waits for.</summary>
    public void RemoveCompleted()
    {
        _awaited.RemoveAll(static message => message.IsCompleted);
        if (_awaited.Count == 0) _shared.PendingWork &= ~PendingWork.RequestReplicaAcks;
    }

    /// <summary>
    /// Adds a <c>Sync</c> request to a peer's outgoing batch, asking it to confirm that it has stored the messages that
    /// appends wait for. Adds nothing while an earlier request is unanswered.
    /// </summary>
    public void AddSyncRequest(LinkDurabilityRecordHandler exchange, List<LinkRecord> into)
    {
        if (exchange.PendingRequest is not null || _awaited.Count == 0 || _awaited[^1].Number <= exchange.RequestedUpTo
            || !_selector.MayAsk(exchange))
            return;
        var (peer, messages) = (exchange.Peer, CollectUnrequested(exchange));
        if (messages.Count == 0) return;
        exchange.PendingRequest = (++_requestNumber, messages);
        var request = DurabilityRequestCodec.EncodeRequest(
            _requestNumber, IdsOf(messages, areValues: false), IdsOf(messages, areValues: true));
        into.Add(new LinkRecord(RecordType.Sync, null, request));
        peer.Cursor.InFlight.Add(InFlightBatches.EntryOverhead + request.Length);
    }

    /// <summary>Handles a <c>Synced</c> response, which lists the messages missing from the peer's store.</summary>
    public void OnSyncResponse(LinkDurabilityRecordHandler exchange, ReadOnlySpan<byte> response)
    {
        if (exchange.PendingRequest is not { } asked || DurabilityRequestCodec.NumberOf(response) != asked.Number)
            return;
        ResponseCount++;
        exchange.PendingRequest = null;
        var missing = DurabilityRequestCodec.IdsIn(response);
        _selector.OnResponse(exchange, hasAll: missing.Count == 0);
        // The peer's rules also cover a keyed value that was replaced before the peer had seen its topic.
        foreach (var message in asked.Messages)
            message[exchange.Peer.LogId] = !missing.Contains(message.Id) && exchange.Stores(message.Header) != false;
    }

    /// <summary>
    /// Returns the messages that were sent to the peer but not yet included in a request, up to the limit of one
    /// request.
    /// </summary>
    private List<PendingPeerCopies> CollectUnrequested(LinkDurabilityRecordHandler exchange)
    {
        var (peer, messages) = (exchange.Peer, new List<PendingPeerCopies>());
        for (var i = FirstAfter(exchange.RequestedUpTo); i < _awaited.Count && messages.Count < LinkRecord.MaxIds; i++)
        {
            var message = _awaited[i];
            if (message.Position > peer.Cursor.Sent || peer.KeysSentUpTo(message.KeyChange) < message.KeyChange) break;
            exchange.RequestedUpTo = message.Number;
            if (message[peer.LogId] != true && message.CanBeConfirmedBy(peer)) messages.Add(message);
        }
        return messages;
    }

    private int FirstAfter(long number)
    {
        var (low, high) = (0, _awaited.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_awaited[middle].Number <= number) low = middle + 1;
            else high = middle;
        }
        return low;
    }

    private static List<MessageId> IdsOf(List<PendingPeerCopies> messages, bool areValues) =>
        [.. messages.Where(message => message.IsKeyed == areValues).Select(message => message.Id)];
}
