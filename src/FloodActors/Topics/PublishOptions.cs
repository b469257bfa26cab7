namespace FloodActors;

/// <summary>Options for <see cref="FloodTopic{T}.PublishAsync(T, PublishOptions, CancellationToken)"/>.</summary>
public sealed record PublishOptions
{
    /// <summary>
    /// The durability level to wait for, such as <see cref="DurabilityLevel.OnDisk"/> or
    /// <see cref="DurabilityLevel.OnPeers"/>. It requires a store. With null, the call completes when the message is in
    /// this node's memory.
    /// </summary>
    public DurabilityLevel? Durability { get; init; }

    /// <summary>
    /// Text that travels beside the value, such as a tenant or a correlation id. Names are case-sensitive. All names
    /// and values together may have 8,192 bytes of UTF-8. A publish above that limit is rejected.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }
}
