using System.Buffers.Binary;
using FloodActors.Core;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>
/// Tells the publishers which nodes are starved. Like <see cref="PauseRequests"/>, a report goes to each peer that
/// sends new messages, and travels back only as many links as they have crossed. Unlike a request, it is renewed even
/// if no message arrives, because the publishers may have stopped for it.
/// <para>
/// An entry with a reach of 0 names a starved node that is not at risk. It counts toward an overload, but nobody waits
/// for it, and only that node's peers forward it.
/// </para>
/// </summary>
internal sealed class StarvationReports(FloodState state)
{
    private const int MaxEntries = 64;
    private const int EntrySize = LinkRecord.StarvedNodeSize;
    private const long RenewalMs = 200;

    private readonly Dictionary<Peer, ReceivedReport> _received = [];
    private readonly Dictionary<Peer, SentReport> _sent = [];
    private readonly Dictionary<ulong, long> _reach = []; // how many links each reported node's entry may cross
    private bool _isAnyAtRisk;

    public bool IsIdle => _received.Count + _sent.Count + _reach.Count == 0;

    /// <summary>Replaces a peer's report. The entries are copied, because their batch may be reused.</summary>
    public void OnReport(Peer from, ReadOnlySpan<byte> entries) => _received[from] = new ReceivedReport(
        entries[..Math.Min(entries.Length, MaxEntries * EntrySize)].ToArray(),
        state.Shared.Now + StarvedNodes.MemoryMs);

    /// <summary>Makes a peer a recipient of the report, after its batch has extended the log from a position.</summary>
    public void OnReceived(Peer from, long position)
    {
        var log = state.Log;
        if (_reach.Count == 0 || !from.Capabilities.Supports(RecordType.Starved)) return;
        if (!_sent.TryGetValue(from, out var sent)) _sent[from] = sent = new SentReport();
        for (; position < log.Next; position++) sent.Hops = Math.Max(sent.Hops, log[position].Hops);
    }

    /// <summary>Composes this node's report, and returns a peer that reports a node at risk, or null.</summary>
    /// <param name="foundHere">The nodes that this node has found starved, and whether each is at risk.</param>
    /// <param name="evidence">Receives the reported nodes that count toward an overload.</param>
    /// <param name="hasOnePeer">Whether the node has no other peer to compare a report with.</param>
    public Peer? Merge(Dictionary<ulong, bool> foundHere, StarvedNodes evidence, bool hasOnePeer)
    {
        _reach.Clear();
        foreach (var (node, isAtRisk) in foundHere) _reach[node] = isAtRisk ? byte.MaxValue : 0;
        Peer? reporter = null;
        foreach (var (peer, (entries, expiresAt)) in _received)
        {
            if (entries.Length == 0 || state.Shared.Now >= expiresAt || !peer.Connected)
            {
                _received.Remove(peer);
                continue;
            }
            for (var entry = entries.AsSpan(); entry.Length >= EntrySize; entry = entry[EntrySize..])
            {
                var (node, reach) = (BinaryPrimitives.ReadUInt64BigEndian(entry), entry[EntrySize - 1] - 1);
                if (reach > _reach.GetValueOrDefault(node)) _reach[node] = reach;
                if (reach >= 0) reporter = peer;
                else if (node == peer.Incarnation) _reach.TryAdd(node, 0);
                // Ignore a peer's report about this node or its other peers, unless the reporter is the only peer. A
                // reporter with a slow uplink sees all its peers as starved.
                if (node == peer.Incarnation || hasOnePeer || !IsSelfOrPeer(node)) evidence.Add(node);
            }
        }
        _isAnyAtRisk = _reach.Count > 0 && _reach.Values.Max() > 0;
        return reporter;
    }

    /// <summary>Sends, renews or withdraws this node's report. Returns true if a record was queued.</summary>
    public bool Send()
    {
        var hasQueued = false;
        foreach (var (peer, sent) in _sent)
        {
            if (_reach.Count == 0 || !peer.Connected) _sent.Remove(peer);
            else if (state.Shared.Now < sent.RenewAt && sent.IsAnyAtRisk == _isAnyAtRisk) continue;
            if (!peer.Connected) continue;
            peer.Outbox.EnqueueControl(new LinkRecord(RecordType.Starved, null, Encode(sent.Hops)));
            (sent.RenewAt, sent.IsAnyAtRisk, hasQueued) = (state.Shared.Now + RenewalMs, _isAnyAtRisk, true);
        }
        return hasQueued;
    }

    private bool IsSelfOrPeer(ulong node) =>
        node == state.Self.Incarnation || state.Peers.Exists(peer => peer.Connected && peer.Incarnation == node);

    private byte[] Encode(int maxHops)
    {
        var body = new byte[Math.Min(_reach.Count, MaxEntries) * EntrySize];
        var entry = body.AsSpan();
        foreach (var (node, reach) in _reach.OrderByDescending(static pair => pair.Value))
        {
            if (entry.IsEmpty) break;
            BinaryPrimitives.WriteUInt64BigEndian(entry, node);
            entry[EntrySize - 1] = (byte)Math.Min(reach, maxHops);
            entry = entry[EntrySize..];
        }
        return body;
    }

    private sealed record ReceivedReport(byte[] Entries, long ExpiresAt);

    private sealed class SentReport
    {
        /// <summary>The most links that a message from the peer has crossed.</summary>
        public int Hops { get; set; } = 1;

        public long RenewAt { get; set; }

        /// <summary>A change of this value starts or ends a wait, so it is reported at once.</summary>
        public bool IsAnyAtRisk { get; set; }
    }
}
