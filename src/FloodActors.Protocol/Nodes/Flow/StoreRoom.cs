using FloodActors.Core;
using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>A low estimate of the backlog that can wait in this node's store before retention deletes it.</summary>
internal sealed class StoreRoom(FloodSettings settings, FloodState state)
{
    /// <summary>Converts a retention time to a size, at the rate of a line of about half a megabit a second.</summary>
    private const long SlowBytesPerMs = 64;

    // A backlog may consist of any topic, so the tightest rule applies.
    private readonly long _bytes = TopicRules.Of(settings).Limits.Select(limit => BytesOf(limit.Unit, limit.Max))
        .Append(BytesOf(RetentionUnit.Ticks, settings.StoreKeepFor.Ticks)).Append(settings.StoreKeepBytes).Min();

    /// <summary>The number of messages that the store keeps.</summary>
    public long Messages => _bytes / state.Log.MeanSize;

    /// <summary>
    /// True if every connected peer has a store, and a backlog of less than a quarter of the room. Groups cannot use
    /// that room, because such a backlog can take hours, and a member waits only minutes for a record.
    /// </summary>
    /// <param name="weight">A peer's estimated backlog on all nodes, as a multiple of that on this node.</param>
    public bool FitsAllBacklogs(double weight) =>
        state is { StoredLog: { HasStore: true, HasFailed: false }, Retention.HasUnstoredTopics: false }
        && !state.Keys.HasSeenGroups && !state.Peers.Exists(peer => peer.Connected && !Fits(peer, weight));

    /// <summary>Checks one peer, which must also remember the ids that it has received over other links.</summary>
    public bool Fits(Peer peer, double weight) => peer.LogId != 0 && peer.Cursor.Acked >= state.StoredLog.First
        && (state.Log.Next - peer.Cursor.Acked) * weight < Math.Min(Messages, peer.DeduplicationDepth) / 4.0;

    private static long BytesOf(RetentionUnit unit, long limit) => unit switch
    {
        RetentionUnit.Ticks => limit / TimeSpan.TicksPerMillisecond * SlowBytesPerMs,
        RetentionUnit.Messages => Math.Min(limit, int.MaxValue) * FloodMessage.Overhead,
        _ => limit,
    };
}
