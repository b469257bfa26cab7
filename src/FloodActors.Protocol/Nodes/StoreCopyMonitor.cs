using FloodActors.Ingest;
using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>Logs the progress of a long copy of a peer's stored log, and warns if the copy stalls.</summary>
internal sealed class StoreCopyMonitor(NodeServices node)
{
    internal const long ReportIntervalMs = 10_000;

    private long _nextReportAt = long.MaxValue;
    private long _reportedCount;
    private bool _hasWarned;

    /// <summary>The progress of the copy, or what prevents it from finishing. Null if there is no copy.</summary>
    public string? Status => Copy.Sender is { } peer
        ? $"this node is copying the stored messages of {peer.Id}, and has received "
            + $"{node.State.Log.Next - peer.History.LogEndAtStart} of about {peer.History.StoredBacklog}"
        : Copy.Source is not { } source ? null
        : $"the link to {source.Id} ended before this node had copied its stored messages, so unfinished jobs may be "
            + "missing. Start a node that has the whole store. If none exists, restart this node to continue without "
            + "those messages";

    private StoreCopyTracker Copy => node.State.StoreCopy;

    /// <summary>A number that changes while any copy makes progress.</summary>
    private long ReceivedCount =>
        node.State.Peers.Where(peer => peer.IsSendingStoredLog).Sum(peer => peer.Received + peer.Duplicates);

    public void Update()
    {
        var sender = Copy.Sender;
        if (sender is null && !Copy.IsIncomplete) (_nextReportAt, _hasWarned) = (long.MaxValue, false);
        else if (_nextReportAt == long.MaxValue) ScheduleReport();
        else if (node.At.Now >= _nextReportAt && !node.IsLeaving) Report(sender);
    }

    private void Report(Peer? sender)
    {
        if (sender is not null && ReceivedCount != _reportedCount)
        {
            node.Driver.LogInformation($"Catching up: {Status}");
        }
        else if ((Copy.IsIncomplete || !node.State.CatchUp.HasCaughtUp) && !_hasWarned)
        {
            _hasWarned = true;
            var advice = sender is null ? "" : ". Check the logs of both nodes for store errors";
            node.Driver.LogWarning($"The initial sync has stalled: {Status}{advice}");
        }
        ScheduleReport();
    }

    private void ScheduleReport() =>
        (_nextReportAt, _reportedCount) = (node.At.Now + ReportIntervalMs, ReceivedCount);
}
