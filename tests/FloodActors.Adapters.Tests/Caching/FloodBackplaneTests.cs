using Akka.Actor;
using FloodActors.FusionCache;
using FloodActors.Simulation;
using FloodActors.TestKit;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using ZiggyCreatures.Caching.Fusion;

namespace FloodActors.Adapters.Tests.Caching;

/// <summary>Tests real caches on two nodes of one actor system.</summary>
public sealed class FloodBackplaneTests : IAsyncLifetime
{
    private readonly ActorSystem _system = ActorSystem.Create("caches", "akka.loglevel = OFF");
    private readonly List<AppWithCache> _instances = [];
    private FloodNetwork _network = null!;

    public static TheoryData<MessageIdMode> IdModes => [MessageIdMode.Content, MessageIdMode.Sequence];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var instance in _instances) instance.Dispose();
        await _system.Terminate();
    }

    [Theory]
    [MemberData(nameof(IdModes))]
    public async Task Every_kind_of_invalidation_reaches_the_other_instance(MessageIdMode mode)
    {
        var (a, b) = await StartAsync(mode);
        foreach (var key in new[] { "set", "removed", "expired", "kept" }) b.Seed(key);
        b.Seed("tagged", "stale", "tag");

        await a.Cache.SetAsync("set", "new");
        a.Cache.Remove("removed");
        await a.Cache.ExpireAsync("expired");
        await a.Cache.RemoveByTagAsync("tag");
        foreach (var key in new[] { "set", "removed", "expired", "tagged" }) await b.WaitForAsync(key, null);
        Assert.Equal("stale", b.Read("kept"));

        await a.Cache.ClearAsync();
        await b.WaitForAsync("kept", null);
    }

    [Fact]
    public async Task RemoveByTag_is_not_undone_by_a_reader_that_is_creating_the_entry_of_the_tag()
    {
        var (a, b) = await StartAsync();
        b.Seed("tagged", "stale", "tag");
        // FusionCache makes this call when it first reads an entry with the tag.
        var (options, factory) = (new FusionCacheOptions(), new TaskCompletionSource<long>());
        var fill = b.Cache.GetOrSetAsync(
            $"{options.InternalStrings.TagCacheKeyPrefix}tag", _ => factory.Task, options.TagsDefaultEntryOptions);

        await a.Cache.RemoveByTagAsync("tag");
        var applied = a.SyncWithAsync(b);
        await Task.WhenAny(applied, Task.Delay(TimeSpan.FromSeconds(1)));
        factory.SetResult(0);
        await Task.WhenAll(fill.AsTask(), applied);

        await b.WaitForAsync("tagged", null);
    }

    [Theory]
    [MemberData(nameof(IdModes))]
    public async Task Notifications_from_a_partition_arrive_after_it_without_clearing_the_cache(MessageIdMode mode)
    {
        var (a, b) = await StartAsync(mode);
        var keys = Enumerable.Range(0, 1000).Select(i => $"key-{i}").ToList();
        foreach (var key in keys.Append("kept")) b.Seed(key);
        await _network.PartitionAsync(0);
        foreach (var key in keys) await a.Cache.RemoveAsync(key);
        Assert.Equal("stale", b.Read(keys[0]));

        await _network.HealAsync();
        await b.WaitForAsync(keys[^1], null);
        Assert.All(keys, key => Assert.Null(b.Read(key)));
        Assert.Equal((1000, "stale"), (b.Received, b.Read("kept")));
    }

    [Theory]
    [InlineData("tag")]
    [InlineData(null)]
    public async Task Delayed_RemoveByTag_or_Clear_does_not_revive_entries_invalidated_later(string? tag)
    {
        var (a, b) = await StartAsync();
        await _network.PartitionAsync(0);
        Invalidate(a.Cache);
        b.Seed("key", "stale", "tag");
        Invalidate(b.Cache);

        await _network.HealAsync();
        await a.SyncWithAsync(b);
        Assert.Null(b.Read("key"));

        void Invalidate(IFusionCache cache)
        {
            if (tag is null) cache.Clear(allowFailSafe: false);
            else cache.RemoveByTag(tag);
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5000)]
    public async Task Delayed_update_does_not_keep_a_fail_safe_value_through_a_later_Clear(int otherUpdates)
    {
        var (a, b) = await StartAsync();
        b.Seed("key");
        await _network.PartitionAsync(0);
        await a.Cache.SetAsync("key", "new");
        await Task.WhenAll(Enumerable.Range(0, otherUpdates).Select(i => a.Cache.SetAsync($"other-{i}", i).AsTask()));
        await a.Cache.ClearAsync(allowFailSafe: false);

        await _network.HealAsync();
        await Eventually.Holds(() => b.Received == otherUpdates + 2, "the Clear has arrived");
        await a.SyncWithAsync(b);
        Assert.Null(b.Cache.GetOrDefault<string>("key", entry => entry.SetAllowStaleOnReadOnly()));
    }

    [Theory]
    [MemberData(nameof(IdModes))]
    public async Task Lost_notifications_clear_the_memory_cache_but_not_the_distributed_cache(MessageIdMode mode)
    {
        var shared = new FakeDistributedCache();
        var (a, b) = await StartAsync(mode, shared, losesMessages: true);
        a.Cache.Set("changed", "old");
        a.Cache.Set("unchanged", "valid");
        await a.SyncWithAsync(b);
        Assert.Equal(("old", "valid"), (b.Read("changed"), b.Read("unchanged")));

        await LoseAsync(a, () => a.Cache.Set("changed", "new"));
        var writes = shared.Writes;
        await _network.HealAsync();
        await b.WaitForAsync("changed", "new");
        Assert.Equal(("valid", writes), (b.Read("unchanged"), shared.Writes));
        await Eventually.Holds(() => _network[1].Events.Any(e => e is MessagesMissed), "the node reports the loss");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Missed_Clear_takes_effect_once_the_distributed_cache_is_reachable_again(bool allowFailSafe)
    {
        var shared = new FakeDistributedCache();
        var (a, b) = await StartAsync(shared: shared, losesMessages: true);
        a.Cache.Set("key", "old");
        Assert.Equal("old", b.Read("key"));

        await LoseAsync(a, () => a.Cache.Clear(allowFailSafe));
        shared.IsDown = true;
        await _network.HealAsync();
        await Eventually.Holds(() => shared.FailedReads > 0, "the backplane reads the distributed level");
        shared.IsDown = false;
        await b.WaitForAsync("key", null);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task First_link_clears_a_cache_only_if_notifications_were_lost(bool losesMessages)
    {
        _network = await FloodNetwork.InOneSystemAsync(
            _system, Topology.Line(2),
            settings => losesMessages ? settings with { CatchUpWindow = TimeSpan.Zero } : settings, link: false);
        var (running, early) = (Add(0), Add(1, configure: builder => builder.WithRegisteredMemoryCache()));
        early.Seed("removed");
        early.Seed("kept");
        Assert.NotEqual(0, ((MemoryCache)early.Services.GetRequiredService<IMemoryCache>()).Count);
        await running.Cache.RemoveAsync("removed");
        for (var i = 0; i < 200; i++) await running.Cache.RemoveAsync($"filler-{i}");

        await _network.LinkAsync(0, 1);
        await _network[1].Flood.WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);

        await early.WaitForAsync("removed", null);
        await running.SyncWithAsync(early);
        Assert.Equal(losesMessages ? null : "stale", early.Read("kept"));
    }

    [Fact]
    public async Task Standard_backplane_clears_a_cache_at_the_first_link_because_a_loss_may_be_unknown()
    {
        _network = await FloodNetwork.InOneSystemAsync(_system, Topology.Line(3), link: false);
        var (remover, early) = (Add(0, isStandardBackplane: true), Add(1, isStandardBackplane: true));
        early.Seed("removed");
        await remover.Cache.RemoveAsync("removed");

        // The remover never gets a link.
        await _network.LinkAsync(1, 2);

        await early.WaitForAsync("removed", null);
    }

    [Fact]
    public async Task Standard_backplane_evicts_the_other_copy_when_GetOrSet_misses()
    {
        _network = await FloodNetwork.InOneSystemAsync(_system, Topology.Line(2));
        var (a, b) = (Add(0, isStandardBackplane: true), Add(1, isStandardBackplane: true));
        b.Seed("key");

        await a.Cache.GetOrSetAsync("key", "new");

        await b.WaitForAsync("key", null);
    }

    [Theory]
    [InlineData("other", 1)]
    [InlineData("*", 1)]
    [InlineData("é", 200)]
    public async Task Named_caches_receive_only_their_own_notifications(string part, int repeats)
    {
        var (a, b) = await StartAsync();
        var name = string.Concat(Enumerable.Repeat(part, repeats));
        var (otherA, otherB) = (Add(0, name: name), Add(1, name: name));
        b.Seed("key");
        otherB.Seed("key");

        otherA.Cache.Remove("key");
        await otherB.WaitForAsync("key", null);
        await a.SyncWithAsync(b);
        Assert.Equal(("stale", 1, 1), (b.Read("key"), b.Received, otherB.Received));
    }

    [Fact]
    public async Task Two_caches_on_one_node_notify_each_other_until_one_removes_its_backplane()
    {
        var (a, b) = await StartAsync();
        var neighbour = Add(0);
        await a.SyncWithAsync(neighbour);

        neighbour.Cache.RemoveBackplane();
        await a.SyncWithAsync(b);
        Assert.Equal(1, neighbour.Received);
    }

    [Fact]
    public async Task HybridCache_removal_reaches_the_other_instance()
    {
        var (_, b) = await StartAsync();
        var hybrid = Add(0, configure: builder => builder.AsHybridCache()).Services.GetRequiredService<HybridCache>();
        b.Seed("key", "stale", "tag");
        await hybrid.RemoveByTagAsync("tag");
        await b.WaitForAsync("key", null);
    }

    [Fact]
    public async Task Cache_that_is_registered_with_a_named_flood_publishes_through_that_flood()
    {
        var (a, b) = await StartAsync();
        var services = new ServiceCollection().AddKeyedSingleton("caches", _network[0].Flood);
        services.AddFusionCache(a.Cache.CacheName).WithCacheKeyPrefix("app:").WithFloodBackplane("caches");
        await using var provider = services.BuildServiceProvider();
        b.Seed("key");

        await provider.GetRequiredService<IFusionCacheProvider>().GetCache(a.Cache.CacheName).RemoveAsync("key");

        await b.WaitForAsync("key", null);
    }

    [Fact]
    public async Task Publishing_on_a_stopped_node_fails()
    {
        var (a, _) = await StartAsync();
        await _network.StopAsync(0);
        var error = Assert.Throws<FusionCacheBackplaneException>(
            () => a.Cache.Remove("key", entry => entry.ReThrowBackplaneExceptions = true));
        Assert.IsType<FloodRejectedException>(error.InnerException);
    }

    [Fact]
    public void Error_for_a_missing_flood_or_a_replaced_memory_cache_says_how_to_fix_it()
    {
        Assert.Contains("AddFloodNode", ErrorOf(builder => builder.WithFloodBackplane()));
        Assert.Contains("Call WithFloodBackplane() last", ErrorOf(builder =>
            builder.WithFloodBackplane().WithMemoryCache(new MemoryCache(new MemoryCacheOptions()))));

        static string ErrorOf(Action<IFusionCacheBuilder> configure)
        {
            var services = new ServiceCollection();
            configure(services.AddFusionCache());
            using var provider = services.BuildServiceProvider();
            return Assert.Throws<InvalidOperationException>(provider.GetRequiredService<IFusionCache>).Message;
        }
    }

    private async Task<(AppWithCache A, AppWithCache B)> StartAsync(
        MessageIdMode mode = MessageIdMode.Content, FakeDistributedCache? shared = null, bool losesMessages = false)
    {
        _network = await FloodNetwork.InOneSystemAsync(_system, Topology.Line(2), settings => losesMessages
            ? settings with { MessageId = mode, Capacity = 2, PeerGrace = TimeSpan.Zero, CatchUpWindow = TimeSpan.Zero }
            : settings with { MessageId = mode, Capacity = 10_000 });
        return (Add(0, shared), Add(1, shared));
    }

    private AppWithCache Add(
        int node, FakeDistributedCache? shared = null, string name = "products",
        Action<IFusionCacheBuilder>? configure = null, bool isStandardBackplane = false)
    {
        _instances.Add(new AppWithCache(_network[node].Flood, shared, name, configure, isStandardBackplane));
        return _instances[^1];
    }

    /// <summary>
    /// Partitions the nodes, makes a change, and publishes until the change's notification is no longer retained.
    /// </summary>
    private async Task LoseAsync(AppWithCache instance, Action change)
    {
        await _network.PartitionAsync(0);
        change();
        for (var i = 0; i < 10; i++) await instance.Cache.RemoveAsync($"filler-{i}");
    }
}
