namespace FloodActors.Ingest;

/// <summary>
/// Tracks the highest sequence number seen from one publishing node (origin), and the ranges of lower numbers that are
/// missing (holes).
/// </summary>
internal sealed class OriginSequenceTracker(ulong origin)
{
    /// <summary>
    /// The maximum number of missing sequence ranges to track. Beyond it, the oldest range is reported as lost without
    /// waiting for its messages.
    /// </summary>
    internal const int MaxHoles = 64;

    private List<MissingSequenceRange>? _holes; // in ascending order
    private long _filledAt;
    private long _historyCount;
    private (long Count, long PublishedUpToMs) _reported; // the messages that were reported as missed
    private bool _hasAbandonedNumbers; // some numbers up to the highest are neither received nor awaited

    public ulong Origin { get; } = origin;

    /// <summary>
    /// The highest sequence number that the publishing node is known to have used. Every lower number is either in the
    /// list of missing ranges or no longer awaited.
    /// </summary>
    public long Highest { get; set; }

    /// <summary>The <see cref="FloodMessage.PublishedAtMs"/> of the message with the highest number.</summary>
    public long PublishedAtMs { get; set; }

    /// <summary>The value of the version vector's change counter when this entry last advanced.</summary>
    public long Change { get; set; }

    /// <summary>Messages up to this sequence number were published before the local node started.</summary>
    public long HistoryEnd { get; set; }

    /// <summary>
    /// The number of messages that arrived without a sequence number, from a store or an earlier release. Each one is
    /// assumed to be one of the missing messages, and reduces the reported loss.
    /// </summary>
    public long Unnumbered { get; set; }

    /// <summary>
    /// How many unnumbered messages have cancelled a hole since <see cref="Highest"/> last advanced. If the next
    /// advance skips numbers, those messages were the skipped ones, and the hole was a loss after all.
    /// </summary>
    public long AssumedFilled { get; set; }

    /// <summary>
    /// True if <see cref="Highest"/> may be too low, because messages have arrived without numbers. Peers are sent the
    /// version vector when it next advances, so that they can tell whether they have all of those messages.
    /// </summary>
    public bool IsUnderstated { get; set; }

    /// <summary>
    /// True if a numbered message has followed the unnumbered ones on a link with gaps. Its number is usually above
    /// theirs, unless the peer recovered it late. The version vector that ends the gaps decides.
    /// </summary>
    public bool NextVectorIsExact { get; set; }

    public bool HasHoles => _holes is not null;

    /// <summary>How many of the unnumbered messages can only have numbers above <see cref="Highest"/>.</summary>
    public long UnnumberedAboveHighest => Unnumbered == 0 || _hasAbandonedNumbers || NextVectorIsExact ? 0
        : Math.Max(0, Unnumbered - (_holes?.Sum(static hole => hole.To - hole.From + 1) ?? 0));

    /// <summary>True if no message with this number has been seen, and one is still awaited.</summary>
    public bool Lacks(long number) =>
        number > Highest || _holes?.Exists(hole => hole.From <= number && number <= hole.To) == true;

    /// <summary>
    /// Counts a new message that was published before the local node started. Numbers start at 1, so the count is a
    /// lower bound for <see cref="HistoryEnd"/> even if the messages have no numbers.
    /// </summary>
    public void CountHistory() => HistoryEnd = Math.Max(HistoryEnd, ++_historyCount);

    /// <summary>Records a new message without a number that was published before the local node started.</summary>
    public void OnUnnumberedHistory()
    {
        // If every number up to the highest has arrived, the message comes after them, so they are history too.
        if (!HasHoles && !_hasAbandonedNumbers) _historyCount = Math.Max(_historyCount, Highest);
        CountHistory();
        DropHistory();
    }

    /// <summary>
    /// Returns true if a new message without a number is old enough to be one that was already reported as missed, and
    /// counts it as such. The message must then not cancel another hole.
    /// </summary>
    public bool TryMatchReported(long publishedAtMs)
    {
        if (_reported.Count == 0 || publishedAtMs > _reported.PublishedUpToMs) return false;
        _reported.Count--;
        return true;
    }

    /// <summary>
    /// Accounts for numbers that were skipped without a loss, which belong to the messages that arrived unnumbered.
    /// Returns how many must still become a hole, so that those messages cannot also cancel an earlier hole.
    /// </summary>
    public long SkipWithoutLoss(long count)
    {
        _hasAbandonedNumbers |= AssumedFilled + Unnumbered < count;
        // Unnumbered messages from before this node started account for the lowest skipped numbers. Unnumbered excludes
        // those messages, so subtract them first.
        count -= Math.Clamp(_historyCount - Highest, 0, count);
        var matched = Math.Min(count, AssumedFilled + Unnumbered);
        if (HasHoles || AssumedFilled > 0) return matched;
        Unnumbered -= matched;
        return 0;
    }

