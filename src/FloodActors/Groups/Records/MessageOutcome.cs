namespace FloodActors.Groups.Records;

/// <summary>How a consumer group finished a message.</summary>
/// <param name="Kind">The kind of outcome.</param>
/// <param name="DurationMs">
/// The duration of the last handler call; null if the message was finished without a call, for example because it was
/// cancelled while it waited.
/// </param>
internal readonly record struct MessageOutcome(MessageOutcomeKind Kind, long? DurationMs = null)
{
    /// <summary>
    /// The multiplier by which <see cref="Pack"/> separates the duration from the kind, so every
    /// <see cref="MessageOutcomeKind"/> must be below it. Packed values are stored in the log, so it must not change.
    /// </summary>
    private const int Kinds = 8;

    /// <summary>
    /// Packs the kind and the duration into one number, so that an outcome adds only a few bytes to the log record that
    /// reports the message as finished (<see cref="WorkCompleted"/>).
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

/// <summary>
/// The kind of a <see cref="MessageOutcome"/>. The numbers are stored in log records, so they must not change.
/// </summary>
internal enum MessageOutcomeKind
{
    Succeeded = 1,
    Cancelled = 2,
    Discarded = 3,
    PassedOver = 4,
}
