namespace FloodActors.EntityFrameworkCore;

/// <summary>The options of an outbox.</summary>
public sealed record FloodOutboxOptions
{
    /// <summary>
    /// Whether a published message's row stays in the outbox table until every consumer group of its topic has finished
    /// handling the message. The message then survives even if every node loses its local message store, so the store
    /// needs no configured path. If several floods (sets of linked nodes) use the same database, only the one that
    /// holds a lease (an expiring lock in that database) handles the outbox's messages. The EF Core model must call
    /// <see cref="FloodOutboxExtensions.AddFloodOutboxState"/>. The default is false.
    /// </summary>
    public bool KeepUntilFinished { get; init; }
}
