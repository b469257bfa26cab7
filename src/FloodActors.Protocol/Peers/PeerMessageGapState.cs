using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>
/// Tracks whether messages may be missing from the stream to a peer, and from the stream from that peer. See
/// <see cref="RecordType.Progress"/>.
/// </summary>
internal sealed class PeerMessageGapState
{
    private bool _hasSkipped;
    private bool _lacksHistory;
    private long _lastGapAt; // the log position of the last gap in the history that the peer is offered
    private long _closedAt = -1; // the send position when the last gap warning to the peer ended

    /// <summary>
    /// How many gaps (runs of missed messages) this node had detected in its own log when it last told the peer about
    /// them.
    /// </summary>
    public long GapCount { get; private set; }

    /// <summary>True if this node has warned the peer that messages may be missing from what it sends next.</summary>
    public bool IsAnnounced { get; set; }

    /// <summary>
    /// True until this node has built its first version vector (the highest message number seen from each publishing
    /// node) for the current link.
    /// </summary>
    public bool NeedsInitialVector { get; private set; }

    /// <summary>
    /// The queued version vector (the highest message number seen from each publishing node), or null. It is sent once
    /// the peer has been sent the log up to the given position.
    /// </summary>
    public (VersionVectorProgressRecord Record, long Position)? Vector { get; private set; }

    /// <summary>
    /// The version vector's change counter when this node last built a vector for the peer. The next vector includes
    /// only the entries that have changed since.
    /// </summary>
    public long VectorChange { get; private set; }

    /// <summary>
    /// The number of requested messages that this node has reported as no longer available on this link.
    /// </summary>
    public long GoneSent { get; private set; }

    /// <summary>
    /// The number of requested messages that the peer has reported as no longer available on this link.
    /// </summary>
    public long GoneReceived { get; set; }

    /// <summary>
    /// How many of the unavailable messages counted in <see cref="GoneReceived"/> are already covered by a version
    /// vector from the peer.
    /// </summary>
    public long GoneCovered { get; set; }

    /// <summary>True if the peer has warned that messages may be missing from what it sends next.</summary>
    public bool GapsFollow { get; set; }

    /// <summary>
    /// A lower bound for the peer's start, in milliseconds since this node started; null until the peer's catch-up
    /// request has arrived on the current link.
    /// </summary>
    public long? PeerStartMs { get; set; }

    /// <summary>
    /// Every message that the peer was not offered, or that was skipped for it, was published by this time. In
    /// milliseconds since this node started.
    /// </summary>
    public long UnsentUpToMs { get; set; } = long.MinValue;

    /// <summary>The <see cref="VersionVectorProgressRecord.CompleteBeforeStartMs"/> that was last sent.</summary>
    public long AnnouncedCompleteMs { get; set; }

    /// <summary>
    /// The <see cref="VersionVectorProgressRecord.CompleteBeforeStartMs"/> of the peer's current warning. It no longer
    /// holds once the peer has failed to supply a requested message.
    /// </summary>
    public long InboundCompleteMs
    {
        get => GapsFollow && GoneReceived <= GoneCovered ? field : 0;
        set;
    }

    /// <summary>True if the peer's cursor continues that of an earlier peer with the same id.</summary>
    public bool IsResumed { get; set; }

    /// <summary>The number in this link's latest <see cref="RecordType.LastNumber"/> record to the peer.</summary>
    public long SentLastNumber { get; set; }

    /// <summary>The last message that a leaving peer has announced on this link; its number is 0 if none.</summary>
    public VersionVectorEntry InboundLast { get; set; }

    /// <summary>The body of the <see cref="RecordType.SubscriberPositions"/> record of a leaving peer.</summary>
    public byte[]? SubscriberPositions { get; set; }

    /// <summary>The <see cref="SubscriberPositions"/> of the peer's previous run, or null.</summary>
    public byte[]? PreviousPositions { get; set; }

    /// <summary>True once the current link has carried <see cref="PreviousPositions"/>.</summary>
    public bool HasSentPreviousPositions { get; set; }

    /// <summary>True once the peer has sent <see cref="RecordType.PreviousPositions"/>; repeats are ignored.</summary>
    public bool HasReturnedPositions { get; set; }