    /// <summary>
    /// Forgets the unnumbered messages that no hole explains, unless they can only have numbers above the highest.
    /// </summary>
    /// <param name="isHighestExact">False if the number may be too low, because it came from a version vector, a
    /// duplicate or a link with gaps.</param>
    public void DropUnnumbered(bool isHighestExact)
    {
        if (HasHoles) return;
        if (_hasAbandonedNumbers && Highest <= HistoryEnd)
        {
            // Ages are lower bounds, so messages that looked new can be the history that is no longer awaited.
            var history = Math.Clamp(Highest - _historyCount, 0, Unnumbered);
            (_historyCount, Unnumbered) = (_historyCount + history, Unnumbered - history);
        }
        if (isHighestExact || (_hasAbandonedNumbers && _historyCount < Highest)) Unnumbered = 0;
    }

    /// <summary>Records that an inclusive range of sequence numbers is missing.</summary>
    public void AddHole(long from, long to, long now) => (_holes ??= []).Add(new MissingSequenceRange(from, to, now));

    /// <summary>Removes a sequence number from the missing ranges, because its message has arrived.</summary>
    public void Fill(long number, long now)
    {
        for (var i = 0; i < _holes?.Count && _holes[i].From <= number; i++)
        {
            var hole = _holes[i];
            if (number > hole.To) continue;
            _filledAt = now;
            _holes.RemoveAt(i);
            if (number < hole.To) _holes.Insert(i, hole with { From = number + 1 });
            if (number > hole.From) _holes.Insert(i, hole with { To = number - 1 });
            if (_holes.Count == 0) _holes = null;
            return;
        }
    }

    /// <summary>
    /// Stops waiting for missing messages that were published before the local node started (numbers up to
    /// <see cref="HistoryEnd"/>).
    /// </summary>
    public void DropHistory()
    {
        if (_holes is null) return;
        _hasAbandonedNumbers |= _holes[0].From <= HistoryEnd;
        _holes.RemoveAll(hole => hole.To <= HistoryEnd);
        if (_holes.Count == 0) _holes = null;
        else if (_holes[0].From <= HistoryEnd) _holes[0] = _holes[0] with { From = HistoryEnd + 1 };
    }

    /// <summary>
    /// Gives up on missing sequence ranges that are too old or exceed the limit on ranges. Returns the number of
    /// messages lost.
    /// </summary>
    /// <param name="idleBefore">A range expires if it was found, and the last missing message arrived, before this
    /// time.</param>
    /// <param name="foundBefore">A range always expires if it was found before this time.</param>
    public MissedMessageCounts Expire(long idleBefore, long foundBefore)
    {
        var missed = default(MissedMessageCounts);
        while (_holes is [var hole, ..]
            && (_holes.Count > MaxHoles || hole.FoundAt < foundBefore
                || Math.Max(hole.FoundAt, _filledAt) < idleBefore))
        {
            var history = Math.Clamp(HistoryEnd - hole.From + 1, 0, hole.To - hole.From + 1);
            var beforeStart = Offset(history);
            missed += new MissedMessageCounts(Offset(hole.To - hole.From + 1 - history), beforeStart);
            _holes.RemoveAt(0);
            if (_holes.Count == 0) _holes = null;
        }
        if (missed != default) _reported = (_reported.Count + missed.SinceStart + missed.BeforeStart, PublishedAtMs);
        return missed;
    }

    private long Offset(long missing)
    {
        var received = Math.Min(missing, Unnumbered);
        (Unnumbered, AssumedFilled) = (Unnumbered - received, AssumedFilled + received);
        _hasAbandonedNumbers |= received < missing;
        return missing - received;
    }

    private readonly record struct MissingSequenceRange(long From, long To, long FoundAt);
}

/// <summary>The numbers of missed messages that were published after and before the node started.</summary>
internal readonly record struct MissedMessageCounts(long SinceStart, long BeforeStart)
{
    /// <summary>Adds with saturation, because peers choose the numbers.</summary>
    public static MissedMessageCounts operator +(MissedMessageCounts a, MissedMessageCounts b) => new(
        Math.Min(a.SinceStart + b.SinceStart, int.MaxValue), Math.Min(a.BeforeStart + b.BeforeStart, int.MaxValue));
}
