using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Adds the inbox to a host, so that a handler's database work can take effect once.</summary>
public static class FloodInboxHosting
{
    /// <summary>
    /// Registers the scoped <see cref="IFloodInbox"/>, with which a handler says which of its work takes effect once.
    /// One registration serves every context whose <c>OnModelCreating</c> calls
    /// <see cref="FloodInboxExtensions.AddFloodInbox(ModelBuilder)"/>. Other handlers are unaffected.
    /// </summary>
    /// <param name="services">The services. They must include a flood.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <exception cref="InvalidOperationException">Two calls for one flood have passed options.</exception>
    public static IServiceCollection AddFloodInbox(
        this IServiceCollection services, FloodInboxOptions? options = null, string flood = Flood.DefaultName)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(flood);
        if (options is { AppliesTo.Count: > 0 })
            throw new ArgumentException(
                "AppliesTo has no effect on this inbox, which wraps no handler. Remove it, and call "
                + "IFloodInbox.RunOnceAsync in the handlers that it names.", nameof(options));
        if (options is not null)
        {
            if (services.Has<FloodInboxOptions>(flood))
                throw new InvalidOperationException(
                    "The inbox already has options. Pass them to only one call of AddFloodInbox.");
            services.AddKeyedSingleton(flood, options);
        }
        // A repeated call is allowed, so that each module of an application can register the inbox.
        if (services.Has<StepInbox>(flood)) return services;
        services.TryAddScoped<ScopedInbox>();
        services.TryAddScoped<IFloodInbox>(scope => scope.GetRequiredService<ScopedInbox>());
        return services.AddInbox(
            flood, durableName: null, StepInbox.Description,
            root => new StepInbox(root, flood, root.GetKeyedService<FloodInboxOptions>(flood) ?? new()));
    }

    internal static bool Has<TService>(this IServiceCollection services, string flood) =>
        services.Any(service => service.ServiceType == typeof(TService) && flood.Equals(service.ServiceKey));

    internal static IServiceCollection AddInbox<TInbox>(
        this IServiceCollection services, string flood, string? durableName, string description,
        Func<IServiceProvider, TInbox> create)
        where TInbox : class, IHandlerInbox
    {
        // Subscribe to EF Core's diagnostic events before any context exists. EF Core caches for a second that an event
        // has no observer, so the inbox's checks of a handler's commands would miss that second's events.
        InboxEventObserver.EnsureSubscribed();
        services.TryAddKeyedSingleton<InboxMetrics>(flood);
        services.AddKeyedSingleton(flood, (root, _) => create(root)).AddSingleton<IHandlerInbox>(Resolve);
        // The host resolves each registration's type without a service key. TInbox is a keyed service, so this
        // registration names the interface instead.
        return services.AddRegistration(new(
            typeof(IHandlerInbox), Topic: "", flood, durableName,
            (root, _, _) => Task.FromResult(Resolve(root).Start()))
        {
            Kind = HandlerKind.Service, Description = description,
        });

        TInbox Resolve(IServiceProvider root) => root.GetRequiredKeyedService<TInbox>(flood);
    }
}
