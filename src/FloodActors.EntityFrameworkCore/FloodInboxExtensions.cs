using System.Diagnostics.CodeAnalysis;
using FloodActors.Hosting;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Adds an inbox to a host and to a model, so that a handler's database work takes effect once.</summary>
public static class FloodInboxExtensions
{
    /// <summary>
    /// Runs the handler classes of consumer groups and durable subscriptions in a transaction of their scope's context,
    /// which also records the message. A recorded message is finished without a call. The context's
    /// <c>OnModelCreating</c> must call <see cref="AddFloodInbox(ModelBuilder)"/>.
    /// </summary>
    /// <param name="services">The services. They must include the scoped context, and a flood with a store.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="TContext">The application's context.</typeparam>
    /// <exception cref="InvalidOperationException">The context already has an inbox for the flood.</exception>
    public static IServiceCollection AddFloodInbox<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TContext>(
        this IServiceCollection services, FloodInboxOptions? options = null, string flood = Flood.DefaultName)
        where TContext : DbContext
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(flood);
        var type = typeof(InboxService<TContext>);
        if (services.Any(service => service.ServiceType == type && flood.Equals(service.ServiceKey)))
            throw new InvalidOperationException(
                $"{typeof(TContext).Name} already has an inbox. Call AddFloodInbox only once for it.");
        // Subscribe before any context exists, because a context remembers for a second that it has no observer.
        InboxEventObserver.EnsureSubscribed();
        services.AddKeyedSingleton(flood, (root, _) => new InboxService<TContext>(root, flood, options ?? new()));
        services.AddSingleton<IHandlerInbox>(Resolve);
        // The registration resolves its handler type, which therefore cannot be the keyed service.
        return services.AddRegistration(new(
            typeof(IHandlerInbox), Topic: "", flood, $"inbox-{typeof(TContext)}",
            (root, _, _) => Task.FromResult(Resolve(root).Start()))
        {
            Kind = HandlerKind.Service, Description = InboxService<TContext>.Description,
        });

        InboxService<TContext> Resolve(IServiceProvider root) =>
            root.GetRequiredKeyedService<InboxService<TContext>>(flood);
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
