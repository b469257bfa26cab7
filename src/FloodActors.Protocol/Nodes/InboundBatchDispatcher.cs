using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>
/// Passes record batches received from peers to the node's replication state, and notifies each link when its batch has
/// been processed.
/// </summary>
internal sealed class InboundBatchDispatcher(NodeServices node, FlowController flow)
{
    private readonly List<(Link Link, ReceivedBatch Batch)> _unconfirmed = [];

    public void OnBatch(Link link, ReceivedBatch batch)
    {
        var (state, isProcessed) = (node.State, true);
        if (link.Peer is { } peer && link.IsUp)
        {
            link.LastBatchAt = node.At.Now;
            var before = state.Log.Next;
            if (peer.IsStream && node.Settings.Validator is not null) Stamp(batch);
            flow.OnReceiving(peer, batch);
            isProcessed = state.Receive(peer, batch, node.At);
            flow.OnReceived(peer, before);
            node.ReportReceivedFrom(before);
            // Check the flow-control window. The check is unnecessary if the batch had no control records and was
            // processed immediately.
            if ((!isProcessed || batch.HasControlRecords) && state.Orderer.HasOverrun(peer))
                LinkTable.End(
                    link, LinkEnd.ProtocolError, "sent more unprocessed data than the flow-control window allows");
        }
        // Delay confirming the batch while store writes are behind. The delay is the only backpressure on a stream peer
        // (an external stream of plain values, not a node), whose values are always added to the log immediately.
        if (link is ExternalStreamLink && state.Retention.IsStoreBehind) ConfirmLater(link, batch);
        else if (isProcessed) link.Driver.OnProcessed(batch);
        else link.Driver.OnHeld(batch);
        if (link.Peer?.ValidationFailures is { CloseReason: { } closeReason })
            LinkTable.End(link, LinkEnd.Rejected, closeReason);
    }

    /// <summary>
    /// Tells each link which of its batches have now been processed, after they were held back for causal order or for
    /// a slow store.
    /// </summary>
    public void ConfirmCompleted()
    {
        var passed = node.State.Orderer.CompletedBatches;
        foreach (var (peer, batch) in passed) peer.Link?.Driver.OnProcessed(batch);
        passed.Clear();
        if (_unconfirmed.Count > 0 && node.State.Retention.IsStoreBehind) return;
        foreach (var (link, batch) in _unconfirmed) link.Driver.OnProcessed(batch);
        _unconfirmed.Clear();
        node.State.Shared.PendingWork &= ~PendingWork.AckHeldBatches;
    }

    private void ConfirmLater(Link link, ReceivedBatch batch)
    {
        _unconfirmed.Add((link, batch));
        node.State.Shared.PendingWork |= PendingWork.AckHeldBatches;
    }

    /// <summary>
    /// Adds the append time to values that arrive from an external stream, for which this node acts as the publisher.
    /// Without a shared timestamp, time-based validators on different nodes could disagree.
    /// </summary>
    private void Stamp(ReceivedBatch batch)
    {
        for (var i = 0; i < batch.Count; i++)
        {
            ref var entry = ref batch.Entries[i];
            if (!entry.IsMessage || !entry.Header.IsEmpty) continue;
            var header = MessageHeader.Create(default);
            MessageHeader.Stamp(header, node.At.WallTicks);
            entry.Header = header;
        }
    }

    /// <summary>
    /// Reports that a value from an external stream cannot be added to the log, or that a message cannot be written to
    /// that stream.
    /// </summary>
    public void OnFault(Link link, in MessageId message, bool wasIncoming, string reason)
    {
        var (name, counters) = (link.Node!.NodeName, node.State.Counters);
        if (wasIncoming)
        {
            counters.InvalidFromPeer++;
            node.Raise(new MessageRefused(name, message, reason));
            return;
        }
        counters.UnsuitableForPeer++;
        link.Peer?.SkipCounts.CountUnsendable();
        node.Raise(new MessageNotSent(name, message, reason));
    }
}
