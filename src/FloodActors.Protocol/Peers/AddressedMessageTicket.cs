using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>
/// The deadline and the progress of an addressed message for one recipient. The sender passes the same ticket with each
/// attempt. A relay creates a ticket from each <see cref="AddressedDeadline"/>. Times are monotonic milliseconds.
/// </summary>
/// <param name="timeoutMs">The timeout of the call to which the message belongs.</param>
/// <param name="remainingMs">The part of that timeout that remains at the first attempt.</param>
/// <param name="now">The time of the first attempt.</param>
internal sealed class AddressedMessageTicket(long timeoutMs, long remainingMs, long now)
{
    /// <summary>The time that a sent copy gets for its acknowledgement, before the same link takes another.</summary>
    public const int MinRetryMs = 500;

    public long TimeoutMs => timeoutMs;

    public long ExpiresAt { get; } = now + remainingMs;

    /// <summary>
    /// The end of the message's wait in an overload. It leaves two thirds of the time to the network and the recipient.
    /// </summary>
    public long LateAt { get; } = now + (remainingMs / 3);

    /// <summary>At a relay, the hash that identifies the message's copies; null at the sender.</summary>
    public ulong? RelayedHash { get; init; }

    /// <summary>True if an earlier copy has left the sender, so the recipient may have the message.</summary>
    public bool IsRetry { get; set; }

    /// <summary>The queue that holds or has sent the latest copy; null if there is no such copy.</summary>
    public AddressedMessageQueue? Queue { get; set; }

    /// <summary>When the latest copy was sent; null while it waits.</summary>
    public long? SentAt { get; set; }

    /// <summary>
    /// When the relay does not queue a message, this is the time after which the sender should try again: zero if the
    /// link's queue was full, or the rest of <see cref="MinRetryMs"/> if the link has just carried the same message.
    /// Null in every other case, in which the sender uses its own backoff.
    /// </summary>
    public long? PostponedMs { get; set; }

    public AddressedDeadline DeadlineAt(long time) =>
        new(uint.CreateSaturating(timeoutMs), uint.CreateSaturating(ExpiresAt - time), IsRetry);
}
