namespace FloodActors.Together.Groups;

/// <summary>How a message was finished.</summary>
/// <param name="Kind">The kind of outcome.</param>
/// <param name="DurationMs">The duration of the last handler call; null if no call led to the outcome.</param>
internal readonly record struct MessageOutcome(MessageOutcomeKind Kind, long? DurationMs = null)
{
    /// <summary>
    /// <see cref="Pack"/> reserves this many values for the kind. The number is a part of the record format.
    /// </summary>
    private const int Kinds = 8;

    /// <summary>
    /// Packs the kind and the duration into one number, so that an outcome adds only a few bytes to a completion
    /// record.
    /// </summary>
    public long Pack() => (int)Kind + (Kinds * (DurationMs + 1 ?? 0));

    /// <summary>
    /// Reverses <see cref="Pack"/>. Returns null for 0, which means no outcome, and for a kind that only a later
    /// release knows.
    /// </summary>
    public static MessageOutcome? Unpack(long packed) =>
        (MessageOutcomeKind)(packed % Kinds) is var kind and >= MessageOutcomeKind.Succeeded
            and <= MessageOutcomeKind.PassedOver
            ? new MessageOutcome(kind, packed >= Kinds ? (packed / Kinds) - 1 : null) : null;
}

/// <summary>The kind of a <see cref="MessageOutcome"/>. The numbers are part of the record format.</summary>
internal enum MessageOutcomeKind
{
    Succeeded = 1,
    Cancelled = 2,
    Discarded = 3,
    PassedOver = 4,
}
