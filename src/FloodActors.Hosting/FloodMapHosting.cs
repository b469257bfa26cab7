using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Hosting;

/// <summary>Registers replicated maps as services.</summary>
/// <example><code>
/// builder.Services.AddFloodMap&lt;Price&gt;("prices");
/// app.MapGet("/prices/{item}", (string item, IFloodMap&lt;Price&gt; prices) => prices.GetValueOrDefaultAsync(item));
/// </code></example>
public static class FloodMapHosting
{
    /// <summary>
    /// Adds an <see cref="IFloodMap{T}"/> whose service key is its name. The only map of its type can also be
    /// injected without <see cref="FromKeyedServicesAttribute"/>. The host starts without waiting for peers.
    /// </summary>
    /// <param name="services">The services. They must include a flood.</param>
    /// <param name="name">The name of the topic that holds the map's values.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="T">The type of the values, which selects the registered or default codec.</typeparam>
    /// <exception cref="InvalidOperationException">A map of another flood has the same name and type.</exception>
    [RequiresUnreferencedCode(FloodHandlerHosting.Reflects)]
    [RequiresDynamicCode(FloodHandlerHosting.Reflects)]
    public static IServiceCollection AddFloodMap<T>(
        this IServiceCollection services, string name, string flood = Flood.DefaultName)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var earlier = services.Select(service => service.ImplementationInstance).OfType<MapRegistration<T>>()
            .FirstOrDefault(map => map.Name == name);
        if (earlier is not null)
            return earlier.Flood == flood ? services : throw new InvalidOperationException(
                $"The map '{name}' is added for the floods '{earlier.Flood}' and '{flood}', but its name is its "
                + "service key. Rename one of the maps, or open it with MapAsync.");
        RunningHandlers.AddTo(services);
        services.TryAddSingleton(OnlyMapOf<T>);
        services.TryAddKeyedSingleton<IFloodMap<T>>(name, (provider, _) => MapOf(provider));
        return services.AddSingleton(new MapRegistration<T>(name, flood))
            .AddKeyedSingleton(name, (provider, _) => new HostedMap<T>(provider, () => TopicOf(provider)))
            .AddSingleton<IHostedService>(MapOf);

        HostedMap<T> MapOf(IServiceProvider provider) => provider.GetRequiredKeyedService<HostedMap<T>>(name);

        FloodTopic<T> TopicOf(IServiceProvider provider) =>
            provider.GetRequiredService<RunningHandlers>().FloodOf(flood, $"The map '{name}'").Topic<T>(name);
    }

    private static IFloodMap<T> OnlyMapOf<T>(IServiceProvider provider)
    {
        var names = provider.GetServices<MapRegistration<T>>().Select(map => map.Name).ToList();
        if (names is [var name]) return provider.GetRequiredKeyedService<IFloodMap<T>>(name);
        throw new InvalidOperationException(
            $"The maps '{string.Join("' and '", names)}' have values of the same type, {typeof(T).Name}. Select one "
            + $"with an attribute on the IFloodMap parameter, such as [FromKeyedServices(\"{names[0]}\")].");
    }

    private sealed record MapRegistration<T>(string Name, string Flood);
}
