namespace FloodActors;

/// <summary>A message in a dead-letter queue.</summary>
/// <param name="Message">The message.</param>
/// <param name="Reason">The reason for the last failure.</param>
/// <param name="Attempts">The number of attempts, including retries; 0 if the message was undecodable.</param>
/// <param name="Since">When the message was first dead-lettered.</param>
public sealed record DeadLetteredMessage(FloodMessage Message, string Reason, int Attempts, DateTimeOffset Since)
{
    /// <summary>
    /// The type, message and stack trace of the last exception, cut at 2,000 characters; null if the last attempt threw
    /// none.
    /// </summary>
    public string? ExceptionDetails { get; init; }

    /// <summary>When the message last failed. A retry that fails again advances this time.</summary>
    public DateTimeOffset LastFailure { get; init; } = Since;
}