    /// <summary>True if the peer has said that it continues from where this node's previous run had stopped.</summary>
    public bool InboundIsResumed { get; set; }

    /// <summary>
    /// How many messages the peer cannot supply, of those that this node's previous run has missed: the count in its
    /// preamble, and the messages that it offered but no longer had when they were requested.
    /// </summary>
    public long InboundMissed
    {
        get => field + GoneReceived;
        set;
    }

    /// <summary>The state that the last <see cref="ProgressRecordFlags.Preamble"/> on this link described.</summary>
    public (bool IsResumed, long Missed, long BackfillChanges) SentPreamble { get; set; }

    /// <summary>
    /// True if a jump in a publishing node's message numbers, in the messages from this peer, may mean that messages
    /// were lost.
    /// </summary>
    public bool InboundMayHaveGaps => GapsFollow || GoneReceived > GoneCovered;

    /// <summary>True if the peer may have missed messages since the last version vector was built for it.</summary>
    public bool HasUncoveredGap(long gapCount) => _hasSkipped || _lacksHistory || GapCount != gapCount;

    /// <summary>
    /// Records, when a peer first connects, whether this node's log is already incomplete, so that the peer can be
    /// warned.
    /// </summary>
    /// <param name="gapCount">The number of gaps (runs of missed messages) that this node has detected.</param>
    /// <param name="lastGapAt">The log position of the node's last gap, or -1.</param>
    /// <param name="hasEvicted">True if messages have been evicted from the recent history (<c>data</c>).</param>
    public void OnFirstLink(long gapCount, long lastGapAt, bool hasEvicted) =>
        (GapCount, _lastGapAt, _lacksHistory) = (gapCount, lastGapAt, hasEvicted || lastGapAt >= 0);

    /// <summary>
    /// Records that the message at a log position is too old to be offered. The peer is warned of a gap, unless it
    /// resumes from a later replication checkpoint.
    /// </summary>
    public void OnHistoryWithheld(long position) =>
        (_lastGapAt, _lacksHistory) = (Math.Max(_lastGapAt, position), true);

    /// <summary>Records that the peer has the log up to a replication checkpoint.</summary>
    public void OnCheckpoint(long position) => _lacksHistory = position <= _lastGapAt;

    /// <summary>
    /// Resets the state for a new link. If the peer may not have received the last gap warning, the warning is sent
    /// again.
    /// </summary>
    /// <param name="acked">The position from which the peer resumes.</param>
    public void BeginLink(long acked)
    {
        _hasSkipped |= IsAnnounced || acked <= _closedAt;
        (IsAnnounced, NeedsInitialVector, Vector, VectorChange, GapsFollow) = (false, true, null, 0, false);
        GoneSent = GoneReceived = GoneCovered = InboundCompleteMs = 0;
        (PeerStartMs, SentPreamble, SentLastNumber, InboundLast) = (null, default, 0, default);
        HasSentPreviousPositions = false;
    }

    /// <summary>
    /// Records that at least one message will never be sent to the peer, so the peer must be warned of a gap.
    /// </summary>
    public void OnSkipped() => (_hasSkipped, UnsentUpToMs) = (true, long.MaxValue);

    /// <summary>Records that this node told the peer that some messages it requested are no longer available.</summary>
    public void OnGoneSent(int count)
    {
        GoneSent += count;
        OnSkipped();
    }

    /// <summary>
    /// Queues a version vector for the peer. The vector lets the peer count the messages it has missed so far, so no
    /// earlier gap needs another warning.
    /// </summary>
    public void OnCollected(VersionVectorProgressRecord record, long position, long change, long gapCount)
    {
        (Vector, VectorChange, GapCount) = ((record, position), change, gapCount);
        _hasSkipped = _lacksHistory = NeedsInitialVector = false;
    }

    /// <summary>Records that the queued version vector was sent.</summary>
    public void OnVectorSent(long sent, bool gapsFollow)
    {
        if (IsAnnounced) _closedAt = sent;
        (Vector, IsAnnounced) = (null, gapsFollow);
    }
}
