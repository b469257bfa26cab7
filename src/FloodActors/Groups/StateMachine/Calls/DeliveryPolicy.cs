namespace FloodActors.Groups;

/// <summary>How one member calls its handler. Members of a group may have different policies.</summary>
internal sealed record DeliveryPolicy
{
    public int MaxConcurrency { get; init; } = 1;

    /// <summary>The number of attempts after which a failing message is dead-lettered; null for no limit.</summary>
    public int? MaxAttempts { get; init; }

    /// <inheritdoc cref="ConsumerOptions{T}.RetryDeadLettersAfterSuccess"/>
    public bool RetriesDeadLettersAfterSuccess { get; init; }

    public RetryBackoff Backoff { get; init; } = RetryBackoff.Default;

    /// <summary>
    /// A function that takes a failed handler call, and returns the time until a later message replaces the call's
    /// message, or null if none will. For example, each occurrence of a recurring job replaces the previous one. If the
    /// failed message's retry would not come before its replacement, the message is dead-lettered at once.
    /// </summary>
    public Func<MessageHandlerInvocation, TimeSpan?>? TimeUntilSuperseded { get; init; }

    /// <summary>
    /// The number of dead letters that the group keeps; a further one evicts the oldest. If this is null, no dead
    /// letter is evicted. Once the dead-letter queue is full, a failing message is then retried instead of being
    /// dead-lettered, and so blocks the later messages with its ordering key.
    /// </summary>
    public int? KeptDeadLetters { get; init; }

    public long? HandlerTimeoutMs { get; init; }

    /// <summary>
    /// Whether the handler is an actor, so that calls wait in its mailbox. A call's timeout then restarts whenever an
    /// earlier call ends, so that time in the mailbox does not count.
    /// </summary>
    public bool CallsQueueInMailbox { get; init; }

    /// <summary>Whether the handler is a shard region, which can lose a call's message without a notice.</summary>
    public bool MayLoseCalls { get; init; }

    /// <summary>The circuit opens when this many different messages have failed with no success in between.</summary>
    public int? PauseAfterFailures { get; init; }
}
