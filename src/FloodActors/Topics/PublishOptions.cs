namespace FloodActors;

/// <summary>Options for <see cref="FloodTopic{T}.PublishAsync(T, PublishOptions, CancellationToken)"/>.</summary>
public sealed record PublishOptions
{
    /// <summary>For an adapter's broadcasts, which a durable subscription to all topics must not slow down.</summary>
    internal static PublishOptions InMemory { get; } = new() { Durability = DurabilityLevel.InMemory };

    /// <summary>
    /// The durability level to wait for. With null, a node with a store waits as for a job if it knows a consumer group
    /// or a durable subscription of the topic: for its own disk, and briefly for a linked peer's. Otherwise the call
    /// completes when the message is in this node's memory, as with <see cref="DurabilityLevel.InMemory"/>.
    /// </summary>
    public DurabilityLevel? Durability { get; init; }

    /// <summary>
    /// Text that travels beside the value, such as a tenant or a correlation id. Names are case-sensitive. All names
    /// and values together may have 8,192 bytes of UTF-8. A publish above that limit is rejected.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }
}
