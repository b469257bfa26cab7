namespace FloodActors.Queries;

/// <summary>
/// Remembers the ids of requests, so that a retry does not run a responder again. An id can be forgotten only after
/// <see cref="Release"/>, so other traffic never evicts a request that still waits or runs. Not thread-safe.
/// </summary>
internal sealed class RequestDeduplicator
{
    /// <summary>The most released ids that are remembered. The oldest is forgotten first.</summary>
    public const int MaxReleased = 100_000;

    /// <summary>How long an id is remembered after the request's last possible retry.</summary>
    private const long MarginMs = 60_000;

    private readonly HashSet<Guid> _seen = [];
    private readonly Queue<(Guid Id, long Until)> _released = new();

    /// <summary>Returns false for a duplicate.</summary>
    public bool TryAdd(Guid request) => _seen.Add(request);

    /// <summary>Starts the expiry of a request for which this node has nothing more to send.</summary>
    public void Release(Guid request, long lifetimeMs, long now)
    {
        while (_released.TryPeek(out var oldest) && (oldest.Until <= now || _released.Count >= MaxReleased))
            _seen.Remove(_released.Dequeue().Id);
        _released.Enqueue((request, now + lifetimeMs + MarginMs));
    }
}
