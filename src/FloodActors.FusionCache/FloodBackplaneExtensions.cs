using Microsoft.Extensions.Caching.Memory;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using ZiggyCreatures.Caching.Fusion;

namespace FloodActors.FusionCache;

/// <summary>Registers <see cref="FloodBackplane"/> with FusionCache's builder.</summary>
public static class FloodBackplaneExtensions
{
    /// <summary>
    /// Uses a flood as the cache's backplane, and invalidates the other instances' entries only when data changes:
    /// on <c>Set</c>, <c>Remove</c>, <c>Expire</c>, <c>RemoveByTag</c> and <c>Clear</c>. Reads stay cached even without
    /// a distributed level. Call this method after those that set a memory cache or a memory locker, because the
    /// backplane uses both.
    /// </summary>
    /// <param name="builder">The builder of the default cache or of a named cache.</param>
    /// <param name="flood">The name of a flood that is registered as a service.</param>
    /// <returns>The builder.</returns>
    public static IFusionCacheBuilder WithFloodInvalidation(
        this IFusionCacheBuilder builder, string flood = Flood.DefaultName) =>
        Register(builder, flood, tracksFills: true);

    /// <summary>
    /// Uses a flood as a standard FusionCache backplane. Unlike with <see cref="WithFloodInvalidation"/>, a
    /// <c>GetOrSet</c> that misses evicts the other instances' entries unless there is a distributed level, and a cache
    /// that is created before the node's first link is cleared once. Call this method after those that set a memory
    /// cache, because the backplane clears that memory cache when notifications are lost.
    /// </summary>
    /// <inheritdoc cref="WithFloodInvalidation"/>
    public static IFusionCacheBuilder WithFloodBackplane(
        this IFusionCacheBuilder builder, string flood = Flood.DefaultName) =>
        Register(builder, flood, tracksFills: false);

    private static IFusionCacheBuilder Register(IFusionCacheBuilder builder, string flood, bool tracksFills)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(flood);

        // A cache exposes neither its options nor its memory level, so both are captured while it is built.
        FusionCacheOptions? options = null;
        MemoryCache? memory = null;
        FillTrackingLocker? fills = null;
        var resolveMemory = ResolverOf(
            builder.UseRegisteredMemoryCache, builder.MemoryCacheServiceKey, builder.ThrowIfMissingMemoryCache,
            builder.MemoryCacheFactory, builder.MemoryCache);
        var resolveLocker = ResolverOf(
            builder.UseRegisteredMemoryLocker, builder.MemoryLockerServiceKey, builder.ThrowIfMissingMemoryLocker,
            builder.MemoryLockerFactory, builder.MemoryLocker);
        if (tracksFills)
            builder.WithMemoryLocker(services => fills = new(resolveLocker(services), () => memory!));
        var ownsMemory = builder is { UseRegisteredMemoryCache: false, MemoryCache: null, MemoryCacheFactory: null };
        return builder
            .WithoutBackplane()
            .WithOptions(configured =>
            {
                options = configured;
                // Subscribing involves no network, and a cache that has not subscribed would miss notifications.
                options.WaitForInitialBackplaneSubscribe = true;
                // For a private, memory-only cache, FusionCache's advisor has two warnings, and both would be false:
                // that the memory cache is shared, and that every GetOrSet evicts the other instances' entries.
                if (tracksFills && ownsMemory && IsMemoryOnly(builder)) options.EnableBestPracticesAdvisor = false;
            })
            .WithMemoryCache(services => memory = resolveMemory(services) switch
            {
                null => new MemoryCache(new MemoryCacheOptions()),
                MemoryCache configured => configured,
                var other => throw new InvalidOperationException(
                    $"The flood backplane cannot clear the {other.GetType()} of the cache '{builder.CacheName}'. "
                    + "Use a MemoryCache."),
            })
            .WithPostSetup((services, cache) =>
            {
                var method = tracksFills ? nameof(WithFloodInvalidation) : nameof(WithFloodBackplane);
                if (memory is null || options is null || (tracksFills && fills is null))
                    throw new InvalidOperationException(
                        $"The memory cache, the memory locker or the options of the cache '{builder.CacheName}' were "
                        + $"replaced after {method}(). Call {method}() last.");
                cache.SetupBackplane(new FloodBackplane(
                    ResolveFlood(services, flood), cache, options, memory,
                    services.GetService<ILogger<FloodBackplane>>()) { Fills = fills });
            });
    }

    private static bool IsMemoryOnly(IFusionCacheBuilder builder) => builder is
    {
        UseRegisteredDistributedCache: false, DistributedCache: null, DistributedCacheFactory: null,
        UseRegisteredDistributedLocker: false, DistributedLocker: null, DistributedLockerFactory: null,
    };

    /// <summary>Returns a function that resolves a component as the builder would, or null if it has none.</summary>
    private static Func<IServiceProvider, T?> ResolverOf<T>(
        bool isRegistered, object? key, bool isRequired, Func<IServiceProvider, T>? factory, T? instance)
        where T : class
    {
        if (!isRegistered) return services => factory is null ? instance : factory(services);
        return services => (key, isRequired) switch
        {
            (null, true) => services.GetRequiredService<T>(),
            (null, false) => services.GetService<T>(),
            (_, true) => services.GetRequiredKeyedService<T>(key),
            (_, false) => services.GetKeyedService<T>(key),
        };
    }

    private static Flood ResolveFlood(IServiceProvider services, string name) =>
        (name == Flood.DefaultName ? services.GetService<Flood>() : services.GetKeyedService<Flood>(name))
        ?? throw new InvalidOperationException(
            $"The cache's backplane needs the flood '{name}', which is not registered. Call "
            + "services.AddFloodNode(configuration.GetSection(\"Flood\")), or services.AddFlood(name) for a flood "
            + "that Akka.Hosting starts.");
}
