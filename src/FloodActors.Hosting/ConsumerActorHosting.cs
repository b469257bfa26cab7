using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Akka;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace FloodActors.Hosting;

/// <summary>
/// Akka.Hosting extensions that add an actor to a consumer group, in which one member handles each message.
/// </summary>
/// <example><code>
/// services.AddAkka("flood", akka => akka
///     .WithFlood(configuration.GetSection("Flood"))
///     .WithActors((system, registry) => registry.Register&lt;Billing&gt;(system.ActorOf&lt;Billing&gt;("billing")))
///     .WithFloodConsumer&lt;Billing, Order&gt;("orders", "billing", new() { OrderingKey = order => order.Customer }));
/// </code></example>
public static class ConsumerActorHosting
{
    /// <summary>
    /// Shutdown time that is reserved, in addition to <c>flood.leave-timeout</c>, for cancelling handlers and saving
    /// the consumer's final progress.
    /// </summary>
    private static readonly TimeSpan StopMargin = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan LongestDrain = TimeSpan.FromHours(23);

    /// <summary>
    /// Makes an actor a member of a consumer group. The actor receives each message as a
    /// <see cref="MessageContext{T}"/> and replies. The application starts without waiting for peers.
    /// <para>
    /// At shutdown, the member leaves the group before the node stops. Messages in progress may run until shortly
    /// before <c>HostOptions.ShutdownTimeout</c> expires.
    /// </para>
    /// </summary>
    /// <param name="builder">The builder. It must have a flood, and must register the actor before this call.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The name of the group.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="type">The JSON metadata of the topic's values.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="TActor">The actor's key in the <see cref="ActorRegistry"/>.</typeparam>
    /// <typeparam name="T">The type of the topic's values.</typeparam>
    /// <exception cref="InvalidOperationException">At start-up, if the flood has no store.</exception>
    public static AkkaConfigurationBuilder WithFloodConsumer<TActor, T>(
        this AkkaConfigurationBuilder builder, string topic, string group, ConsumerOptions<T>? options,
        JsonTypeInfo<T> type, string flood = Flood.DefaultName) =>
        builder.WithMember<TActor>(flood, $"{topic}/{group}", (node, actor, cancellation) =>
            node.Topic(topic, type).ConsumeAsync(group, actor, options, cancellation));

    /// <summary>
    /// Makes an actor a member of a consumer group, with the codec that <see cref="Flood.Topic{T}(string)"/> uses.
    /// </summary>
    /// <inheritdoc cref="WithFloodConsumer{TActor, T}(AkkaConfigurationBuilder, string, string, ConsumerOptions{T}?,
    /// JsonTypeInfo{T}, string)"/>
    [RequiresUnreferencedCode("Uses System.Text.Json reflection. Pass the JsonTypeInfo of a source-generated context.")]
    [RequiresDynamicCode("Uses System.Text.Json reflection. Pass the JsonTypeInfo of a source-generated context.")]
    public static AkkaConfigurationBuilder WithFloodConsumer<TActor, T>(
        this AkkaConfigurationBuilder builder, string topic, string group, ConsumerOptions<T>? options = null,
        string flood = Flood.DefaultName) =>
        builder.WithMember<TActor>(flood, $"{topic}/{group}", (node, actor, cancellation) =>
            node.Topic<T>(topic).ConsumeAsync(group, actor, options, cancellation));

    private static AkkaConfigurationBuilder WithMember<TActor>(
        this AkkaConfigurationBuilder builder, string floodName, string group,
        Func<Flood, IActorRef, CancellationToken, Task<GroupConsumer>> join)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Setups.OfType<HostedFloodRegistry>().FirstOrDefault()?.FloodsWithConsumerActors.Add(floodName);
        return builder.AddStartup(async (system, registry) =>
        {
            var actor = await registry.GetAsync<TActor>().ConfigureAwait(false);
            var flood = HostedFloodRegistry.GetOrStart(system, floodName);
            var stop = await ConsumerGroupStarter.StartAsync(
                cancellation => join(flood, actor, cancellation), group,
                HostedFloodRegistry.ServicesOf(system).GetRequiredService<ILogger<GroupConsumer>>())
                .ConfigureAwait(false);
            var drainTime = DrainTime(system, flood);
            CoordinatedShutdown.Get(system).AddTask(HostShutdownConfig.DrainPhase, $"leave {group}", async () =>
            {
                using var deadline = new CancellationTokenSource(drainTime());
                // Force a switch to another thread. If the consuming actor started the shutdown, StopAsync on its
                // thread would not wait for messages in progress.
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                await stop(deadline.Token).ConfigureAwait(false);
                return Done.Instance;
            });
        });
    }

    /// <summary>Returns a function that tells how much of the host's shutdown time is left for draining.</summary>
    private static Func<TimeSpan> DrainTime(ActorSystem system, Flood flood)
    {
        var total = HostedFloodRegistry.ServicesOf(system).HostOptions.ShutdownTimeout;
        if (total < TimeSpan.Zero || total > LongestDrain) total = LongestDrain;
        var reserve = TimeSpan.FromTicks(Math.Min((flood.Settings.LeaveTimeout + StopMargin).Ticks, total.Ticks / 2));
        // Measure the time since shutdown began, because hosted services that stop earlier use up part of the timeout.
        var sinceStopping = new Stopwatch();
        HostedFloodRegistry.StoppingOf(system).Register(sinceStopping.Start);
        return () => TimeSpan.FromTicks(Math.Max(0, (total - reserve - sinceStopping.Elapsed).Ticks));
    }
}
