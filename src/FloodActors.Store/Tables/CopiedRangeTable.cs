namespace FloodActors.Store;

/// <summary>
/// Indexes the rows of messages that were already old when they were copied from another store. Such rows can follow
/// newer ones in the log, so retention cannot find them by position. The columns are:
/// <code>
/// first, end    the positions of the row; compaction may later split it or shorten it
/// published     when its newest message was published, as an uptime of the store's RetentionClock, in ticks
/// oldest_ticks  when its first message was published, in UTC ticks
/// due           the uptime after which the topic rules must be applied to it again; NULL if never
/// </code>
/// </summary>
internal sealed class CopiedRangeTable(SqliteStoreConnection connection)
{
    /// <summary>Messages that are younger than this on arrival are treated as new.</summary>
    private const long MinAgeSeconds = 5;

    /// <summary>The ages in one row differ by at most this fraction, plus <see cref="MinAgeSeconds"/>.</summary>
    private const long AgeToleranceDivisor = 32;

    /// <summary>
    /// True if messages of two ages may share a row, which is retained as long as its newest message.
    /// </summary>
    public static bool MayShareRow(MessageAge one, MessageAge other) =>
        Math.Abs(one.Seconds - other.Seconds) < MinAgeSeconds + (one.Seconds / AgeToleranceDivisor);

    /// <summary>Returns the time of the oldest stored message, given the time of the first one in the log.</summary>
    public long OldestTicks(long firstTicks) => Math.Min(
        firstTicks,
        connection.Cached("SELECT oldest_ticks FROM copied_ranges ORDER BY published LIMIT 1").Number() ?? firstTicks);

    /// <summary>Adds an entry for a new row, if all its messages are old.</summary>
    public void Add(long first, List<FloodMessage> row, long uptimeTicks)
    {
        if (row.Exists(static message => message.AgeOnArrival.Seconds < MinAgeSeconds)) return;
        var published = uptimeTicks - (row.Min(message => message.AgeOnArrival.Seconds) * TimeSpan.TicksPerSecond);
        var oldestTicks = Math.Max(1, row[0].ReceivedTicks - (row[0].AgeOnArrival.Seconds * TimeSpan.TicksPerSecond));
        connection.Cached("INSERT OR REPLACE INTO copied_ranges VALUES (?1, ?2, ?3, ?4, ?3)").Set(1, first)
            .Set(2, first + row.Count).Set(3, published).Set(4, oldestTicks).Run();
    }

    /// <summary>Removes the entries that overlap a range of positions and have no messages left.</summary>
    public void RemoveEmpty(long from, long before)
    {
        connection.Cached(
            """
            DELETE FROM copied_ranges
            WHERE first >= ifnull((SELECT max(first) FROM copied_ranges WHERE first <= ?1), ?1) AND first < ?2
              AND NOT EXISTS (SELECT 1 FROM messages WHERE first >= copied_ranges.first AND first < copied_ranges.end)
            """).Set(1, from).Set(2, before).Run();
    }

    /// <summary>Removes what lies before the start of the log from the entries.</summary>
    public void RemoveBefore(long start)
    {
        connection.Cached("DELETE FROM copied_ranges WHERE first < ?1 AND end <= ?1").Set(1, start).Run();
        connection.Cached("UPDATE copied_ranges SET first = ?1 WHERE first < ?1").Set(1, start).Run();
    }

    /// <summary>Removes the part of an entry that lies before a position.</summary>
    public void RemoveUpTo(in CopiedRange range, long end)
    {
        connection.Cached("DELETE FROM copied_ranges WHERE first = ?1 AND end <= ?2").Set(1, range.First).Set(2, end)
            .Run();
        connection.Cached("UPDATE copied_ranges SET first = ?2 WHERE first = ?1").Set(1, range.First).Set(2, end).Run();
    }

    /// <summary>Returns the first entry in the log that was published before an uptime.</summary>
    public CopiedRange? FirstPublishedBefore(long uptimeTicks, long before) =>
        connection.Cached("SELECT min(published) FROM copied_ranges").Number() < uptimeTicks
            ? Find("published < ?1 AND end <= ?2 ORDER BY first", uptimeTicks, before) : null;

    /// <summary>Returns an entry to which the topic rules must be applied.</summary>
    public CopiedRange? FirstDue(long uptimeTicks, long before) =>
        Find("due < ?1 AND end <= ?2 ORDER BY due", uptimeTicks, before);

    public void SetDue(in CopiedRange range, long? uptimeTicks)
    {
        var update = connection.Cached("UPDATE copied_ranges SET due = ?2 WHERE first = ?1").Set(1, range.First);
        if (uptimeTicks is { } due) update.Set(2, due);
        update.Run();
    }

    private CopiedRange? Find(string condition, long uptimeTicks, long before)
    {
        var row = connection.Cached($"SELECT first, end, published FROM copied_ranges WHERE {condition} LIMIT 1");
        if (!row.Set(1, uptimeTicks).Set(2, before).Step()) return null;
        var range = new CopiedRange(row.Number(0), row.Number(1), row.Number(2));
        row.Reset();
        return range;
    }
}

/// <summary>An entry of the <see cref="CopiedRangeTable"/>.</summary>
internal readonly record struct CopiedRange(long First, long End, long PublishedUptimeTicks);
