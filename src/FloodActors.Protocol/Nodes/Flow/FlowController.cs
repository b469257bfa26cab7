using FloodActors.Core;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>The publishers to which a pause applies.</summary>
internal enum PublisherKind
{
    /// <summary>Every caller of <c>PublishAsync</c>.</summary>
    Paced,

    /// <summary>An adapter that also waits for slow links, such as the SignalR backplane.</summary>
    LinkBound,

    /// <summary>A caller of <c>PublishAsync</c> that exceeds what <see cref="LightPublisherFilter"/> allows.</summary>
    Bulk,
}

/// <summary>
/// Slows publishers for the readers, peers and subscribers, that are falling behind. Encoding a message is cheaper than
/// decoding it, so a tight loop would otherwise outrun every handler. There are four policies:
/// <list type="bullet">
/// <item><c>PublishAsync</c> is paced by a token bucket, down to 10,000 messages or 12.5 MiB per second. Readers on
/// other nodes count too, through <see cref="PauseRequests"/>.</item>
/// <item>Several publishing nodes share that floor, and an overload suspends it (see
/// <see cref="OverloadController"/>).</item>
/// <item>Adapters wait for a link at risk without that floor, and for a stalled one that would lose messages.</item>
/// <item>With <c>on-lag = wait</c>, appends wait for a reader until it exceeds <c>lag-timeout</c>.</item>
/// </list>
/// The first three delay only the caller, never the message. They otherwise ignore a reader that makes no progress, and
/// their pause ends when the backlog does.
/// </summary>
internal sealed class FlowController
{
    /// <summary>A reader without progress for this long no longer slows <c>PublishAsync</c>.</summary>
    internal const long PacingTimeoutMs = 500;

    /// <summary>
    /// How long a link may take to work off a backlog while adapters wait. With the default <c>max-lag</c>, this is
    /// enough for a link of 5 Mbit/s. A link that would lose messages may also receive nothing for this long. The same
    /// limit applies once other publishers have made the link skip messages.
    /// </summary>
    internal const long LinkTimeoutMs = 15_000;

    /// <summary>The longest <see cref="PublisherKind.Bulk"/> pause, and the longest wait of one call.</summary>
    internal const long MaxBulkPauseMs = 10_000;

    internal const long PauseLogIntervalMs = 60_000;

    /// <summary>
    /// The longest wait of a call with a small message while no loss threatens, even if the node extends its pause.
    /// This value also limits the pause at the floor, which appends that are not paced would otherwise extend forever.
    /// </summary>
    internal const long BriefPauseMs = 100;

    /// <summary>The delay of each send of an adapter, for a link that is behind but not at risk.</summary>
    private const long BriefLinkPauseMs = 10;

    /// <summary>While a reader is behind, scans are spaced by one millisecond for this many readers.</summary>
    private const int ReadersPerMs = 16;

    private readonly NodeServices _node;
    private readonly FloodState _state;
    private readonly BlockingReaderMonitor _blockingReaders;
    private readonly TokenBucket _floor = new();
    private Dictionary<ILogReader, ReaderProgress> _readers = [];
    private Dictionary<ILogReader, ReaderProgress> _previousReaders = [];
    private long _scannedBytes; // the log's TotalBytes at the last scan
    private long _nextScanAt;
    private bool _isAnyBehind;
    private ILogReader? _pacedFor; // a reader on this node that needs pacing
    private long _pacedUntil;
    private long _linkBoundUntil;
    private long _bulkUntil;
    private bool _mayHoldCallers;
    private long _nextPauseLogAt;

    public FlowController(NodeServices node)
    {
        (_node, _state) = (node, node.State);
        _blockingReaders = new BlockingReaderMonitor(node);
        Requests = new PauseRequests(_state);
        Overload = new OverloadController(node.Settings, _state, Requests, new PublisherRates());
        Delays = new LogDelayDetector(_state.Log, _state.Shared);
        _state.Deadlines.TickWhile(() => !IsIdle);
    }

    public PauseRequests Requests { get; }

    public OverloadController Overload { get; }

    public LogDelayDetector Delays { get; }

    /// <summary>True if log messages may take seconds, because a link delays them or any node is starved.</summary>
    public bool HasBacklog => Delays.IsDelayed || !Overload.Reports.IsIdle;

