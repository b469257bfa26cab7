using System.Runtime.CompilerServices;
using FloodActors.Actors;
using FloodActors.Topics;

namespace FloodActors;

/// <summary>
/// A topic of a flood, with values of one type: see <see cref="Flood.Topic{T}(string, IFloodCodec{T})"/>. Creating a
/// topic costs nothing, and sends nothing until a value is appended. All topics share the flood's log, links and
/// limits. Every node forwards all topics, and a subscriber receives only its own.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
/// <example><code>
/// var prices = flood.Topic("prices", Json.Default.Price);
/// await using var subscription = await prices.SubscribeAsync(context => ShowAsync(context.Value));
/// await prices.PublishAsync(new Price("EUR/USD", 1.09m));
/// </code></example>
public sealed partial class FloodTopic<T>
{
    private readonly TopicCodecAndKey _subject;
    private readonly PayloadKind _kind;
    private readonly bool _mayRepeat;
    private readonly bool _isPattern;
    private readonly TypedValueWriter<T> _writer;
    private readonly bool _publishesDiscriminator;

    // The two readers differ only for the removal of a key: reading Value returns the type's default with _reader, and
    // throws with _strictReader.
    private readonly TopicMessageDecoder<T> _reader;
    private readonly TopicMessageDecoder<T> _strictReader;

    internal FloodTopic(
        Flood flood, string name, IFloodCodec<T> codec, bool mayRepeat = false,
        CodecFallback<T>? fallback = null)
    {
        ArgumentNullException.ThrowIfNull(codec);
        (Flood, Name, Codec) = (flood, name, codec);
        _subject = FloodCodec.SubjectOf(name, codec);
        _kind = TopicValueEncoder.KindOf(codec.Name);
        _mayRepeat = mayRepeat || TopicRules.Of(flood.Settings).MayRepeat(name);
        _isPattern = TopicPattern.HasWildcard(name);
        _reader = new TopicMessageDecoder<T>(codec, flood: flood) { Fallback = fallback };
        _strictReader = new TopicMessageDecoder<T>(codec, removalsThrow: true, flood) { Fallback = fallback };
        _writer = TypedValueWriter<T>.Of(codec);
        // Only a built-in JSON codec gets an added discriminator, and not if it is registered as a service. A
        // registered codec is recognized by its fallback, which the node supplies in place of the codec's own.
        _publishesDiscriminator = codec is JsonCodec<T> json && Fallback == json.Fallback;
        flood.WarnIfAmbiguous(codec);
    }

    /// <inheritdoc cref="TopicMessageDecoder{T}.Fallback"/>
    internal CodecFallback<T>? Fallback => _reader.Fallback;

    /// <summary>The flood that the topic belongs to.</summary>
    public Flood Flood { get; }

    /// <summary>The topic's name.</summary>
    public string Name { get; }

    /// <summary>The codec that encodes and decodes the topic's values.</summary>
    public IFloodCodec<T> Codec { get; }

    /// <summary>
    /// Appends a value to this topic, like <see cref="Flood.AppendAsync(FloodPayload)"/>. The value's type is not part
    /// of its content id, so equal bytes of two types are one append.
    /// <para>
    /// With a key, the value replaces that key's previous value on every node. Nodes that are behind or join later
    /// receive only the latest value.
    /// </para>
    /// </summary>
    /// <param name="value">The value.</param>
    /// <param name="key">The key whose value to set, at most 128 bytes of UTF-8; null for a message without a
    /// key.</param>
    /// <exception cref="ArgumentException">The key is empty, too long or not printable.</exception>
    /// <returns>
    /// <see cref="Appended"/>, or <see cref="Rejected"/> with the reason, such as an exception of the codec.
    /// </returns>
    [OverloadResolutionPriority(1)] // makes a call that passes `default` bind to this overload
    public Task<AppendResult> AppendAsync(T value, string? key = null) =>
        AppendAsync(value, new AppendOptions { Key = key });

    /// <inheritdoc cref="AppendAsync(T, string?)"/>
    /// <param name="value">The value.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be appended.</param>
    public Task<AppendResult> AppendAsync(T value, CancellationToken cancellation) =>
        AppendAsync(value, default(AppendOptions), cancellation);

    /// <summary>Appends a value with headers, a durability level, or explicit deduplication.</summary>
    /// <inheritdoc cref="AppendAsync(T, string?)"/>
    /// <param name="value">The value.</param>
    /// <param name="options">The append options.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be appended.</param>
    public Task<AppendResult> AppendAsync(
        T value, AppendOptions options, CancellationToken cancellation = default)
    {
        var subject = options.Lifetime is { } lifetime
            ? _subject.WithKey(
                options.Key ?? throw new ArgumentException("Lifetime requires a Key.", nameof(options)),
                lifetime)
            : SubjectOf(options.Key);
        if (options.Idempotent && Flood.Settings.MessageId != MessageIdMode.Content)
            throw new ArgumentException("An idempotent append needs flood.message-id = content.", nameof(options));
        if (cancellation.IsCancellationRequested) return Task.FromCanceled<AppendResult>(cancellation);
        if (_mayRepeat && !options.Idempotent) options = options with { MayRepeat = true };
        return Flood.AppendAsync(Prepare(value, subject, options), cancellation);
    }

    /// <summary>Appends a value and waits for a durability level.</summary>
    /// <inheritdoc cref="Flood.AppendAsync(FloodPayload, DurabilityLevel)"/>
    /// <param name="value">The value.</param>
    /// <param name="until">The durability level, for example <see cref="DurabilityLevel.OnDisk"/>.</param>
    /// <param name="key">The key whose value to set, at most 128 bytes of UTF-8; null for a message without a
    /// key.</param>
    public Task<AppendResult> AppendAsync(T value, DurabilityLevel until, string? key = null) =>
        AppendAsync(value, new AppendOptions { Key = key, Until = until });

    /// <summary>
    /// Appends a tombstone that removes a key on every node. Subscribers receive the tombstone like a value; see
    /// <see cref="TopicMessage{T}.IsRemoval"/>.
    /// </summary>
    /// <param name="key">The key. It is not an error if the key has no value.</param>
    /// <param name="headers">The tombstone's headers, or null.</param>
    internal Task<AppendResult> RemoveAsync(string key, IReadOnlyDictionary<string, string>? headers = null) =>
        Flood.AppendPayloadAsync(TopicValueEncoder.Removal(_subject, key), new AppendOptions { Headers = headers });

    /// <summary>
    /// Returns a view of this topic whose appends bypass deduplication, so that each creates a new message. See
    /// <see cref="AppendOptions.MayRepeat"/>.
    /// </summary>
    internal FloodTopic<T> MayRepeat() => new(Flood, Name, Codec, mayRepeat: true, Fallback);

    private TopicCodecAndKey SubjectOf(string? key) => key is null ? _subject : _subject.WithKey(key, removes: false);

    /// <summary>Counts and returns the rejection of a value whose encoding threw.</summary>
    private FloodRejection RejectUnencodable(Exception e) => Flood.Reject(
        (e as FloodRejectedException)?.Rejection ?? new FloodRejection(
            RejectReason.NotSerializable,
            $"The codec '{Codec.Name}' cannot write this {typeof(T)} for '{Name}': {e.Message}"));
}
