namespace FloodActors.Keys;

/// <summary>
/// Defines the tombstones that replace a value with a TTL. Every node derives the same tombstone from the value. Its
/// header keeps the TTL.
/// </summary>
/// <remarks><para>A <b>final</b> tombstone is one version above the value, and below any real write with that version.
/// It removes the value on every node.</para>
/// <para>A <b>provisional</b> tombstone replaces a value whose deadline was only estimated with the wall clock. It has
/// the value's version and the author's incarnation plus one. A node on which the value still has time to live refutes
/// it; see <see cref="ValueReissues"/>.</para>
/// <para>Stores of earlier builds can hold provisional tombstones in a <b>legacy</b> form, which has the value's
/// version and a shortened author. It loses against the value, so it supersedes only older values.</para></remarks>
internal static class ExpiryTombstones
{
    /// <summary>
    /// Derives the author of the final tombstone from the author of the value. The incarnation is shortened to 32 bits,
    /// so that the tombstone loses a version tie against a real write, and is the same for all reissues of the value.
    /// </summary>
    public static Origin FinalAuthorOf(Origin author) => author with { Incarnation = FinalIncarnationOf(author) };

    /// <summary>Derives the author of a value's provisional tombstone.</summary>
    public static Origin ProvisionalAuthorOf(Origin author) => author with { Incarnation = author.Incarnation + 1 };

    /// <summary>
    /// Returns true if the header belongs to a tombstone that was created because a value's TTL expired.
    /// </summary>
    public static bool IsExpiry(ReadOnlySpan<byte> header) =>
        MessageHeader.LifetimeOf(header) > 0 && MessageHeader.VersionOf(header, out var removes) > 0 && removes;

    /// <summary>Returns true if the message is a provisional tombstone that is not in the legacy form.</summary>
    public static bool IsProvisional(FloodMessage message) =>
        IsExpiry(message.Header) && !IsShortened(message.Author);

    /// <summary>Returns true for the shortened author of a final or legacy tombstone.</summary>
    public static bool IsShortened(Origin author) => author.Incarnation <= uint.MaxValue;

    /// <summary>Returns true if the version and author identify this value's final tombstone.</summary>
    public static bool IsFinalOf(KeyEntry value, long version, Origin author) =>
        version == value.Version + 1 && author.Incarnation == FinalIncarnationOf(value.Message.Author)
            && MessageHeader.LifetimeOf(value.Message.Header) > 0;

    /// <summary>Returns true if the version and author identify this value's legacy tombstone.</summary>
    public static bool IsLegacyOf(KeyEntry value, long version, Origin author) =>
        version == value.Version && author.Incarnation == ((value.Message.Author.Incarnation >> 32) & ~1UL);

    private static ulong FinalIncarnationOf(Origin author) => (author.Incarnation >> 32) | 1;
}