    /// <summary>True if no reader, here or on another node, slows a publisher.</summary>
    public bool IsIdle => !_isAnyBehind && Requests.IsIdle && Overload.IsIdle;

    private FlowThresholds Limits => new(_state.Shared.MaxLag);

    private long Now => _node.At.Now;

    /// <summary>Notes a peer's requests and reports. Call this before the batch is processed.</summary>
    public void OnReceiving(Peer from, ReceivedBatch batch)
    {
        for (var i = 0; batch.HasControlRecords && i < batch.Count; i++)
        {
            if (batch.Entries[i] is { Type: RecordType.Pause, Body.Span: [var hops, ..] })
                Requests.OnRequest(from, hops);
            else if (batch.Entries[i] is { Type: RecordType.Starved, Body: var body })
            {
                Overload.Reports.OnReport(from, body.Span);
                _nextScanAt = Now;
            }
        }
    }

    /// <summary>Counts the messages with which a peer's batch has extended the log from a position.</summary>
    public void OnReceived(Peer from, long position)
    {
        position = Math.Max(position, _state.Log.First);
        if (position == _state.Log.Next) return;
        Delays.OnReceived(_state.Log[position]);
        Requests.OnReceived(from, position);
        Overload.Reports.OnReceived(from, position);
        Overload.Rates.Add(_state.Log, position, Now);
    }

    /// <summary>Counts local appends, and pauses their callers if they exceed the floor while a reader lags.</summary>
    public void OnAppended(int count, long bytes)
    {
        if (count == 0) return;
        Overload.OnAppended(count, bytes);
        PauseBulk();
        if (Requests.MustPace) Pace(count, bytes);
        if (Math.Max(_pacedUntil, _bulkUntil) <= Now || Now < _nextPauseLogAt) return;
        var reader = Overload.SlowReader ?? _pacedFor ?? Requests.Requester;
        var readers = Overload.Reason == PacingReason.Store ? "this node's store"
            : reader is Peer ? $"{reader.Description}, or a reader that it serves," : reader?.Description;
        if (readers is null) return;
        _nextPauseLogAt = Now + PauseLogIntervalMs;
        _node.Driver.LogInformation(
            $"Publishers are being slowed, because {readers} is falling behind. The metric flood.publish.wait_time "
            + "counts their waiting time");
    }

    private void Pace(int count, long bytes)
    {
        _floor.SetRate(divisor: 1, Now);
        // A caller can miss the start of a pause, and then pays for two large messages at once.
        var maxDebt = (BriefPauseMs * PacingFloor.CostPerMs) + (2 * bytes / count);
        _floor.Take(PacingFloor.CostOf(count, bytes), PacingFloor.BurstOf(count, bytes, Limits), maxDebt);
        Pause(PublisherKind.Paced, ref _pacedUntil, _floor.PausedUntil);
    }

    /// <summary>Starts and ends pauses after the log or a reader has advanced, or time has passed.</summary>
    /// <returns>True if there are new control records for peers.</returns>
    public bool Update()
    {
        // Readers that keep up are examined only as the log grows, so a message's cost is independent of their number.
        if (_state.Log.TotalBytes - _scannedBytes >= Limits.ScanInterval || (Now >= _nextScanAt && !IsIdle)) Scan();
        var hasRecords = Requests.Update(_pacedFor is not null) | Overload.Reports.Send();
        if (Requests.MustPace || !_floor.HasDebt) return hasRecords;
        _floor.ForgiveDebt();
        Pause(PublisherKind.Paced, ref _pacedUntil, Now);
        return hasRecords;
    }

    /// <summary>
    /// Runs the <see cref="BlockingReaderMonitor"/>. With <c>on-lag = wait</c>, call this while appends are blocked,
    /// and for each later append.
    /// </summary>
    /// <param name="areHeld">Whether appends are blocked.</param>
    public void CheckBlockingReaders(bool areHeld)
    {
        if (!_blockingReaders.IsDue(areHeld)) return;
        Scan();
        _blockingReaders.Check(_readers, areHeld);
    }

