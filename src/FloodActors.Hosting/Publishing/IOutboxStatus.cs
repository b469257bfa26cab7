namespace FloodActors.Hosting;

/// <summary>An outbox, as the health check and <c>WhenFloodIdleAsync</c> see it.</summary>
internal interface IOutboxStatus
{
    string FloodName { get; }

    /// <summary>The reason why the outbox needs an operator's attention; null if it is healthy.</summary>
    string? Problem { get; }

    /// <summary>Adds the latest counts to the data of a health check.</summary>
    void AddHealthData(Dictionary<string, object> data);

    /// <summary>Queries the database. Returns null if the relay has tried every row, and otherwise a reason.</summary>
    Task<string?> FindUnfinishedWorkAsync(CancellationToken cancellation);
}
