using FloodActors.Core;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>
/// Carries the need for pacing from a slow reader's node to the publishers. A node asks each peer that sends it new
/// messages to pause. The request is a lease, which the node renews while messages arrive and withdraws when its
/// readers have recovered.
/// <para>
/// A request travels back only as many links as the messages have crossed. Each relay lowers that number, so forwarded
/// requests cannot sustain each other in a cycle.
/// </para>
/// </summary>
internal sealed class PauseRequests(FloodState state)
{
    /// <summary>The accounted bytes that a peer must send for each request. Less traffic is never paced.</summary>
    public const long MinBytes = 16 * 1024;

    internal const long LeaseMs = 500;

    /// <summary>The interval between renewals.</summary>
    private const long RenewalMs = 100;

    // The values are classes, because the runtime has no precompiled dictionary for a struct of ours.
    private readonly Dictionary<Peer, ReceivedRequest> _received = [];
    private readonly Dictionary<Peer, SentRequest> _sent = [];
    private int _reach; // how many links this node's requests may cross; 0 if it makes none

    /// <summary>True if a reader on this node or another is falling behind.</summary>
    public bool MustPace => _reach > 0 || _received.Count > 0;

    public bool IsIdle => _received.Count + _sent.Count == 0;

    /// <summary>A peer whose request is in force, or null.</summary>
    public Peer? Requester => _received.Keys.FirstOrDefault();

    /// <summary>Replaces a peer's request. A request with 0 hops is a withdrawal.</summary>
    public void OnRequest(Peer from, int hops) => _received[from] = new(hops, state.Shared.Now + LeaseMs);

    /// <summary>Asks a peer to pause if necessary, after its batch has extended the log from a position.</summary>
    public void OnReceived(Peer from, long position)
    {
        var log = state.Log;
        if (_reach == 0 || !from.Capabilities.Supports(RecordType.Pause)) return;
        if (!_sent.TryGetValue(from, out var sent)) _sent[from] = sent = new SentRequest();
        if ((sent.Bytes += log.BytesBetween(position, log.Next)) < MinBytes) return;
        sent.Bytes = 0;
        var hops = 1;
        for (; position < log.Next; position++) hops = Math.Clamp(log[position].Hops, hops, _reach);
        if (hops <= sent.Hops && state.Shared.Now < sent.RenewAt) return;
        (sent.Hops, sent.RenewAt) = (hops, state.Shared.Now + RenewalMs);
        Request(from, hops);
    }

    /// <summary>Forgets the requests that have ended, and withdraws this node's if their cause is gone.</summary>
    /// <param name="isReaderBehind">Whether one of this node's own readers needs pacing.</param>
    /// <returns>True if a withdrawal was queued.</returns>
    public bool Update(bool isReaderBehind)
    {
        _reach = isReaderBehind ? byte.MaxValue : 0;
        if (IsIdle) return false;
        foreach (var (peer, (hops, expiresAt)) in _received)
        {
            if (hops == 0 || state.Shared.Now >= expiresAt || !peer.Connected) _received.Remove(peer);
            else _reach = Math.Max(_reach, hops - 1);
        }
        var hasWithdrawn = false;
        foreach (var (peer, sent) in _sent)
        {
            if (_reach >= Math.Max(1, sent.Hops) && peer.Connected) continue;
            _sent.Remove(peer);
            if (sent.Hops == 0 || !peer.Connected) continue;
            Request(peer, hops: 0);
            hasWithdrawn = true;
        }
        return hasWithdrawn;
    }

    private static void Request(Peer peer, int hops) =>
        peer.Outbox.EnqueueControl(new LinkRecord(RecordType.Pause, null, new[] { (byte)hops }));

    private sealed record ReceivedRequest(int Hops, long ExpiresAt);

    private sealed class SentRequest
    {
        /// <summary>The number of links that the request may cross; 0 before the first request.</summary>
        public int Hops { get; set; }

        public long RenewAt { get; set; }

        /// <summary>The accounted bytes that the peer has sent toward the next request.</summary>
        public long Bytes { get; set; }
    }
}
