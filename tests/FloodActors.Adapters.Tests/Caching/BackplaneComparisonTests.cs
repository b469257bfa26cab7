using FloodActors.FusionCache;
using FloodActors.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using ZiggyCreatures.Caching.Fusion;
using ZiggyCreatures.Caching.Fusion.Serialization.SystemTextJson;

namespace FloodActors.Adapters.Tests.Caching;

/// <summary>Runs the same scenarios against the flood backplane and Redis's, in hosts with default settings.</summary>
[Trait("Tier", "Integration")]
[Collection(nameof(TestCluster))]
public sealed class BackplaneComparisonTests : IAsyncLifetime
{
    private readonly List<IHost> _hosts = [];
    private RedisServer? _redis;
    private TcpProxy? _firstNode;

    public static TheoryData<string> Backplanes => ["flood", "redis"];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.ToArray().Select(StopAsync));
        _firstNode?.Dispose();
        if (_redis is not null) await _redis.DisposeAsync();
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task New_instance_that_warms_500_keys_evicts_nothing_else(string backplane)
    {
        var running = await StartAsync(backplane);
        var received = 0;
        CacheOf(running).Events.Backplane.MessageReceived += (_, _) => Interlocked.Increment(ref received);
        foreach (var name in new[] { "products", "users" }) Seed(CacheOf(running, name), "kept");

        // The new instance's first link is late.
        _firstNode?.Pause();
        var started = await StartAsync(backplane);
        for (var i = 0; i < 500; i++) await CacheOf(started).SetAsync($"warm-{i}", "value");
        _firstNode?.Resume();

        await Eventually.Holds(() => Volatile.Read(ref received) == 500, "all notifications have arrived");
        await SyncAsync(running, started);
        Assert.True(IsCached(CacheOf(running), "kept") && IsCached(CacheOf(running, "users"), "kept"));
        Assert.True(IsCached(CacheOf(started), "warm-0"));
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Removal_on_a_running_instance_reaches_a_new_one_whose_first_link_is_late(string backplane)
    {
        var running = await StartAsync(backplane);
        _firstNode?.Pause();
        var started = await StartAsync(backplane);
        Seed(CacheOf(started), "removed");
        Seed(CacheOf(started), "kept");

        await CacheOf(running).RemoveAsync("removed");
        for (var i = 0; i < 500; i++) await CacheOf(running).RemoveAsync($"other-{i}");
        _firstNode?.Resume();

        await SyncAsync(running, started);
        Assert.Equal((false, true), (IsCached(CacheOf(started), "removed"), IsCached(CacheOf(started), "kept")));
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Remove_behind_5000_updates_does_not_wait_for_a_silent_distributed_level(string backplane)
    {
        var shared = new FakeDistributedCache();
        var (a, b) = (await StartAsync(backplane, shared), await StartAsync(backplane, shared));
        await SyncAsync(a, b);
        var keys = Enumerable.Range(0, 5000).Select(i => $"key-{i}").ToList();
        foreach (var key in keys.Append("removed")) Seed(CacheOf(b), key);

        shared.PauseReads();
        foreach (var key in keys) await CacheOf(a).SetAsync(key, "new");
        await CacheOf(a).RemoveAsync("removed");

        await Eventually.Holds(() => !IsCached(CacheOf(b), "removed"), "the removal has taken effect");
        shared.ResumeReads();
        foreach (var key in keys)
            await Eventually.Holds(() => CacheOf(b).GetOrDefault<string>(key) == "new", $"{key} is up to date");
    }

    [ToolTheory("redis-server")]
    [MemberData(nameof(Backplanes))]
    public async Task Instance_that_removes_a_key_and_exits_invalidates_the_others(string backplane)
    {
        var running = await StartAsync(backplane);
        // The running instance has had a peer before, as in a deployment.
        await SyncAsync(await StartAsync(backplane), running);
        Seed(CacheOf(running), "key");

        var job = await StartAsync(backplane);
        await CacheOf(job).RemoveAsync("key");
        await StopAsync(job);

        await Eventually.Holds(() => !IsCached(CacheOf(running), "key"), "the removal has taken effect");
    }

    private static IFusionCache CacheOf(IHost host, string name = "products") =>
        host.Services.GetRequiredService<IFusionCacheProvider>().GetCache(name);

    private static void Seed(IFusionCache cache, string key) => cache.Set(
        key, "stale", entry => entry.SetSkipDistributedCacheWrite(true, skipBackplaneNotifications: true));

    private static bool IsCached(IFusionCache cache, string key) =>
        cache.TryGet<string>(key, entry => entry.SkipDistributedCacheRead = true).HasValue;

    /// <summary>Completes when a notification that one instance publishes now has taken effect on another.</summary>
    private static async Task SyncAsync(IHost from, IHost to)
    {
        Seed(CacheOf(to), "marker");
        await CacheOf(from).RemoveAsync("marker");
        await Eventually.Holds(() => !IsCached(CacheOf(to), "marker"), "the marker has been removed");
    }

    private async Task<IHost> StartAsync(string backplane, FakeDistributedCache? shared = null)
    {
        var builder = TestHostBuilder.Create();
        if (backplane == "redis") _redis ??= await RedisServer.StartAsync();
        else builder.Services.AddFloodNode(NextNodeConfiguration());
        foreach (var name in new[] { "products", "users" })
        {
            var cache = builder.Services.AddFusionCache(name).WithCacheKeyPrefixByCacheName()
                .WithOptions(options => options.WaitForInitialBackplaneSubscribe = true)
                .WithDefaultEntryOptions(entry =>
                    (entry.Duration, entry.AllowBackgroundBackplaneOperations) = (TimeSpan.FromHours(1), false));
            if (shared is not null) cache.WithDistributedCache(shared, new FusionCacheSystemTextJsonSerializer());
            if (_redis is null) cache.WithFloodInvalidation();
            else cache.WithStackExchangeRedisBackplane(redis => redis.Configuration = _redis.ConnectionString);
        }
        var host = builder.Build();
        _hosts.Add(host);
        await host.StartAsync();
        CacheOf(host);
        return host;
    }

    /// <summary>The first node listens behind a proxy, and each later node dials it.</summary>
    private IConfiguration NextNodeConfiguration()
    {
        var port = FreePort.Next();
        var settings = new Dictionary<string, string?> { ["Port"] = $"{port}" };
        if (_firstNode is null) settings["PublicPort"] = $"{(_firstNode = new(port)).Port}";
        else settings["Peers:0"] = $"127.0.0.1:{_firstNode.Port}";
        return new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
    }

    private async Task StopAsync(IHost host)
    {
        _hosts.Remove(host);
        await host.StopAsync();
        host.Dispose();
    }
}
