namespace FloodActors.Together.Groups;

/// <summary>How one member calls its handler. Members of a group may have different policies.</summary>
internal sealed record DeliveryPolicy
{
    public int MaxConcurrency { get; init; } = 1;

    /// <summary>The number of attempts after which a failing message is dead-lettered; null for no limit.</summary>
    public int? MaxAttempts { get; init; }

    /// <summary>
    /// Enables the lenient dead-lettering of <see cref="ShareOptions{T}.Attempts"/>. After <see cref="MaxAttempts"/>, a
    /// message stops blocking its ordering key but is still retried. It is dead-lettered only if it fails again after
    /// another message has succeeded.
    /// </summary>
    public bool DeadLettersOnlyAfterSuccess { get; init; }

    /// <inheritdoc cref="ConsumerOptions{T}.RetryDeadLettersAfterSuccess"/>
    public bool RetriesDeadLettersAfterSuccess { get; init; }

    public RetryBackoff Backoff { get; init; } = RetryBackoff.Default;

    /// <summary>
    /// Given a failed call, returns the time until a later message is due that replaces the failed message, such as the
    /// next occurrence of a recurring job. If the retry would not come before that time, the failed message is
    /// dead-lettered at once. The result is null if no message will replace it.
    /// </summary>
    public Func<MessageHandlerInvocation, TimeSpan?>? TimeUntilSuperseded { get; init; }

    /// <summary>
    /// The number of dead letters that the group keeps; a new one evicts the oldest. If this is null, no dead letter is
    /// evicted, and failing messages block their ordering keys once the queue is full.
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
