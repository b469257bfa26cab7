using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;

namespace FloodActors.Topics;

/// <summary>
/// The latest value or tombstone of each key that the node has accepted, but the map's listener has not applied yet.
/// The node adds an update before it delivers any later message, so a read that looks here first is never stale.
/// </summary>
/// <remarks>
/// An entry is removed when the listener has applied that update, or has loaded a snapshot that contains it.
/// </remarks>
internal sealed class UnappliedMapUpdates
{
    private readonly ConcurrentDictionary<string, FloodMessage> _updates = new(StringComparer.Ordinal);

    // ConcurrentDictionary.IsEmpty would take all locks for each read of an idle map. The count is raised before an
    // entry is added, so it is never too low.
    private int _count;

    public bool IsEmpty => Volatile.Read(ref _count) == 0;

    /// <summary>Runs on the node's thread.</summary>
    public void Add(FloodMessage update)
    {
        var key = update.Key!;
        Interlocked.Increment(ref _count);
        while (!_updates.TryAdd(key, update))
        {
            if (!_updates.TryGetValue(key, out var earlier) || !_updates.TryUpdate(key, update, earlier)) continue;
            Interlocked.Decrement(ref _count);
            return;
        }
    }

    public bool TryGet(string key, [NotNullWhen(true)] out FloodMessage? update) =>
        _updates.TryGetValue(key, out update);

    public Dictionary<string, FloodMessage> Snapshot() => new(_updates.ToArray(), StringComparer.Ordinal);

    /// <summary>Removes a key's update, unless it has a higher <see cref="FloodMessage.KeyChange"/>.</summary>
    public void OnApplied(string key, long change)
    {
        if (_updates.TryGetValue(key, out var update) && update.KeyChange <= change
            && _updates.TryRemove(new(key, update)))
            Interlocked.Decrement(ref _count);
    }

    public void OnSnapshot(long change)
    {
        foreach (var (key, _) in _updates) OnApplied(key, change);
    }
}
