namespace FloodActors;

/// <summary>Options for <see cref="FloodMap{T}.SetAsync(string, T, MapWriteOptions, CancellationToken)"/>.</summary>
public sealed record MapWriteOptions
{
    /// <summary>The time after which the key is removed on every node. With null, the value does not expire.</summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <inheritdoc cref="PublishOptions.Durability"/>
    public DurabilityLevel? Durability { get; init; }
}
