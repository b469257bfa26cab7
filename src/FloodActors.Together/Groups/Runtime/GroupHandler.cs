using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.Json;
using Akka.Actor;
using FloodActors.Actors;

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

    public override DateTimeOffset StartFrom => startFrom;

    public override ulong? KeyHashOf(FloodMessage message)
    {
        if (orderingKey is null) return PartitionSet.KeyHashOf(message.Id);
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
            return PartitionSet.KeyHashOf(message.Id);
        }
    }

    protected MessageContext<T> ContextOf(
        FloodMessage message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        new(Decode(message), message)
        {
            Attempt = call.Attempt, FencingToken = call.FencingToken, Cancellation = cancellation,
        };

    private T Decode(FloodMessage message) =>
        message.Kind == PayloadKind.Json && !_decoder.HasCodec(message) && FromJson(message.Body.Span) is T value
            ? value : _decoder.Decode(message);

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
    public override Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        handler(ContextOf(message!, call, cancellation));
}
