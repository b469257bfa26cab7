using System.Collections.Concurrent;
using System.Threading.Channels;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;

namespace FloodActors.FusionCache;

/// <summary>
/// Passes a topic's notifications to a cache, and invalidates the cache's memory level when notifications were lost.
/// </summary>
/// <remarks>
/// Notifications are applied in order, and none waits for the distributed level. FusionCache handles an update by
/// reading the new value from that level, so such reads run in the background.
/// <para>
/// FusionCache implements <c>RemoveByTag</c> and <c>Clear</c> with tag entries: the value is a timestamp, and older
/// entries with the tag are invalid. A simulated <c>Clear</c> is therefore no way to handle a loss. It would also
/// invalidate the entries of the distributed level, and reading those entries would delete them for all instances.
/// </para>
/// </remarks>
internal sealed partial class NotificationReceiver(
    IFusionCache cache, FusionCacheOptions options, MemoryCache memory, FillTrackingLocker? fills,
    Func<BackplaneMessage, ValueTask> handler, ILogger logger) : IAsyncDisposable
{
    /// <summary>
    /// The source id of the notifications that this class creates. It must differ from the cache's instance id, because
    /// a cache ignores its own notifications.
    /// </summary>
    private const string RecoverySourceId = "flood-backplane";

    /// <summary>
    /// Bounds the memory and the load on the distributed level. Beyond this limit, an update expires the entry, which
    /// is then read again on demand.
    /// </summary>
    private const int MaxBackgroundReads = 256;

    /// <summary>The keys that are being read in the background, each with its latest notification.</summary>
    private readonly ConcurrentDictionary<string, BackplaneMessage> _backgroundReads = new();
    private readonly string _keyPrefix = options.CacheKeyPrefix ?? "";
    private readonly string _tagKeyPrefix = options.CacheKeyPrefix + options.InternalStrings.TagCacheKeyPrefix;
    private readonly RecentlyExpiredKeys _recentlyExpired = new(memory);
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _tagLock = new(1);
    private readonly Channel<bool> _reloadRequests =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private FloodSubscription? _subscription;
    private Task _background = Task.CompletedTask;
    private int _readCount;

    public async Task StartAsync(FloodTopic<BackplaneMessage> topic, bool clearsAtFirstLink)
    {
        var mustClear = clearsAtFirstLink && (await topic.Flood.PeersAsync().ConfigureAwait(false)).Count == 0;
        var subscription = new SubscriptionOptions
        {
            Start = StartPosition.Live, OnMessagesLost = OnLoss, OnUndecodable = OnLoss, RunsUntilNodeLeaves = true,
        };
        _subscription = await topic.SubscribeAsync(context => ReceiveAsync(context.Value), subscription)
            .ConfigureAwait(false);
        _background = Task.WhenAll(
            mustClear ? ClearAtFirstLinkAsync(topic.Flood) : Task.CompletedTask, ServeReloadRequestsAsync());
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        if (_subscription is not null) await _subscription.DisposeAsync().ConfigureAwait(false);
        try
        {
            await _background.ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The background tasks end when they are cancelled, or when the node or the cache has ended.
        }
    }

    private async Task ReceiveAsync(BackplaneMessage message)
    {
        if (message.SourceId == cache.InstanceId || message.CacheKey is not { } key) return;
        if (message.Action == BackplaneMessageAction.EntrySet && !options.DisableTagging
            && key.StartsWith(_tagKeyPrefix, StringComparison.Ordinal))
        {
            if (key == _tagKeyPrefix + options.InternalStrings.ClearRemoveTag)
            {
                foreach (var (reading, _) in _backgroundReads)
                    if (!reading.StartsWith(_tagKeyPrefix, StringComparison.Ordinal)) memory.Remove(reading);
                _recentlyExpired.EvictExpiredAfter(message.Timestamp);
            }
            if (!cache.HasDistributedCache) await WaitForTagFillAsync(key).ConfigureAwait(false);
            // If the memory level did not know the tag, the distributed level may have a later time for it.
            if (!await AdvanceTagAsync(message).ConfigureAwait(false) && TryStartRead(key, message))
                _ = ReadInBackgroundAsync(key, message, () => ReloadTagAsync(key, message.Timestamp));
            return;
        }

        if (!cache.HasDistributedCache) fills?.InvalidateRunningFills(key);
        var isBeingRead = _backgroundReads.TryGetValue(key, out var earlier)
            && _backgroundReads.TryUpdate(key, message, earlier);
        if (message.Action != BackplaneMessageAction.EntrySet || !cache.HasDistributedCache)
            await ApplyAsync(message).ConfigureAwait(false);
        else if (!isBeingRead && TryStartRead(key, message))
            _ = ReadInBackgroundAsync(key, message, () => ApplyAsync(message));
        else
            await ApplyAsync(ExpiryFor(message)).ConfigureAwait(false);
    }

    private static BackplaneMessage ExpiryFor(BackplaneMessage message) =>
        BackplaneMessage.CreateForEntryExpire(message.SourceId!, message.CacheKey!, message.Timestamp);

    private async Task ApplyAsync(BackplaneMessage message)
    {
        await handler(message).ConfigureAwait(false);
        if (message.Action != BackplaneMessageAction.EntryRemove) _recentlyExpired.Add(message.CacheKey!);
    }

    private bool TryStartRead(string key, BackplaneMessage message) =>
        cache.HasDistributedCache && Volatile.Read(ref _readCount) < MaxBackgroundReads
        && _backgroundReads.TryAdd(key, message);

    /// <summary>
    /// Runs a read, and then repeats a notification that overtook it, because the read may restore an older value.
    /// </summary>
    private async Task ReadInBackgroundAsync(string key, BackplaneMessage message, Func<Task> read)
    {
        Interlocked.Increment(ref _readCount);
        try
        {
            await read().ConfigureAwait(false);
            if (_backgroundReads.TryRemove(key, out var latest) && latest != message)
                await ApplyAsync(ExpiryFor(latest)).ConfigureAwait(false);
        }
        // The distributed cache is application code and may throw any exception, as may a cache that was disposed.
        catch (Exception e)
        {
            _backgroundReads.TryRemove(key, out _);
            if (_stopping.IsCancellationRequested) return;
            LogReadFailed(logger, e, cache.CacheName);
            if (!key.StartsWith(_tagKeyPrefix, StringComparison.Ordinal)) memory.Remove(key);
        }
        finally
        {
            Interlocked.Decrement(ref _readCount);
        }
    }

    /// <summary>
    /// Sets a tag's invalidation time to the later of a notification's time and the time in the memory level.
    /// FusionCache overwrites a tag with whatever it receives, so a notification that a partition delayed would
    /// otherwise undo a later removal.
    /// </summary>
    /// <returns>True if the memory level had a time for the tag.</returns>
    private async Task<bool> AdvanceTagAsync(BackplaneMessage message)
    {
        var key = message.CacheKey!;
        var read = options.TagsDefaultEntryOptions.Duplicate();
        read.SkipDistributedCacheRead = true;
        await _tagLock.WaitAsync(_stopping.Token).ConfigureAwait(false);
        try
        {
            var known = await cache.TryGetAsync<long>(key[_keyPrefix.Length..], read).ConfigureAwait(false);
            var latest = Math.Max(message.Timestamp, known.GetValueOrDefault());
            await handler(BackplaneMessage.CreateForEntrySet(message.SourceId!, key, latest)).ConfigureAwait(false);
            return known.HasValue;
        }
        finally
        {
            _tagLock.Release();
        }
    }

    /// <summary>
    /// Waits for a reader that has not found a tag's entry and is creating it. That reader would otherwise replace the
    /// notification's time with zero, and the tagged entries would stay valid.
    /// </summary>
    private ValueTask<long> WaitForTagFillAsync(string key)
    {
        var local = options.TagsDefaultEntryOptions.Duplicate();
        local.SkipBackplaneNotifications = true;
        return cache.GetOrSetAsync(key[_keyPrefix.Length..], 0L, local, token: _stopping.Token);
    }

    /// <summary>Applies a tag's time from the distributed level, if it is later than a given time.</summary>
    private async Task ReloadTagAsync(string key, long laterThan, bool throwsOnError = false)
    {
        var read = options.TagsDefaultEntryOptions.Duplicate();
        read.SkipMemoryCacheRead = read.SkipMemoryCacheWrite = true;
        read.ReThrowDistributedCacheExceptions = throwsOnError;
        var stored = await cache.GetOrDefaultAsync(key[_keyPrefix.Length..], 0L, read, _stopping.Token)
            .ConfigureAwait(false);
        if (stored > laterThan)
            await AdvanceTagAsync(BackplaneMessage.CreateForEntrySet(RecoverySourceId, key, stored))
                .ConfigureAwait(false);
    }

    private void OnLoss(FloodEvent loss)
    {
        ClearMemory();
        LogLoss(logger, cache.CacheName, loss);
    }

    /// <summary>
    /// Clears the memory level once the node has connected and caught up. No node can report the loss of a notification
    /// whose publisher ended without ever reaching a peer.
    /// </summary>
    private async Task ClearAtFirstLinkAsync(Flood flood)
    {
        await flood.WhenConnectedAsync(1, _stopping.Token).ConfigureAwait(false);
        await flood.WaitForInitialSyncAsync("the FusionCache backplane", _stopping.Token).ConfigureAwait(false);
        ClearMemory();
    }

    private void ClearMemory()
    {
        fills?.InvalidateRunningFills(key: null);
        memory.Clear();
        if (cache.HasDistributedCache && !options.DisableTagging) _reloadRequests.Writer.TryWrite(true);
    }

    /// <summary>
    /// After a loss, reloads the two internal tags that record the time of the last <c>Clear</c> from the distributed
    /// level. FusionCache reloads other tags on demand, but keeps these two outside the memory level and changes them
    /// only when it is notified.
    /// </summary>
    private async Task ServeReloadRequestsAsync()
    {
        var strings = options.InternalStrings;
        // While the circuit breaker is open, a read reports a miss instead of an error.
        var retryDelay = options.DistributedCacheCircuitBreakerDuration + TimeSpan.FromSeconds(1);
        var isFailing = false;
        await foreach (var _ in _reloadRequests.Reader.ReadAllAsync(_stopping.Token).ConfigureAwait(false))
        {
            try
            {
                foreach (var tag in new[] { strings.ClearRemoveTag, strings.ClearExpireTag })
                    await ReloadTagAsync(_tagKeyPrefix + tag, laterThan: 0, throwsOnError: true).ConfigureAwait(false);
                isFailing = false;
            }
            // The distributed cache is application code and may throw any exception.
            catch (Exception e) when (!_stopping.IsCancellationRequested)
            {
                if (!isFailing) LogReloadFailed(logger, e, cache.CacheName, retryDelay);
                isFailing = true;
                await Task.Delay(retryDelay, _stopping.Token).ConfigureAwait(false);
                _reloadRequests.Writer.TryWrite(true);
            }
        }
    }

    [LoggerMessage(1, LogLevel.Warning,
        "The cache '{CacheName}' may have missed notifications, so its memory level was cleared: {Loss}")]
    private static partial void LogLoss(ILogger logger, string cacheName, FloodEvent loss);

    [LoggerMessage(2, LogLevel.Warning,
        "The cache '{CacheName}' cannot read from its distributed level whether it missed a Clear. "
        + "The read is retried every {RetryDelay}")]
    private static partial void LogReloadFailed(ILogger logger, Exception error, string cacheName, TimeSpan retryDelay);

    [LoggerMessage(3, LogLevel.Warning,
        "The cache '{CacheName}' failed to read a changed entry from its distributed level")]
    private static partial void LogReadFailed(ILogger logger, Exception error, string cacheName);
}
