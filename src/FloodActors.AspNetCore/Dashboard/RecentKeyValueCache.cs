using FloodActors.Hosting.Admin;

namespace FloodActors.AspNetCore;

/// <summary>
/// The most recently changed keys and their values, for the dashboard. Each client keeps a position and reads the
/// changes after that position. Not thread-safe: <see cref="DashboardEventBuffer"/> holds the lock.
/// </summary>
internal sealed class RecentKeyValueCache
{
    /// <summary>The number of keys that the dashboard shows.</summary>
    public const int MaxKeys = MapView.MaxValues;

    /// <summary>
    /// The limit on the total size of the retained values. The newest value is kept even if it exceeds the limit.
    /// </summary>
    public const int MaxBytes = 1 << 20;

    private readonly LinkedList<(FloodMessage Message, long Change)> _oldestFirst = new();
    private readonly Dictionary<(string? Topic, string Key), LinkedListNode<(FloodMessage Message, long Change)>>
        _byKey = [];

    private long _bytes;
    private long _changes;

    /// <summary>Records a key's new value. Tombstones are recorded too, so that clients see removals.</summary>
    public void Set(FloodMessage message)
    {
        var key = (message.Topic, message.Key!);
        if (_byKey.Remove(key, out var old)) Drop(old);
        _byKey.Add(key, _oldestFirst.AddLast((message, ++_changes)));
        _bytes += message.Body.Length;
        while (_byKey.Count > MaxKeys || (_bytes > MaxBytes && _byKey.Count > 1))
        {
            var oldest = _oldestFirst.First!;
            _byKey.Remove((oldest.Value.Message.Topic, oldest.Value.Message.Key!));
            Drop(oldest);
        }
    }

    /// <summary>Returns the values that changed after a position, oldest first, and advances the position.</summary>
    /// <param name="position">0 for a new client.</param>
    public FloodMessage[] ReadChanges(ref long position)
    {
        var changed = new List<FloodMessage>();
        for (var node = _oldestFirst.Last; node is not null && node.Value.Change > position; node = node.Previous)
            changed.Add(node.Value.Message);
        changed.Reverse();
        position = _changes;
        return [.. changed];
    }

    private void Drop(LinkedListNode<(FloodMessage Message, long Change)> node)
    {
        _oldestFirst.Remove(node);
        _bytes -= node.Value.Message.Body.Length;
    }
}
