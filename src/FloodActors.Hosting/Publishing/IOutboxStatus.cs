using FloodActors.Groups;

namespace FloodActors.Hosting;

/// <summary>An outbox, as the health check and <c>WhenFloodIdleAsync</c> see it.</summary>
internal interface IOutboxStatus
{
    FloodName FloodName { get; }

    /// <summary>
    /// Whether the outbox has <c>KeepUntilFinished</c>: a message's row stays in the database until the message has
    /// been handled, instead of only until it has been published.
    /// </summary>
    bool KeepsRows { get; }

    /// <summary>
    /// The guard that stops this node from handling the outbox's messages while another flood holds the outbox's lease.
    /// The lease is a lock in the outbox's database, which lets only one of the floods that share the database handle
    /// those messages. Null unless <see cref="KeepsRows"/> is true. Reading this property starts the flood if it is not
    /// running yet.
    /// </summary>
    IOutboxFence? Fence { get; }

    /// <summary>The reason why the outbox needs an operator's attention; null if it is healthy.</summary>
    string? Problem { get; }

    /// <summary>Adds the latest counts to the data of a health check.</summary>
    void AddHealthData(Dictionary<string, object> data);

    /// <summary>Queries the database. Returns null if the relay has tried every row, and otherwise a reason.</summary>
    Task<string?> FindUnfinishedWorkAsync(CancellationToken cancellation);
}
