using FloodActors.Deduplication;
using FloodActors.Log;
using FloodActors.Storage;

namespace FloodActors.Core;

/// <content>Recovery from the store.</content>
internal sealed partial class FloodState
{
    /// <summary>Dates the restored state, once the wall clock is known.</summary>
    public void OnStarted(MonotonicAndWallTime at)
    {
        Gaps.OnStarted(at);
        PeerPositions.OnStarted(at.WallTicks);
        StoredLog.PublishTimes.StartTicks = at.WallTicks - (Gaps.ClockSetbackMs * TimeSpan.TicksPerMillisecond);
        StoredLog.PublishTimes.Apply(Log.Data, uptimeMs: 0);
    }

    /// <summary>Restores the state that this node saved in its store before it was restarted.</summary>
    private void Restore(RecoveredState stored)
    {
        Shared.ContinueAfter(stored.LastTicks);
        Keys.Restore(stored);
        OnKeysChanged();
        Subscribers.Durable.Restore(stored);
        Gaps.Restore(stored);
        HistoryDeduplicator?.Restore(stored.Next);
        StoredLog.PublishTimes.Apply(stored.Older.Concat(stored.Recent), uptimeMs: 0);
        foreach (var (origin, numbers) in stored.Origins) _seen.Restore(origin, numbers);
        foreach (var message in stored.Older) _seen.Restore(message.Id, message.Position);
        foreach (var id in stored.Ids.Concat(stored.OlderIds)) _seen.Restore(id, SeenSet.NoPosition);
        // Keep these ids for deduplication, because other nodes may still have the messages and send them again.
        Log.TopicBuffers?.RetainIds(stored.Ids.TakeLast(_settings.SeenMaxCount / 4).Concat(stored.OlderIds));
        Log.BeginAt(stored.Next - stored.Recent.Count, stored.Older);
        foreach (var message in stored.Recent)
        {
            _seen.Restore(message.Id, Log.Next);
            Log.Append(message, new LogEntryMetadata
            {
                FirstSender = LogEntryMetadata.RemovedPeer,
                OrderedBy = LogEntryMetadata.RemovedPeer,
                Route = Routes.Of(message.Author.Incarnation),
            });
        }
        Subscribers.Positions.Restore(stored, Subscribers.Now);
        // Apply the size limit again, because restored messages may count as slightly larger than the originals.
        Retention.LimitData();
        _unreplicated.Restore();
        Retention.Window.RestoredEnd = Log.Next;
        if (stored.PeerPositions is { } positions) PeerPositions.Restore(positions);
    }
}
