namespace FloodActors;

/// <summary>Options for <see cref="FloodTopic{T}.AppendAsync(T, AppendOptions, CancellationToken)"/>.</summary>
/// <example><code>
/// await orders.AppendAsync(order, new AppendOptions { Idempotent = true, Until = DurabilityLevel.OnDisk });
/// </code></example>
public readonly record struct AppendOptions
{
    /// <summary>
    /// The key whose latest value this append sets: at most 128 bytes of UTF-8. Null for an unkeyed message.
    /// The topic's name, the key and the <see cref="Headers"/> may have 256 bytes together, where each header counts 3
    /// bytes more than its name and value.
    /// </summary>
    internal string? Key { get; init; }

    /// <summary>
    /// The time to live (TTL) of a keyed value, after which the key is removed on every node. Null for no expiry. Node
    /// clocks do not need to be correct.
    /// </summary>
    internal TimeSpan? Lifetime { get; init; }

    /// <summary>
    /// The durability level (write concern) to reach before the append completes. Null to complete when the message is
    /// in memory.
    /// </summary>
    public DurabilityLevel? Until { get; init; }

    /// <summary>
    /// Whether to bypass deduplication, so that the append creates a new message even if an equal value was appended
    /// before. Keyed appends and appends with <c>message-id = sequence</c> always create a new message.
    /// </summary>
    internal bool MayRepeat { get; init; }

    /// <summary>
    /// Whether to deduplicate the append by its content, so that a caller can safely repeat it.
    /// This overrides the topic's <c>may-repeat</c> rule. Requires <c>message-id = content</c>.
    /// </summary>
    public bool Idempotent { get; init; }

    /// <summary>
    /// Text that travels beside the value; see <see cref="PublishOptions.Headers"/>. Deduplication ignores headers, so
    /// a repeated append keeps those of the first.
    /// </summary>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }
}
