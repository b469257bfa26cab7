using System.Buffers.Text;
using FloodActors.Log;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors.Subscriptions;

/// <content>
/// Carries the subscribers' positions to the node's next run. A node with a store writes them there. Otherwise its
/// peers keep them, and also send the <see cref="Unhandled"/> messages again.
/// </content>
internal sealed partial class Subscribers
{
    /// <summary>A stored resume point with this name, which no topic has, stands for an unreported loss.</summary>
    private const string LossMarker = "";

    /// <summary>The limits on what <see cref="CoverEvicted"/> adds, so that all positions fit in one record.</summary>
    private const int MaxEvictedOrigins = 32, MaxEvictedEntries = 4096;

    /// <summary>
    /// The name of the stored entry with this point holds the encoded positions. Earlier releases take the entry for an
    /// idle topic, and resume from the other entries, which have the earliest point of each topic.
    /// </summary>
    private static readonly ResumePoint s_positionsMarker = new(ResumePoint.NoBacklog, long.MaxValue);

    private readonly Dictionary<(string, string), SubscriberPosition> _previous = [];
    private long _previousWallTicks = -1;
    private bool _arePositionsDamaged;
    private bool _hasInheritedLoss;

    /// <summary>
    /// The previous run's positions, if they arrived during the leave and before any message. This run has then
    /// made no progress, so they replace the result of <see cref="HandOver"/>.
    /// </summary>
    public byte[]? UnusedPositions { get; private set; }

    /// <summary>Loads the previous run's positions, after the log and the keys have been restored.</summary>
    public void RestoreResumePoints(RecoveredState stored)
    {
        (_runStart, _hasRunBefore) = (Now, stored.Next > 0 || stored.ResumePoints is not null);
        var points = stored.ResumePoints is { } bytes ? ResumePoint.Decode(bytes, stored.Next) : [];
        _hasInheritedLoss = points?.Remove(LossMarker) == true;
        var positions = points?.FirstOrDefault(entry => entry.Value == s_positionsMarker).Key switch
        {
            null => points?.Where(entry => entry.Key.Length <= TopicCodecAndKey.MaxTopic)
                .Select(entry => new SubscriberPosition(entry.Key, SubscriberIdentity.Unknown, entry.Value)),
            var text => Base64.IsValid(text)
                ? SubscriberPositionCodec.Decode(Convert.FromBase64String(text), int.MaxValue)?.Positions : null,
        };
        _arePositionsDamaged = positions is null;
        SetPrevious(positions ?? []);
    }

    /// <summary>Encodes the positions for the last write of this run, or returns null to write none.</summary>
    public byte[]? EncodeResumePoints()
    {
        if (!IsStopping || !_storedLog.HasStore) return null;
        var positions = CollectPositions();
        if (!_isHosted && positions.Count + _previous.Count == 0) return null;
        var points = positions.Where(position => position.Subject.Length > 0)
            .GroupBy(position => position.Subject, position => position.Point)
            .Select(topic => (topic.Key, topic.Aggregate((earliest, point) => earliest.Min(point))))
            .Append((Convert.ToBase64String(SubscriberPositionCodec.Encode(positions, 0)), s_positionsMarker));
        if (Unhandled?.HasLoss == true) points = points.Append((LossMarker, new ResumePoint(0, 0)));
        return ResumePoint.Encode(points, _log.Next);
    }

    /// <summary>
    /// Records the subscribers' progress when the node begins to leave. Returns the positions that the peers must keep,
    /// or null if there are none.
    /// </summary>
    /// <param name="wallTicks">The time, by which the next run finds the latest of several records.</param>
    /// <param name="hasGaps">True if the log lacks messages, which a version vector would mark as handled.</param>
    /// <param name="received">The node's own version vector.</param>
    public byte[]? HandOver(long wallTicks, bool hasGaps, List<VersionVectorEntry> received)
    {
        AdvanceShutdown(ShutdownPhase.Leaving);
        var positions = CollectPositions();
        // The node's own callbacks receive everything that the peers send again.
        positions.RemoveAll(position => position is { Identity: SubscriberIdentity.NodeCallbacks, HasLoss: false });
        if (_storedLog.HasStore || positions.Count == 0) return null;
        // The vectors from the previous run stay valid if they cannot be advanced.
        if (!hasGaps) SetVersionVectors(positions);
        // Within a rank, a full record first drops the positions of idle topics, whose subscribers can repeat nothing.
        positions = [.. positions.OrderBy(position => (position.DropRank, position.IsIdle))];
        if (!hasGaps && _log.First > 0) CoverEvicted(positions, received);
        foreach (var position in positions)
        {
            position.Point = new ResumePoint(ResumePoint.NoBacklog, 0);
            if (position.HasLoss) position.Handled = [];
        }
        var (bytes, count) = SubscriberPositionCodec.EncodeForPeers(positions, wallTicks);
        if (count < positions.Count)
            LogWarning?.Invoke(
                $"Peers cannot keep the positions of {positions.Count - count} of {positions.Count} subscribers, so "
                + "the node forgets those that have been absent longest. If they return, they can repeat messages, or "
                + "miss some without a notice. Use StartPosition.Live for subscribers that need no position, or set "
                + "flood.store.path");
        return bytes;
    }

