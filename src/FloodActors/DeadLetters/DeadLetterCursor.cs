using System.Globalization;
using FloodActors.Storage;

namespace FloodActors;

/// <summary>A place in the order of a dead-letter queue. It stays valid when its dead letter is removed.</summary>
internal static class DeadLetterCursor
{
    public static (long Rank, UInt128 TieBreaker, UInt128 Id) KeyOf(DeadLetterSummary dead) =>
        (dead.Rank, dead.TieBreaker, new UInt128(dead.Id.High, dead.Id.Low));

    public static string Format(DeadLetterSummary dead) => $"{dead.Rank:x}-{dead.TieBreaker:x}-{dead.Id}";

    /// <summary>Returns the place of a cursor in a queue.</summary>
    /// <exception cref="ArgumentException">The text is not a cursor.</exception>
    public static (long Rank, UInt128 TieBreaker, UInt128 Id) Locate(string text, IEnumerable<DeadLetterSummary> queue)
    {
        if (text.Split('-') is not [var first, var second, var third]
            || !long.TryParse(first, NumberStyles.AllowHexSpecifier, null, out var rank)
            || !UInt128.TryParse(second, NumberStyles.AllowHexSpecifier, null, out var tieBreaker)
            || !UInt128.TryParse(third, NumberStyles.AllowHexSpecifier, null, out var id))
            throw new ArgumentException("\"cursor\" must be the \"next\" of an earlier response.");
        // The cursor may come from another node, which has other tie-breakers.
        var place = (Rank: rank, TieBreaker: tieBreaker, Id: id);
        return queue.Select(KeyOf).FirstOrDefault(key => key.Rank == rank && key.Id == id, place);
    }
}
