using System.Collections.Concurrent;
using Akka.Actor;
using FloodActors.FusionCache;
using FloodActors.Simulation;
using FloodActors.TestKit;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Locking;

namespace FloodActors.Adapters.Tests.Caching;

/// <summary>Tests the guide's setup: caches without a distributed level, and with default options.</summary>
public sealed class MemoryOnlyCacheTests : IAsyncLifetime
{
    private readonly ActorSystem _system = ActorSystem.Create("caches", "akka.loglevel = OFF");
    private readonly List<ServiceProvider> _providers = [];
    private FloodNetwork _network = null!;
    private int _factoryCalls;

    public async Task InitializeAsync() => _network = await FloodNetwork.InOneSystemAsync(_system, Topology.Line(3));

    public async Task DisposeAsync()
    {
        foreach (var provider in _providers) await provider.DisposeAsync();
        await _system.Terminate();
    }

    [Theory]
    [InlineData("async")]
    [InlineData("sync")]
    [InlineData("hybrid")]
    public async Task Reads_stay_cached_on_every_instance_until_the_key_is_removed(string api)
    {
        IFusionCache[] caches = [Add(0), Add(1), Add(2)];
        await ReadInTurnAsync();
        Assert.Equal(3, _factoryCalls);

        await _providers[0].GetRequiredService<HybridCache>().RemoveAsync("key");
        foreach (var cache in caches) await WhenEvictedAsync(cache, "key");
        await ReadInTurnAsync();
        Assert.Equal(6, _factoryCalls);

        async Task ReadInTurnAsync()
        {
            for (var i = 0; i < 9; i++)
            {
                var (cache, hybrid) = (caches[i % 3], _providers[i % 3].GetRequiredService<HybridCache>());
                if (api == "sync") cache.GetOrSet("key", _ => Load());
                else if (api == "async") await cache.GetOrSetAsync("key", _ => Task.FromResult(Load()));
                else await hybrid.GetOrCreateAsync("key", _ => ValueTask.FromResult(Load()));
                await SyncAsync(cache, caches[(i + 1) % 3]);
            }
        }
    }

    [Fact]
    public async Task Set_directly_after_a_fill_of_the_same_key_evicts_the_other_copy()
    {
        var (a, b) = (Add(0), Add(1));
        b.GetOrSet("key", _ => Load());

        a.GetOrSet("key", _ => Load());
        a.Set("key", "new");

        await WhenEvictedAsync(b, "key");
        Assert.Equal("new", a.GetOrDefault<string>("key"));
    }

    [Fact]
    public async Task Fill_that_a_remote_set_overtakes_does_not_evict_the_new_value()
    {
        var locker = new RecordingLocker();
        var (a, b) = (Add(0), Add(1, builder => builder.WithMemoryLocker(locker)));
        // The fill has written its entry at this point, and has not yet created its notification.
        locker.OnRelease = key =>
        {
            if (key != "key") return;
            a.Set("key", "new");
            Task.Run(() => WhenEvictedAsync(b, "key")).GetAwaiter().GetResult();
        };

        await b.GetOrSetAsync("key", "old", entry => entry.AllowBackgroundBackplaneOperations = false);

        await SyncAsync(b, a);
        Assert.Equal("new", a.GetOrDefault<string>("key"));
    }

    [Fact]
    public async Task Fill_that_bypasses_the_cached_entry_evicts_the_other_copy()
    {
        var (a, b) = (Add(0), Add(1));
        b.GetOrSet("key", _ => Load());

        a.GetOrSet("key", _ => Load(), entry => entry.SkipMemoryCacheRead = true);

        await WhenEvictedAsync(b, "key");
    }

    [Fact]
    public async Task Factory_that_overlaps_a_removal_on_another_instance_leaves_no_stale_entry()
    {
        var (a, b) = (Add(0), Add(1));
        var database = new TaskCompletionSource<string>();
        var read = b.GetOrSetAsync("key", _ => database.Task);

        await a.RemoveAsync("key", entry => entry.AllowBackgroundBackplaneOperations = false);
        await SyncAsync(a, b);
        database.SetResult("read before the change");

        Assert.Equal("read before the change", await read);
        Assert.Equal("current", await b.GetOrSetAsync("key", "current"));
        Assert.Equal("current", await b.GetOrDefaultAsync<string>("key"));
    }

