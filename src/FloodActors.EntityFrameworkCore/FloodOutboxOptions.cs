namespace FloodActors.EntityFrameworkCore;

/// <summary>The options of an outbox.</summary>
public sealed record FloodOutboxOptions
{
    /// <summary>
    /// Keeps each row until every consumer group of its topic has finished its message, so that the work survives the
    /// loss of all nodes' stores. The store's path may then be omitted. If several unconnected floods use the database,
    /// a lease in that database lets only one of them handle the outbox's messages. The model needs
    /// <see cref="FloodOutboxExtensions.AddFloodOutboxState"/>. The default is false.
    /// </summary>
    public bool KeepUntilFinished { get; init; }
}
