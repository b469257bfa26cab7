namespace FloodActors.EntityFrameworkCore;

/// <summary>The options of an outbox.</summary>
public sealed record FloodOutboxOptions
{
    /// <summary>
    /// Keeps each row until every consumer group of its topic has finished its message, so that the work survives the
    /// loss of all stores. One flood at a time then works for the database, and the store's path may be omitted. The
    /// model needs <see cref="FloodOutboxExtensions.AddFloodOutboxState"/>. The default is false.
    /// </summary>
    public bool KeepUntilFinished { get; init; }
}
