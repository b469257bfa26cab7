using System.Globalization;
using FloodActors.Storage;

namespace FloodActors;

/// <summary>A place in the order of a dead-letter queue. It stays valid when its dead letter is removed.</summary>
internal static class DeadLetterCursor
{
    public static (long Rank, UInt128 Id) KeyOf(DeadLetterSummary dead) =>
        (dead.Rank, new UInt128(dead.Id.High, dead.Id.Low));

    public static string Format(DeadLetterSummary dead) => $"{dead.Rank:x}-{KeyOf(dead).Id:x}";

    /// <exception cref="ArgumentException">The text is not a cursor.</exception>
    public static (long Rank, UInt128 Id) Parse(string text) => text.Split('-') is [var first, var second]
        && long.TryParse(first, NumberStyles.AllowHexSpecifier, null, out var rank)
        && UInt128.TryParse(second, NumberStyles.AllowHexSpecifier, null, out var id)
            ? (rank, id) : throw new ArgumentException("\"cursor\" must be the \"next\" of an earlier response.");
}
