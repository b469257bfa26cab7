using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Subscriptions;

namespace FloodActors.Nodes;

/// <summary>
/// With <c>on-lag = wait</c>, warns about the readers that block appends without progress, and gives up on them after
/// <c>lag-timeout</c>.
/// </summary>
internal sealed class BlockingReaderMonitor(NodeServices node)
{
    private const long CheckIntervalMs = 200;

    private long _nextCheckAt;
    private bool _mayAnyBlock;

    public bool IsDue(bool areAppendsHeld) => (areAppendsHeld || _mayAnyBlock) && node.At.Now >= _nextCheckAt;

    public void Check(Dictionary<ILogReader, ReaderProgress> readers, bool areAppendsHeld)
    {
        var (log, timedOut, now) = (node.State.Log, node.State.Retention.Backpressure.TimedOut, node.At.Now);
        var limits = new FlowThresholds(node.State.Shared.MaxLag);
        (_nextCheckAt, _mayAnyBlock) = (now + CheckIntervalMs, false);
        timedOut.IntersectWith(readers.Keys);
        foreach (var (reader, progress) in readers)
        {
            if (log.BytesBetween(progress.Needed, log.DataStart) <= limits.Tolerated)
            {
                progress.BlockingSince = null;
                timedOut.Remove(reader);
                continue;
            }
            _mayAnyBlock = true;
            var stalledMs = now - Math.Max(progress.AdvancedAt, progress.BlockingSince ??= now);
            if (areAppendsHeld && !timedOut.Contains(reader)) OnBlocking(reader, progress, stalledMs);
        }
    }

    private void OnBlocking(ILogReader reader, ReaderProgress progress, long stalledMs)
    {
        if (node.Settings.LagTimeoutMs > 0 && stalledMs >= node.Settings.LagTimeoutMs)
        {
            node.State.Retention.Backpressure.TimedOut.Add(reader);
            node.Raise(new LaggardGivenUp((reader as Peer)?.Id, (reader as Subscriber)?.Name));
        }
        else if (stalledMs >= progress.WarnAfterMs)
        {
            progress.WarnAfterMs = 2 * stalledMs;
            node.Driver.LogWarning(
                $"With on-lag = wait, appends are blocked, and {reader.Description} has made no progress for "
                + $"{stalledMs / 1000} s. Resume or end it, or set flood.lag-timeout to let it skip messages");
        }
    }
}
