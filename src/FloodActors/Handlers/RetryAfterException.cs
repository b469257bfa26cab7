namespace FloodActors;

/// <summary>
/// Thrown by a handler to retry its message after a given delay instead of the backoff. By default it counts as a
/// failed attempt.
/// </summary>
/// <param name="delay">The delay before the next attempt.</param>
/// <param name="message">The reason.</param>
/// <param name="inner">The cause.</param>
public sealed class RetryAfterException(TimeSpan delay, string? message = null, Exception? inner = null)
    : Exception(message ?? $"The handler requested a retry after {delay}.", inner)
{
    /// <summary>The delay before the next attempt.</summary>
    public TimeSpan Delay { get; } = delay >= TimeSpan.Zero
        ? delay : throw new ArgumentOutOfRangeException(nameof(delay), delay, "The delay must not be negative.");

    /// <summary>
    /// Whether the call counts towards <c>MaxAttempts</c>; true by default. With false, the message is only postponed,
    /// as for a rate limit or a job that is not due. It is then never dead-lettered, and no error is logged.
    /// </summary>
    public bool CountsAsAttempt { get; init; } = true;
}
