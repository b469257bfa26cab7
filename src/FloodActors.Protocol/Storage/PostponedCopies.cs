namespace FloodActors.Storage;

/// <summary>
/// The rules for the copies that let postponed messages outlive log retention. A copy is written and read as a
/// <see cref="DeadLetterEntry"/> with a prefixed name, but has a table of its own and is no dead letter.
/// </summary>
internal static class PostponedCopies
{
    public const string Prefix = "$postponed:";

    /// <summary>
    /// A group copies the messages behind a postponed one once its delays add up to this, and rewrites a copy only for
    /// a delay this long, so that a brief rate limit costs few writes.
    /// </summary>
    public const long MinDelayMs = 5_000;

    /// <summary>The approximate bytes of a copy's row and index entry, in addition to the message.</summary>
    public const int RowBytes = 300;

    public static bool IsName(string? name) => name?.StartsWith(Prefix, StringComparison.Ordinal) == true;

    /// <summary>The space for copies, which does not count towards <c>flood.store.keep-bytes</c>.</summary>
    public static long MaxBytes(long keepBytes) => Math.Max(keepBytes / 4, 32 << 20);

    /// <summary>Adds a delay to a time. A handler may ask for a delay that ends beyond the calendar.</summary>
    public static DateTimeOffset DueAt(DateTimeOffset start, TimeSpan delay) =>
        delay < DateTimeOffset.MaxValue - start ? start + delay : DateTimeOffset.MaxValue;
}
