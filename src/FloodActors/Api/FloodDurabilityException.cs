namespace FloodActors;

/// <summary>
/// Thrown when a message was accepted but did not reach the requested durability. The message is in this node's log and
/// is still replicated and delivered, so publishing the value again creates a second message.
/// </summary>
public sealed class FloodDurabilityException : Exception
{
    private FloodDurabilityException(string message, Appended result, DurabilityLevel required)
        : base(message) =>
            (Id, IsOnDisk, PeerDisks, Required) = (result.Id, result.IsOnDisk, result.PeerDisks, required);

    /// <summary>The message's id.</summary>
    public MessageId Id { get; }

    /// <summary>The durability level that was requested.</summary>
    public DurabilityLevel Required { get; }

    /// <inheritdoc cref="Appended.IsOnDisk"/>
    public bool IsOnDisk { get; }

    /// <inheritdoc cref="Appended.PeerDisks"/>
    public int PeerDisks { get; }

    internal static void ThrowIfNotReached(Appended result, DurabilityLevel? requested, string topic)
    {
        if (requested is not { IsInMemory: false } required
            || (result.IsOnDisk && result.PeerDisks >= required.Peers)) return;
        var shortfall = result.IsOnDisk
            ? $"{result.PeerDisks} of the {required.Peers} required peers stored it. Check that enough peers with a "
                + "store are connected, and that they store the topic"
            : "this node's store did not confirm it. Check the log for store failures";
        throw new FloodDurabilityException(
            $"The message {result.Id} in the topic '{topic}' did not reach the requested durability: {shortfall}. The "
                + "message was accepted and may still be delivered.",
            result, required);
    }
}
