using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Ingest;

/// <summary>Finds the messages that this node has missed, and raises <see cref="MessagesMissed"/>.</summary>
/// <remarks>
/// <para>Every origin numbers its appends, and the node keeps a version vector: the highest number of each origin. A
/// jump in the numbers leaves a hole, which is reported unless another link fills it in time. A peer's version vector
/// reveals the holes that no later message follows.</para>
/// <para>Numbers also jump without a loss: another origin appended an equal value first, or a relay's validator refused
/// a message. A jump therefore counts only while the peer has announced that gaps follow. A node that finds a hole
/// announces gaps to all its peers, so the announcement travels as far as the loss does.</para>
/// <para>A hole is history, and not a loss, if a message's age or the peer's announcement shows that it predates this
/// node's first run. In case of doubt, the node reports a loss. In particular, a message without a number fills no
/// hole. It comes from a stream, a probe, or the store of an earlier build.</para>
/// </remarks>
internal sealed partial class GapDetector(
    FloodSettings settings, Origin self, FloodLog log, SharedNodeContext shared, PeerList peers,
    Subscribers subscribers, StoreCopyTracker storeCopy)
{
    /// <summary>
    /// How long to wait for another link to deliver missing messages before reporting them as lost. This is also the
    /// minimum interval between two reports.
    /// </summary>
    internal const long SettleMs = 1000;

    /// <summary>
    /// The longest delay before missing messages are reported. The report is delayed while some of them are still
    /// arriving or an initial sync is running. Only the copying of a store or a link's backlog can delay it further.
    /// </summary>
    internal const long MaxSettleMs = 10_000;

    /// <summary>How much two nodes' estimates of the same message's age may differ, in milliseconds.</summary>
    private const long AgeToleranceMs = 5000;

    /// <summary>
    /// How recently a node must have published to count as active. If an active publisher is evicted from the version
    /// vector, there are more publishers than the vector can hold.
    /// </summary>
    private const long ActiveOriginMs = 600_000;

    private const long LogIntervalMs = 60_000;

    private readonly Dictionary<ulong, OriginSequenceTracker> _origins = [];
    private readonly HashSet<OriginSequenceTracker> _withHoles = [];
    private OriginSequenceTracker? _latest;
    private MissedMessageCounts _missed;
    private long _lastGapAt = -1;
    private long _evictedUpToMs = long.MinValue;
    private long _nextReportAt;
    private long _nextLogAt;
    private bool _hasWarnedOfEviction;

    /// <summary>
    /// The number of sequence gaps found so far. When this number changes, peers are warned to expect gaps.
    /// </summary>
    public long GapCount { get; private set; }

    /// <summary>
    /// The number of updates to the version vector, which holds each publisher's highest sequence number.
    /// </summary>
    public long Changes { get; private set; }

    /// <summary>
    /// Every message that this node has passed over was published by this time, in milliseconds since it started.
    /// </summary>
    public long MissingUpToMs { get; private set; } = long.MinValue;

    /// <summary>True if some messages are missing and have neither arrived nor been reported as lost yet.</summary>
    public bool IsPending => _withHoles.Count > 0 || _missed != default || UnreportedRestartLoss > 0;

    private bool HasEvictedActiveOrigin => _evictedUpToMs > shared.UptimeMs - ActiveOriginMs;

    /// <summary>Called with the count of each loss notice.</summary>
    public Action<long>? Reported { get; set; }

    /// <summary>This node's own entry of the version vector, or null if it has none.</summary>
    public VersionVectorEntry? OwnEntry => Find(self.Incarnation) is { } own ? EntryOf(own) : null;

    /// <summary>Initializes gap detection for a new link to a peer.</summary>
    public void OnConnected(Peer peer)
    {
        if (!peer.HasReturned) peer.Gaps.OnFirstLink(GapCount, _lastGapAt, hasEvicted: log.DataStart > 0);
        peer.Gaps.BeginLink(peer.Cursor.Acked);
        peer.Gaps.GapsFollow = _wasInterrupted && !peer.HasReturned;
    }

    /// <summary>
    /// Stops waiting for a peer's version vector, and expects from other links the messages that a leaving peer has
    /// announced but not delivered.
    /// </summary>
    public void OnDisconnected(Peer peer)
    {
        VerifyResumePoints(peer, vector: []);
        var (_, number, ageMs) = peer.Gaps.InboundLast;
        var known = Find(peer.Incarnation);
        var publishedAtMs = shared.UptimeMs - ageMs;
        // The node may have received the messages of an origin that it has since evicted.
        if (number <= (known?.Highest ?? 0) || (known is null && MayBeEvicted(ageMs))) return;
        var progress = known ?? Add(peer.Incarnation);
        SkipTo(progress, number, peer, mayBeLoss: true, completeMs: 0, publishedAtMs);
        Advance(progress, number, publishedAtMs);
        Settle(progress, number, isHistory: publishedAtMs < 0);
    }

    /// <summary>Records a message that originates on this node.</summary>
    public void OnAppended(long number)
    {
        var progress = Find(self.Incarnation) ?? Add(self.Incarnation);
        Advance(progress, number, shared.UptimeMs);
        progress.Received = progress.Received.With(number);
    }

    /// <summary>Records a message that is about to enter the log.</summary>
    /// <param name="entry">The message.</param>
    /// <param name="orderedBy">The peer whose link determined the message's place in the delivery order.</param>
    /// <param name="mayBeOtherAppend">True if that peer may have meant an equal value from another origin.</param>
    public void OnAccepted(ref ReceivedRecord entry, Peer orderedBy, bool mayBeOtherAppend)
    {
        var (origin, publishedAtMs) = (entry.Author.Incarnation, entry.PublishedAtMs(shared.UptimeMs));
        if (Find(origin) is { HasHoles: false } next && entry.Number == next.Highest + 1)
        {
            Advance(next, entry.Number, publishedAtMs);
        }
        else
        {
            _irregularChanges++;
            OnReceived(ref entry, orderedBy, isMissed: false, mayBeOtherAppend);
        }
        if (entry.Number == 0)
        {
            // This node cannot detect a gap before a message without a number. A peer that gets a numbered copy can,
            // but only after a gap warning, so forward the sender's warning. A stream or probe never ends a warning.
            if (orderedBy.Gaps.InboundMayHaveGaps && orderedBy.Capabilities.Has(LinkFeatures.Progress)) AnnounceGap();
            OnPassedOver(publishedAtMs);
        }
        else if (Find(origin) is { } progress)
        {
            OnContinued(progress, entry, orderedBy, mayBeOtherAppend);
        }
    }

    /// <summary>Records a message that this node has refused.</summary>
    /// <inheritdoc cref="OnReceived"/>
    public void OnRefused(ref ReceivedRecord entry, Peer orderedBy, bool isMissed)
    {
        OnPassedOver(entry.PublishedAtMs(shared.UptimeMs));
        OnReceived(ref entry, orderedBy, isMissed);
        // No link can supply a refused message, so the messages after it must not wait for one.
        if (Find(entry.Author.Incarnation) is { } progress && entry.Number == progress.RunEnd + 1) progress.RunEnd++;
    }

    /// <summary>Records the number of a duplicate, which may be an equal value from another origin.</summary>
    public void OnDuplicate(ref ReceivedRecord entry, Peer from)
    {
        // A response overtakes the records that its link holds back, so the lower numbers may still follow.
        var isAhead = entry.Type == RecordType.Answer && entry.Number > (Find(entry.Author.Incarnation)?.Highest ?? 0);
        if (!isAhead || from.Inbox.Length == 0) OnReceived(ref entry, from, isMissed: false);
    }

    /// <summary>Records a message that has arrived, whether or not it enters the log.</summary>
    /// <param name="entry">The message.</param>
    /// <param name="orderedBy">The peer whose link determined the message's place in the delivery order.</param>
    /// <param name="isMissed">True if the node had to refuse the message because of a limit.</param>
    /// <param name="mayBeOtherAppend">
    /// If true, the peer's promise that its gaps are only history applies only once a version vector confirms it.
    /// </param>
    private void OnReceived(ref ReceivedRecord entry, Peer orderedBy, bool isMissed, bool mayBeOtherAppend = false)
    {
        var (origin, number) = (entry.Author.Incarnation, entry.Number);
        if (number == 0 || origin == self.Incarnation) return;
        var known = Find(origin);
        if (known is { HasHoles: false } && number <= known.Highest) return;
        // Decide whether a jump in the sequence numbers can mean a loss. A node warns before it skips messages, so a
        // jump counts only after such a warning. A probe never warns, so any jump after the publisher's first known
        // number counts.
        var mayBeLoss = orderedBy.Capabilities.Has(LinkFeatures.Progress)
            ? orderedBy.Gaps.InboundMayHaveGaps : known is { Highest: > 0 };
        // Report no loss for an unknown publisher if active publishers have been evicted from the version vector. An
        // evicted publisher looks like a new one whose earlier messages were all lost.
        if (known is null && HasEvictedActiveOrigin) mayBeLoss = false;
        var (progress, publishedAtMs) = (known ?? Add(origin), entry.PublishedAtMs(shared.UptimeMs));
        if (number > progress.Highest)
        {
            var completeMs = orderedBy.Gaps.InboundCompleteMs;
            if (mayBeOtherAppend && completeMs > 0) (progress.UnconfirmedHistoryEnd, completeMs) = (number - 1, 0);
            SkipTo(progress, number - 1, orderedBy, mayBeLoss, completeMs, publishedAtMs);
            if (isMissed) AddHole(progress, number, progress.RefusedEnd = number);
            Advance(progress, number, publishedAtMs);
        }
        else if (!isMissed)
        {
            progress.Fill(number, shared.Now);
        }
        Settle(progress, number, isHistory: publishedAtMs < 0);
    }

    /// <summary>
    /// Compares a peer's version vector with the local one to find missing messages. All messages that the peer sent
    /// before the record have been processed by now.
    /// </summary>
    public void OnProgress(Peer from, VersionVectorProgressRecord record)
    {
        var gaps = from.Gaps;
        if (record.Flags.HasFlag(ProgressRecordFlags.Resumes)) IsResumed = gaps.InboundIsResumed = true;
        if (IsResumed) subscribers.OnRememberedByPeer();
        if (record.Flags.HasFlag(ProgressRecordFlags.Preamble))
        {
            OnPreamble(from, record);
            return;
        }
        foreach (var (origin, number, ageMs) in record.Entries)
        {
            var (known, publishedAtMs) = (Find(origin), shared.UptimeMs - ageMs);
            if (origin == self.Incarnation || (known is null && MayBeEvicted(ageMs))) continue;
            var progress = known ?? Add(origin);
            if (number > progress.Highest)
            {
                SkipTo(progress, number, from, gaps.InboundMayHaveGaps, gaps.InboundCompleteMs, publishedAtMs);
                Advance(progress, number, publishedAtMs);
            }
            progress.OnPassed(from, number);
            // The peer has now sent every message up to this number that is not history.
            if (gaps.InboundCompleteMs > 0)
                progress.HistoryEnd = Math.Max(progress.HistoryEnd, Math.Min(number, progress.UnconfirmedHistoryEnd));
            Settle(progress, number, isHistory: publishedAtMs < 0);
        }
        gaps.GapsFollow = record.Flags.HasFlag(ProgressRecordFlags.GapsFollow);
        gaps.GoneCovered = Math.Max(gaps.GoneCovered, record.Gone);
        gaps.InboundCompleteMs = record.CompleteBeforeStartMs;
        if (record.Flags.HasFlag(ProgressRecordFlags.Initial | ProgressRecordFlags.Resumes)) OnResumed(from, record);
        _hasHadVector |= record.Flags.HasFlag(ProgressRecordFlags.Initial);
        _irregularChanges++;
    }

    /// <summary>
    /// Returns the highest sequence number of each publishing node whose entry has advanced since <c>Changes</c> had
    /// the given value.
    /// </summary>
    public List<VersionVectorEntry> VectorSince(long change)
    {
        List<VersionVectorEntry> entries = [];
        foreach (var progress in _origins.Values)
            if (progress.Change > change) entries.Add(EntryOf(progress));
        return entries;
    }

    /// <summary>Describes this node's start and its messages to a new peer.</summary>
    public CatchUpRequest CreateCatchUpRequest()
    {
        var request = new CatchUpRequest(shared.UptimeMs + 1, []) { DowntimeMs = _downtimeMs };
        foreach (var progress in _origins.Values)
        {
            if (progress.Received.Count > 0) request.Received.Add(progress.Origin, progress.Received);
            // An empty run tells a new store that this store lacks the origin's messages.
            else if (_hasStore && progress.Highest > 0) request.Received.Add(progress.Origin, new(progress.Highest, 0));
        }
        return request;
    }

    /// <summary>Reports missing messages as lost if no link has delivered them in time.</summary>
    public void Tick()
    {
        var now = shared.Now;
        if (!IsPending || now < _nextReportAt) return;
        var isSyncing = peers.All.Exists(static peer => peer.Connected && !peer.InitialSync.IsDone);
        var foundBefore = storeCopy.IsCopying ? long.MinValue : now - MaxSettleMs;
        // A HashSet allows removal during enumeration.
        foreach (var progress in _withHoles)
            Expire(progress, idleBefore: isSyncing ? long.MinValue : now - SettleMs, foundBefore, Passed(progress));
        ExpireRestartLoss(isSyncing);
        if (_missed == default) return;
        var (sinceStart, beforeStart) = _missed;
        (_missed, _nextReportAt, _isSaveUrgent) = (default, now + SettleMs, true);
        _irregularChanges++;
        subscribers.OnMissed(sinceStart, beforeStart);
        var notice = new MessagesMissed(sinceStart + beforeStart);
        shared.Events.Raise(notice, log.Next);
        Reported?.Invoke(notice.Count);
        if (now < _nextLogAt) return;
        _nextLogAt = now + LogIntervalMs;
        shared.LogEvent(notice);
    }

    private VersionVectorEntry EntryOf(OriginSequenceTracker progress) =>
        new(progress.Origin, progress.Highest, shared.AgeOf(progress.PublishedAtMs));

    private void Advance(OriginSequenceTracker progress, long number, long publishedAtMs) =>
        (progress.Highest, progress.PublishedAtMs, progress.Change) = (number, publishedAtMs, ++Changes);

    /// <summary>
    /// Accounts for the unseen numbers above an origin's highest, up to <c>last</c>, whose messages were published by
    /// <c>publishedAtMs</c>. If <c>completeMs</c> is positive, they predate this node by at least that long.
    /// </summary>
    private void SkipTo(
        OriginSequenceTracker progress, long last, Peer from, bool mayBeLoss, long completeMs, long publishedAtMs)
    {
        if (last <= progress.Highest) return;
        if (completeMs > 0) (progress.HistoryEnd, publishedAtMs) = (last, Math.Min(publishedAtMs, -completeMs));
        OnPassedOver(publishedAtMs);
        if (!mayBeLoss) return;
        if (!KnowsPreviousRun) progress.SkippedBeforeResume = last;
        // A restarted peer must not conclude from the initial vector that this node has had the skipped messages.
        if (from.Gaps is { IsResumed: true, NeedsInitialVector: true })
            from.SkipCounts.AddLost(last - progress.Highest, log.Next);
        AddHole(progress, progress.Highest + 1, last);
        progress.OnPassed(from, last);
    }

    private void OnPassedOver(long publishedAtMs) => MissingUpToMs = Math.Max(MissingUpToMs, publishedAtMs);

    /// <summary>
    /// Records a range of missing sequence numbers and warns the peers. They cannot get those messages from this node,
    /// even if the messages predate this node and it does not need them itself.
    /// </summary>
    private void AddHole(OriginSequenceTracker progress, long from, long to)
    {
        progress.AddHole(from, to, shared.Now);
        _withHoles.Add(progress);
        AnnounceGap();
    }

    private void AnnounceGap()
    {
        (_lastGapAt, GapCount) = (log.End, GapCount + 1);
        shared.PendingWork |= PendingWork.DispatchUnordered;
    }

    /// <summary>Updates an origin's missing ranges after one of its sequence numbers has been seen.</summary>
    private void Settle(OriginSequenceTracker progress, long number, bool isHistory)
    {
        if (isHistory) progress.HistoryEnd = Math.Max(progress.HistoryEnd, number);
        if (!KnowsPreviousRun) progress.DropHistory();
        Expire(progress, idleBefore: long.MinValue, foundBefore: long.MinValue);
        _irregularChanges++;
    }

    private void Expire(OriginSequenceTracker progress, long idleBefore, long foundBefore, long passed = long.MaxValue)
    {
        _missed += progress.Expire(idleBefore, foundBefore, passed, shared.Now - MaxBacklogWaitMs);
        if (!progress.HasHoles && _withHoles.Remove(progress)) _irregularChanges++;
    }

    /// <summary>
    /// True if this node may have evicted an origin whose last message has this age. Ages saturate after 24 days, so
    /// the highest age can mean any earlier time.
    /// </summary>
    private bool MayBeEvicted(long ageMs) =>
        ageMs >= int.MaxValue ? _evictedUpToMs > long.MinValue : shared.UptimeMs - ageMs <= _evictedUpToMs;

    private OriginSequenceTracker? Find(ulong origin) =>
        _latest?.Origin == origin ? _latest : _latest = _origins.GetValueOrDefault(origin);

    private OriginSequenceTracker Add(ulong origin)
    {
        if (_origins.Count == VersionVectorProgressRecord.MaxEntries) EvictOldest();
        return _latest = _origins[origin] = new OriginSequenceTracker(origin) { PublishedAtMs = shared.UptimeMs };
    }

    /// <summary>
    /// Evicts the quarter of the origins that have been idle longest. From now on, equally old entries in peers'
    /// version vectors are ignored, because this node can no longer tell whether it has those messages.
    /// </summary>
    private void EvictOldest()
    {
        if (!_hasWarnedOfEviction)
            shared.LogWarning(
                $"More than {VersionVectorProgressRecord.MaxEntries} nodes have published, counting each restart. This "
                + "node now detects lost messages only for the most recently active ones. If that is too few, publish "
                + "through fewer or longer-lived nodes. This is logged once");
        _hasWarnedOfEviction = true;
        var oldest = _origins.Values.OrderBy(progress => (progress.PublishedAtMs, progress.Change));
        foreach (var progress in oldest.Take(VersionVectorProgressRecord.MaxEntries / 4).ToList())
        {
            Expire(progress, idleBefore: long.MaxValue, foundBefore: long.MaxValue);
            _origins.Remove(progress.Origin);
            _evictedUpToMs = Math.Max(_evictedUpToMs, progress.PublishedAtMs + AgeToleranceMs);
        }
        _irregularChanges++;
    }
}