    /// <summary>Examines every connected peer and every subscriber with a backlog.</summary>
    private void Scan()
    {
        (_readers, _previousReaders) = (_previousReaders, _readers);
        (_isAnyBehind, _pacedFor) = (false, null);
        var linkBoundUntil = Now;
        foreach (var peer in _state.Peers)
        {
            if (!peer.Connected) continue;
            // Ids that this node delays on purpose are no backlog: the peer gets their messages over another link.
            var cursor = peer.Cursor;
            var progress = Examine(peer, cursor.Scanned, (cursor.Acked, 0));
            progress.Needed = _state.Retention.Backpressure.NeededBy(peer);
            if (Now - (progress.AtRiskSince ?? progress.BehindSince) < LinkTimeoutMs)
            {
                var until = progress.ActiveAt + ReaderProgress.StallTimeoutMs;
                // With many publishers, even a small lag counts as behind, so adapters have their own threshold.
                var briefMs = progress.Lag > Limits.Behind / 2 ? BriefLinkPauseMs : 0;
                if (progress.AtRiskSince is null) until = Math.Min(until, Now + briefMs);
                linkBoundUntil = Math.Max(linkBoundUntil, until);
            }
            if (Now - progress.NearLossSince < LinkTimeoutMs && progress.MayLoseMessages)
                (_isAnyBehind, linkBoundUntil) = (true, Now + ReaderProgress.StallTimeoutMs);
        }
        foreach (var (subscriber, needed) in _state.Subscribers.Needs)
            Examine(subscriber, needed, subscriber.Progress).Needed = needed;
        _previousReaders.Clear();
        Pause(PublisherKind.LinkBound, ref _linkBoundUntil, linkBoundUntil);
        Overload.Update(_readers);
        PauseBulk();
        // The progress of a lagging reader ends a pause at once. Otherwise, one scan in a millisecond is enough.
        var intervalMs = (_readers.Count / ReadersPerMs) + (_isAnyBehind ? 0 : 1);
        (_scannedBytes, _nextScanAt) = (_state.Log.TotalBytes, Now + intervalMs);
    }

    /// <summary>
    /// Pauses bulk publishers for up to <see cref="MaxBulkPauseMs"/>, even if each call may wait only briefly. A node
    /// that lacks CPU time could not renew a short pause in time, so a loop would run at full speed between renewals.
    /// </summary>
    private void PauseBulk()
    {
        var (until, mayHold) = (Math.Clamp(Overload.PausedUntil, Now, Now + MaxBulkPauseMs), Overload.MayHoldCallers);
        if (until == Math.Max(_bulkUntil, Now) && (until == Now || mayHold == _mayHoldCallers)) return;
        (_bulkUntil, _mayHoldCallers) = (until, mayHold);
        if (mayHold) _node.Driver.Pause(PublisherKind.Bulk, until - Now);
        else _node.Driver.DelayCalls(PublisherKind.Bulk, until - Now);
    }

    private ReaderProgress Examine(ILogReader reader, long position, (long, long) handled)
    {
        var log = _state.Log;
        // A reader of messages that have left the log is catching up, and the floor does not help it.
        var lag = position < log.First ? long.MaxValue : log.BytesBetween(position, log.Next);
        var progress = _readers[reader] = _previousReaders.GetValueOrDefault(reader)
            ?? new ReaderProgress(initialLag: Math.Max(0, lag - (log.TotalBytes - _scannedBytes)));
        var (frames, skipped, sources) = reader is Peer peer
            ? (peer.Link?.ArrivedFrames.Value ?? 0, peer.SkipCounts.GapsBefore, Overload.Rates.Shares) : (0, 0, 1);
        progress.Update(lag, handled, frames, skipped, sources, Limits, Now);
        var isDurable = reader is Subscriber { Name: not null };
        progress.MayLoseMessages = !_state.StoredLog.HasStore || (_state.Retention.HasUnstoredTopics && !isDurable);
        // The store limits a publisher to the rate that one node can write. Several publishers together exceed that
        // rate, so their backlog would grow until retention deletes it.
        progress.SlowsPublishers = progress.MayLoseMessages || (Overload.Rates.HasSeveralPublishers && !isDurable);
        if (progress.BehindSince is null) return progress;
        _isAnyBehind = true;
        if (progress.SlowsPublishers && Now - progress.ActiveAt < PacingTimeoutMs) _pacedFor = reader;
        return progress;
    }

    /// <summary>Moves the end of a pause, and tells the driver if that changes anything.</summary>
    private void Pause(PublisherKind publishers, ref long endsAt, long until)
    {
        until = Math.Max(until, Now);
        if (until != Math.Max(endsAt, Now)) _node.Driver.Pause(publishers, until - Now);
        endsAt = until;
    }
}
