namespace FloodActors;

/// <summary>The options of a scheduled message.</summary>
public sealed record ScheduleOptions
{
    /// <summary>
    /// Identifies the message within its topic: at most 128 bytes of UTF-8. The message replaces a waiting one with the
    /// same id. With null, the call creates an id.
    /// </summary>
    public string? Id { get; init; }

    /// <inheritdoc cref="PublishOptions.Headers"/>
    public IReadOnlyDictionary<string, string>? Headers { get; init; }

    /// <summary>
    /// The durability level that the call must reach. With null, the call needs this node's store, and waits up to two
    /// seconds for that of a linked peer.
    /// </summary>
    public DurabilityLevel? Durability { get; init; }
}
