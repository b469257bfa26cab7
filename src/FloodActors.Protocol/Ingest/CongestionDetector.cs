using System.Numerics;
using FloodActors.Links;
using FloodActors.Peers;
using FloodActors.Scheduling;

namespace FloodActors.Ingest;

/// <summary>
/// Detects that messages from high-latency (distant) peers are late because a network path is saturated. Their ids
/// still arrive on time over other links, so the messages look lost. Requesting them would add duplicates to the path
/// and keep it saturated indefinitely.
/// </summary>
/// <remarks>
/// A distant peer is first asked for a few bytes, and for everything once it has responded in time. While late messages
/// keep arriving, distant peers are asked for nothing. Requests to nearby peers or to an only peer, and requests during
/// the initial sync, are never limited.
/// </remarks>
internal sealed class CongestionDetector
{
    /// <summary>
    /// The number of missing bytes that may be requested before the path is known to have spare capacity.
    /// </summary>
    internal const int InitialRequestBytes = TransitTimeEstimator.SmallMessageBytes;

    /// <summary>
    /// The longest time for which requests for missing messages are suspended because of congestion. Without this
    /// limit, one peer whose messages are always late would block requests for messages that are really lost.
    /// </summary>
    internal const long MaxSuppressionMs = 60_000;

    /// <summary>How long a timely response counts as proof of spare capacity.</summary>
    private const long UncongestedForMs = 2000;

    /// <summary>After a message arrives late, requests are suspended for this multiple of its delay.</summary>
    private const int DelayFactor = 4;

    /// <summary>
    /// A saturated path still delivers messages, only late. If none arrives for this long, while peers announce
    /// <see cref="BrokenRouteBytes"/> of small messages, the eager parent is assumed to have stopped forwarding.
    /// </summary>
    internal const long BrokenRouteMs = 1000;

    /// <inheritdoc cref="BrokenRouteMs"/>
    internal const int BrokenRouteBytes = 1 << 20;

    /// <summary>
    /// Twice the peak queueing delay of a dozen links that share a slow path. The peer's RTT cannot replace this
    /// value, because probes also wait behind this node's outbound backlog.
    /// </summary>
    private const long IdlePathMs = 4000;

    private long _endsAt; // the latest end of the current suppression
    private (long At, long BytesAnnouncedSince) _lastLateArrival;

    /// <summary>
    /// Requests to distant peers are suppressed until this time, in milliseconds of the monotonic clock. Suppression
    /// ends early if the eager parent stops forwarding, because peers could otherwise evict the missing messages.
    /// </summary>
    public long SuppressedUntil
    {
        get => _lastLateArrival.BytesAnnouncedSince < BrokenRouteBytes
            ? field : Math.Min(field, _lastLateArrival.At + BrokenRouteMs);
        private set;
    }

    /// <summary>
    /// The expected transit time from a distant peer over an uncongested path, starting with the initial congestion
    /// window.
    /// </summary>
    public static int ExpectedTransitMs(Peer peer, int size) => (int)(PendingMessageTracker.MaxRequestDelayMs
        + (peer.Rtt.RoundTripMs * (2 + BitOperations.Log2((uint)(size / CongestionWindow.InitialBytes) + 1))));

    /// <summary>True if a request must wait, given the bytes that are requested or waiting ahead of it.</summary>
    public static bool Defers(Peer peer, long bytesAhead, long suppressedUntil, long now) =>
        peer.Rtt.IsFar && now >= peer.Inbox.Wants.UncongestedUntil
            && (now < suppressedUntil || bytesAhead >= InitialRequestBytes);

    /// <summary>
    /// Returns <see cref="SuppressedUntil"/> for one message. A saturated path keeps delivering, so the message is not
    /// queued there if no late message has arrived for its transit time plus <see cref="IdlePathMs"/>.
    /// </summary>
    /// <param name="size">The message's size in bytes.</param>
    /// <param name="peer">The peer that would be asked.</param>
    /// <param name="since">The earliest time from which the path may count as idle.</param>
    public long SuppressionEndFor(int size, Peer peer, long since) => Math.Min(
        SuppressedUntil,
        Math.Max(_lastLateArrival.At, since) + TransitTimeEstimator.MsFor(size, peer.Paths.In) + IdlePathMs);

    /// <summary>Records the first announcement of a missing message.</summary>
    public void OnAnnounced(int size)
    {
        // On a slow path, larger messages can arrive more than a second apart.
        if (size <= TransitTimeEstimator.SmallMessageBytes) _lastLateArrival.BytesAnnouncedSince += size;
    }

    /// <summary>Records the arrival of a pushed message that a distant peer had announced.</summary>
    /// <param name="announced">The announcement.</param>
    /// <param name="since">When the wait for the message began.</param>
    /// <param name="at">When the message arrived.</param>
    public void OnArrived(in AnnouncedMessageFetchState announced, long since, long at)
    {
        if (announced.ExpectedTransitMs == 0 || at - since <= announced.ExpectedTransitMs) return;
        // Start a new period in which missing messages are not requested. If the previous period reached its maximum
        // length, first allow requests briefly.
        if (at > SuppressedUntil && (SuppressedUntil < _endsAt || at > _endsAt + PendingMessageTracker.RequestRetryMs))
            _endsAt = at + MaxSuppressionMs;
        var maxDelayMs = Math.Max(
            TransitTimeEstimator.MaxRequestTimeoutMs, TransitTimeEstimator.MaxMsFor(announced.Size));
        SuppressedUntil = Math.Clamp(at + Math.Min(DelayFactor * (at - since), maxDelayMs), SuppressedUntil, _endsAt);
        _lastLateArrival = (Math.Max(at, _lastLateArrival.At), 0);
    }

    /// <summary>
    /// Counts a timely <c>Gone</c> record as a response. Otherwise a node would work through a long run of evicted ids
    /// at <see cref="InitialRequestBytes"/> for each round trip, while the newer messages behind them are evicted too.
    /// </summary>
    public static void OnGone(in AnnouncedMessageFetchState announced, OutstandingMessageRequests wants, long now)
    {
        if (now - announced.RequestedAt <= announced.ExpectedTransitMs) wants.UncongestedUntil = now + UncongestedForMs;
    }

    /// <summary>
    /// Records a response from the peer that was most recently asked for the message. A late response limits requests
    /// to <see cref="InitialRequestBytes"/> again. It does not suppress them, because it does not show that other
    /// messages are on their way: a peer sends a stored backlog only on request.
    /// </summary>
    public static void OnResponse(in AnnouncedMessageFetchState announced, OutstandingMessageRequests wants, long now)
    {
        var isTimely = now - announced.RequestedAt <= announced.ExpectedTransitMs;
        wants.UncongestedUntil = isTimely ? now + UncongestedForMs : 0;
    }
}
