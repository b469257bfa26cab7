namespace FloodActors.Scheduling;

/// <summary>A bounded set of the most recently added message ids.</summary>
internal sealed class RecentMessageIdSet
{
    /// <summary>The number of ids that are remembered.</summary>
    internal const int MaxCount = 1 << 16;

    private readonly HashSet<MessageId> _ids = [];
    private readonly Queue<(MessageId Id, long At)> _inOrder = new();

    /// <summary>
    /// When the most recently evicted id was added, in milliseconds of the monotonic clock; null until an id is
    /// evicted.
    /// </summary>
    public long? ForgottenAt { get; private set; }

    public void Add(in MessageId id, long now)
    {
        if (!_ids.Add(id)) return;
        _inOrder.Enqueue((id, now));
        if (_ids.Count <= MaxCount) return;
        var (first, at) = _inOrder.Dequeue();
        _ids.Remove(first);
        ForgottenAt = at;
    }

    public bool Contains(in MessageId id) => _ids.Contains(id);
}
