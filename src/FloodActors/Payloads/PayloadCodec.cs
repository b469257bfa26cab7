using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using FloodActors.Wire;

namespace FloodActors.Payloads;

/// <summary>A payload in its wire form.</summary>
internal readonly record struct EncodedPayload(PayloadKind Kind, ReadOnlyMemory<byte> Body);

/// <summary>
/// Encodes and decodes payloads, and computes their content ids. Text is sent as UTF-8, JSON in canonical form
/// (<see cref="CanonicalJson"/>) and objects with Hyperion (<see cref="HyperionPayloadSerializer"/>). Encoding returns
/// a rejection for invalid input. Decoding invalid bytes throws only <see cref="UndecodablePayloadException"/>.
/// Thread-safe.
/// </summary>
internal sealed class PayloadCodec : IPayloadDecoder
{
    private const int SlabSize = 8192;

    private static readonly UTF8Encoding Strict = new(
        encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static readonly ConditionalWeakTable<PayloadCodec, HyperionPayloadSerializer> ObjectSerializers = [];

    [ThreadStatic] private static Memory<byte> s_slab; // the unused rest of the thread's slab

    // Hyperion copies these fields with each message that an actor forwards, and earlier releases expect exactly these
    // three. It cannot copy a serializer, so the third is always null.
    private readonly PayloadOptions _options;
    private readonly ContentIdHash _hash;
#pragma warning disable CS0169, CA1823, IDE0051
    private readonly HyperionPayloadSerializer? _objects;
#pragma warning restore CS0169, CA1823, IDE0051

    /// <exception cref="ArgumentException">A type of <see cref="PayloadOptions.HyperionTypes"/> cannot be a
    /// payload.</exception>
    public PayloadCodec(PayloadOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(options.MaxMessageSize);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(options.MaxJsonDepth);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(options.MaxObjectDepth);
        _options = options;
        _hash = ContentIdHasher.Of(options.Hash);
        // An unsupported type must fail at start-up. Without listed types, Hyperion is not loaded until it is needed.
        if (options.HyperionTypes.Count > 0) _ = Objects;
    }

    public bool AllowsSharedArrays => _options.UsesSlabs;

    /// <summary>
    /// Gives each message its own array if the application has added a serializer. A serializer that copies fields, as
    /// Hyperion does, would otherwise forward the payloads of other messages too. Called before any message exists.
    /// </summary>
    public void PrepareForForwarding(Akka.Actor.ActorSystem system) =>
        _options.UsesSlabs &= !Forwarding.ApplicationSerializers.ExistIn(system);

    private HyperionPayloadSerializer Objects => ObjectSerializers.GetValue(
        this, static codec => new(codec._options.HyperionTypes, codec._options.MaxObjectDepth));

    /// <summary>Encodes a payload, or returns the reason for rejecting it.</summary>
    public bool TryEncode(
        FloodPayload payload, out EncodedPayload encoded, [NotNullWhen(false)] out FloodRejection? why)
    {
        var kind = payload.Kind;
        why = null;
        byte[] body = payload.Content switch
        {
            FloodPayload.PreEncodedBytes ready => ready.Body,
            string text when kind == PayloadKind.Text => EncodeText(text, out why),
            _ when kind == PayloadKind.Json => EncodeJson(payload.Content, ref kind, out why),
            byte[] bytes when kind == PayloadKind.Bytes => bytes,
            _ => Objects.TryEncode(payload.Content, _options.MaxMessageSize, out var written, out why) ? written : [],
        };
        why ??= CheckSize(body.Length);
        encoded = why is null ? new EncodedPayload(kind, body) : default;
        return why is null;
    }

    /// <summary>
    /// Adds a nonce to a payload, so that it is not deduplicated against an equal earlier payload. Text and JSON get
    /// <see cref="PayloadPadding"/>; other payloads of a topic get a <see cref="NonceEnvelope"/>. Returns false with a
    /// rejection if neither applies or the result is too large.
    /// </summary>
    public bool TryMakeUnique(
        long nonce, ref EncodedPayload encoded, ref TopicCodecAndKey? subject, out byte padding,
        [NotNullWhen(false)] out FloodRejection? why)
    {
        (padding, why) = (0, CheckSize(encoded.Body.Length));
        if (why is not null) return false;
        if (PayloadPadding.CanPad(encoded.Kind, subject is not null))
        {
            var padded = Allocate(encoded.Body.Length + PayloadPadding.Count);
            PayloadPadding.Write(encoded.Body.Span, nonce, padded.Span);
            (encoded, padding) = (encoded with { Body = padded }, PayloadPadding.Count);
        }
        else if (subject is not null)
        {
            encoded = encoded with { Body = NonceEnvelope.Wrap(subject.Codec, encoded.Body.Span, nonce) };
            subject = subject.Enveloped;
        }
        else
        {
            why = new FloodRejection(
                RejectReason.NotSerializable,
                "With flood.message-id = content, only text can be repeated without a topic: publish the value to a "
                + "topic, or start all nodes with message-id = sequence.");
            return false;
        }
        why = CheckSize(encoded.Body.Length);
        return why is null;
    }

    /// <summary>Computes a message id by hashing the payload. See <see cref="ContentIdHasher"/>.</summary>
    public MessageId ContentId(PayloadKind kind, ReadOnlySpan<byte> body) => _hash(kind, body);

    /// <summary>Computes a message id by hashing the payload together with the message header.</summary>
    public MessageId ContentId(PayloadKind kind, ReadOnlySpan<byte> body, ReadOnlySpan<byte> header) =>
        ContentIdHasher.Of(_hash, kind, header, body);

    /// <summary>The text of a <see cref="PayloadKind.Text"/> body.</summary>
    /// <exception cref="UndecodablePayloadException">The bytes are not UTF-8.</exception>
    public string DecodeText(ReadOnlySpan<byte> body)
    {
        try
        {
            return Strict.GetString(body);
        }
        catch (ArgumentException exception)
        {
            throw new UndecodablePayloadException("The text payload is not valid UTF-8.", exception);
        }
    }

    /// <summary>
    /// Decodes a <see cref="PayloadKind.Json"/> body.
    /// <para>
    /// A message without a topic must be canonical JSON, because two encodings of one value would have different
    /// message ids. A message in a topic may be any JSON that the topic's codec wrote.
    /// </para>
    /// </summary>
    /// <exception cref="UndecodablePayloadException">The bytes are not the canonical form of a JSON value.</exception>
    public JsonElement DecodeJson(ReadOnlyMemory<byte> body, bool isCanonical = true)
    {
        if (!isCanonical) return ParseJson(body);
        if (!CanonicalJson.IsCanonical(body.Span, _options.MaxJsonDepth, out var error))
            throw new UndecodablePayloadException($"The JSON payload cannot be read: {error}.");
        return JsonElement.Parse(body.Span, new JsonDocumentOptions { MaxDepth = _options.MaxJsonDepth });
    }

    private JsonElement ParseJson(ReadOnlyMemory<byte> body)
    {
        try
        {
            if (!System.Text.Unicode.Utf8.IsValid(body.Span))
                throw new UndecodablePayloadException("The JSON payload cannot be read: it is not UTF-8.");
            return JsonElement.Parse(body.Span, new JsonDocumentOptions { MaxDepth = _options.MaxJsonDepth });
        }
        catch (JsonException e)
        {
            throw new UndecodablePayloadException($"The JSON payload cannot be read: {e.Message}", e);
        }
    }

    /// <summary>Deserializes a <see cref="PayloadKind.Object"/> body.</summary>
    /// <exception cref="UndecodablePayloadException">
    /// The bytes are not an object of a type in this node's <c>flood.hyperion.types</c>.
    /// </exception>
    public object DecodeObject(ReadOnlyMemory<byte> body) => Objects.Decode(body);

    /// <summary>Whether the text has no lone surrogates, and therefore round-trips through UTF-8.</summary>
    internal static bool IsWellFormed(ReadOnlySpan<char> text)
    {
        for (var i = text.IndexOfAnyInRange('\uD800', '\uDFFF'); i >= 0 && i < text.Length; i++)
        {
            if (!char.IsSurrogate(text[i]))
                continue;
            if (i + 1 >= text.Length || !char.IsSurrogatePair(text[i], text[i + 1]))
                return false;
            i++;
        }

        return true;
    }

    internal static FloodRejection TooLarge(long size, int limit) => new(
        RejectReason.TooLarge,
        string.Create(
            CultureInfo.InvariantCulture, $"The message takes {size} bytes, and flood.max-message-size is {limit}."));

    /// <summary>Returns space for a body. Small bodies share a slab, like those of received messages.</summary>
    private Memory<byte> Allocate(int size)
    {
        if (size > SlabSize / 16 || !_options.UsesSlabs) return GC.AllocateUninitializedArray<byte>(size);
        var slab = s_slab.Length >= size ? s_slab : new byte[SlabSize];
        s_slab = slab[size..];
        return slab[..size];
    }

    private FloodRejection? CheckSize(int size) =>
        size > _options.MaxMessageSize ? TooLarge(size, _options.MaxMessageSize) : null;

    private byte[] EncodeText(string text, out FloodRejection? why)
    {
        why = null;
        try
        {
            // Measure first, so that oversized text is not copied.
            why = CheckSize(Strict.GetByteCount(text));
            return why is null ? Strict.GetBytes(text) : [];
        }
        catch (EncoderFallbackException exception)
        {
            why = new FloodRejection(
                RejectReason.InvalidText,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The text holds a lone surrogate at index {exception.Index}, which has no UTF-8 form: "
                    + $"send it as bytes, or without it."));
            return [];
        }
    }

    private byte[] EncodeJson(object content, ref PayloadKind kind, out FloodRejection? why)
    {
        byte[] utf8 = [];
        string? error = null;
        if (content is byte[] bytes)
            utf8 = bytes;
        else if (content is FloodPayload.InvalidJson flaw)
            error = flaw.Reason;
        else if (IsWellFormed((string)content))
            utf8 = Encoding.UTF8.GetBytes((string)content);
        else
            error = "it holds a lone surrogate, which has no UTF-8 form";

        byte[] body = [];
        var isText = false;
        if (error is null && CanonicalJson.TryCanonicalize(utf8, _options.MaxJsonDepth, out body, out isText, out error)
            && isText)
            kind = PayloadKind.Text;
        why = error is null ? null : new FloodRejection(RejectReason.InvalidJson, $"The JSON is refused: {error}.");
        return body;
    }
}
