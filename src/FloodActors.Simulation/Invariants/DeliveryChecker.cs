using FloodActors.Peers;

namespace FloodActors.Simulation;

/// <summary>Checks that every message reaches every node exactly once, unless an event reports the loss.</summary>
internal sealed class DeliveryChecker(SimWorld world, Oracle oracle) : InvariantCheckerBase(world, oracle)
{
    /// <summary>
    /// Checks the messages that a node has just ingested from a peer, starting at log position <c>from</c>.
    /// </summary>
    public void OnReceived(SimNode node, long from)
    {
        var record = node.Record;
        var log = node.Node.State.Log;
        Oracle.Appends.Sync(node);
        if (node.Node.HasEnded) Break(Guarantee.NothingSilent, $"{node.Name} delivered a message after it stopped");
        for (var position = from; position < log.Next; position++)
        {
            var entry = log[position];
            if (!Model.MessagesById.TryGetValue(entry.Id, out var message))
            {
                Break(Guarantee.Once, $"{node.Name} delivered {entry.Id}, which was never appended");
                return;
            }
            if (entry.From is not { } peer || !record.ObligationsByPeerId.TryGetValue(peer, out var source))
            {
                Break(Guarantee.NothingSilent,
                    $"{node.Name} delivered message {message.Index} from {entry.From}, with which it was never linked");
                return;
            }
            if (Model.IsRefused(node, message.Body.Span, null))
                Break(Guarantee.NothingSilent,
                    $"{node.Name} delivered message {message.Index}, which its validator refuses");
            if (record.Rejected.Contains(message.Index) && Model.CannotForget(node))
                Break(Guarantee.Once, $"{node.Name} delivered message {message.Index}, which its validator rejected");
            CheckDroppedHistoryReported(node, source);
            if (!message.Authors.Contains(entry.Author))
                Break(Guarantee.Once,
                    $"{node.Name} delivered message {message.Index} with the author {entry.Author}, which is wrong");
            var orderedBy = record.ObligationsByPeerId[node.Node.State.PeerAt(log.MetadataOf(position).OrderedBy).Id];
            Oracle.CausalOrder.CheckOrder(node, message, orderedBy);
            RecordDelivery(node, message, source.Incarnation);
            Oracle.Statistics.RecordDelivered(node, entry, message);
        }
    }

    /// <summary>Checks that a message that a node leaves out as history was appended before the node started.</summary>
    public void OnSurplusHistory(SimNode node, MessageId id)
    {
        var message = Model.MessagesById[id];
        if (message.AppendedAt > Oracle.LossNotices.HistoryEndOf(node))
            Break(Guarantee.NothingSilent, $"{node.Name} dropped message {message.Index} as history, but it is newer");
        node.Record.Declined.Add(message.Index);
        node.Record.Excused.Add(message.Index);
        node.Record.SurplusHistory.Add(message.Index);
    }

    /// <summary>
    /// Records that an external stream attached to a node received a message, and checks that the stream supports the
    /// message's payload kind.
    /// </summary>
    public void OnStreamReceived(SimNode node, SimStreamPeer stream, FloodMessage message)
    {
        if (((byte)stream.Use.Kinds & (1 << (byte)message.Kind)) == 0)
            Break(Guarantee.NothingSilent,
                $"{node.Name} sent stream {stream.Use.Id} a message of the unsupported kind {message.Kind}");
        stream.ReceivedModel.Delivered.Add(Model.IndexOf(message.Id));
    }

    public void RecordDelivery(SimNode node, MessageGroundTruth message, ulong source)
    {
        var record = node.Record;
        if (!record.Delivered.Add(message.Index))
        {
            Model.HasRedeliveries = true;
            if (!Model.MayBeForgotten(record, message.Index))
                Break(Guarantee.Once, $"{node.Name} delivered message {message.Index} twice");
        }
        record.History.Add(message.Index);
        record.Sources.Add(source);
    }

    /// <summary>
    /// Records that a message left a node's log. Peers that lack the message will not receive it from this node.
    /// </summary>
    public void OnLeftLog(SimNode node, in MessageId id)
    {
        Oracle.Appends.Sync(node);
        var record = node.Record;
        var position = Oracle.TopicBuffers.RecordEviction(node, id);
        var index = record.History[position];
        foreach (var peer in node.Node.State.Peers)
        {
            var receivedModel = Model.Receivers[peer.Incarnation];
            if (receivedModel.Delivered.Contains(index) || DurabilityChecker.CanSendFromStore(node, peer, position))
                continue;
            receivedModel.Excused.Add(index);
            if (record.Obligations.TryGetValue(peer.Incarnation, out var obligations))
                obligations.EvictedUnsent.Add(index);
        }
    }

