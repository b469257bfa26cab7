using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using FloodActors.Hosting;
using FloodActors.Hosting.Jobs;
using FloodActors.Jobs;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace FloodActors.EntityFrameworkCore;

/// <summary>Adds a transactional outbox to a host and to a model.</summary>
public static class FloodOutboxExtensions
{
    /// <summary>
    /// Registers the scoped <see cref="IFloodOutbox"/> and <see cref="IFloodJobOutbox"/>, which add messages to the
    /// context as rows of the outbox table. It also registers the relay, a background service that publishes the
    /// committed rows and runs on one instance of the application at a time. The context's <c>OnModelCreating</c> must
    /// call <see cref="AddFloodOutbox(ModelBuilder)"/>.
    /// </summary>
    /// <param name="services">The services. They must include the context, and a flood with a store.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="TContext">The application's context.</typeparam>
    /// <exception cref="InvalidOperationException">The context already has an outbox.</exception>
    public static IServiceCollection AddFloodOutbox<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TContext>(
        this IServiceCollection services, string flood = Flood.DefaultName)
        where TContext : DbContext => services.AddFloodOutbox<TContext>(new FloodOutboxOptions(), flood);

    /// <inheritdoc cref="AddFloodOutbox{TContext}(IServiceCollection, string)"/>
    /// <param name="services">The services. They must include the context, and a flood.</param>
    /// <param name="options">The options.</param>
    /// <param name="flood">The name of the flood.</param>
    [OverloadResolutionPriority(1)] // makes a call that passes `new() { ... }` bind to this overload
    public static IServiceCollection AddFloodOutbox<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TContext>(
        this IServiceCollection services, FloodOutboxOptions options, string flood = Flood.DefaultName)
        where TContext : DbContext
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(flood);
        var name = typeof(TContext).Name;
        if (services.Any(service => service.ServiceType == typeof(OutboxService<TContext>)))
            throw new InvalidOperationException($"{name} already has an outbox. Call AddFloodOutbox only once for it.");
        services.TryAddSingleton<PublishFilterRunner>();
        services.TryAddSingleton<JobCatalog>();
        services.AddSingleton(root => new OutboxService<TContext>(root, flood, options));
        services.AddSingleton<IOutboxStatus>(root => root.GetRequiredService<OutboxService<TContext>>());
        services.TryAddScoped<IFloodOutbox<TContext>, ScopedOutbox<TContext>>();
        services.TryAddScoped<IFloodJobOutbox<TContext>, ScopedOutbox<TContext>>();
        services.TryAddScoped<IFloodOutbox>(scope => OnlyOutbox<IFloodOutbox<TContext>>(scope, nameof(IFloodOutbox)));
        services.TryAddScoped<IFloodJobOutbox>(
            scope => OnlyOutbox<IFloodJobOutbox<TContext>>(scope, nameof(IFloodJobOutbox)));
        return services.AddRegistration(new(
            typeof(OutboxService<TContext>), Topic: "", flood, $"outbox-{typeof(TContext)}",
            (root, _, _) => root.GetRequiredService<OutboxService<TContext>>().StartAsync())
        {
            Kind = HandlerKind.Service, Description = OutboxService<TContext>.Description,
        });

        TOutbox OnlyOutbox<TOutbox>(IServiceProvider scope, string service)
            where TOutbox : notnull => scope.GetServices<IOutboxStatus>().Count() == 1
            ? scope.GetRequiredService<TOutbox>()
            : throw new InvalidOperationException(
                $"The application has several outboxes. Inject one by its context, as in {service}<{name}>.");
    }

    /// <summary>
    /// Adds the tables <c>FloodOutbox</c> and <c>FloodOutboxIdentity</c> to a model. Create them with a migration.
    /// </summary>
    /// <param name="modelBuilder">The model of the application's context.</param>
    public static ModelBuilder AddFloodOutbox(this ModelBuilder modelBuilder)
    {
        ArgumentNullException.ThrowIfNull(modelBuilder);
        var message = modelBuilder.Entity<FloodOutboxMessage>().ToTable("FloodOutbox");
        message.Property(row => row.Topic).HasMaxLength(TopicCodecAndKey.MaxTopic);
        message.Property(row => row.Error).HasMaxLength(FloodOutboxMessage.MaxErrorLength);
        message.HasIndex(row => new { row.KeptBy, row.Id });
        modelBuilder.Entity<FloodOutboxIdentity>().ToTable("FloodOutboxIdentity")
            .Property(row => row.Id).ValueGeneratedNever();
        return modelBuilder;
    }

    /// <summary>
    /// Adds the table <c>FloodOutboxState</c>, which <see cref="FloodOutboxOptions.KeepUntilFinished"/> needs. Create
    /// it with a migration.
    /// </summary>
    /// <param name="modelBuilder">The model of the application's context.</param>
    public static ModelBuilder AddFloodOutboxState(this ModelBuilder modelBuilder)
    {
        ArgumentNullException.ThrowIfNull(modelBuilder);
        var state = modelBuilder.Entity<FloodOutboxState>().ToTable("FloodOutboxState");
        state.HasKey(row => row.Name);
        state.Property(row => row.Name).HasMaxLength(FloodOutboxState.MaxNameLength);
        // Remove any length limit that an application's convention sets for all strings, because the JSON can be long.
        state.Property(row => row.Value).Metadata.SetMaxLength(null);
        return modelBuilder;
    }
}
