using FloodActors.Log;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Subscriptions;

/// <content>
/// Carries the positions to the node's next run. A node with a store writes them there. Otherwise its peers keep them,
/// and also send the <see cref="Unhandled"/> messages again.
/// </content>
internal sealed partial class RestartPositions
{
    private long _previousWallTicks = -1;
    private bool _arePositionsDamaged;
    private bool _hasInheritedLoss;

    /// <summary>
    /// The previous run's positions, if they arrived during the leave and before any message. This run has then
    /// made no progress, so they replace the result of <see cref="HandOver"/>.
    /// </summary>
    public byte[]? UnusedPositions { get; private set; }

    /// <summary>Loads the previous run's positions, after the log and the keys have been restored.</summary>
    public void Restore(RecoveredState stored, SubscriptionStartPoint runStart)
    {
        (RunStart, _hasRunBefore) = (runStart, stored.Next > 0 || stored.ResumePoints is not null);
        (var positions, _hasInheritedLoss) = SubscriberPositionCodec.DecodeStored(stored.ResumePoints, stored.Next);
        _arePositionsDamaged = positions is null;
        SetPrevious(positions ?? []);
    }

    /// <summary>Encodes the positions for the last write of this run, or returns null to write none.</summary>
    public byte[]? EncodeForStore(IEnumerable<SubscriberProgress> running)
    {
        if (!IsStopping || !storedLog.HasStore) return null;
        var positions = CollectPositions(running);
        if (!_isHosted && positions.Count + _previous.Count == 0) return null;
        return SubscriberPositionCodec.EncodeForStore(positions, Unhandled?.HasLoss == true, log.Next);
    }

    /// <summary>
    /// Records the subscribers' progress when the node begins to leave. Returns the positions that the peers must keep,
    /// or null if there are none.
    /// </summary>
    /// <param name="running">The subscribers that have not stopped.</param>
    /// <param name="wallTicks">The time, by which the next run finds the latest of several records.</param>
    /// <param name="hasGaps">True if the log lacks messages, which a version vector would mark as handled.</param>
    /// <param name="received">The node's own version vector.</param>
    public byte[]? HandOver(
        IEnumerable<SubscriberProgress> running, long wallTicks, bool hasGaps, List<VersionVectorEntry> received)
    {
        var positions = CollectPositions(running);
        // The node's own callbacks need no position, because they receive everything that the peers send again.
        positions.RemoveAll(position => position is { Identity: SubscriberIdentity.NodeCallbacks, HasLoss: false });
        if (storedLog.HasStore || positions.Count == 0) return null;
        // The vectors from the previous run stay valid if they cannot be advanced.
        if (!hasGaps) SetVersionVectors(positions);
        // Within a rank, a full record first drops the positions of idle topics, whose subscribers can repeat nothing.
        positions = [.. positions.OrderBy(position => (position.DropRank, position.IsIdle))];
        if (!hasGaps && log.First > 0) CoverEvicted(positions, received);
        foreach (var position in positions)
        {
            position.Point = new ResumePoint(ResumePoint.NoBacklog, 0);
            if (position.HasLoss) position.Handled = [];
        }
        var (bytes, count) = SubscriberPositionCodec.EncodeForPeers(positions, wallTicks);
        if (count < positions.Count)
            shared.LogWarning(
                $"Peers cannot keep the positions of {positions.Count - count} of {positions.Count} subscribers, so "
                + "the node forgets them, beginning with those that have been absent longest. Such a subscriber can "
                + "repeat messages, or miss some without a notice. Use StartPosition.Live for subscribers that need "
                + "no position, or set flood.store.path");
        return bytes;
    }

    /// <summary>
    /// Adopts the positions that a peer has kept, and matches them with the subscribers that have already started or
    /// stopped. Returns false if the node has no use for the positions.
    /// </summary>
    public bool TryAdopt(byte[] bytes, IEnumerable<RestartClaim> running)
    {
        if (storedLog.HasStore) return false;
        if (SubscriberPositionCodec.Decode(bytes) is not var (positions, wallTicks))
        {
            shared.LogWarning("A peer returned damaged subscriber positions, so subscribers may have missed messages");
            return false;
        }
        if (wallTicks <= _previousWallTicks) return false;
        _previousWallTicks = wallTicks;
        if (shared.Phase == ShutdownPhase.Leaving)
        {
            if (shared.Counters.Delivered > 0) return false;
            UnusedPositions = bytes;
        }
        _hasRunBefore = true;
        // Begin at 0 if the log has evicted messages, because any of them may have been unhandled.
        var point = new ResumePoint(log.First > 0 ? 0 : ResumePoint.NoBacklog, 0);
        SetPrevious(positions.Select(position => position with { Point = point }));
        foreach (var message in log.Read(0, log.Next))
            foreach (var topic in topics.Matching(message).Append(topics.WholeLog)) MarkUnhandled(topic, message);
        foreach (var claim in running)
        {
            Match(claim);
            ExtendStartup(claim, shared.Now);
        }
        foreach (var stopped in _stopped.Values) Match(stopped);
        return true;
    }

    private void SetPrevious(IEnumerable<SubscriberPosition> positions)
    {
        _previous.Clear();
        foreach (var topic in topics.All.Append(topics.WholeLog).ToList())
        {
            topic.WithoutBacklog.Clear();
            topics.UnwatchIfUnused(topic);
        }
        foreach (var position in positions)
        {
            if (position.MayBeRenamed) (position with { Identity = SubscriberIdentity.Any }).AddTo(_previous);
            position.AddTo(_previous);
        }
        foreach (var position in _previous.Values.Where(position => position.Point.Position >= log.Next))
            topics.Watch(position.Subject).WithoutBacklog.Add(position);
    }
}
