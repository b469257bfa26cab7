using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Adds an inbox to a host and to a model, so that a handler's database work takes effect once.</summary>
public static class FloodInboxExtensions
{
    /// <summary>
    /// Registers the scoped <see cref="IFloodInbox"/>, with which a handler says which of its work takes effect once.
    /// One registration serves every context whose <c>OnModelCreating</c> calls
    /// <see cref="AddFloodInbox(ModelBuilder)"/>. Handlers that do not call the inbox are unaffected.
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
        // Each module of an application may register the inbox that it needs.
        if (services.Has<StepInbox>(flood)) return services;
        services.TryAddScoped<ScopedInbox>();
        services.TryAddScoped<IFloodInbox>(scope => scope.GetRequiredService<ScopedInbox>());
        return services.AddInbox(
            flood, durableName: null, StepInbox.Description,
            root => new StepInbox(root, flood, root.GetKeyedService<FloodInboxOptions>(flood) ?? new()));
    }

    /// <summary>
    /// Superseded by <see cref="IFloodInbox"/>. Runs the whole of each covered handler in one transaction of its
    /// scope's context, saves the context, and records the message. That suits only short handlers that use nothing but
    /// this context.
    /// </summary>
    /// <param name="services">The services. They must include the scoped context, and a flood with a store.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="TContext">The application's context.</typeparam>
    /// <exception cref="InvalidOperationException">The context already has an inbox for the flood.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddFloodInbox<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TContext>(
        this IServiceCollection services, FloodInboxOptions? options = null, string flood = Flood.DefaultName)
        where TContext : DbContext
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(flood);
        if (services.Has<WrappingInbox<TContext>>(flood))
            throw new InvalidOperationException(
                $"{typeof(TContext).Name} already has an inbox. Call AddFloodInbox only once for it.");
        return services.AddInbox(
            flood, $"inbox-{typeof(TContext)}", WrappingInbox<TContext>.Description,
            root => new WrappingInbox<TContext>(root, flood, options ?? new()));
    }

    /// <summary>Adds the table <c>FloodInbox</c> to a model. Create it with a migration.</summary>
    /// <param name="modelBuilder">The model of the application's context.</param>
    public static ModelBuilder AddFloodInbox(this ModelBuilder modelBuilder)
    {
        ArgumentNullException.ThrowIfNull(modelBuilder);
        var receipt = modelBuilder.Entity<FloodInboxReceipt>().ToTable("FloodInbox");
        receipt.Property(row => row.Id).ValueGeneratedNever();
        receipt.Property(row => row.Consumer).HasMaxLength(FloodInboxReceipt.MaxConsumerLength);
        receipt.Property(row => row.MessageId).HasMaxLength(2 * MessageId.Size).IsUnicode(false);
        receipt.HasIndex(row => row.ExpiresAtUnixMs);
        return modelBuilder;
    }

    private static bool Has<TService>(this IServiceCollection services, string flood) =>
        services.Any(service => service.ServiceType == typeof(TService) && flood.Equals(service.ServiceKey));

    private static IServiceCollection AddInbox<TInbox>(
        this IServiceCollection services, string flood, string? durableName, string description,
        Func<IServiceProvider, TInbox> create)
        where TInbox : class, IHandlerInbox
    {
        // Subscribe before any context exists, because a context remembers for a second that it has no observer.
        InboxEventObserver.EnsureSubscribed();
        services.TryAddKeyedSingleton<InboxMetrics>(flood);
        services.AddKeyedSingleton(flood, (root, _) => create(root)).AddSingleton<IHandlerInbox>(Resolve);
        // The registration resolves its handler type, which therefore cannot be the keyed service.
        return services.AddRegistration(new(
            typeof(IHandlerInbox), Topic: "", flood, durableName,
            (root, _, _) => Task.FromResult(Resolve(root).Start()))
        {
            Kind = HandlerKind.Service, Description = description,
        });

        TInbox Resolve(IServiceProvider root) => root.GetRequiredKeyedService<TInbox>(flood);
    }
}
