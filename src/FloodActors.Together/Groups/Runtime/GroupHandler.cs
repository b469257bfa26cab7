using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.Json;
using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors.Together.Groups;

/// <summary>Adapts the application's message handler or singleton task for <see cref="GroupRunner"/>.</summary>
internal abstract class GroupHandler : IDisposable
{
    /// <summary>
    /// Whether the caller is running inside the handler. Actor handlers override this, because the runner's AsyncLocal
    /// does not flow into an actor.
    /// </summary>
    public virtual bool IsCurrent => false;

    /// <summary>The actor that handles the messages; null if the handler is a function.</summary>
    public virtual IActorRef? Actor => null;

    /// <summary>The group skips messages that were published before this time.</summary>
    public virtual DateTimeOffset StartFrom => default;

    /// <inheritdoc cref="IGroupDriver.TypeName"/>
    public virtual string? TypeName => null;

    /// <summary>Called once, before the first message.</summary>
    public virtual void OnStarting(string group, ILoggingAdapter log)
    {
    }

    /// <inheritdoc cref="IGroupDriver.IsSibling"/>
    public virtual bool IsSibling(FloodMessage message) => false;

    /// <inheritdoc cref="IGroupDriver.KeyHashOf"/>
    public virtual ulong? KeyHashOf(FloodMessage message) => null;

    /// <exception cref="UnreadableMessageException">The message cannot be decoded.</exception>
    public abstract Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation);

    public virtual void Dispose()
    {
    }
}

/// <summary>Calls the function of a singleton task, which runs on one node at a time and has no message.</summary>
internal sealed class SingletonHandler(Func<SingletonContext, Task> run) : GroupHandler
{
    public override Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        run(new SingletonContext(call.FencingToken, cancellation));
}

/// <summary>
/// The base class of handlers that consume a topic. It decodes each message and hashes its ordering key.
/// </summary>
internal abstract class DecodingGroupHandler<T>(
    FloodTopic<T> topic, Func<T, string>? orderingKey, DateTimeOffset startFrom)
    : GroupHandler
{
    private readonly TopicMessageDecoder<T> _decoder =
        new(topic.Codec, flood: topic.Flood) { AllowsNull = true, Fallback = topic.Fallback };

    private ILoggingAdapter _log = NoLogger.Instance;
    private string? _group;
    private bool _hasWarnedOfKey;
    private bool _hasWarnedOfDecoding;

    public override DateTimeOffset StartFrom => startFrom;

    public override string TypeName { get; } =
        (topic.Codec as JsonCodec<T>)?.Hierarchy?.TypeName ?? SiblingMessagePolicy.AnyType;

    /// <summary>Names the application's handler in the log.</summary>
    protected abstract string Name { get; }

    public override void OnStarting(string group, ILoggingAdapter log)
    {
        (_group, _log) = (group, log);
        UnrelatedTypesWarning.Check(topic.Flood, topic.Name, _decoder);
    }

    public override bool IsSibling(FloodMessage message) => _decoder.IsSibling(message);

    public override ulong? KeyHashOf(FloodMessage message)
    {
        if (orderingKey is null || IsSibling(message)) return PartitionSet.KeyHashOf(message.Id);
        try
        {
            return XxHash3.HashToUInt64(MemoryMarshal.AsBytes(orderingKey(Decode(message)).AsSpan()));
        }
        catch (UnreadableMessageException)
        {
            return null;
        }
        // If the application's ordering key function throws, treat the message as having no key. The function throws on
        // every member, so all members still choose the same partition.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (!Interlocked.Exchange(ref _hasWarnedOfKey, true))
                _log.Warning(
                    e, "The OrderingKey of {Handler} in the group '{Group}' of the topic '{Topic}' threw, so message "
                        + "{MessageId} may be handled out of order. Return a key for every value. Further occurrences "
                        + "are not logged",
                    Name, _group, topic.Name, message.Id);
            return PartitionSet.KeyHashOf(message.Id);
        }
    }

    protected MessageContext<T> ContextOf(
        FloodMessage message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        new(Decode(message), message)
        {
            Attempt = call.Attempt, FencingToken = call.FencingToken, Cancellation = cancellation,
        };

    private T Decode(FloodMessage message)
    {
        try
        {
            return message.Kind == PayloadKind.Json && !_decoder.HasCodec(message)
                && FromJson(message.Body.Span) is T value ? value : _decoder.Decode(message);
        }
        catch (UnreadableMessageException e)
        {
            if (!Interlocked.Exchange(ref _hasWarnedOfDecoding, true))
                _log.Warning(
                    "The handler {Handler} in the group '{Group}' cannot decode a message of the topic '{Topic}': "
                        + "{Reason}",
                    Name, _group, topic.Name, e.Message);
            throw;
        }
    }

    /// <summary>
    /// Decodes a JSON string as text or as base64 bytes. Producers written for the old <c>WithSharedWork</c> API may
    /// still send that format.
    /// </summary>
    private object? FromJson(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        try
        {
            if (!reader.Read() || reader.TokenType != JsonTokenType.String) return null;
            return ReferenceEquals(topic.Codec, FloodCodec.Text) ? reader.GetString()
                : ReferenceEquals(topic.Codec, FloodCodec.Bytes) ? reader.GetBytesFromBase64() : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            throw new UnreadableMessageException($"The JSON string cannot be read as {typeof(T)}: {e.Message}", e);
        }
    }
}

/// <summary>Passes the messages of a topic to a function.</summary>
internal sealed class FunctionHandler<T>(
    FloodTopic<T> topic, Func<T, string>? orderingKey, DateTimeOffset startFrom, Func<MessageContext<T>, Task> handler)
    : DecodingGroupHandler<T>(topic, orderingKey, startFrom)
{
    /// <summary>The application's handler class or delegate, which the function may wrap.</summary>
    public object? Source { get; init; }

    protected override string Name => (Source as Type)?.Name ?? HandlerFailureLog.NameOf(Source ?? handler);

    public override Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        handler(ContextOf(message!, call, cancellation));
}
