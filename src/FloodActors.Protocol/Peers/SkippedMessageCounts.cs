namespace FloodActors.Peers;

/// <summary>
/// Counts the messages that a peer should have been sent and was not. Messages from before the peer first connected are
/// history. They are counted separately, because the peer may not have wanted them.
/// </summary>
internal sealed class SkippedMessageCounts
{
    private long _historyEnd;
    private long _lostReportedBy;

    /// <summary>
    /// The estimated number of messages that the peer cannot get from this node: those that were skipped for it or for
    /// its previous run, and those that this node has missed itself.
    /// </summary>
    public long Lost { get; private set; }

    /// <summary>The number of messages that the peer missed, excluding those from before it first connected.</summary>
    public long Count { get; private set; }

    /// <summary>
    /// How many of the missed messages in <see cref="Count"/> have already been reported in the result of a flush call.
    /// </summary>
    public long ReportedByFlush { get; private set; }

    /// <summary>The number of messages from before the peer first connected that it was not sent.</summary>
    public long History { get; private set; }

    /// <summary>
    /// The number of messages that the peer missed and that no event has reported yet, including those from before it
    /// first connected.
    /// </summary>
    public long ToReport { get; private set; }

    /// <summary>How many of the messages in <see cref="ToReport"/> are from before the peer first connected.</summary>
    public long HistoryToReport { get; private set; }

    /// <summary>The end of the log when the peer last missed a message.</summary>
    public long GapsBefore { get; private set; }

    /// <summary>
    /// The number of messages that were evicted from the log during the handshake. The peer can no longer get them,
    /// although the handshake did not report them as dropped.
    /// </summary>
    public long DroppedDuringHandshake { get; private set; }

    /// <summary>
    /// Records, for a new link, how many messages were evicted from the log while its handshake was in progress.
    /// </summary>
    /// <param name="droppedDuringHandshake">See <see cref="DroppedDuringHandshake"/>.</param>
    public void BeginLink(long droppedDuringHandshake = 0) => DroppedDuringHandshake = droppedDuringHandshake;

    /// <summary>
    /// Sets the log position before which messages predate the peer's first connection; 0 for a peer that has connected
    /// before.
    /// </summary>
    public void SetHistoryEnd(long historyEnd) => _historyEnd = historyEnd;

    /// <summary>
    /// Counts messages that the peer will not be sent. Returns true if they are from before the peer first connected.
    /// </summary>
    /// <param name="count">The number of messages.</param>
    /// <param name="logEnd">The end of the log.</param>
    /// <param name="before">A position after the last skipped message, if known.</param>
    public bool Skip(long count, long logEnd, long before = long.MaxValue)
    {
        ToReport += count;
        AddLost(count, logEnd);
        GapsBefore = logEnd;
        if (before > _historyEnd)
        {
            Count += count;
            return false;
        }
        HistoryToReport += count;
        History += count;
        return true;
    }

    /// <summary>Adds to <see cref="Lost"/>. The peer learns of the loss when it reaches the given position.</summary>
    public void AddLost(long count, long reportedBy)
    {
        if (count > 0) (Lost, _lostReportedBy) = (Math.Min(Lost + count, int.MaxValue), reportedBy);
    }

    /// <summary>Returns <see cref="Lost"/>, or 0 if a peer at this position has learnt of every loss.</summary>
    public long UnreportedAt(long position) => position < _lostReportedBy ? Lost : 0;

    /// <summary>Counts a message that cannot be sent to the peer and is reported separately.</summary>
    public void CountUnsendable()
    {
        Count++;
        AddLost(1, _lostReportedBy);
    }

    /// <summary>Records that an event has reported all messages that the peer has missed so far.</summary>
    public void MarkReported() => ToReport = HistoryToReport = 0;

    /// <summary>Records that a flush result has reported all messages that the peer has missed so far.</summary>
    public void MarkReportedByFlush() => ReportedByFlush = Count;
}
