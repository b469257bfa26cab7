using System.Collections;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors.Actors;

/// <summary>Decodes a topic's messages for subscriptions, consumer groups, maps and readers.</summary>
/// <param name="codec">The topic's codec.</param>
/// <param name="removalsThrow">
/// Whether reading the value of a tombstone throws, instead of returning the type's default.
/// </param>
/// <param name="flood">The node that reports JSON which seems to be written for another type, or null.</param>
internal sealed class TopicMessageDecoder<T>(IFloodCodec<T> codec, bool removalsThrow = false, Flood? flood = null)
    : IMessageTypeFilter
{
    private static readonly bool IsApplicationClass = !typeof(T).IsAbstract
        && !JsonRoundTripValidator.IsOfSystem(typeof(T)) && !typeof(T).IsAssignableTo(typeof(IEnumerable));

    private readonly TypeRouter? _router = TypeRouter.Of(codec);

    // A header that names this codec, and has neither a type nor a tombstone. Consecutive messages share their header.
    private byte[] _checkedHeader = [];

    public IFloodCodec<T> Codec => codec;

    /// <summary>Whether a message that decodes as null is delivered, instead of being undecodable.</summary>
    public bool AllowsNull { get; init; }

    /// <summary>Whether the values are those of a map. See <see cref="TypeRouter.WithoutGuess"/>.</summary>
    public bool HasOneType { get; init; }

    /// <summary>The fallback of a registered codec, or else that of the codec's own options; or null.</summary>
    public CodecFallback<T>? Fallback { get; init => field = value ?? field; } = (codec as JsonCodec<T>)?.Fallback;

    public Type Type => typeof(T);

    public TypeFamily? Family => _router?.Family;

    public IReadOnlyList<Type> RelatedTypes => codec is JsonCodec<T> { IsObject: true }
        ? [typeof(T), .. Family?.Listed.Select(listed => listed.Type) ?? []] : [];

    /// <summary>False for a type that can hold any event, such as a dictionary, text or a JSON element.</summary>
    private bool IsEventClass { get; } = codec is JsonCodec<T> json ? json.IsObject : IsApplicationClass;

    public TypeDecision Decide(FloodMessage message)
    {
        if (IsPlain(message) || message.IsRemoval) return default;
        var recorded = MessageTypeName.Parse(MessageHeader.TypeOf(message.Header));
        if (_router is null)
        {
            var warning = recorded is not null && IsEventClass ? TypeWarning.Unrouted : TypeWarning.None;
            return new TypeDecision { Recorded = recorded, Warning = warning };
        }
        var json = message.Kind is PayloadKind.Json or PayloadKind.Text ? message.Body.Span : default;
        var decision = TypeRouter.Decide(_router, recorded, json);
        return HasOneType ? _router.WithoutGuess(decision) : decision;
    }

    /// <summary>Decodes a message, or reports why it is undecodable.</summary>
    public bool TryRead(
        FloodMessage message, in TypeDecision decision, [NotNullWhen(true)] out TopicMessage<T>? read,
        [NotNullWhen(false)] out MessageUndecodable? undecodable)
    {
        (read, undecodable) = (null, null);
        try
        {
            read = MessageOf(Decode(message, decision), message);
            return true;
        }
        catch (UnreadableMessageException e)
        {
            undecodable = new MessageUndecodable(message, e.Message);
            return false;
        }
    }

    /// <inheritdoc cref="Decode(FloodMessage)"/>
    public TopicMessage<T> Read(FloodMessage message) => MessageOf(Decode(message), message);

    /// <summary>Decodes a message for a subscriber, with the decision that its sink has made.</summary>
    /// <exception cref="UnreadableMessageException">The message cannot be decoded.</exception>
    public T Decode(FloodMessage message) =>
        HandlerCall.SinkOfThread is { } sink && sink.HasDecided(this, message)
            ? Decode(message, sink.Decision, sink) : Decode(message, Decide(message));

    /// <summary>Decodes a message. The value of a tombstone is the type's default.</summary>
    /// <exception cref="UnreadableMessageException">The message cannot be decoded.</exception>
    public T Decode(FloodMessage message, in TypeDecision decision) =>
        Decode(message, decision, HandlerCall.SinkOfThread);

    private T Decode(FloodMessage message, in TypeDecision decision, SubscriberDeliverySink? sink)
    {
        if (sink?.Batch.HandlerTime is not { MeasuresDecoding: true } handlerTime)
            return DecodeUntimed(message, decision);
        var startedAt = Stopwatch.GetTimestamp();
        var value = DecodeUntimed(message, decision);
        handlerTime.ExcludeDecoding(startedAt);
        return value;
    }

    private TopicMessage<T> MessageOf(T value, FloodMessage message) =>
        new(value, message) { HasNoValue = removalsThrow && message.IsRemoval };

    /// <summary>True if the reader has no family, and the message's header is known to need no check.</summary>
    private bool IsPlain(FloodMessage message) => _router is null && message.Header == _checkedHeader;

    private T DecodeUntimed(FloodMessage message, TypeDecision decision)
    {
        var writer = codec;
        if (!IsPlain(message))
        {
            var isRemoval = message.IsRemoval;
            if (decision.Outcome != TypeOutcome.Deliver) throw Unreadable(_router!.Explain(decision));
            if (!HasCodec(message))
            {
                // A topic of strings is exempt, because reading its text as JSON would strip quotation marks.
                if (codec is JsonCodec<T> json && typeof(T) != typeof(string) && message.Codec == FloodCodec.Text.Name)
                    return isRemoval ? default! : DecodeText(message, json.Reader, decision);
                writer = Fallback?.CodecNamedBy(message) ?? throw OtherCodec(message, Fallback?.AdviceFor(message));
            }
            if (isRemoval) return default!;
            // Remember the header only for these kinds, because the others can name their codec in the body.
            if (writer == codec && decision.Recorded is null && message.Kind is PayloadKind.Json or PayloadKind.Text)
                _checkedHeader = message.Header!;
        }
        var body = message.Body;
        var refusal = TryDecode(writer, message, body, decision, out var value, out var scan);
        if (refusal is not null && WithoutAddedDiscriminator(message, decision) is { } plain
            && TryDecode(writer, message, plain, default, out value, out scan) is null)
            (refusal, body, decision) = (null, plain, default);
        if (Fallback is { } fallback)
        {
            var (reporter, isRefused) = (flood?.NodeDiagnostics?.CodecFallbacks, refusal is not null || value is null);
            if (writer != codec && !isRefused) value = fallback.WithoutRemovedMembers(message, value, reporter);
            else if (fallback.TryRead(message, isRefused, value, reporter, out var earlier)) return earlier;
        }
        if (refusal is not null)
            throw Unreadable(refusal.Message, refusal, CodecFailures.IsFailure(writer, refusal, body.Span, decision));
        if (scan.MayNeedRenaming) (codec as JsonCodec<T>)?.Reader.ReadRenamed(body.Span, ref value, ref scan, decision);
        if (scan.Mismatch is { } mismatch) flood?.NodeDiagnostics?.OnSchemaMismatch(message, typeof(T), mismatch);
        return value is not null || AllowsNull ? value : throw Unreadable("it is null");
    }

    /// <summary>Returns the codec's exception, or null if the codec has decoded the body.</summary>
    private static Exception? TryDecode(
        IFloodCodec<T> writer, FloodMessage message, ReadOnlyMemory<byte> body, in TypeDecision decision, out T value,
        out JsonMemberScan scan)
    {
        (value, scan) = (default!, default);
        try
        {
            value = writer switch
            {
                JsonCodec<T> json => json.Reader.Read(body.Span, out scan, decision),
                HyperionMarkerCodec<T> => (T)message.AsObject(),
                _ => writer.Decode(body),
            };
            return null;
        }
        // A codec is application code and may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return e;
        }
    }

    /// <summary>
    /// Returns the body without the discriminator that the library has added, for a second attempt to decode it; or
    /// null. The first attempt keeps the discriminator, because the application's codec or converter may need it.
    /// </summary>
    private byte[]? WithoutAddedDiscriminator(FloodMessage message, in TypeDecision decision) =>
        message.Kind == PayloadKind.Json && Family is null or { Contract: null, IsBase: false }
            ? JsonDiscriminator.RemoveAdded(message.Body.Span, decision.Recorded) : null;

    /// <summary>
    /// Reads text as JSON. The CLI and the dashboard do not know a topic's codec, so they send text unless the operator
    /// asks for JSON. The codec's refusal is final: no <see cref="Fallback"/> applies.
    /// </summary>
    private T DecodeText(FloodMessage message, JsonValueReader<T> reader, in TypeDecision decision)
    {
        try
        {
            var value = reader.ReadText(message.Body.Span, out var scan, decision);
            if (scan.Mismatch is { } mismatch) flood?.NodeDiagnostics?.OnSchemaMismatch(message, typeof(T), mismatch);
            return value ?? throw new JsonException("it is null");
        }
        // Converters and constructors are application code and may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw OtherCodec(
                message, $" The text is not JSON for {typeof(T)}: {UntrustedTextSanitizer.EscapeMessage(e.Message)}",
                CodecFailures.IsFailure(codec, e, message.Body.Span, decision));
        }
    }

    /// <summary>True if the message was encoded with this codec.</summary>
    public bool HasCodec(FloodMessage message) =>
        // Compare the bytes first, because FloodMessage.Codec allocates a string.
        Ascii.Equals(NonceEnvelope.Utf8CodecOf(message.Header, message.Kind, message.Encoded.Span), codec.Name)
        || message.Codec == codec.Name;

    private UnreadableMessageException OtherCodec(FloodMessage message, string? details, bool isFailure = false) =>
        new($"{message.Origin} encoded it with the codec '{message.Codec}', and this subscriber of "
            + $"'{message.Topic}' reads '{codec.Name}'.{details}") { IsCodecFailure = isFailure };

    private UnreadableMessageException Unreadable(string why, Exception? inner = null, bool isFailure = false) =>
        new($"The codec '{codec.Name}' cannot read it as {typeof(T)}: {UntrustedTextSanitizer.EscapeMessage(why)}",
            inner) { IsCodecFailure = isFailure };
}
