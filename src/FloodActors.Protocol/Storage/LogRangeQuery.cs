using FloodActors.Wire;

namespace FloodActors.Storage;

/// <summary>Requests a range of the stored log.</summary>
/// <param name="From">The position of the first message.</param>
/// <param name="Before">The exclusive end. Messages not yet written are not returned.</param>
internal record LogRangeQuery(long From, long Before)
{
    /// <summary>The size limit for the messages or ids of one page. The first message may exceed it.</summary>
    public int MaxBytes { get; init; } = 256 << 10;

    /// <summary>Excludes messages received before this time, in UTC ticks.</summary>
    public long SinceTicks { get; init; }

    /// <summary>Excludes messages received at or after this time, in UTC ticks.</summary>
    public long UntilTicks { get; init; } = long.MaxValue;

    /// <summary>Returns only ids. See <see cref="LogRangePage.Announcements"/>.</summary>
    public bool IdsOnly { get; init; }

    /// <summary>Restricts the result to one topic, given in UTF-8; null for all.</summary>
    public byte[]? Topic { get; init; }

    /// <summary>Restricts the result to several topics; null for all. Uses <see cref="Utf8NameComparer"/>.</summary>
    public HashSet<byte[]>? Topics { get; init; }

    /// <summary>The durable subscription whose <see cref="PostponedCopies"/> replace deleted messages.</summary>
    public (string Name, string? Topic)? Subscription { get; init; }

    /// <summary>
    /// The position from which a page reports the messages that retention has deleted. With null, it reports only those
    /// before the oldest message, and passes over the gaps between the kept messages.
    /// </summary>
    public long? LossesFrom { get; init; }

    /// <summary>Restricts the result to these ids; null for all.</summary>
    public IReadOnlySet<MessageId>? Wanted { get; init; }

    /// <summary>
    /// Whether the query is part of a search, which may scan the whole log. The SQLite store runs searches on a
    /// separate connection, so that they do not delay the reads of peers and subscribers.
    /// </summary>
    public bool IsSearch { get; init; }

    /// <summary>If set, the query reads these dead letters instead of a range of the log.</summary>
    public DeadLetterQuery? DeadLetters { get; init; }

    public bool FiltersTopics => Topic is not null || Topics is not null;

    /// <summary>Whether a topic passes <see cref="Topic"/> and <see cref="Topics"/>.</summary>
    public bool Includes(ReadOnlySpan<byte> topic) => (Topic is null || topic.SequenceEqual(Topic))
        && (Topics is null || Topics.GetAlternateLookup<ReadOnlySpan<byte>>().Contains(topic));
}

/// <summary>A page of the stored log.</summary>
/// <param name="From">
/// The start of the page: the requested position, or a later one if messages were deleted or lost. If the store has
/// nothing in the range, this and <see cref="Next"/> equal the end of the query.
/// </param>
/// <param name="Next">
/// The start of the next page. The page has all matching messages before this position. Scans are bounded, so a page
/// may be empty even though later messages match.
/// </param>
internal sealed record LogRangePage(long From, long Next)
{
    /// <summary>Returns the first message at or after a position, or null if the page has none.</summary>
    public FloodMessage? FirstFrom(long position)
    {
        var (low, high) = (0, Messages.Count);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (Messages[middle].Position < position) low = middle + 1;
            else high = middle;
        }
        return low < Messages.Count ? Messages[low] : null;
    }

    /// <summary>The messages in position order.</summary>
    public IReadOnlyList<FloodMessage> Messages { get; init; } = [];

    /// <summary>
    /// The ids of the messages from <see cref="From"/> to <see cref="Next"/>, encoded as for an IHAVE announcement.
    /// Each id is followed by its message's size, rounded up to a power of two.
    /// </summary>
    public ReadOnlyMemory<byte> Announcements { get; init; }

    /// <summary>
    /// The contiguous runs of positions in <see cref="Announcements"/>, if the range has gaps. Each entry holds the
    /// first position of a run and the index of its first id.
    /// </summary>
    public IReadOnlyList<(long First, int Index)> Runs { get; init; } = [];

    /// <summary>
    /// Returns the encoded message ids, from <see cref="Announcements"/>, for a range of log positions.
    /// </summary>
    /// <param name="position">The first position.</param>
    /// <param name="before">The exclusive end.</param>
    /// <param name="max">The maximum number of ids.</param>
    /// <param name="next">The position at which to continue.</param>
    public ReadOnlyMemory<byte> AnnouncementsFrom(long position, long before, int max, out long next)
    {
        before = Math.Min(before, Next);
        var (from, to) = (IndexOf(position), IndexOf(before));
        next = to - from > max ? PositionOf(from + max) : before;
        to = Math.Min(to, from + max);
        return Announcements[(from * LinkRecord.AnnouncementSize)..(to * LinkRecord.AnnouncementSize)];
    }

    /// <summary>Returns how many of the page's message ids belong to log positions before the given one.</summary>
    private int IndexOf(long position)
    {
        var count = Announcements.Length / LinkRecord.AnnouncementSize;
        if (Runs.Count == 0) return (int)Math.Clamp(position - From, 0, count);
        var run = FindRun(run => run.First < position);
        if (run < 0) return 0;
        var end = run + 1 < Runs.Count ? Runs[run + 1].Index : count;
        return (int)Math.Min(end, Runs[run].Index + position - Runs[run].First);
    }

    private long PositionOf(int index)
    {
        if (Runs.Count == 0) return From + index;
        var run = Runs[FindRun(run => run.Index <= index)];
        return run.First + index - run.Index;
    }

    /// <summary>
    /// Returns the index of the last run of contiguous log positions that satisfies a predicate, or -1 if none does.
    /// Uses binary search, so the matching runs must come first.
    /// </summary>
    private int FindRun(Func<(long First, int Index), bool> holds)
    {
        var (low, high) = (0, Runs.Count);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (holds(Runs[middle])) low = middle + 1;
            else high = middle;
        }
        return low - 1;
    }

    /// <summary>The response to <see cref="LogRangeQuery.DeadLetters"/>.</summary>
    public DeadLetterPage? DeadLetters { get; init; }
}
