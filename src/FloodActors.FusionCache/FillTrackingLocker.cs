using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;
using ZiggyCreatures.Caching.Fusion.Locking;

namespace FloodActors.FusionCache;

/// <summary>
/// The per-key lock of a cache, which also tells a fill (a <c>GetOrSet</c> that missed) from an explicit <c>Set</c>.
/// </summary>
/// <remarks>
/// FusionCache publishes the same notification for both, but only a fill takes the key's lock. A fill writes the entry,
/// releases the lock and then publishes, all in one asynchronous flow. A <c>Set</c> that follows in the same flow has a
/// timestamp from after the release, and replaces the entry. The timestamp alone is not enough: FusionCache reads it
/// when it publishes, and renews it if another instance's notification has expired the entry before then.
/// </remarks>
/// <param name="inner">The application's locker, or null to use a semaphore for each key.</param>
/// <param name="memory">Returns the cache's memory level.</param>
internal sealed class FillTrackingLocker(IFusionCacheMemoryLocker? inner, Func<MemoryCache> memory)
    : IFusionCacheMemoryLocker
{
    private const int TableSize = 1024;

    private readonly Dictionary<string, KeyLock> _locks = [];

    // A ring of the latest fills, because FusionCache's synchronous methods publish a change in the background.
    private readonly (string Key, long StartTicks, long EndTicks)[] _finished = new (string, long, long)[TableSize];
    private long _finishedCount;

    // The time of the last change, by key hash. A slot is 0 until a fill of one of its keys could not be tracked.
    private readonly long[] _changedTicks = new long[TableSize];
    private readonly AsyncLocal<(string Key, long Ticks, WeakReference Entry)> _lastRelease = new();

    /// <summary>True if the notification that the current flow is publishing comes from a fill.</summary>
    public bool IsFill(BackplaneMessage message, FusionCacheEntryOptions options) =>
        message.Action == BackplaneMessageAction.EntrySet && message.CacheKey == _lastRelease.Value.Key
        && (message.Timestamp < _lastRelease.Value.Ticks
            || (!options.SkipMemoryCacheWrite && _lastRelease.Value.Entry.Target is { } filled
                && ReferenceEquals(filled, memory().Get(_lastRelease.Value.Key))));

    /// <summary>
    /// Prevents a running fill from leaving its result in the cache, because its factory may have read the data before
    /// the change. A null key stands for all keys.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="changedTicks">The time of the change, if it has happened on this instance.</param>
    public void InvalidateRunningFills(string? key, long changedTicks = long.MaxValue)
    {
        lock (_locks)
        {
            var fills = key is null
                ? _locks.Values.SelectMany(keyLock => keyLock.Fills) : _locks.GetValueOrDefault(key)?.Fills;
            foreach (var fill in fills ?? []) fill.IsInvalidated |= fill.StartTicks <= changedTicks;
            foreach (ref var ticks in key is null ? _changedTicks : _changedTicks.AsSpan(SlotOf(key), 1))
                if (ticks != 0) ticks = Math.Max(ticks, Math.Min(changedTicks, DateTime.UtcNow.Ticks));
        }
    }

    /// <summary>
    /// Invalidates the fills that overlap a removal or expiry on this instance. A <c>Set</c> invalidates none, because
    /// a factory that sets its own key would never be cached. An untracked fill looks like a <c>Set</c> with the
    /// timestamp of its factory's start, so its entry is evicted if the key has changed since then.
    /// </summary>
    public void OnLocalChange(string key, long changedTicks, bool isSet)
    {
        lock (_locks)
        {
            if (!isSet) InvalidateRunningFills(key, changedTicks);
            if (_changedTicks[SlotOf(key)] <= changedTicks && (isSet || !MayHaveFilledDuring(key, changedTicks)))
                return;
        }
        memory().Remove(key);
    }

    public async ValueTask<object?> AcquireLockAsync(
        string cacheName, string cacheInstanceId, string operationId, string key, TimeSpan timeout, ILogger? logger,
        CancellationToken token)
    {
        var keyLock = Join(key);
        Fill? fill = null;
        try
        {
            return fill = Begin(key, keyLock, inner is null
                ? await keyLock.WaitAsync(timeout, token).ConfigureAwait(false) ? keyLock : null
                : await inner.AcquireLockAsync(cacheName, cacheInstanceId, operationId, key, timeout, logger, token)
                    .ConfigureAwait(false));
        }
        finally
        {
            if (fill is null) Leave(key, fill: null);
        }
    }

    public object? AcquireLock(
        string cacheName, string cacheInstanceId, string operationId, string key, TimeSpan timeout, ILogger? logger,
        CancellationToken token)
    {
        var keyLock = Join(key);
        Fill? fill = null;
        try
        {
            return fill = Begin(key, keyLock, inner is null
                ? keyLock.Wait(timeout, token) ? keyLock : null
                : inner.AcquireLock(cacheName, cacheInstanceId, operationId, key, timeout, logger, token));
        }
        finally
        {
            if (fill is null) Leave(key, fill: null);
        }
    }

    public void ReleaseLock(
        string cacheName, string cacheInstanceId, string operationId, string key, object? lockObj, ILogger? logger)
    {
        if (lockObj is not Fill fill) return;
        try
        {
            Leave(key, fill);
            _lastRelease.Value = (key, DateTime.UtcNow.Ticks, new WeakReference(memory().Get(key)));
            if (fill.IsInvalidated) memory().Remove(key);
        }
        finally
        {
            if (inner is null) ((KeyLock?)fill.Held)?.Release();
            else if (fill.Held is { } held)
                inner.ReleaseLock(cacheName, cacheInstanceId, operationId, key, held, logger);
        }
    }

    public void Dispose() => inner?.Dispose();

    private static int SlotOf(string key) => key.GetHashCode(StringComparison.Ordinal) & (TableSize - 1);

    private KeyLock Join(string key)
    {
        lock (_locks)
        {
            if (!_locks.TryGetValue(key, out var keyLock)) _locks[key] = keyLock = new();
            keyLock.Users++;
            return keyLock;
        }
    }

    /// <summary>
    /// Tracks a fill. After a lock timeout, FusionCache runs the factory anyway if it has no entry, so it is given a
    /// lock object to release. With an entry, it must learn of the timeout, because it may return that entry instead.
    /// </summary>
    private Fill? Begin(string key, KeyLock keyLock, object? held)
    {
        var fill = held is null && memory().TryGetValue(key, out _) ? null : new Fill(held);
        lock (_locks)
        {
            if (fill is not null) keyLock.Fills.Add(fill);
            else if (_changedTicks[SlotOf(key)] == 0) _changedTicks[SlotOf(key)] = 1;
        }
        return fill;
    }

    private void Leave(string key, Fill? fill)
    {
        lock (_locks)
        {
            if (!_locks.TryGetValue(key, out var keyLock)) return;
            if (--keyLock.Users == 0) _locks.Remove(key);
            if (fill is not null && keyLock.Fills.Remove(fill))
                _finished[_finishedCount++ % TableSize] = (key, fill.StartTicks, DateTime.UtcNow.Ticks);
        }
    }

    /// <summary>True if a finished fill of the key was running at a time, or if the ring no longer tells.</summary>
    private bool MayHaveFilledDuring(string key, long ticks)
    {
        for (var i = _finishedCount - 1; i >= Math.Max(0, _finishedCount - TableSize); i--)
        {
            var fill = _finished[i % TableSize];
            if (fill.EndTicks <= ticks) return false;
            if (fill.Key == key && fill.StartTicks <= ticks) return true;
        }
        return _finishedCount > TableSize;
    }

    /// <summary>The lock of one key. It exists only while callers fill the key or wait to do so.</summary>
    private sealed class KeyLock() : SemaphoreSlim(1)
    {
        public readonly List<Fill> Fills = [];
        public int Users;
    }

    /// <param name="held">The real lock object, or null after a lock timeout.</param>
    private sealed class Fill(object? held)
    {
        public readonly object? Held = held;
        public readonly long StartTicks = DateTime.UtcNow.Ticks;
        public bool IsInvalidated;
    }
}
