namespace FloodActors.Keys;

/// <summary>
/// Defines the tombstones that replace a value with a TTL. Every node derives the same tombstone from the value, and
/// nodes without TTL support treat it as an ordinary tombstone. Its header keeps the TTL.
/// </summary>
/// <remarks><para>A <b>final</b> tombstone is one version above the value, and below any real write with that version.
/// It removes the value on every node.</para>
/// <para>A <b>provisional</b> tombstone replaces a value whose deadline was only estimated with the wall clock. It has
/// the value's version and the author's incarnation plus one. A node on which the value still has time to live refutes
/// it by <b>reissuing</b> the value with the next incarnation, as SWIM refutes a suspicion. The order is therefore:
/// value, provisional tombstone, reissued value, final tombstone. A wrong clock removes no value from a node that has
/// measured its age, and no node or subscriber ever goes back in that order.</para></remarks>
internal static class ExpiryTombstones
{
    /// <summary>
    /// How far provisional tombstones and reissues can advance an incarnation. Incarnations are random 64-bit numbers,
    /// so those of two different authors are not this close.
    /// </summary>
    private const ulong MaxIncarnationSteps = 1 << 16;

    /// <summary>
    /// Derives the author of the final tombstone from the author of the value. The incarnation is shortened to 32 bits,
    /// so that the tombstone loses a version tie against a real write, and is the same for all reissues of the value.
    /// </summary>
    public static Origin FinalAuthorOf(Origin author) => author with { Incarnation = FinalIncarnationOf(author) };

    /// <summary>Derives the author of a value's provisional tombstone, or of the reissue that refutes one.</summary>
    public static Origin NextAuthorOf(Origin author) => author with { Incarnation = author.Incarnation + 1 };

    /// <summary>
    /// Derives the author of a provisional tombstone for a peer that cannot refute one. This <b>legacy</b> form loses
    /// against the value, so it supersedes only older values. Such peers also create it.
    /// </summary>
    public static Origin LegacyAuthorOf(Origin author) => author with { Incarnation = LegacyIncarnationOf(author) };

    /// <summary>
    /// Returns true if the header belongs to a tombstone that was created because a value's TTL expired.
    /// </summary>
    public static bool IsExpiry(ReadOnlySpan<byte> header) =>
        MessageHeader.LifetimeOf(header) > 0 && MessageHeader.VersionOf(header, out var removes) > 0 && removes;

    /// <summary>Returns true if the message is a provisional tombstone that is not in the legacy form.</summary>
    public static bool IsProvisional(FloodMessage message) => IsExpiry(message.Header) && !IsDerived(message.Author);

    /// <summary>Returns true for the shortened author of a final or legacy tombstone.</summary>
    public static bool IsDerived(Origin author) => author.Incarnation <= uint.MaxValue;

    /// <summary>
    /// Returns true if <paramref name="later"/> identifies the same write as <paramref name="value"/>: the value
    /// itself, its provisional tombstone or a reissue.
    /// </summary>
    public static bool IsSameWrite(in MessageId value, in MessageId later) =>
        later.Low == value.Low && later.High - value.High < MaxIncarnationSteps;

    /// <summary>Returns true if the version and author identify this value's final tombstone.</summary>
    public static bool IsFinalOf(KeyEntry value, long version, Origin author) =>
        version == value.Version + 1 && author.Incarnation == FinalIncarnationOf(value.Message.Author)
            && MessageHeader.LifetimeOf(value.Message.Header) > 0;

    /// <summary>Returns true if the version and author identify this value's legacy tombstone.</summary>
    public static bool IsLegacyOf(KeyEntry value, long version, Origin author) =>
        version == value.Version && author.Incarnation == LegacyIncarnationOf(value.Message.Author);

    private static ulong FinalIncarnationOf(Origin author) => (author.Incarnation >> 32) | 1;

    private static ulong LegacyIncarnationOf(Origin author) => (author.Incarnation >> 32) & ~1UL;
}
