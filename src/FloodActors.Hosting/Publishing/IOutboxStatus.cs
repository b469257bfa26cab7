using FloodActors.Together.Fencing;

namespace FloodActors.Hosting;

/// <summary>An outbox, as the health check and <c>WhenFloodIdleAsync</c> see it.</summary>
internal interface IOutboxStatus
{
    string FloodName { get; }

    /// <summary>Whether a row stays in the database until its work is finished.</summary>
    bool KeepsRows { get; }

    /// <summary>
    /// Decides whether this node may handle the outbox's messages; null unless the outbox <see cref="KeepsRows"/>.
    /// Reading the property starts the flood.
    /// </summary>
    IOutboxFence? Fence { get; }

    /// <summary>The reason why the outbox needs an operator's attention; null if it is healthy.</summary>
    string? Problem { get; }

    /// <summary>Adds the latest counts to the data of a health check.</summary>
    void AddHealthData(Dictionary<string, object> data);

    /// <summary>Queries the database. Returns null if the relay has tried every row, and otherwise a reason.</summary>
    Task<string?> FindUnfinishedWorkAsync(CancellationToken cancellation);
}
