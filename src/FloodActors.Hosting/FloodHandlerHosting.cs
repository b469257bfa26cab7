using System.Diagnostics.CodeAnalysis;
using FloodActors.Groups;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting;

/// <summary>
/// Registers message handler classes that start and stop with the host. A handler starts after the hosted services that
/// were registered before it, and then gets the messages that have arrived since the node started. At shutdown,
/// consumers finish their running calls first. Subscribers run until the web server has stopped. Durable ones then
/// finish their running calls, and the others drain their backlog.
/// </summary>
/// <remarks>
/// A handler is registered as a scoped service unless it is already registered. Values are decoded with the
/// <see cref="IFloodCodec{T}"/> that is registered as a service, or else with the default codec.
/// </remarks>
/// <example><code>
/// builder.Services.AddFloodSubscriber&lt;CacheInvalidator, string&gt;("invalidations");
/// builder.Services.AddFloodConsumer&lt;InvoiceHandler, Order&gt;("orders", group: "billing");
/// builder.Services.AddFloodSingleton&lt;ReminderTask&gt;("reminders");
/// </code></example>
public static class FloodHandlerHosting
{
    internal const string Reflects = "The default codec uses the reflection of System.Text.Json.";

    /// <summary>
    /// Adds a handler that receives every message of a topic on every instance. A handler that implements
    /// <see cref="IFloodLossHandler"/> also receives the loss notices.
    /// </summary>
    /// <param name="services">The services. They must include a flood.</param>
    /// <param name="topic">A topic, or a pattern such as <c>prices.*</c>.</param>
    /// <param name="options">The subscription options; null for the defaults.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="THandler">The handler class.</typeparam>
    /// <typeparam name="T">The type of the topic's values.</typeparam>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IServiceCollection AddFloodSubscriber<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler, T>(
        this IServiceCollection services, string topic, SubscriptionOptions? options = null,
        string flood = Flood.DefaultName)
        where THandler : class, IFloodHandler<T>
    {
        return services.AddHandler<THandler>(new(typeof(THandler), topic, flood, options?.DurableName, StartAsync)
        {
            Kind = HandlerKind.Subscriber,
        });

        async Task<StopHandler> StartAsync(IServiceProvider provider, Flood node, CancellationToken cancellation)
        {
            var registered = (options ?? new SubscriptionOptions()) with { HandlerClass = typeof(THandler) };
            if (typeof(THandler).IsAssignableTo(typeof(IFloodLossHandler)))
            {
                Action<FloodEvent> notify = loss => HandlerPipeline.NotifyInScope(provider, typeof(THandler), loss);
                registered = registered with { OnMessagesLost = notify + registered.OnMessagesLost };
            }
            var handler = HandlerPipeline.Create<THandler, T>(provider, flood, group: null, registered.DurableName);
            var subscription = await TopicOf<T>(provider, node, topic).SubscribeAsync(handler, registered, cancellation)
                .ConfigureAwait(false);
            return subscription.DrainAsync;
        }
    }

    /// <summary>
    /// Adds a handler as a member of a consumer group, in which one instance handles each message. The host starts
    /// without waiting for the member to join, because its peers may not be running yet.
    /// </summary>
    /// <remarks>
    /// Call this method once for each type that the group handles. The types must be listed on one base type, and all
    /// options except <see cref="ConsumerOptions{T}.OrderingKey"/> must be equal. Each message goes to the handler of
    /// its most specific type, and messages with equal ordering keys are handled in sequence, whatever their types.
    /// </remarks>
    /// <param name="services">The services. They must include a flood with a store.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The name of the group.</param>
    /// <param name="options">The consumer options; null for the defaults.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="THandler">The handler class.</typeparam>
    /// <typeparam name="T">The type of the topic's values.</typeparam>
    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    public static IServiceCollection AddFloodConsumer<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler, T>(
        this IServiceCollection services, string topic, string group, ConsumerOptions<T>? options = null,
        string flood = Flood.DefaultName)
        where THandler : class, IFloodHandler<T>
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(group);
        options = (options ?? new ConsumerOptions<T>()) with { HandlerClass = typeof(THandler) };
        return services.AddHandler<THandler>(new(typeof(THandler), topic, flood, group, StartAsync)
        {
            Kind = HandlerKind.Consumer, Consumer = new(typeof(T), options.MemberOptions, CreateHandler),
        });

        TopicGroupHandler CreateHandler(IServiceProvider provider, Flood node) => options.ToHandler(
            TopicOf<T>(provider, node, topic), HandlerPipeline.Create<THandler, T>(provider, flood, group, group));

        Task<StopHandler> StartAsync(IServiceProvider provider, Flood node, CancellationToken _)
        {
            var handler = GroupRegistrations.CreateHandler(provider, node, flood, topic, group);
            var source = TopicOf<T>(provider, node, topic);
            return ConsumerGroupStarter.StartAsync(
                cancellation => FloodGroupExtensions.JoinAsync(source, group, handler, options, cancellation),
                $"{topic}/{group}", provider.GetRequiredService<ILogger<GroupConsumer>>());
        }
    }

    /// <summary>
    /// Adds a task that runs on one instance at a time; see <see cref="FloodGroupExtensions.RunSingletonAsync"/>. The
    /// host starts without waiting for peers. When it begins to stop, the task is cancelled and moves to another
    /// instance.
    /// </summary>
    /// <param name="services">The services. They must include a flood with a store.</param>
    /// <param name="name">The name of the task: 1 to 100 characters.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="TTask">The task's class. Handler filters do not apply to it.</typeparam>
    public static IServiceCollection AddFloodSingleton<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TTask>(
        this IServiceCollection services, string name, SingletonOptions? options = null,
        string flood = Flood.DefaultName)
        where TTask : class, IFloodSingleton
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        options = (options ?? new SingletonOptions()) with { HandlerClass = typeof(TTask) };
        services.TryAddScoped<TTask>();
        return services.AddRegistration(
            new(typeof(TTask), Topic: "", flood, name, StartAsync) { Kind = HandlerKind.Singleton });

        Task<StopHandler> StartAsync(IServiceProvider provider, Flood node, CancellationToken _) =>
            ConsumerGroupStarter.StartSingletonAsync(
                cancellation => node.RunSingletonAsync(
                    name, context => HandlerPipeline.RunInScopeAsync<TTask>(provider, context), options, cancellation),
                name, provider.GetRequiredService<ILogger<SingletonTask>>());
    }

    [RequiresUnreferencedCode(Reflects)]
    [RequiresDynamicCode(Reflects)]
    private static FloodTopic<T> TopicOf<T>(IServiceProvider provider, Flood node, string topic) =>
        // Let the topic find a registered JSON codec itself, because it then also reads messages in the default JSON
        // format. Pass any other codec explicitly, so that the topic accepts only that codec's format.
        provider.GetService<IFloodCodec<T>>() is { Name: not "json" } codec
            ? node.Topic(topic, codec) : node.Topic<T>(topic);

    private static IServiceCollection AddHandler<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler>(
        this IServiceCollection services, HandlerRegistration registration)
        where THandler : class
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(registration.Topic, "topic");
        services.TryAddScoped<THandler>();
        return services.AddRegistration(registration);
    }

    internal static IServiceCollection AddRegistration(
        this IServiceCollection services, HandlerRegistration registration)
    {
        RunningHandlers.AddTo(services);
        var stopsLast = services.Any(OrderedHostedService.IsWebServer);
        return services.AddSingleton(registration)
            .AddSingleton<IHostedService>(provider => new FloodHandlerService(provider, registration, stopsLast));
    }
}
