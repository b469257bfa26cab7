namespace FloodActors.Keys;

/// <summary>
/// Defines how a value is reissued to refute a premature provisional tombstone, as SWIM refutes a suspicion. The
/// reissued value keeps its version, and has the tombstone's incarnation plus one. An incarnation is the random id of
/// one run of the author's process, and breaks ties between equal versions.
/// </summary>
/// <remarks>
/// The order is: value, provisional tombstone, reissued value, final tombstone (see <see cref="ExpiryTombstones"/>). A
/// node whose clock is wrong can therefore get a value back without going backwards in the order.
/// </remarks>
internal static class ValueReissues
{
    /// <summary>
    /// How far provisional tombstones and reissues can advance an incarnation. Incarnations are random 64-bit numbers,
    /// so those of two different authors are not this close.
    /// </summary>
    private const ulong MaxIncarnationSteps = 1 << 16;

    /// <summary>Derives the author of the reissued value that refutes a provisional tombstone.</summary>
    public static Origin AuthorAfter(Origin tombstone) => tombstone with { Incarnation = tombstone.Incarnation + 1 };

    /// <summary>
    /// Returns true if <paramref name="later"/> identifies the same write as <paramref name="value"/>: the value
    /// itself, its provisional tombstone or a reissue.
    /// </summary>
    public static bool IsSameWrite(in MessageId value, in MessageId later) =>
        later.Low == value.Low && later.High - value.High < MaxIncarnationSteps;
}
