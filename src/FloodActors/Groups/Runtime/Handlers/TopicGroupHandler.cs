using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.Json;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Groups.Records;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors.Groups;

/// <summary>A handler that consumes one type of a topic.</summary>
/// <param name="reader">Selects the messages of the type.</param>
internal abstract class TopicGroupHandler(IMessageTypeFilter reader) : GroupHandler
{
    private readonly TypeWarningLog _typeWarnings = new();

    /// <summary>Names the application's handler in the log.</summary>
    public abstract string Name { get; }

    public Type Type => reader.Type;

    public TypeFamily? Family => reader.Family;

    /// <summary>The names of the types that the handler receives; empty without a family.</summary>
    public IEnumerable<string> ReceivedTypes => Family is not { } known ? []
        : known.Listed.Where(one => known.Accepts(one.Type)).Select(one => one.Discriminator)
            .Concat(known is { Own: null, IsBase: false } ? [known.Name] : []);

    public override TypeSet Types => field ??= TypeSet.Of(ReceivedTypes);

    /// <summary>
    /// The type name for checkpoints. Members compare it with their own, so its calculation must not change. It is
    /// <c>*</c> unless the codec is a built-in JSON codec, and a base type lists discriminators under a name that is
    /// not also a JSON property of the type.
    /// </summary>
    public override string TypeName { get; } = reader.Family is { Contract: not null } family
        && family.Listed.Any(one => one.Base != family.Type && !family.HasMemberNamed(one.Property))
            ? family.Own?.Discriminator ?? family.Type.Name : MemberTypePolicy.AnyType;

    protected ILoggingAdapter Log { get; private set; } = NoLogger.Instance;

    protected string Group { get; private set; } = "";

    public override void OnStarting(string group, ILoggingAdapter log) => (Group, Log) = (group, log);

    public override HandlerRoute RouteOf(FloodMessage message)
    {
        var decision = DecideSilently(message);
        WarnOf(decision, message);
        return SharedRoute(decision, handler: 0);
    }

    public override void WarnOfGuess(HandlerRoute route, string topic) =>
        TypeWarningLog.WriteGuess(Log, route.Decision, topic, $"{Name} of the group '{Group}'", Family!);

    /// <summary>Decides without a warning, because another handler of the member may get the message.</summary>
    public TypeDecision DecideSilently(FloodMessage message) => reader.Decide(message);

    public void WarnOf(in TypeDecision decision, FloodMessage message)
    {
        if (_typeWarnings.TryClaim(decision)) _typeWarnings.Write(Log, decision, message, Name, Type);
    }
}

/// <summary>Decodes each message of a topic, and hashes its ordering key.</summary>
internal abstract class DecodingGroupHandler<T> : TopicGroupHandler
{
    private readonly FloodTopic<T> _topic;
    private readonly TopicMessageDecoder<T> _decoder;
    private readonly Func<T, string>? _orderingKey;
    private readonly UndecodableMessageLog _undecodable = new();
    private bool _hasWarnedOfKey;

    protected DecodingGroupHandler(FloodTopic<T> topic, Func<T, string>? orderingKey, DateTimeOffset startFrom)
        : this(topic, new(topic.Codec, flood: topic.Flood) { AllowsNull = true, Fallback = topic.Fallback }) =>
        (_orderingKey, StartFrom) = (orderingKey, startFrom);

    private DecodingGroupHandler(FloodTopic<T> topic, TopicMessageDecoder<T> decoder)
        : base(decoder) => (_topic, _decoder) = (topic, decoder);

    public override DateTimeOffset StartFrom { get; }

    public override void OnStarting(string group, ILoggingAdapter log)
    {
        base.OnStarting(group, log);
        UnrelatedTypesWarning.Check(_topic.Flood, _topic.Name, _decoder);
    }

    public override ulong? KeyHashOf(FloodMessage message, HandlerRoute route)
    {
        if (_orderingKey is null || route.IsSibling) return PartitionSet.KeyHashOf(message.Id);
        try
        {
            return XxHash3.HashToUInt64(MemoryMarshal.AsBytes(_orderingKey(Decode(message, route)).AsSpan()));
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
                Log.Warning(
                    e, "The OrderingKey of {Handler} in the group '{Group}' of the topic '{Topic}' threw, so message "
                        + "{MessageId} may be handled out of order. Return a key for every value. Further occurrences "
                        + "are not logged",
                    Name, Group, _topic.Name, message.Id);
            return PartitionSet.KeyHashOf(message.Id);
        }
    }

    protected MessageContext<T> ContextOf(
        FloodMessage message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        new(Decode(message, call.Route!), message)
        {
            Attempt = call.Attempt, FencingToken = call.FencingToken, Cancellation = cancellation,
        };

    private T Decode(FloodMessage message, HandlerRoute route)
    {
        try
        {
            return message.Kind == PayloadKind.Json && !_decoder.HasCodec(message)
                && FromJson(message.Body.Span) is T value ? value : _decoder.Decode(message, route.Decision);
        }
        catch (UnreadableMessageException e)
        {
            var hasUnknownType = route.Decision.Outcome == TypeOutcome.Undecodable;
            _undecodable.Write(Log, Name, Group, message, e, hasUnknownType);
            throw;
        }
    }

    /// <summary>
    /// Decodes a JSON string as text or as base64 bytes. Stores of earlier builds hold the messages of text and byte
    /// topics in that format.
    /// </summary>
    private object? FromJson(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        try
        {
            if (!reader.Read() || reader.TokenType != JsonTokenType.String) return null;
            return ReferenceEquals(_topic.Codec, FloodCodec.Text) ? reader.GetString()
                : ReferenceEquals(_topic.Codec, FloodCodec.Bytes) ? reader.GetBytesFromBase64() : null;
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

    public override string Name => (Source as Type)?.Name ?? HandlerFailureLog.NameOf(Source ?? handler);

    public override IEnumerable<Type> Classes =>
        (Source as Type ?? NameConflictDetector.ClassOf(Source as Delegate ?? handler)) is { } type ? [type] : [];

    public override Task InvokeAsync(
        FloodMessage? message, MessageHandlerInvocation call, CancellationToken cancellation) =>
        handler(ContextOf(message!, call, cancellation));
}
