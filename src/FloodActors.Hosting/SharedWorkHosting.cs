using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization.Metadata;
using Akka.Hosting;

namespace FloodActors.Hosting;

/// <summary>The earlier form of <see cref="ConsumerActorHosting"/>, which keeps its original defaults.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SharedWorkHosting
{
    /// <summary>
    /// Makes an actor a member of a consumer group. This is the earlier form of <c>WithFloodConsumer</c>. The actor
    /// receives each message as a <see cref="SharedMessage{T}"/> and replies.
    /// </summary>
    /// <param name="builder">The builder. It must have a flood, and must register the actor before this call.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="name">The name of the group.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="type">The JSON metadata of the topic's values.</param>
    /// <param name="flood">The name of the flood.</param>
    /// <typeparam name="TActor">The actor's key in the <see cref="ActorRegistry"/>.</typeparam>
    /// <typeparam name="T">The type of the topic's values.</typeparam>
    /// <exception cref="InvalidOperationException">At start-up, if the flood has no store.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static AkkaConfigurationBuilder WithSharedWork<TActor, T>(
        this AkkaConfigurationBuilder builder, string topic, string name, ShareOptions<T>? options,
        JsonTypeInfo<T> type, string flood = Flood.DefaultName) =>
        builder.WithSharedMember<TActor, T>(node => node.Topic(topic, type), topic, name, options, flood);

    /// <summary>
    /// Makes an actor a member of a consumer group, with the codec that <see cref="Flood.Topic{T}(string)"/> uses.
    /// </summary>
    /// <inheritdoc cref="WithSharedWork{TActor, T}(AkkaConfigurationBuilder, string, string, ShareOptions{T}?,
    /// JsonTypeInfo{T}, string)"/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    [RequiresUnreferencedCode("Uses System.Text.Json reflection. Pass the JsonTypeInfo of a source-generated context.")]
    [RequiresDynamicCode("Uses System.Text.Json reflection. Pass the JsonTypeInfo of a source-generated context.")]
    public static AkkaConfigurationBuilder WithSharedWork<TActor, T>(
        this AkkaConfigurationBuilder builder, string topic, string name, ShareOptions<T>? options = null,
        string flood = Flood.DefaultName) =>
        builder.WithSharedMember<TActor, T>(
            node => ConsumerGroupTopicFactory.Of<T>(node, topic), topic, name, options, flood);

    private static AkkaConfigurationBuilder WithSharedMember<TActor, T>(
        this AkkaConfigurationBuilder builder, Func<Flood, FloodTopic<T>> topicOf, string topic, string group,
        ShareOptions<T>? options, string flood) =>
        builder.WithMember<TActor>(flood, $"{topic}/{group}", async (node, actor, cancellation) =>
            (GroupConsumer)await topicOf(node).ShareAsync(group, actor, options, cancellation).ConfigureAwait(false));
}
