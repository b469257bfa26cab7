using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Backplane;
using ZiggyCreatures.Caching.Fusion.Locking;

namespace FloodActors.Adapters.Tests.Caching;

/// <summary>Checks the undocumented order of FusionCache's calls on which the tracking of fills depends.</summary>
public sealed class FusionCacheCallOrderTests : IDisposable
{
    private readonly CallRecorder _recorder = new();
    private readonly ZiggyCreatures.Caching.Fusion.FusionCache _cache;

    public FusionCacheCallOrderTests()
    {
        var options = new FusionCacheOptions { WaitForInitialBackplaneSubscribe = true, DisableTagging = true };
        _cache = new(options, _recorder.Memory, memoryLocker: _recorder);
        _cache.SetupBackplane(_recorder);
    }

    public void Dispose() => _cache.Dispose();

    [Theory, InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public async Task Fill_writes_then_releases_any_lock_then_publishes_its_start_time(bool isAsync, bool getsLock)
    {
        _recorder.Lock = getsLock ? new object() : null;

        var factoryTicks = isAsync
            ? await _cache.GetOrSetAsync("key", _ => Task.FromResult(DateTime.UtcNow.Ticks))
            : _cache.GetOrSet("key", _ => DateTime.UtcNow.Ticks);

        string[] expected = getsLock
            ? ["acquire", "release, cached", "EntrySet after release, cached"] : ["acquire", "EntrySet, cached"];
        await Eventually.Holds(() => _recorder.PublishedTicks > 0, "the notification is published");
        Assert.Equal(expected, _recorder.Calls);
        Assert.InRange(_recorder.PublishedTicks, 1, factoryTicks);
    }

    [Fact]
    public async Task Asynchronous_change_takes_no_lock_and_publishes_before_it_returns()
    {
        await _cache.SetAsync("key", 1);
        await _cache.RemoveAsync("key");

        Assert.Equal(["EntrySet, cached", "EntryRemove"], _recorder.Calls);
    }

    [Fact]
    public async Task Synchronous_removal_publishes_the_time_of_the_call()
    {
        var before = DateTime.UtcNow.Ticks;
        _cache.Remove("key");
        var after = DateTime.UtcNow.Ticks;

        await Eventually.Holds(() => _recorder.PublishedTicks > 0, "the notification is published");
        Assert.InRange(_recorder.PublishedTicks, before, after);
    }

    private sealed class CallRecorder : IFusionCacheMemoryLocker, IFusionCacheBackplane
    {
        private readonly AsyncLocal<string?> _flow = new();

        public MemoryCache Memory { get; } = new(new MemoryCacheOptions());

        public List<string> Calls { get; } = [];

        public object? Lock { get; set; }

        public long PublishedTicks { get; private set; }

        public ValueTask<object?> AcquireLockAsync(
            string cacheName, string cacheInstanceId, string operationId, string key, TimeSpan timeout, ILogger? logger,
            CancellationToken token) =>
            new(AcquireLock(cacheName, cacheInstanceId, operationId, key, timeout, logger, token));

        public object? AcquireLock(
            string cacheName, string cacheInstanceId, string operationId, string key, TimeSpan timeout, ILogger? logger,
            CancellationToken token)
        {
            Record("acquire");
            return Lock;
        }

        public void ReleaseLock(
            string cacheName, string cacheInstanceId, string operationId, string key, object? lockObj, ILogger? logger)
        {
            Record("release");
            _flow.Value = " after release";
        }

        public void Publish(BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token)
        {
            Record($"{message.Action}{_flow.Value}");
            PublishedTicks = message.Timestamp;
        }

        public ValueTask PublishAsync(
            BackplaneMessage message, FusionCacheEntryOptions options, CancellationToken token)
        {
            Publish(message, options, token);
            return default;
        }

        public ValueTask SubscribeAsync(BackplaneSubscriptionOptions options) => default;

        public ValueTask UnsubscribeAsync() => default;

        public void Subscribe(BackplaneSubscriptionOptions options)
        {
        }

        public void Unsubscribe()
        {
        }

        public void Dispose() => Memory.Dispose();

        private void Record(string call) => Calls.Add(Memory.TryGetValue("key", out _) ? $"{call}, cached" : call);
    }
}
