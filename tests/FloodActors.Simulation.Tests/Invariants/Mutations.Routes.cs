using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Simulation.Tests;

/// <summary>
/// Injected bugs in announcing message ids, requesting missing messages, and buffering for causal order.
/// </summary>
internal static partial class Mutations
{
    /// <summary>Announces ids in reverse log order.</summary>
    public sealed class AnnouncesOutOfOrder : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records) =>
            RewriteIds(records, RecordType.Ids, LinkRecord.AnnouncementSize, ids => Enumerable.Reverse(ids));
    }

    /// <summary>Delivers buffered messages before their causal predecessors have arrived.</summary>
    public sealed class DeliversBeforeCausalPredecessors : Mutation
    {
        public override void Ticking(SimNode node)
        {
            foreach (var peer in node.Node.State.Peers)
            {
                if (!peer.Inbox.TryPeek(out var batch) || !batch.Entries[batch.Next].IsAnnouncement) continue;
                batch.NextId++;
            }
        }
    }

    /// <summary>Never requests a missing message, unless it was offered during the initial sync.</summary>
    public sealed class NeverRequestsMissingMessages : Mutation
    {
        private readonly HashSet<MessageId> _offered = [];

        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            RewriteIds(records, RecordType.Offer, LinkRecord.AnnouncementSize, ids =>
            {
                foreach (var id in ids) _offered.Add(MessageId.Read(id));
                return ids;
            });
            RewriteIds(records, RecordType.Want, MessageId.Size, ids =>
                ids.Where(id => _offered.Contains(MessageId.Read(id))));
        }
    }

    /// <summary>Does not request a message again after the response is lost.</summary>
    public sealed class NeverRetriesMessageRequests : Mutation
    {
        private readonly Dictionary<Peer, SimNode> _nodes = [];
        private readonly HashSet<(SimNode, MessageId)> _asked = [];

        public override void Opened(SimNode node, Link link) => _nodes[link.Peer!] = node;

        public override void Sending(Peer cursor, List<LinkRecord> records) =>
            RewriteIds(records, RecordType.Want, MessageId.Size, ids =>
                ids.Where(id => _asked.Add((_nodes[cursor], MessageId.Read(id)))));
    }

    /// <summary>Does not respond to requests for messages that have left the log.</summary>
    public sealed class IgnoresRequestsForEvictedMessages : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records) =>
            RewriteIds(records, RecordType.Gone, MessageId.Size, _ => []);
    }

    /// <summary>
    /// Discards the message ids that are waiting to be announced to a peer when the link to that peer is lost.
    /// </summary>
    public sealed class DropsPendingAnnouncements : Mutation
    {
        public override void Ended(SimLink link)
        {
            if (link.Record.Peer is { Cursor: { PendingAnnouncements.Count: > 0 } cursor })
                cursor.BeginAt(cursor.Scanned);
        }
    }

    /// <summary>
    /// Announces no message ids to peers that receive payloads by another route, so they cannot detect a missing
    /// message.
    /// </summary>
    public sealed class SendsNoIdAnnouncements : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records) =>
            RewriteIds(records, RecordType.Ids, LinkRecord.AnnouncementSize, _ => []);
    }

    /// <summary>Does not limit a peer's unacknowledged batches.</summary>
    public sealed class IgnoresInFlightLimit : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records) =>
            cursor.Cursor.InFlight.Limit = int.MaxValue;
    }

    /// <summary>Forwards a message ahead of its causal predecessors, but labels it as being in order.</summary>
    public sealed class MarksOutOfOrderMessagesAsOrdered : Mutation
    {
        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            for (var i = 0; i < records.Count; i++)
                if (records[i].Type == RecordType.Early) records[i] = records[i] with { Type = RecordType.Message };
        }
    }

    /// <summary>
    /// Forwards a message ahead of its causal predecessors, but never sends the announcement that establishes its place
    /// in the order.
    /// </summary>
    public sealed class DoesNotAnnounceEarlyMessages : Mutation
    {
        private readonly HashSet<(Peer, MessageId)> _early = [];

        public override void Sending(Peer cursor, List<LinkRecord> records)
        {
            foreach (var record in records)
                if (record.Type == RecordType.Early) _early.Add((cursor, record.Message!.Id));
            RewriteIds(records, RecordType.Ids, LinkRecord.AnnouncementSize, ids =>
                ids.Where(id => !_early.Contains((cursor, MessageId.Read(id)))));
        }
    }

    private static void RewriteIds(
        List<LinkRecord> records, RecordType type, int size, Func<byte[][], IEnumerable<byte[]>> change)
    {
        for (var i = 0; i < records.Count; i++)
        {
            if (records[i].Type != type) continue;
            var rewritten = change([.. records[i].Control.ToArray().Chunk(size)]);
            records[i] = records[i] with { Control = rewritten.SelectMany(bytes => bytes).ToArray() };
        }
    }
}
