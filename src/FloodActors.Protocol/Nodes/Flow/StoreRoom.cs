using FloodActors.Core;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Subscriptions;

namespace FloodActors.Nodes;

/// <summary>A low estimate of the accounted bytes that can wait for a reader in this node's store.</summary>
internal sealed class StoreRoom(FloodSettings settings, FloodState state)
{
    /// <summary>Converts a retention time to a size, at the rate of a line of about half a megabit a second.</summary>
    private const long SlowBytesPerMs = 64;

    // A backlog may consist of any topic, so the tightest rule applies.
    private readonly long _retention = TopicRules.Of(settings).Limits.Select(limit => BytesOf(limit.Unit, limit.Max))
        .Append(BytesOf(RetentionUnit.Ticks, settings.StoreKeepFor.Ticks)).Append(settings.StoreKeepBytes).Min();

    /// <summary>The mean accounted size of the messages in memory.</summary>
    public double MeanMessageSize =>
        state.Log.BytesBetween(state.Log.First, state.Log.Next) / Math.Max(1.0, state.Log.Next - state.Log.First);

    /// <summary>Returns 0 if the reader cannot rely on the store, or is durable and therefore slows nobody.</summary>
    public long Of(ILogReader reader)
    {
        var stored = state.StoredLog;
        if (!stored.HasStore || stored.HasFailed || state.Retention.HasUnstoredTopics) return 0;
        return reader switch
        {
            Subscriber { Name: null } subscriber when subscriber.Next >= stored.First => _retention,
            // A peer must still recognise the ids of the messages that it has received over other links.
            Peer { LogId: not 0 } peer when peer.Cursor.Acked >= stored.First =>
                (long)Math.Min(_retention, peer.DeduplicationDepth * MeanMessageSize),
            _ => 0,
        };
    }

    private static long BytesOf(RetentionUnit unit, long limit) => unit switch
    {
        RetentionUnit.Ticks => limit / TimeSpan.TicksPerMillisecond * SlowBytesPerMs,
        RetentionUnit.Messages => Math.Min(limit, int.MaxValue) * FloodMessage.Overhead,
        _ => limit,
    };
}
