using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Event;
using FloodActors.Diagnostics;
using FloodActors.Topics;

namespace FloodActors;

/// <content>Shortcuts for topics with the default codec, and the administration of the store.</content>
public sealed partial class Flood
{
    private readonly ConcurrentDictionary<Type, object> _defaultCodecs = new();
    private readonly ConcurrentDictionary<Type, bool> _ambiguousBaseTypes = new();
    private readonly ConcurrentDictionary<Type, bool> _unlistedTypes = new();

    /// <summary>The administration of this node's store: backups, durable subscriptions and dead letters.</summary>
    public NodeStore Store => new(this);

    internal ILoggingAdapter Log => field ??= Actor is ActorRefWithCell { Underlying.System: { } system }
        ? EscapingLogger.For(system, typeof(Flood)) : NoLogger.Instance;

    /// <summary>The node's metrics and warnings; null until its actor has started.</summary>
    internal NodeDiagnostics? NodeDiagnostics => _shared.Diagnostics;

    internal OpenMapWarning OpenMaps { get; } = new();

    internal PublishedClassesWarning PublishedClasses { get; } = new();

    /// <summary>
    /// Subscribes a handler to a topic, or to all topics that match a pattern such as <c>prices.*</c>. Values are
    /// decoded with the default codec; for another codec, call <c>Topic(pattern, codec).SubscribeAsync</c>.
    /// </summary>
    /// <param name="topic">
    /// A topic or a pattern of dot-separated words: <c>*</c> matches one word, and a final <c>&gt;</c> matches one or
    /// more words.
    /// </param>
    /// <param name="handler">The message handler. It is called for one message at a time, in order.</param>
    /// <param name="options">The subscription options; null for the defaults.</param>
    /// <param name="cancellation">Cancels the start of the subscription. It has no effect afterwards.</param>
    /// <returns>The active subscription. Dispose it to stop delivery.</returns>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public Task<FloodSubscription> SubscribeAsync<T>(
        string topic, Func<MessageContext<T>, Task> handler, SubscriptionOptions? options = null,
        CancellationToken cancellation = default) =>
        Topic<T>(topic).SubscribeAsync(handler, options, cancellation);

    /// <summary>
    /// Opens a replicated map whose values have the default codec. The call waits for the initial sync
    /// (<see cref="WhenCaughtUpAsync"/>), so the map is complete when it is returned.
    /// </summary>
    /// <param name="name">The name of the topic that holds the map's values.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>A new copy of the map. Keep it for all readers, and dispose it to stop the updates.</returns>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    public Task<FloodMap<T>> MapAsync<T>(string name, CancellationToken cancellation = default) =>
        Topic<T>(name).MapAsync(cancellation);

    /// <summary>Returns a topic with the codec that is registered for its type, or else the built-in one.</summary>
    [RequiresUnreferencedCode(FloodCodec.Reflects)]
    [RequiresDynamicCode(FloodCodec.Reflects)]
    private FloodTopic<T> TopicWithDefaultCodec<T>(string name)
    {
        var codec = _defaultCodecs.GetOrAdd(
            typeof(T),
            static (_, flood) => FloodCodecSetup.Find<T>(flood) is { } registered
                ? new CodecFallback<T>(registered, FloodCodec.DefaultOf<T>) : FloodCodec.DefaultOf<T>(),
            this);
        return codec is CodecFallback<T> fallback
            ? new(this, name, fallback.Configured, fallback: fallback) : new(this, name, (IFloodCodec<T>)codec);
    }

    /// <summary>Warns once for each base type whose readers cannot tell its derived types apart.</summary>
    internal void WarnIfAmbiguous<T>(IFloodCodec<T> codec)
    {
        if (codec is JsonCodec<T> { AmbiguousBaseType: { } type } && _ambiguousBaseTypes.TryAdd(type, true))
            Log.Warning(
                "{Type} has a [JsonDerivedType] without a discriminator. Such a value is sent whole, but a subscriber "
                    + "that reads it as the base type cannot restore the derived type and its members. Add a "
                    + "discriminator, as in [JsonDerivedType(typeof(Card), \"card\")]",
                type);
    }

    /// <summary>Warns once for each type that is sent although its base type does not list it.</summary>
    internal void WarnOfUnlistedType(TypeFamily family)
    {
        if (_unlistedTypes.ContainsKey(family.Type) || !_unlistedTypes.TryAdd(family.Type, true)) return;
        Log.Warning(
            "{Type} is published, but {BaseType} does not list it with a discriminator. Its messages are identified "
                + "by the class name, and readers of the base type cannot restore it. Add {Attribute} to the base type",
            family.Type, family.BaseName,
            $"[JsonDerivedType(typeof({TypeFamily.SimpleNameOf(family.Type)}), \"{family.Name}\")]");
    }

    /// <summary>
    /// Logs a warning if the topic name contains a wildcard. Methods that do not support wildcards call this.
    /// </summary>
    internal void WarnIfPattern(string? topic)
    {
        if (!TopicPattern.HasWildcard(topic)) return;
        Log.Warning(
            "'{Topic}' is used as a literal topic name here, so it matches no other topic. Wildcards apply only to "
                + "SubscribeAsync with a handler or with SubscriptionOptions",
            topic);
    }
}
