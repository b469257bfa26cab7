using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Retention;

/// <summary>Decides which slow readers block appends under <c>on-lag = wait</c>. An append waits for every slow reader,
/// with these exceptions to prevent deadlock:
/// <list type="bullet"><item>An append from inside a subscriber waits only for peers, which never wait for subscribers.
/// An extra <c>max-lag</c> of retention keeps subscribers from skipping as a result.</item>
/// <item>
/// An append from any other actor may use that extra retention too, because a subscriber may be waiting for that actor.
/// </item>
/// <item>
/// If <c>lag-timeout</c> is set, a reader that makes no progress for that long stops blocking appends until its lag is
/// back to half of <c>max-lag</c>.
/// </item>
/// </list></summary>
internal sealed class AppendBackpressure(
    FloodSettings settings, FloodLog log, StoredLog storedLog, PeerList peers, Subscribers subscribers)
{
    /// <summary>
    /// How many bytes beyond the log's capacity are retained for a slow reader before it has to skip messages.
    /// </summary>
    public long RetentionBytes { get; private set; } = settings.MaxLag;

    /// <summary>The readers that have exceeded <c>lag-timeout</c>. <c>FlowController</c> maintains the set.</summary>
    public HashSet<ILogReader> TimedOut { get; } = [];

    /// <summary>
    /// True if an append of this accounted size, in bytes, must wait for a connected peer or a subscriber.
    /// </summary>
    public bool MustWait(long weight, AppendCallerKind by)
    {
        if (settings.OnLag != LagPolicy.Wait) return false;
        var start = log.StartWith(weight, settings.Capacity, settings.CapacityBytes);
        if (log.BytesBetween(log.First, start) <= settings.MaxLag) return false;
        foreach (var peer in peers.All)
            if (peer.Connected && log.BytesBetween(NeededBy(peer), start) > settings.MaxLag && IsWaitedFor(peer))
                return true;
        var limit = by == AppendCallerKind.Other ? settings.MaxLag : 2 * settings.MaxLag;
        if (by == AppendCallerKind.Subscriber || log.BytesBetween(subscribers.Slowest, start) <= limit) return false;
        foreach (var (subscriber, needed) in subscribers.Needs)
            if (log.BytesBetween(needed, start) > limit && IsWaitedFor(subscriber)) return true;
        return false;
    }

    /// <inheritdoc cref="LogRetention.ExtendRetention"/>
    public void ExtendRetention() => RetentionBytes = Math.Clamp(LagOfSubscribers, RetentionBytes, 2 * settings.MaxLag);

    /// <summary>
    /// Lowers the number of bytes retained for slow subscribers back towards <c>max-lag</c> as they catch up.
    /// </summary>
    public void ShrinkRetention()
    {
        if (RetentionBytes > settings.MaxLag)
            RetentionBytes = Math.Clamp(LagOfSubscribers, settings.MaxLag, RetentionBytes);
    }

    /// <summary>The oldest message that a peer still needs in memory.</summary>
    public long NeededBy(Peer peer)
    {
        var taken = peer.Cursor.Acked;
        var isServedFromStore = storedLog.Serves(taken) || (!peer.Connected && peer.LogId != 0);
        // A peer that can be served from the store needs memory only for the messages that have not been written yet.
        return isServedFromStore ? Math.Max(taken, storedLog.Stored) : taken;
    }

    private long LagOfSubscribers => log.BytesBetween(Math.Max(log.First, subscribers.Slowest), log.DataStart);

    private bool IsWaitedFor(ILogReader reader) => !TimedOut.Contains(reader);
}