    [Theory, InlineData("remove"), InlineData("expire")]
    public async Task Factory_that_overlaps_a_change_on_the_same_instance_leaves_no_stale_entry(string change)
    {
        var cache = Add(0);
        var database = new TaskCompletionSource<string>();
        var read = cache.GetOrSetAsync("key", _ => database.Task);

        if (change == "remove") await cache.RemoveAsync("key");
        else await cache.ExpireAsync("key");
        database.SetResult("stale");

        Assert.Equal("stale", await read);
        Assert.Equal("current", await cache.GetOrSetAsync("key", "current"));
        Assert.Equal("current", await cache.GetOrDefaultAsync<string>("key"));
    }

    [Fact]
    public async Task Factory_that_sets_its_own_key_is_cached()
    {
        var cache = Add(0);

        await cache.GetOrSetAsync("key", async cancellation =>
        {
            await cache.SetAsync("key", "value", token: cancellation);
            return "value";
        });

        Assert.Equal("value", await cache.GetOrDefaultAsync<string>("key"));
    }

    [Fact]
    public async Task Synchronous_removal_just_before_a_factory_returns_leaves_no_stale_entry()
    {
        var cache = Add(0);
        foreach (var key in Enumerable.Range(0, 20).Select(number => $"{number}"))
        {
            cache.GetOrSet(key, cancellation =>
            {
                cache.Remove(key, token: cancellation);
                return "stale";
            });

            await WhenEvictedAsync(cache, key);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Factory_that_runs_after_a_lock_timeout_leaves_no_stale_entry(bool hasExpiredEntry)
    {
        var (a, b) = (Add(0), Add(1));
        if (hasExpiredEntry) AddExpiredEntry(b);
        var (first, second) = (new TaskCompletionSource<string>(), new TaskCompletionSource<string>());
        var locked = b.GetOrSetAsync("key", _ => first.Task);
        var unlocked = b.GetOrSetAsync("key", _ => second.Task, entry => entry.LockTimeout = TimeSpan.Zero);
        first.SetResult("stale");
        await locked;

        await a.RemoveAsync("key");
        await SyncAsync(a, b);
        second.SetResult("stale");

        Assert.Equal("stale", await unlocked);
        Assert.Equal("current", await b.GetOrSetAsync("key", "current"));
    }

    [Theory, InlineData(false, "unlocked"), InlineData(true, "expired")]
    public async Task Lock_timeout_uses_a_fail_safe_value_or_the_factory_and_evicts_nothing(
        bool hasExpiredEntry, string expected)
    {
        var (a, b) = (Add(0), Add(1));
        if (hasExpiredEntry) AddExpiredEntry(b);
        a.GetOrSet("key", "other copy");
        var database = new TaskCompletionSource<string>();
        var locked = b.GetOrSetAsync("key", _ => database.Task);

        var value = b.GetOrSet("key", _ => "unlocked", entry => entry.SetFailSafe(true).LockTimeout = TimeSpan.Zero);
        database.SetResult("locked");
        await locked;
        await SyncAsync(b, a);

        Assert.Equal(expected, value);
        Assert.Equal("locked", b.GetOrDefault<string>("key"));
        Assert.Equal("other copy", a.GetOrDefault<string>("key"));
    }

    [Fact]
    public async Task Concurrent_reads_share_one_factory_call_even_if_one_is_cancelled()
    {
        var cache = Add(0);
        var database = new TaskCompletionSource<string>();
        using var cancellation = new CancellationTokenSource();
        var first = cache.GetOrSetAsync("key", _ => database.Task);
        var cancelled = cache.GetOrSetAsync("key", "second call", token: cancellation.Token).AsTask();
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        var others = Enumerable.Range(0, 100).Select(_ => cache.GetOrSetAsync("key", "second call").AsTask()).ToList();

        database.SetResult("value");

        Assert.Equal("value", await first);
        Assert.All(await Task.WhenAll(others), value => Assert.Equal("value", value));
    }

    [Fact]
    public async Task Locker_of_the_application_is_used_and_its_fills_evict_nothing()
    {
        var locker = new RecordingLocker();
        var (a, b) = (Add(0, builder => builder.WithMemoryLocker(locker)), Add(1));
        b.GetOrSet("key", _ => Load());

        await a.GetOrSetAsync("key", _ => Task.FromResult(Load()));

        await SyncAsync(a, b);
        Assert.True(b.TryGet<string>("key").HasValue);
        Assert.Equal(["acquire key", "release key"], locker.Calls.Take(2));
    }

    [Fact]
    public async Task Locker_that_replaces_the_tracking_locker_causes_an_error_that_says_how_to_fix_it()
    {
        var services = new ServiceCollection().AddSingleton(_network[0].Flood);
        services.AddFusionCache().WithFloodInvalidation().WithMemoryLocker(new RecordingLocker());
        await using var provider = services.BuildServiceProvider();

        var error = Assert.Throws<InvalidOperationException>(provider.GetRequiredService<IFusionCache>);

        Assert.Contains("Call WithFloodInvalidation() last", error.Message);
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Named_cache_logs_no_warning_unless_it_shares_a_memory_cache_without_a_prefix()
    {
        var log = new LogCollector();
        var services = new ServiceCollection().AddSingleton(_network[0].Flood).AddMemoryCache()
            .AddLogging(logging => logging.AddProvider(log));
        services.AddFusionCache("private").WithFloodInvalidation();
        services.AddFusionCache("shared").WithRegisteredMemoryCache().WithFloodInvalidation();
        await using var provider = services.BuildServiceProvider();

        // FusionCache's advisor runs a fixed time after each cache is created.
        provider.GetRequiredService<IFusionCacheProvider>().GetCache("private");
        provider.GetRequiredService<IFusionCacheProvider>().GetCache("shared");

        await Eventually.Holds(() => log.Contains("N=shared") && log.Contains("CacheKeyPrefix"), "the advisor has run");
        Assert.False(log.Contains("N=private"));
    }

    private static void AddExpiredEntry(IFusionCache cache)
    {
        cache.Set("key", "expired", entry => entry.SetFailSafe(true).SkipBackplaneNotifications = true);
        cache.Expire("key", entry => entry.SkipBackplaneNotifications = true);
    }

    private static Task WhenEvictedAsync(IFusionCache cache, string key) =>
        Eventually.Holds(() => !cache.TryGet<string>(key).HasValue, $"'{key}' is evicted");

    private static async Task SyncAsync(IFusionCache from, IFusionCache to)
    {
        var key = Guid.NewGuid().ToString();
        to.Set(key, "marker", entry => entry.SkipBackplaneNotifications = true);
        await from.RemoveAsync(key);
        await WhenEvictedAsync(to, key);
    }

    private string Load() => $"call {Interlocked.Increment(ref _factoryCalls)}";

    private IFusionCache Add(int node, Action<IFusionCacheBuilder>? configure = null)
    {
        var services = new ServiceCollection().AddSingleton(_network[node].Flood);
        // No entry may expire during a test, however slow the machine is.
        var builder = services.AddFusionCache().WithDefaultEntryOptions(entry => entry.SetDurationMin(60));
        configure?.Invoke(builder);
        builder.AsHybridCache().WithFloodInvalidation();
        _providers.Add(services.BuildServiceProvider());
        return _providers[^1].GetRequiredService<IFusionCache>();
    }

    private sealed class RecordingLocker : IFusionCacheMemoryLocker
    {
        public ConcurrentQueue<string> Calls { get; } = new();

        public Action<string>? OnRelease { get; set; }

        public ValueTask<object?> AcquireLockAsync(
            string cacheName, string cacheInstanceId, string operationId, string key, TimeSpan timeout, ILogger? logger,
            CancellationToken token) =>
            new(AcquireLock(cacheName, cacheInstanceId, operationId, key, timeout, logger, token));

        public object? AcquireLock(
            string cacheName, string cacheInstanceId, string operationId, string key, TimeSpan timeout, ILogger? logger,
            CancellationToken token)
        {
            Calls.Enqueue($"acquire {key}");
            return key;
        }

        public void ReleaseLock(
            string cacheName, string cacheInstanceId, string operationId, string key, object? lockObj, ILogger? logger)
        {
            Calls.Enqueue($"release {lockObj}");
            OnRelease?.Invoke(key);
        }

        public void Dispose()
        {
        }
    }
}
