using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Registers the inbox, which keeps a handler's database work from being repeated when a message is delivered again.
/// </summary>
public static class FloodInboxHosting
{
    /// <summary>
    /// Registers the scoped <see cref="IFloodInbox"/>. A message handler passes its database work to that service, so
    /// that the work is committed only once for each message. One registration serves every <see cref="DbContext"/>
    /// whose <c>OnModelCreating</c> calls <see cref="FloodInboxExtensions.AddFloodInbox(ModelBuilder)"/>. Handlers that
    /// do not call the service are unaffected.
    /// </summary>
    /// <param name="services">The services. They must include a flood.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <exception cref="InvalidOperationException">
    /// This call passes options, and an earlier call for the same flood has also passed options.
    /// </exception>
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
        // The inbox checks a handler's database commands through EF Core's diagnostic events. Subscribe before any
        // DbContext exists: once EF Core has found that an event has no observer, it skips that event for a second, and
        // the commands in that second would go unchecked.
        InboxEventObserver.EnsureSubscribed();
        services.TryAddKeyedSingleton<InboxMetrics>(flood);
        services.AddKeyedSingleton(flood, (root, _) => create(root)).AddSingleton<IHandlerInbox>(Resolve);
        // Register the inbox like a handler, so that the host starts and stops it. At the start, the host resolves the
        // registration's type without a service key. TInbox is registered only with a key, so name IHandlerInbox here.
        return services.AddRegistration(new(
            typeof(IHandlerInbox), Topic: "", flood, durableName,
            (root, _, _) => Task.FromResult(Resolve(root).Start()))
        {
            Kind = HandlerKind.Service, Description = description,
        });

        TInbox Resolve(IServiceProvider root) => root.GetRequiredKeyedService<TInbox>(flood);
    }
}
