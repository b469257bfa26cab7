using FloodActors.Storage;

namespace FloodActors.Store;

/// <summary>
/// Classifies the log positions that have no message. A gap caused by a rule in <c>flood.topics</c> is not a loss.
/// Other gaps are losses: the messages were deleted by general retention, or evicted from memory while store writes
/// were failing.
/// </summary>
/// <remarks>
/// Until retention first leaves a gap, every gap is a loss and nothing is recorded. From then on, <c>facts</c> holds
/// <c>deleted_before</c>, below which all but the <see cref="KeptMessages"/> are lost; <c>lost:POSITION</c>, the number
/// of lost messages in the gap that ends at that position; and <c>log_end</c>, if the log ends with unstored messages.
/// Earlier builds recorded nothing, so their losses appear to be caused by a rule.
/// </remarks>
internal sealed class LogGapTable(SqliteStoreConnection connection)
{
    private const string RecordExistingGapsSql =
        """
        INSERT OR REPLACE INTO facts
        SELECT printf('lost:%016x', first), gap
        FROM (SELECT first, first - lag(first + count) OVER (ORDER BY first) AS gap FROM messages) WHERE gap > 0
        """;

    private long? _before;
    private bool _hasLosses;

    /// <summary>
    /// The recorded end of the log, which may be beyond the last stored message; 0 if none is recorded.
    /// </summary>
    public long End { get; private set; }

    /// <summary>The start of the log; null if that is simply the first row.</summary>
    public long? DeletedBefore => _before;

    /// <summary>The positions before the start of the log whose gaps <see cref="LostIn"/> does not count.</summary>
    public (long From, long Before) Excused { get; set; }

    /// <summary>Reloads the cached state from the file.</summary>
    public void Refresh()
    {
        _before = connection.Cached("SELECT value FROM facts WHERE name = 'deleted_before'").Number();
        End = connection.Fact("log_end");
        _hasLosses = _before is not null && SumIn(-1, long.MaxValue) > 0;
    }

    /// <summary>Returns the number of lost messages in a range that has no stored messages.</summary>
    public long LostIn(long from, long to)
    {
        if (_before is not { } before) return to - from;
        var lost = Math.Max(0, Math.Min(to, before) - from)
            - Math.Max(0, Math.Min(Math.Min(to, before), Excused.Before) - Math.Max(from, Excused.From));
        return Math.Min(to - from, _hasLosses ? lost + SumIn(from, to) : lost);
    }

    /// <summary>
    /// Returns the store's state with its gaps split into lost messages and positions that are empty because of a topic
    /// rule.
    /// </summary>
    /// <param name="state">The state derived from the rows, which counts every gap as a loss.</param>
    /// <param name="end">The position after the last message.</param>
    public StoreExtentAndSize Correct(StoreExtentAndSize state, long end)
    {
        if (_before is not { } before) return state;
        var first = Math.Min(state.First, before);
        var missing = _hasLosses ? SumIn(first, long.MaxValue) : 0;
        return state with
        {
            First = first, Missing = missing,
            Unstored = state.Missing + Math.Max(0, End - end) - missing + state.First - first,
        };
    }

    /// <summary>
    /// Starts recording which empty log positions are lost messages. Must be called before a rule in
    /// <c>flood.topics</c> first leaves a position empty on purpose.
    /// </summary>
    /// <param name="oldest">The position of the oldest stored message; 0 if there is none.</param>
    public void Begin(long oldest)
    {
        if (_before is not null) return;
        connection.Run(RecordExistingGapsSql);
        connection.SetFact("deleted_before").Set(2, oldest).Run();
        Refresh();
    }

    /// <summary>Records lost messages.</summary>
    /// <param name="from">The position after the gap.</param>
    /// <param name="count">The number of lost messages.</param>
    public void RecordLoss(long from, long count)
    {
        if (count == 0 || _before is null) return;
        connection.SetFact(NameOf(from)).Set(2, count).Run();
        _hasLosses = true;
    }

    /// <summary>Sets <see cref="End"/>.</summary>
    public void SetEnd(long end)
    {
        connection.SetFact("log_end").Set(2, end).Run();
        End = end;
    }

    /// <summary>Records that retention deleted everything before a position.</summary>
    public void OnDeleted(long end)
    {
        if (_before is not { } before || before >= end) return;
        connection.SetFact("deleted_before").Set(2, end).Run();
        _before = end;
        if (_hasLosses)
            connection.Cached("DELETE FROM facts WHERE name > 'lost:' AND name <= ?").Set(1, NameOf(end)).Run();
    }

    private long SumIn(long from, long to) =>
        connection.Cached("SELECT sum(value) FROM facts WHERE name > ? AND name <= ?")
            .Set(1, NameOf(from)).Set(2, NameOf(to)).Number() ?? 0;

    private static string NameOf(long position) => $"lost:{Math.Max(0, position):x16}";
}
