using FloodActors.Peers;
using FloodActors.Wire;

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
    internal const int MaxHoles = 256;

    private List<MissingSequenceRange>? _holes; // in ascending order
    private Dictionary<ulong, long>? _passed; // by peer incarnation; dropped with the last hole
    private long _filledAt;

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
    /// The end of a jump that is history only if the peer that caused it meant this origin, and not an equal value.
    /// </summary>
    public long UnconfirmedHistoryEnd { get; set; }

    /// <summary>How many of the origin's messages this run of the node has accepted from peers.</summary>
    public long AcceptedCount { get; set; }

    /// <summary>The consecutive messages that end with the newest one to have entered the log.</summary>
    public NumberRun Received { get; set; }

    /// <summary>The end of <see cref="Received"/>, or of the refused messages that directly follow it.</summary>
    public long RunEnd
    {
        get => Math.Max(field, Received.Last);
        set;
    }

    /// <summary>The slot of the peer whose link supplied the end of <see cref="Received"/>, or -1.</summary>
    public int SupplierSlot { get; set; } = -1;

    /// <summary>This node's previous run had the lower numbers, according to a peer that continues that run.</summary>
    public long? ResumedFrom { get; set; }

    /// <summary>
    /// The peer whose announcement has set <see cref="ResumedFrom"/>, until its version vector arrives. The peer
    /// announced only a content id, so it may have meant an equal value of another origin.
    /// </summary>
    public Peer? UnverifiedResumePeer { get; set; }

    /// <summary>The count and the highest number of the messages dropped before an unverified resume point.</summary>
    public (long Count, long End) UnverifiedSurplus { get; set; }

    /// <summary>The highest number that a link skipped before this node knew what its previous run had.</summary>
    public long SkippedBeforeResume { get; set; }

    /// <summary>History up to this number may be in the log after later messages.</summary>
    public long BackfillEnd { get; set; }

    /// <summary>The highest <see cref="BackfillEnd"/> that a peer has announced for its own log.</summary>
    public long PeerBackfillEnd { get; set; }

    /// <summary>The highest number that this node had to refuse because of a limit. No link sends it again.</summary>
    public long RefusedEnd { get; set; }

    public bool HasHoles => _holes is not null;

    /// <summary>Records that an inclusive range of sequence numbers is missing.</summary>
    public void AddHole(long from, long to, long now) => (_holes ??= []).Add(new MissingSequenceRange(from, to, now));

    /// <summary>Records that a peer has sent all that it has of the missing messages up to a number.</summary>
    public void OnPassed(Peer peer, long number)
    {
        if (HasHoles) (_passed ??= [])[peer.Incarnation] = number;
    }

    /// <summary>The highest number up to which a peer has no more missing messages to send.</summary>
    public long PassedBy(Peer peer) => _passed?.GetValueOrDefault(peer.Incarnation) ?? 0;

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
            if (_holes.Count == 0) (_holes, _passed) = (null, null);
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
        _holes.RemoveAll(hole => hole.To <= HistoryEnd);
        if (_holes.Count == 0) (_holes, _passed) = (null, null);
        else if (_holes[0].From <= HistoryEnd) _holes[0] = _holes[0] with { From = HistoryEnd + 1 };
    }

    /// <summary>
    /// Gives up on missing sequence ranges that are too old or exceed the limit on ranges. Returns the number of
    /// messages lost.
    /// </summary>
    /// <param name="idleBefore">A range expires if it was found, and the last missing message arrived, before this
    /// time.</param>
    /// <param name="foundBefore">A range also expires if it was found before this time.</param>
    /// <param name="awaitedAbove">Higher numbers may be in a link's backlog, so their ranges do not expire yet.</param>
    /// <param name="awaitedSince">That exception applies only to the ranges that were found since this time.</param>
    public MissedMessageCounts Expire(
        long idleBefore, long foundBefore, long awaitedAbove = long.MaxValue, long awaitedSince = 0)
    {
        var missed = default(MissedMessageCounts);
        while (_holes is [var hole, ..]
            && (_holes.Count > MaxHoles || hole.FoundAt < foundBefore
                || Math.Max(hole.FoundAt, _filledAt) < idleBefore))
        {
            if (hole.To > awaitedAbove && hole.FoundAt >= awaitedSince && _holes.Count <= MaxHoles) break;
            var history = Math.Clamp(HistoryEnd - hole.From + 1, 0, hole.To - hole.From + 1);
            missed += new MissedMessageCounts(hole.To - hole.From + 1 - history, history);
            _holes.RemoveAt(0);
            if (_holes.Count == 0) (_holes, _passed) = (null, null);
        }
        return missed;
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
