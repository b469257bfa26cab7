using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Storage;

namespace FloodActors.Retention;

/// <summary>
/// Keeps recent messages in the log beyond <c>capacity</c>, whether or not a cursor needs them, and finds where a new
/// peer begins among them. <c>catch-up-window</c> limits their age and <c>max-lag</c> their size.
/// </summary>
/// <remarks>
/// Ages count from a message's arrival at this node. They therefore decrease along the log, and a message that was
/// published after some time has also arrived after it.
/// <para>
/// If the node's store keeps every message for long enough, peers read the window from there, and only its metadata
/// stays in memory.
/// </para>
/// </remarks>
internal sealed class CatchUpWindow(
    FloodSettings settings, FloodLog log, StoredLog storedLog, UnreplicatedAppendCounter unreplicated,
    SharedNodeContext shared)
{
    /// <summary>The lowest traffic, in accounted bytes per second, that suspends the window if it lasts.</summary>
    private const long MinSaturationBytes = 8 << 20;

    // A peer must still recognize a message that it is offered again, so stay within half of the deduplication window.
    private readonly long _maxAgeMs =
        (long)Math.Min(settings.CatchUpWindow.TotalMilliseconds, settings.SeenMaxAge.TotalMilliseconds / 2);
    private readonly long _maxCount =
        settings.MessageId == MessageIdMode.Content ? settings.SeenMaxCount / 2 : long.MaxValue;

    // The factor of two is a margin, because the store measures sizes differently and deletes whole groups of messages.
    private readonly bool _isServedFromStore = storedLog.HasStore && settings.Topics.Count == 0
        && settings.StoreKeepFor >= settings.CatchUpWindow && settings.StoreKeepBytes / 2 >= settings.MaxLag;

    private (long First, long Until) _restored; // the previous run's window in the store, and when it expires
    private (long From, long End, long At) _handover; // own messages that had to wait for a link
    private (long At, long Bytes) _second; // the time and the log's total size when the current second began
    private long _calmBytes; // the log's total size at the end of the last second with less than saturating traffic
    private long _expectsReturnUntil;
    private long _owedToSuccessor = long.MaxValue;
    private long _start; // the oldest position that is within the limits

    public bool IsEnabled => _maxAgeMs > 0;

    /// <summary>True if the window keeps no message beyond <c>capacity</c>, as under saturating traffic.</summary>
    public bool IsEmpty => _start >= log.DataStart;

    /// <summary>Returns whether other nodes are configured or discovered.</summary>
    public Func<bool> ExpectsPeers { get; set; } = static () => false;

    /// <summary>The end of the log that was loaded from the store. Earlier messages have no arrival time.</summary>
    public long RestoredEnd
    {
        get;
        set => _start = field = value;
    }

    /// <summary>The oldest position from which a new peer can be served.</summary>
    public long First =>
        _isServedFromStore ? Math.Min(log.First, Math.Max(_start, storedLog.First)) : log.First;

    /// <summary>
    /// The oldest position from which a returning peer can be served. The previous run's window has no metadata, so it
    /// expires as a whole: when its newest message does, or when a later message leaves the window.
    /// </summary>
    public long Oldest => First <= RestoredEnd && shared.Now < _restored.Until
        ? Math.Min(First, Math.Max(_restored.First, Math.Max(storedLog.First, log.Next - _maxCount))) : First;

    /// <summary>
    /// The position of the oldest own message that no peer has acknowledged. Such messages wait for a link regardless
    /// of their age, and so do the messages that the last peer had not handled when it left.
    /// </summary>
    public long FirstWaiting => IsEnabled && ExpectsPeers()
        ? Math.Min(unreplicated.FirstUnacknowledged, Math.Max(_owedToSuccessor, log.First)) : log.Next;

    /// <summary>When the oldest message that only the window retains reaches the age limit.</summary>
    public long NextExpiryAt => Math.Max(_start, First) is var oldest && oldest < log.DataStart
        ? shared.Now + _maxAgeMs - log.MetadataOf(oldest).AgeMs(shared.Now) : long.MaxValue;

    /// <summary>
    /// Applies the limits, and returns the position before which the window needs no message in memory.
    /// </summary>
    public long Advance()
    {
        _start = Math.Max(Math.Max(_start, First), log.Next - _maxCount);
        if (_owedToSuccessor < long.MaxValue && !ExpectsPeers()) _owedToSuccessor = long.MaxValue;
        if (IsSaturated() && shared.Now >= _expectsReturnUntil) _start = Math.Max(_start, log.DataStart);
        while (_start < log.Next && (log.MetadataOf(_start).AgeMs(shared.Now) >= _maxAgeMs
            || log.BytesBetween(_start, log.DataStart) > settings.MaxLag)) _start++;
        var needsMemory = !_isServedFromStore || storedLog.HasFailed || storedLog.IsUnreadable;
        var (start, waiting) = (needsMemory ? Math.Min(_start, log.DataStart) : log.DataStart, FirstWaiting);
        if (waiting >= start) return start;
        return log.RetainedBytes <= settings.MaxLag
            ? waiting : Math.Min(start, Math.Max(waiting, log.OldestWithin(settings.MaxLag)));
    }

    /// <summary>Prevents a suspension of the window for <c>peer-grace</c>, in case a removed peer returns.</summary>
    public void OnRemoved(Peer peer)
    {
        if (!peer.IsStream) _expectsReturnUntil = shared.Now + settings.PeerGraceMs;
    }

    /// <summary>
    /// Keeps the log from the first message that the last peer had not handled when it left. A stopping node still
    /// acknowledges messages, so a successor with another id would otherwise get fewer of them than after a kill.
    /// </summary>
    public void OnLastPeerLeft(long firstUnhandled) => _owedToSuccessor = firstUnhandled;

    /// <summary>Adds the previous run's window, given its first position and the age of its newest message.</summary>
    public void Restore(long first, long ageMs) => _restored = (first, shared.Now + _maxAgeMs - ageMs);

    /// <summary>Returns the position from which a new peer must be sent own messages that wait for a link.</summary>
    /// <param name="hasPosition">True if the peer resumes from a position of its own, and so is no successor.</param>
    public long BeginHandover(bool hasPosition)
    {
        if (hasPosition) _owedToSuccessor = long.MaxValue;
        var waiting = FirstWaiting;
        _owedToSuccessor = long.MaxValue;
        if (waiting < log.DataStart)
            _handover = (waiting < _handover.End ? _handover.From : waiting, log.Next, shared.Now);
        return waiting;
    }

    /// <summary>
    /// Returns the position from which a peer gets every message that arrived since its start, preceded by as much
    /// history as <c>capacity</c> holds now.
    /// </summary>
    /// <param name="startedAt">The peer's start, in milliseconds of this node's monotonic clock.</param>
    public long PositionSince(long startedAt)
    {
        Advance();
        var (low, high) = (_start, log.Next);
        while (low < high)
        {
            var middle = low + ((high - low) >> 1);
            if (log.MetadataOf(middle).AgeMs(shared.Now) > shared.Now - startedAt) low = middle + 1;
            else high = middle;
        }
        var position = Math.Max(Math.Min(_start, log.DataStart), low - (log.Next - log.DataStart));
        // Messages that waited for a link reached the other nodes only then. Offer them as those nodes will.
        return _handover.End > 0 && startedAt <= _handover.At && shared.Now - _handover.At < _maxAgeMs
            ? Math.Min(position, Math.Max(_handover.From, First)) : position;
    }

    /// <summary>
    /// True if the window would cover only a few seconds. Keeping it would then achieve little, but copying every
    /// message through memory that is not in the processor's cache lowers throughput.
    /// </summary>
    /// <remarks>
    /// The traffic must first have replaced the whole window twice, which neither a burst that fits in the window nor a
    /// peer's catch-up does.
    /// </remarks>
    private bool IsSaturated()
    {
        var bytesPerSecond = Math.Max(MinSaturationBytes, settings.MaxLag / 4);
        if (shared.Now - _second.At >= 1000)
        {
            if (log.TotalBytes - _second.Bytes <= bytesPerSecond || shared.Now - _second.At >= 2000)
                _calmBytes = log.TotalBytes;
            _second = (shared.Now, log.TotalBytes);
        }
        return (log.TotalBytes - _calmBytes) / 2 > Math.Max(MinSaturationBytes, settings.MaxLag);
    }
}
