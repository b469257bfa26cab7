namespace FloodActors;

/// <summary>
/// How old a message is when it passes from one store to another. The default describes a new message.
/// </summary>
/// <param name="Encoded">
/// The value in the store and on a link: twice the <see cref="Seconds"/>, plus 1 if <see cref="IsCold"/>.
/// </param>
internal readonly record struct MessageAge(uint Encoded)
{
    public MessageAge(long seconds, bool isCold)
        : this(((uint)Math.Clamp(seconds, 0, int.MaxValue) << 1) | (isCold ? 1u : 0))
    {
    }

    /// <summary>A lower bound for the time since the message was published. Retention counts this time.</summary>
    public long Seconds => Encoded >> 1;

    /// <summary>
    /// True if so many messages have followed this one that a node may have forgotten its content id. Only a node that
    /// also deduplicates by message number can tell whether it has had a cold message.
    /// </summary>
    public bool IsCold => (Encoded & 1) != 0;
}
