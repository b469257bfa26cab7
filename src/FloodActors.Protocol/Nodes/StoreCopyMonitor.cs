using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>
/// Follows the copying of peers' stored logs. It logs the progress of a long copy, and tells the initial sync when a
/// new store has only part of a log, which may lack unfinished jobs.
/// </summary>
internal sealed class StoreCopyMonitor(NodeServices node)
{
    internal const long ReportIntervalMs = 10_000;

    private Peer? _source; // the peer whose log a new store has begun to copy
    private bool _hasCopy;
    private long _nextReportAt = long.MaxValue;
    private long _reportedCount;
    private bool _hasWarned;

    /// <summary>True from when a new store begins to copy a log until it has a complete one.</summary>
    public bool IsIncomplete => _source is not null;

    /// <summary>The progress of the copy, or what prevents it from finishing. Null if there is no copy.</summary>
    public string? Status => Sender is { } peer
        ? $"this node is copying the stored messages of {peer.Id}, and has received "
            + $"{node.State.Log.Next - peer.History.LogEndAtStart} of about {peer.History.StoredBacklog}"
        : _source is null ? null
        : $"the link to {_source.Id} ended before this node had copied its stored messages, so unfinished jobs may be "
            + "missing. Start a node that has the whole store. If none exists, restart this node to continue without "
            + "those messages";

    /// <summary>
    /// The end of the log, if the node also has the keyed values of the stores that it has copied from; otherwise 0.
    /// </summary>
    public long SyncedLogEnd => IsIncomplete
        || node.State.Peers.Exists(peer => peer is { Connected: true, LogId: not 0, InitialSync.IsDone: false })
            ? 0 : node.State.Log.Next;

    private Peer? Sender => node.State.Peers.Find(static peer => peer.IsSendingStoredLog);

    /// <summary>A number that changes while any copy makes progress.</summary>
    private long ReceivedCount =>
        node.State.Peers.Where(peer => peer.IsSendingStoredLog).Sum(peer => peer.Received + peer.Duplicates);

    /// <param name="isNewStore">True if no earlier run with this store has completed a sync.</param>
    public void Update(bool isNewStore)
    {
        var state = node.State;
        if (!state.StoredLog.HasStore) return;
        if (!_hasCopy && state.Peers.Exists(HasSentWholeLog))
        {
            (_source, _hasCopy) = (null, true);
            state.HistoryDeduplicator?.OnSyncedWithStore();
        }
        var sender = Sender;
        if (isNewStore && !_hasCopy && !state.CatchUp.HasCaughtUp) _source ??= sender;
        if (sender is null && !IsIncomplete) (_nextReportAt, _hasWarned) = (long.MaxValue, false);
        else if (_nextReportAt == long.MaxValue) ScheduleReport();
        else if (node.At.Now >= _nextReportAt && !node.IsLeaving) Report(sender);
    }

    private bool HasSentWholeLog(Peer peer) => peer is { LogId: not 0, InitialSync.IsDone: true }
        && (peer.InitialSync.HadPeerCaughtUp || peer.LogId == _source?.LogId);

    private void Report(Peer? sender)
    {
        if (sender is not null && ReceivedCount != _reportedCount)
        {
            node.Driver.LogInformation($"Catching up: {Status}");
        }
        else if ((IsIncomplete || !node.State.CatchUp.HasCaughtUp) && !_hasWarned)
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