    /// <summary>
    /// Determines which messages a node must send to a newly connected peer, and which the peer is allowed to miss.
    /// </summary>
    public void OpenObligations(SimNode node, Link link, PeerConnected connected, DeliveryObligations obligations)
    {
        var (record, receivedModel) = (node.Record, obligations.Peer);
        var wasKept = ReferenceEquals(obligations.Cursor, link.Peer);
        record.ObligationsByPeerId[connected.Peer] = obligations;
        obligations.Begin(link, connected.HistoryDropped);
        obligations.LogAtOpen = (node.Node.State.Log.DataStart, node.Node.State.Log.Next);
        obligations.AwaitsCheckpoint = link.Peer!.AwaitsCheckpoint;
        if (wasKept) return;
        var start = obligations.Start = link.Peer.Cursor.Acked;
        // A peer that has not yet sent its replication checkpoint (how far it has read this node's log) may already
        // have all earlier messages.
        var log = node.Node.State.Log;
        if (TopicBufferChecker.HasBuffers(node) && node.Store is null && !receivedModel.IsStream
            && start > log.DataFirst)
        {
            Break(
                Guarantee.Everywhere,
                $"{node.Name} sends {connected.Peer} the log from position {start}, but has messages from "
                    + $"{log.DataFirst}");
        }
        obligations.GoneAtOpen =
            obligations.AwaitsCheckpoint ? 0 : (log.TopicBuffers is null ? start : log.Dropped) - connected.HistoryLost;
        for (var position = 0; position < (log.TopicBuffers is null ? start : record.History.Count); position++)
        {
            var isUnbuffered = node.Store is null && position < link.Peer.WindowStart && log.Holds(position)
                && log.TopicBuffers?.Has(log[position]) == false;
            if (position >= start && !isUnbuffered && !TopicBufferChecker.WasEvicted(node, position)) continue;
            var index = record.History[position];
            if (index < 0 || receivedModel.Delivered.Contains(index)) continue;
            receivedModel.Excused.Add(index);
            // Record whether the peer lacks this message because it connected too late, or because the message was
            // evicted unsent. If the message was still in the log when the node discarded its previous send position
            // for this peer, the loss was reported then. Messages from before the peer first joined were not part of
            // that report.
            if (position >= obligations.CursorRemovedAt || position < obligations.Joined)
                obligations.GoneBeforeLink.Add(index);
            else obligations.EvictedUnsent.Add(index);
        }
    }

    /// <summary>
    /// Checks that a neighbour has every message that this node has had, except for messages that an event reported as
    /// lost.
    /// </summary>
    public void CheckNeighbourHasAll(SimNode node, ulong incarnation, ReceivedMessagesModel neighbour, string name)
    {
        if (!node.Record.Obligations.TryGetValue(incarnation, out var obligations)
            || !node.Node.Links.Any(link => link.IsUp && link.Node!.Incarnation == incarnation)) return;
        long missing = 0;
        var example = -1;
        HashSet<int>? lacking = null; // the history may contain a message twice
        foreach (var index in node.Record.History)
        {
            if (!Model.IsLacking(node, obligations, index) || !(lacking ??= []).Add(index)) continue;
            if (!obligations.EvictedUnsent.Contains(index))
            {
                Break(
                    Guarantee.Everywhere,
                    $"{name} lacks message {index}, which its neighbour {node.Name} has had, and which did not leave "
                    + "the log before");
                return;
            }
            missing++;
            example = index;
        }
        var unreported = node.Node.State.Peers.FirstOrDefault(p => p.Incarnation == incarnation)?.SkipCounts.ToReport
            ?? 0;
        if (missing <= obligations.Reported + unreported) return;
        Break(
            obligations.Reported == 0 ? Guarantee.Everywhere : Guarantee.NothingSilent,
            $"{name} lacks {missing} messages that left the log of its neighbour {node.Name} (message {example} is "
            + $"one); {obligations.Reported} were reported");
    }

    /// <summary>Checks that the peer reported how many messages had left its log when the link came up.</summary>
    private void CheckDroppedHistoryReported(SimNode node, DeliveryObligations source)
    {
        if (source.DroppedChecked || source.Peer is not ExpectedNodeState peer
            || !peer.Obligations.TryGetValue(node.Incarnation, out var owed)) return;
        if (!PeerLinkLookups.AreEndsOfOneLink(owed.Link, source.Link)) return;
        source.DroppedChecked = true;
        if (owed.GoneAtOpen > source.DroppedReported + owed.Reported + (owed.Cursor?.SkipCounts.ToReport ?? 0))
        {
            Break(
                Guarantee.NothingSilent,
                $"{owed.GoneAtOpen} messages had left the log of {source.PeerName} when it linked with {node.Name}, "
                + $"but it reported {source.DroppedReported}");
        }
    }
}
