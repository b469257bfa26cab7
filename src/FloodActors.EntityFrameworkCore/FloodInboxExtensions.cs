using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Adds an inbox to a host and to a model. The inbox keeps a handler's database work from being repeated when a message
/// is delivered again.
/// </summary>
public static class FloodInboxExtensions
{
    /// <summary>
    /// Registers the scoped <see cref="IFloodInbox"/>. A message handler passes its database work to that service, so
    /// that the work is committed only once for each message. One registration serves every <see cref="DbContext"/>
    /// whose <c>OnModelCreating</c> calls <see cref="AddFloodInbox(ModelBuilder)"/>. Handlers that do not call the
    /// service are unaffected.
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
        if (options is not null)
        {
            if (Has<FloodInboxOptions>())
                throw new InvalidOperationException(
                    "The inbox already has options. Pass them to only one call of AddFloodInbox.");
            services.AddKeyedSingleton(flood, options);
        }
        // A repeated call is allowed, so that each module of an application can register the inbox.
        if (Has<StepInbox>()) return services;
        // The inbox checks a handler's database commands through EF Core's diagnostic events. Subscribe before any
        // DbContext exists: once EF Core has found that an event has no observer, it skips that event for a second, and
        // the commands in that second would go unchecked.
        InboxEventObserver.EnsureSubscribed();
        services.TryAddScoped<ScopedInbox>();
        services.TryAddScoped<IFloodInbox>(scope => scope.GetRequiredService<ScopedInbox>());
        services.AddKeyedSingleton(
            flood, (root, _) => new StepInbox(root, flood, root.GetKeyedService<FloodInboxOptions>(flood) ?? new()));
        services.AddSingleton<IHandlerInbox>(Resolve);
        // Register the inbox like a handler, so that the host starts and stops it. At the start, the host resolves the
        // registration's type without a service key. StepInbox has a key, so name IHandlerInbox here.
        return services.AddRegistration(new(
            typeof(IHandlerInbox), Topic: "", flood, DurableName: null,
            (root, _, _) => Task.FromResult(Resolve(root).Start()))
        {
            Kind = HandlerKind.Service, Description = StepInbox.Description,
        });

        bool Has<TService>() =>
            services.Any(service => service.ServiceType == typeof(TService) && flood.Equals(service.ServiceKey));

        StepInbox Resolve(IServiceProvider root) => root.GetRequiredKeyedService<StepInbox>(flood);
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
}
