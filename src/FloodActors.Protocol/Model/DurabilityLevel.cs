namespace FloodActors;

/// <summary>
/// The durability level (write concern) that a publish waits for. For the default, see
/// <c>PublishOptions.Durability</c>.
/// </summary>
/// <example><code>
/// await orders.PublishAsync(order, new PublishOptions { Durability = DurabilityLevel.OnDisk });
/// var replicated = DurabilityLevel.OnPeers(2) with { Timeout = TimeSpan.FromSeconds(1) };
/// </code></example>
public readonly record struct DurabilityLevel
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Waits until the message is durable in this node's store, where it survives a power failure.</summary>
    public static DurabilityLevel OnDisk { get; }

    /// <summary>Waits only until the message is in this node's memory, where a crash can lose it.</summary>
    public static DurabilityLevel InMemory { get; } = new() { IsInMemory = true };

    /// <summary>The number of peers that must store the message, in addition to this node.</summary>
    public int Peers { get; private init; }

    /// <summary>
    /// The timeout, 10 seconds by default. When it expires, the result reports the durability reached so far, and
    /// replication continues.
    /// </summary>
    public TimeSpan Timeout
    {
        get => field == default ? DefaultTimeout : field;
        init => field = value;
    }

    internal bool IsInMemory { get; private init; }

    /// <summary>A shorter limit for the peers alone, so that a frozen peer cannot hold up the caller.</summary>
    internal TimeSpan? PeerTimeout { get; init; }

    /// <summary>
    /// True if the wait for peers ends once every linked store has refused the message. The library's own callers try
    /// again later, whereas an application's append waits for further peers to link.
    /// </summary>
    internal bool EndsWhenRefused { get; init; }

    /// <summary>
    /// True if the append waits for peers only while this node has a link to a peer that has a store. Without such a
    /// link, the append waits only for this node's store, as with <see cref="OnDisk"/>.
    /// </summary>
    internal bool NeedsLinkedStore { get; init; }

    /// <summary>True if a topic that this node does not store is accepted, so that only peers can store it.</summary>
    internal bool AllowsUnstoredTopic { get; init; }

    /// <summary>
    /// Waits until the message is durable on this node and on the given number of peers.
    /// <para>
    /// If <c>flood.alone-after</c> is set, the append waits for no more peers than were linked within that time.
    /// <see cref="Appended.PeerDisks"/> reports the number reached.
    /// </para>
    /// </summary>
    /// <param name="count">The number of peers, at least 0. Peers without a store do not count.</param>
    public static DurabilityLevel OnPeers(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        return new DurabilityLevel { Peers = count };
    }
}
