namespace FloodActors.Storage;

/// <summary>
/// The log positions that a consumer group still needs: those of its unfinished messages, and of the records about
/// them. Outside the examined range, the group may need every position.
/// </summary>
/// <param name="from">The start of the examined range.</param>
/// <param name="before">The exclusive end of that range.</param>
/// <param name="needed">The needed positions in that range, in ascending order.</param>
internal sealed class UnfinishedPositions(long from, long before, long[] needed)
{
    public bool Contains(long position) =>
        position < from || position >= before || Array.BinarySearch(needed, position) >= 0;

    /// <summary>
    /// Returns ranges that cover every position before <paramref name="end"/> which only the earlier result contains.
    /// </summary>
    public IEnumerable<(long From, long Before)> ReleasedSince(UnfinishedPositions? earlier, long end)
    {
        end = Math.Min(end, before);
        for (var (start, index) = (from, 0); start < end; index++)
        {
            var next = index < needed.Length ? Math.Min(needed[index], end) : end;
            var (first, last) = earlier?.Trim(start, next) ?? (start, next);
            if (first < last) yield return (first, last);
            start = next + 1;
        }
    }

    /// <summary>Shortens a range to the first and the last position in it that this result contains.</summary>
    private (long From, long Before) Trim(long start, long end)
    {
        if (start < from) return (start, end);
        var (low, high) = (IndexOf(start), IndexOf(end));
        return (low < high ? needed[low] : Math.Max(start, before),
            end > before ? end : low < high ? needed[high - 1] + 1 : start);
    }

    private int IndexOf(long position)
    {
        var index = Array.BinarySearch(needed, position);
        return index < 0 ? ~index : index;
    }
}
