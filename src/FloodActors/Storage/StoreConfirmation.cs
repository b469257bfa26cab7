namespace FloodActors;

/// <summary>
/// The second half of a durable append. The first half waits for this node's store and a peer's, but only briefly, so
/// that a frozen peer cannot hold up the caller. A slow local disk can miss that timeout too.
/// </summary>
internal static class StoreConfirmation
{
    /// <summary>Repeats an unconfirmed append, and waits for the local disk alone, with the usual timeout.</summary>
    /// <param name="first">The result of the first half.</param>
    /// <param name="repeat">Appends again with the given durability. A repetition must be harmless.</param>
    /// <param name="topic">Names the topic in the exception.</param>
    /// <param name="isPeerEnough">
    /// Whether a peer's copy alone confirms the append, because this node need not store the topic.
    /// </param>
    /// <exception cref="FloodDurabilityException">No sufficient store has confirmed the append.</exception>
    public static async ValueTask EnsureAsync(
        Appended first, Func<DurabilityLevel?, Task<Appended>> repeat, string topic, bool isPeerEnough = false)
    {
        if (IsConfirmed(first)) return;
        var second = await repeat(DurabilityLevel.OnDisk).ConfigureAwait(false);
        if (!IsConfirmed(second)) FloodDurabilityException.ThrowIfNotReached(second, DurabilityLevel.OnDisk, topic);

        bool IsConfirmed(Appended result) => result.IsOnDisk || (isPeerEnough && result.PeerDisks > 0);
    }
}
