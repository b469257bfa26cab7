using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Scheduling;

namespace FloodActors.Ingest;

/// <summary>The rule of <see cref="RequestSchedule.DueAt"/> that last changed the time of a request.</summary>
internal enum RequestReason { ExpectedArrival, EarlierRequests, Immediate, LargeMessage, Backlog, Congestion, Silence }

/// <summary>
/// Decides when a missing message is requested. A message that is only late must not be requested, because the request
/// adds a duplicate to a busy path and changes the broadcast tree. <see cref="DueAt"/> has all the rules, and the other
/// members collect what those rules need. Times are milliseconds of the monotonic clock.
/// </summary>
internal sealed class RequestSchedule
{
    private const long MinDelayMs = PendingMessageTracker.MinRequestDelayMs;
    private const long RetryMs = PendingMessageTracker.RequestRetryMs;

    private readonly InboundBacklogDetector _backlog = new();
    private long _delayMs = MinDelayMs;
    private long _lastPushedAt; // when a frame from a peer last added messages to the log

    public CongestionDetector Congestion { get; } = new();

    /// <summary>True if <see cref="Tick"/> has nothing to do.</summary>
    public bool IsIdle => _delayMs == MinDelayMs;

    /// <summary>
    /// Returns a time that has passed if the message must be requested from the peer now, and otherwise the time at
    /// which to decide again. The reason names the rule that chose the time.
    /// </summary>
    /// <param name="announced">The message. Its <c>RequestAt</c> keeps any change of the wait.</param>
    /// <param name="peer">The peer that would be asked.</param>
    /// <param name="bytesAhead">The bytes requested from the peer, plus those that wait ahead of this message.</param>
    /// <param name="isLargeArriving">Whether a link is receiving a message that spans several frames.</param>
    /// <param name="now">The current time.</param>
    public (long At, RequestReason Reason) DueAt(
        ref AnnouncedMessageFetchState announced, Peer peer, long bytesAhead, bool isLargeArriving, long now)
    {
        // The wait begins as the expected arrival of the message, or of the response to the last request.
        ref var requestAt = ref announced.RequestAt;
        var reason = RequestReason.ExpectedArrival;

        // Extend the wait while the peer that was last asked is still serving earlier requests, because a peer responds
        // in order.
        if (announced is { GoneCount: 0, LastRequestedFrom: { Connected: true } last })
        {
            var turn = last.Inbox.Wants.LastProgressBefore(announced.RequestNumber) + TimeoutMs(announced);
            turn = Math.Min(turn, announced.RequestedAt + TransitTimeEstimator.MaxRequestTimeoutMs);
            if (turn > requestAt) (requestAt, reason) = (turn, RequestReason.EarlierRequests);
        }
        if (requestAt == AnnouncedMessageFetchState.Immediately) return (now, RequestReason.Immediate);

        // Extend the wait while a large message is arriving, because it may be the missing message or precede it.
        if (requestAt <= now && isLargeArriving
            && now - Math.Max(announced.Since, announced.RequestedAt) < TransitTimeEstimator.MaxMsFor(announced.Size))
            (requestAt, reason) = (now + MinDelayMs, RequestReason.LargeMessage);

        // Delay the first request while a backlog is arriving. Messages offered as history have Size 0 and are exempt,
        // because they are not part of that backlog.
        var dueAt = announced is { Size: > 0, Attempts: 0 } ? _backlog.RequestTimeOf(announced, now) : requestAt;
        if (dueAt != requestAt) reason = RequestReason.Backlog;

        // A request to a distant peer waits while the path may be saturated.
        if (dueAt <= now && announced.ExpectedTransitMs > 0)
        {
            var until = Congestion.SuppressionEndFor(announced.Size, peer, isLargeArriving ? now : announced.Since);
            if (CongestionDetector.Defers(peer, bytesAhead, until, now))
                (dueAt, reason) = (Math.Max(until, now + MinDelayMs), RequestReason.Congestion);
        }
        if (dueAt <= now || announced.Attempts > 0 || isLargeArriving) return (dueAt, reason);

        // A wait is checked once no message has arrived for a second, because it may rest on estimates from a time when
        // a process was busy. A nearby peer is then asked, and one that seems distant is measured again.
        var checkAt = Math.Max(_lastPushedAt, announced.Since) + CongestionDetector.BrokenRouteMs;
        if (now < checkAt) return (Math.Min(dueAt, checkAt), reason);
        if (peer.Rtt.IsNear) requestAt = Math.Min(requestAt, now);
        if (peer.Rtt.IsFar) peer.Rtt.ProbeSoon(now);
        return (Math.Min(dueAt, now + RetryMs), RequestReason.Silence);
    }

    /// <summary>When a message that is announced now should have arrived over another link.</summary>
    public long ExpectedArrival(int size, Func<BandwidthLatencyEstimate> slowestPath, long now) => now + _delayMs
        + (size > TransitTimeEstimator.SmallMessageBytes ? TransitTimeEstimator.MsFor(size, slowestPath()) : 0);

    /// <summary>Like <see cref="ExpectedArrival"/>, for an offer, whose sender has already waited.</summary>
    public long ExpectedArrivalOfOffered(long now) => now + _delayMs - MinDelayMs;

    /// <summary>When the response to a request that is sent now should have arrived.</summary>
    public static long ExpectedResponse(in AnnouncedMessageFetchState announced, long weight, Peer peer, long now) =>
        now + TimeoutMs(announced) + TransitTimeEstimator.MsFor(weight, peer.Paths.In);

    /// <summary>Counts the bytes that a frame has added to the log. Returns true if a wait may have ended.</summary>
    public bool OnPushed(long frameBytes, long logBytes, long maxLag, long now)
    {
        if (frameBytes > 0) _lastPushedAt = now;
        _backlog.OnPushed(frameBytes, now);
        return _backlog.OnLogGrown(logBytes, maxLag, now);
    }

    /// <summary>Increases the delay, because a requested message arrived over another link first.</summary>
    public void OnUnnecessaryRequest() =>
        _delayMs = Math.Min(PendingMessageTracker.MaxRequestDelayMs, (_delayMs * 5 / 4) + 1);

    /// <summary>Gradually shortens the delay.</summary>
    public void Tick() => _delayMs = Math.Max(MinDelayMs, _delayMs - (_delayMs / 32));

    private static long TimeoutMs(in AnnouncedMessageFetchState announced) =>
        RetryMs << Math.Min(announced.Attempts, 5);
}
