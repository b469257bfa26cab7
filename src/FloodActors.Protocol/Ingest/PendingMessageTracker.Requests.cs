using System.Diagnostics.CodeAnalysis;
using FloodActors.Peers;

namespace FloodActors.Ingest;

/// <content>Finds the missing messages that <see cref="RequestSchedule"/> makes due, and requests them.</content>
internal sealed partial class PendingMessageTracker
{
    /// <summary>
    /// Once an id must wait, a scan ends after this many further ids without a request. Without this look-ahead, one
    /// slow response would delay the requests for all later messages.
    /// </summary>
    private const int LookAheadIds = 16;

    private bool _isScanUnfinished; // the last scan ended before the end of a queue
    private bool _mustRestartScans;

    /// <summary>For tests: the number of ids that the scans for overdue messages have examined.</summary>
    public long ScannedIdCount { get; private set; }

    /// <inheritdoc cref="InboundBacklogDetector.OnPushed"/>
    public void OnPushed(long frameBytes, long logBytes, long maxLag, long now)
    {
        if (Schedule.OnPushed(frameBytes, logBytes, maxLag, now)) NextRequestAt = 0;
    }

    /// <summary>Requests messages that have been missing for too long.</summary>
    /// <param name="peers">The peers whose inbound queues are waiting for a missing message.</param>
    /// <param name="now">Milliseconds of the monotonic clock.</param>
    public void RequestOverdue(List<Peer> peers, long now)
    {
        if (now < RequestDeadline.At) return;
        (NextRequestAt, _isScanUnfinished) = (long.MaxValue, false);
        foreach (var peer in peers)
        {
            if (_mustRestartScans) peer.Inbox.ScanStart = default;
            _isScanUnfinished |= !RequestOverdue(peer, peers, now);
            // Schedule another check, so that the queue eventually skips a message that no peer can supply any more.
            if (peer.Inbox is { Length: > 0, Wants.Any: true })
                NextRequestAt = Math.Min(NextRequestAt, now + GoneAfterMs);
        }
        _mustRestartScans = false;
    }

    /// <summary>
    /// Requests the overdue messages in a peer's queue, in order. A node that is behind has the same long queue from
    /// every peer and scans after every batch. A scan therefore begins at the first id that had to wait last time, and
    /// passes a waiting id only as far as <see cref="LookAheadIds"/> allows.
    /// </summary>
    /// <returns>False if the scan ended before the end of the queue.</returns>
    private bool RequestOverdue(Peer peer, List<Peer> peers, long now)
    {
        var inbox = peer.Inbox;
        // One peer's request buffer cannot saturate a high-RTT path, so distant peers share the initial sync.
        var lookAhead = peer.Rtt.IsFar && !peer.InitialSync.IsDone ? int.MaxValue : LookAheadIds;
        var waitingBytes = 0L; // of the missing messages that this scan has not requested
        foreach (var (id, size, position) in inbox.PendingIds(inbox.ScanStart))
        {
            if (waitingBytes == 0) inbox.ScanStart = position;
            else if (lookAhead-- == 0) return false;
            ScannedIdCount++;
            if (!IsRequestable(id, inbox, out var message)) continue;
            ref var announced = ref message.Announced;
            var (weight, before) = (OutOfOrderWeight(size), inbox.Wants.PendingBytes + waitingBytes);
            var dueAt = Schedule.DueAt(ref announced, peer, before, IsLargeMessageArriving?.Invoke() == true, now).At;
            if (dueAt <= now && YieldsToFasterStore(peer, peers, announced, weight, isNext: waitingBytes == 0, now))
                dueAt = now + MinRequestDelayMs;
            if (dueAt > now)
            {
                waitingBytes += weight;
                NextRequestAt = Math.Min(NextRequestAt, dueAt);
                continue;
            }
            // The first message in the queue is requested even without space, or the queue could never move.
            if (!HasSpaceForResponse(inbox, weight) && id != FirstAnnouncedIn(inbox)) return false;
            SendRequest(ref announced, id, weight, peer, now);
            lookAhead = Math.Max(lookAhead, LookAheadIds);
        }
        if (waitingBytes == 0) inbox.ScanStart = inbox.End;
        return true;
    }

    /// <summary>
    /// True if the first request for a stored message should go to another, nearby store that responds faster. That
    /// store's log is shorter, so its link has waited for this peer's, and would otherwise stay behind for the whole
    /// copy. If the message is the next in order, the other link must have buffer space, as it may be waiting for it.
    /// </summary>
    private bool YieldsToFasterStore(
        Peer peer, List<Peer> others, in AnnouncedMessageFetchState announced, long weight, bool isNext, long now)
    {
        if (!peer.IsSendingStoredLog || announced.Attempts > 0) return false;
        foreach (var other in others)
        {
            if (other is { IsSendingStoredLog: true, Rtt.IsFar: false } && announced.Holders.Contains(other.Slot)
                && other.History.LacksOldMessages && now - other.History.HeldAt < GapDetector.MaxHistoryWaitMs
                && other.History.ResponseMs < peer.History.ResponseMs
                && (!isNext || HasSpaceForResponse(other.Inbox, weight))) return true;
        }
        return false;
    }

    /// <summary>Scans every queue from its head, because a message that a scan has passed is missing again.</summary>
    private void RestartScans() => (_mustRestartScans, NextRequestAt) = (true, 0);

    private MessageId FirstAnnouncedIn(PeerHoldBackQueue inbox) =>
        inbox.PendingIds().First(queued => TryFindAnnounced(queued.Id, out _)).Id;

    /// <summary>True if the message is missing, and the peer may be asked for it.</summary>
    private bool IsRequestable(
        in MessageId id, PeerHoldBackQueue inbox, [MaybeNullWhen(false)] out PendingMessage message) =>
        TryFindAnnounced(id, out message)
            && message.State is PendingMessageState.Announced or PendingMessageState.Requested
            && inbox.Wants.MayRequest(id);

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

    private static void MeasureResponse(in AnnouncedMessageFetchState announced, Peer peer, long now)
    {
        peer.History.ResponseMs = now - announced.RequestedAt;
        if (peer.Rtt.IsFar) CongestionDetector.OnResponse(announced, peer.Inbox.Wants, now);
    }

    private void SendRequest(
        ref AnnouncedMessageFetchState announced, in MessageId id, long weight, Peer peer, long now)
    {
        if (announced is { GoneCount: 0, LastRequestedFrom.History: { } overdue })
            overdue.ResponseMs = Math.Max(overdue.ResponseMs ?? 0, now - announced.RequestedAt);
        announced.RequestAt = RequestSchedule.ExpectedResponse(announced, weight, peer, now);
        (announced.LastRequestedFrom, announced.RequestedAt, announced.Size) =
            (peer, now, (int)Math.Min(weight, int.MaxValue));
        announced.RequestNumber = peer.Inbox.Wants.Add(id, weight, comparer);
        announced.Attempts++;
        NextRequestAt = Math.Min(NextRequestAt, announced.RequestAt);
        peer.Outbox.Wants.Add(id);
    }
}
