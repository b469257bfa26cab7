using System.Diagnostics.CodeAnalysis;
using FloodActors.Jobs;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace FloodActors.Hosting;

/// <summary>Registers publish filters.</summary>
public static class FloodPublishingHosting
{
    /// <summary>
    /// Adds a scoped <see cref="IFloodPublishFilter"/>. The call makes <see cref="IFloodPublisher"/> a transient
    /// service, which knows its caller's scope and can still be injected into a singleton. Decorate the publisher only
    /// after this call.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <typeparam name="TFilter">The filter class.</typeparam>
    public static IServiceCollection AddFloodPublishFilter<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TFilter>(
        this IServiceCollection services)
        where TFilter : class, IFloodPublishFilter
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddEnumerable(ServiceDescriptor.Scoped<IFloodPublishFilter, TFilter>());
        for (var i = 0; i < services.Count; i++)
            if (services[i] is PublisherDescriptor publisher)
                services[i] = new PublisherDescriptor(publisher.ServiceKey, ServiceLifetime.Transient);
        return services;
    }

    /// <summary>
    /// Registers <see cref="IFloodPublisher"/> and the job services for one flood. The service key is the flood's name,
    /// or null for the default flood. If a publish filter is not a singleton, the publisher is transient, so that it
    /// resolves the filter from its caller's scope. Otherwise the publisher is a singleton: if the application wraps it
    /// in a decorator, the decorator inherits its lifetime, and a transient decorator would lose its state.
    /// </summary>
    internal static IServiceCollection AddPublisher(this IServiceCollection services, string? key)
    {
        services.TryAddSingleton<PublishFilterRunner>();
        services.TryAdd(
            new PublisherDescriptor(key, NeedsScope(services) ? ServiceLifetime.Transient : ServiceLifetime.Singleton));
        return services.AddJobService(key);
    }

    /// <summary>Fails the start if a filter would silently run in another scope than its caller's.</summary>
    internal static void ThrowIfFiltersLackScope(IServiceCollection services)
    {
        // A decorator is a factory registration, and has the lifetime that the publisher had when it was decorated.
        if (NeedsScope(services) && services.Any(service => service.ServiceType == typeof(IFloodPublisher)
                && service.Lifetime == ServiceLifetime.Singleton
                && service is PublisherDescriptor or { IsKeyedService: false, ImplementationFactory: not null }))
            throw new FloodConfigurationException(
                "IFloodPublisher is a singleton, so it cannot resolve a publish filter from the caller's scope. "
                + "Register the filter with services.AddFloodPublishFilter<TFilter>(), before any decorator of the "
                + "publisher. Register a fake publisher as an instance.");
    }

    private static bool NeedsScope(IServiceCollection services) => services.Any(service =>
        service.ServiceType == typeof(IFloodPublishFilter) && service.Lifetime != ServiceLifetime.Singleton);

    private sealed class PublisherDescriptor(object? key, ServiceLifetime lifetime) : ServiceDescriptor(
        typeof(IFloodPublisher), key, (scope, _) => new FloodPublisher(scope, key), lifetime);
}
