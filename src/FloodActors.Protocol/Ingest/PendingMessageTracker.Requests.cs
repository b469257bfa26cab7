using FloodActors.Peers;
using FloodActors.Scheduling;

namespace FloodActors.Ingest;

/// <content>Decides when to request a missing message, and from which peer.</content>
internal sealed partial class PendingMessageTracker
{
    /// <summary>The number of ids in a peer's queue that a scan for overdue messages always covers.</summary>
    internal const int MinScannedIds = 2_048;

    private readonly InboundBacklogDetector _backlog = new();

    /// <inheritdoc cref="InboundBacklogDetector.OnPushed"/>
    public void OnPushed(long frameBytes, long logBytes, long maxLag, long now)
    {
        _backlog.OnPushed(frameBytes, now);
        if (_backlog.OnLogGrown(logBytes, maxLag, now)) NextRequestAt = 0;
    }

    /// <summary>Requests messages that have been missing for too long.</summary>
    /// <param name="peers">The peers whose inbound queues are waiting for a missing message.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    public void RequestOverdue(List<Peer> peers, long now)
    {
        if (now < RequestDeadline.At) return;
        (NextRequestAt, _waitsForSpace) = (long.MaxValue, false);
        foreach (var peer in peers) RequestOverdue(peer, now);
    }

    private void RequestOverdue(Peer peer, long now)
    {
        var inbox = peer.Inbox;
        var (isFirst, missing, scanned) = (true, 0L, 0);
        foreach (var (id, size) in inbox.PendingIds())
        {
            // A node that catches up has the same long queue of ids from every peer, and scans after every batch. One
            // buffer of requests keeps a nearby link busy, so look no further until the queue has moved.
            if (++scanned > MinScannedIds && missing > maxOutOfOrderBytes && !peer.Rtt.IsFar)
            {
                _waitsForSpace = true;
                break;
            }
            if (!TryFindAnnounced(id, out var message)) continue;
            var isMissing = message.State is PendingMessageState.Announced or PendingMessageState.Requested;
            // The later ids wait behind this one. Scanning them after every batch would slow a node that is behind.
            if (isMissing && IsQueuedInBacklog(message.Announced, now)) break;
            var weight = OutOfOrderWeight(size);
            if (isMissing && inbox.Wants.MayRequest(id) && IsDue(ref message.Announced, now)
                && !IsDeferredByCongestion(message.Announced, peer, missing, now))
            {
                if (!isFirst && !HasSpaceForResponse(inbox, weight))
                {
                    _waitsForSpace = true;
                    return;
                }
                SendRequest(ref message.Announced, id, weight, peer, now);
            }
            (isFirst, missing) = (false, isMissing ? missing + weight : missing);
        }
        // Schedule another check, so that the queue eventually skips a missing message that no peer can supply any
        // more.
        if (inbox.Length > 0 && inbox.Wants.Any) NextRequestAt = Math.Min(NextRequestAt, now + GoneAfterMs);
    }

    /// <summary>
    /// Requests the newest missing message from a peer that has evicted an older one. Only a request for a message that
    /// the peer still has grafts the link. A node that asked for the oldest messages alone could lose every race with
    /// their eviction, and receive nothing until the traffic ends.
    /// </summary>
    private void RequestNewest(Peer peer, long now)
    {
        var (inbox, id) = (peer.Inbox, peer.Inbox.Wants.NewestAnnounced);
        if (!TryFindAnnounced(id, out var message) || message.State != PendingMessageState.Announced) return;
        var weight = OutOfOrderWeight(message.Announced.Size);
        // The response stays buffered until the queue reaches it, and must leave space for the requests before it.
        if (inbox.OutOfOrderBytes <= maxOutOfOrderBytes / 2 && HasSpaceForResponse(inbox, weight))
            SendRequest(ref message.Announced, id, weight, peer, now);
    }

    private bool HasSpaceForResponse(PeerHoldBackQueue inbox, long weight) =>
        inbox.Wants.PendingBytes + inbox.OutOfOrderBytes + weight <= maxOutOfOrderBytes;

    private bool IsDue(ref AnnouncedMessageFetchState announced, long now)
    {
        // Extend the timeout while the peer is still serving earlier requests, because it responds in order.
        if (announced is { GoneCount: 0, LastRequestedFrom: { Connected: true } last })
        {
            var turn = last.Inbox.Wants.LastProgressBefore(announced.RequestNumber) + RequestTimeoutMs(announced);
            announced.RequestAt = Math.Max(
                announced.RequestAt, Math.Min(turn, announced.RequestedAt + TransitTimeEstimator.MaxRequestTimeoutMs));
        }
        // Postpone the request while a large message is arriving, because this message may be that one or be queued
        // behind it. RequestAt = 0 forces the request anyway.
        if (announced.RequestAt > 0 && announced.RequestAt <= now && IsLargeMessageArriving?.Invoke() == true
            && now - Math.Max(announced.Since, announced.RequestedAt) < TransitTimeEstimator.MaxMsFor(
                announced.Size)) announced.RequestAt = now + MinRequestDelayMs;
        var dueAt = RequestTimeOf(announced, now);
        if (dueAt <= now) return true;
        NextRequestAt = Math.Min(NextRequestAt, dueAt);
        return false;
    }

    // History, which has no size here, is not on its way over another link.
    private long RequestTimeOf(in AnnouncedMessageFetchState announced, long now) =>
        announced is { RequestAt: > 0, Size: > 0, Attempts: 0 }
            ? _backlog.RequestTimeOf(announced, now) : announced.RequestAt;

    /// <summary>True if the <see cref="InboundBacklogDetector"/> defers the request.</summary>
    private bool IsQueuedInBacklog(in AnnouncedMessageFetchState announced, long now)
    {
        var dueAt = RequestTimeOf(announced, now);
        if (dueAt <= Math.Max(announced.RequestAt, now)) return false;
        NextRequestAt = Math.Min(NextRequestAt, dueAt);
        return true;
    }

    /// <summary>True if congestion control defers the request. See <see cref="CongestionDetector"/>.</summary>
    /// <param name="announced">The announced message.</param>
    /// <param name="peer">The peer that would be asked.</param>
    /// <param name="before">The total size of the missing messages ahead of this one in the peer's queue.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    private bool IsDeferredByCongestion(in AnnouncedMessageFetchState announced, Peer peer, long before, long now)
    {
        if (announced.ExpectedTransitMs == 0 || announced.RequestAt == 0 || CongestionDetector.IsUncongested(peer, now))
            return false;
        if (now >= _congestion.SuppressedUntil && before < CongestionDetector.InitialRequestBytes) return false;
        NextRequestAt = Math.Min(NextRequestAt, Math.Max(_congestion.SuppressedUntil, now + MinRequestDelayMs));
        return true;
    }

    private void SendRequest(
        ref AnnouncedMessageFetchState announced, in MessageId id, long weight, Peer peer, long now)
    {
        announced.RequestAt = now + RequestTimeoutMs(announced) + TransitTimeEstimator.MsFor(weight, peer.Paths.In);
        (announced.LastRequestedFrom, announced.RequestedAt, announced.Size) =
            (peer, now, (int)Math.Min(weight, int.MaxValue));
        announced.RequestNumber = peer.Inbox.Wants.Add(id, weight, comparer);
        announced.Attempts++;
        NextRequestAt = Math.Min(NextRequestAt, announced.RequestAt);
        peer.Outbox.Wants.Add(id);
    }

    private static long RequestTimeoutMs(in AnnouncedMessageFetchState announced) =>
        RequestRetryMs << Math.Min(announced.Attempts, 5);
}
