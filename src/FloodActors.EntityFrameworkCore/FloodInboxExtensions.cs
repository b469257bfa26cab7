using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Adds the table of the inbox, which records the handled messages, to an EF Core model.
/// <see cref="FloodInboxHosting"/> registers the inbox's services.
/// </summary>
public static class FloodInboxExtensions
{
    /// <summary>
    /// Superseded by <see cref="IFloodInbox"/>. Registers an inbox that wraps each message handler selected by
    /// <see cref="FloodInboxOptions.AppliesTo"/> in a transaction on the handler's scoped
    /// <typeparamref name="TContext"/>. In that transaction, the inbox runs the handler, saves the context, and records
    /// the message as handled. This suits only short handlers that use nothing but that context.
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
}
