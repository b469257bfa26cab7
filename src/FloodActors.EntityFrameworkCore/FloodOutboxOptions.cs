namespace FloodActors.EntityFrameworkCore;

/// <summary>The options of an outbox.</summary>
public sealed record FloodOutboxOptions
{
    /// <summary>
    /// Keeps each row until every consumer group of its topic has finished its message, so that the work survives the
    /// loss of all stores. Only the flood that holds a lease in the database then handles that work, and the store's
    /// path may be omitted. The model needs <see cref="FloodOutboxExtensions.AddFloodOutboxState"/>. The default is
    /// false.
    /// </summary>
    public bool KeepUntilFinished { get; init; }
}