    /// <summary>Applies the positions that a peer has kept, also to subscribers that have started or stopped.</summary>
    public void OnPreviousPositions(byte[] bytes)
    {
        if (_storedLog.HasStore) return;
        if (SubscriberPositionCodec.Decode(bytes) is not var (positions, wallTicks))
        {
            LogWarning?.Invoke("A peer returned damaged subscriber positions, so subscribers may have missed messages");
            return;
        }
        if (wallTicks <= _previousWallTicks) return;
        _previousWallTicks = wallTicks;
        if (_call.Phase == ShutdownPhase.Leaving)
        {
            if (_call.Counters.Delivered > 0) return;
            UnusedPositions = bytes;
        }
        _hasRunBefore = true;
        // Any message that has already been evicted may have been unhandled.
        var point = new ResumePoint(_log.First > 0 ? 0 : ResumePoint.NoBacklog, 0);
        SetPrevious(positions.Select(position => position with { Point = point }));
        foreach (var message in _log.Read(0, _log.Next))
            foreach (var topic in TopicsOf(message).Append(_wholeLog)) MarkUnhandled(topic, message);
        foreach (var subscriber in IdentifiedSubscribers)
        {
            Inherit(subscriber);
            ResumeRunning(subscriber);
            ReportInheritedLoss(subscriber);
        }
        foreach (var stopped in _stopped.Values) Inherit(stopped);
        _call.PendingWork |= PendingWork.Dispatch | PendingWork.RecomputeRetention;
    }

    private void SetPrevious(IEnumerable<SubscriberPosition> positions)
    {
        _previous.Clear();
        foreach (var topic in SubscribedTopics.Append(_wholeLog).ToList())
        {
            topic.WithoutBacklog.Clear();
            UnwatchIfUnused(topic);
        }
        foreach (var position in positions)
        {
            if (position.MayBeRenamed) (position with { Identity = SubscriberIdentity.Any }).AddTo(_previous);
            position.AddTo(_previous);
        }
        foreach (var position in _previous.Values.Where(position => position.Point.Position >= _log.Next))
            TopicOf(position).WithoutBacklog.Add(position);
    }

    /// <summary>Translates log positions into version vectors, in one pass over the messages in memory.</summary>
    private void SetVersionVectors(List<SubscriberPosition> positions)
    {
        var byTopic = positions.ToLookup(TopicOf);
        var vectors = byTopic.ToDictionary(topic => topic.Key, _ => new Dictionary<ulong, long>());
        var next = 0L;
        foreach (var position in positions.OrderBy(position => position.Point.Position))
        {
            ReadUpTo(position.Point.Position);
            var inherited = position.Handled;
            position.Handled = new(vectors[TopicOf(position)]);
            // The peers may not yet have repeated all that an earlier run had handled. After the startup, an origin
            // without messages in the log is dropped, which bounds the vector.
            foreach (var (origin, number) in inherited)
            {
                if (position.Handled.TryGetValue(origin, out var highest) || IsStarting)
                    position.Handled[origin] = Math.Max(highest, number);
            }
        }
        ReadUpTo(_log.Next);

        void ReadUpTo(long end)
        {
            foreach (var message in _log.Read(next, end).Where(message => message.Number > 0))
            {
                foreach (var topic in TopicsOf(message).Append(_wholeLog))
                {
                    if (!vectors.TryGetValue(topic, out var vector)) continue;
                    var origin = message.Author.Incarnation;
                    if (message.Number > vector.GetValueOrDefault(origin)) vector[origin] = message.Number;
                    else ExcludeLate(byTopic[topic], message);
                }
            }
            next = end;
        }
    }

    /// <summary>
    /// Extends the vectors over handled messages that have left memory, because a peer may still have them. Every
    /// subscriber has finished an origin's messages before the first one that any of them has left unhandled.
    /// The positions must be ordered by rank, because earlier ranks get the limited entries first.
    /// </summary>
    private void CoverEvicted(List<SubscriberPosition> positions, List<VersionVectorEntry> received)
    {
        var budget = MaxEvictedEntries;
        foreach (var rank in positions.GroupBy(position => position.DropRank))
        {
            var mostRecent = received.OrderBy(entry => entry.AgeMs)
                .Take(Math.Min(MaxEvictedOrigins, budget / rank.Count()));
            foreach (var (origin, highest, _) in mostRecent)
            {
                var finished = Math.Min(highest, Unhandled?.FirstNumberOf(origin) - 1 ?? highest);
                foreach (var position in rank)
                    position.Handled[origin] = Math.Max(finished, position.Handled.GetValueOrDefault(origin));
                budget -= rank.Count();
            }
        }
    }

    /// <summary>Lowers the vectors of subscribers that stopped before a message arrived out of order.</summary>
    private static void ExcludeLate(IEnumerable<SubscriberPosition> positions, FloodMessage late)
    {
        foreach (var position in positions)
        {
            if (position.Point.Position <= late.Position && position.HasHandled(late))
                position.Handled[late.Author.Incarnation] = late.Number - 1;
        }
    }
}
