using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json.Nodes;
using FloodActors.Diagnostics;

namespace FloodActors.Topics;

/// <summary>
/// Reads the values that earlier releases wrote with another codec than the application had configured. Those releases
/// ignored a codec that is registered as a service, or a subclass of <c>DefaultJsonTypeInfoResolver</c>.
/// <para>
/// The message's <see cref="CodecVariant"/> limits the fallback. <c>Other</c> allows none. <c>DefaultJson</c>, which an
/// application writes for readers of those releases, allows it unless the configured codec refuses the message. Only
/// <c>Unrecorded</c> allows it after a refusal.
/// </para>
/// </summary>
/// <param name="configured">The reader's codec.</param>
/// <param name="createEarlier">Creates the codec of earlier releases; throws if that does not support the type.</param>
internal sealed class CodecFallback<T>(IFloodCodec<T> configured, Func<IFloodCodec<T>> createEarlier)
{
    private static readonly ReadOnlyMemory<byte> NullJson = "null"u8.ToArray();

    private readonly Lazy<IFloodCodec<T>?> _earlier = new(() =>
    {
        try
        {
            return createEarlier();
        }
        catch (Exception e) when (e is NotSupportedException or InvalidOperationException)
        {
            // That codec cannot have written a value of this type.
            return null;
        }
    });

    public IFloodCodec<T> Configured => configured;

    /// <summary>The codecs to try. A registered codec may also have a resolver that was ignored.</summary>
    private JsonCodec<T>[] EarlierJsonCodecs => field ??=
    [
        .. new[] { (configured as JsonCodec<T>)?.Fallback, this }.Select(fallback => fallback?._earlier.Value)
            .OfType<JsonCodec<T>>().Where(codec => codec != configured && configured.Name == codec.Name).Distinct(),
    ];

    /// <summary>Returns the codec for a message that does not name the configured one; null to refuse it.</summary>
    public IFloodCodec<T>? CodecNamedBy(FloodMessage message) =>
        (message.IsRemoval || TopicCodecAndKey.VariantOf(message.Header) == CodecVariant.Unrecorded)
        && _earlier.Value is { } earlier && earlier.Name == message.Codec ? earlier : null;

    /// <summary>Returns a sentence to append to the refusal of a message in the default format; else null.</summary>
    public string? AdviceFor(FloodMessage message) => _earlier.Value?.Name == message.Codec
        ? " To read both formats during a migration, see docs/reference/serialization.md#changing-a-codec." : null;

    /// <summary>Takes from an earlier codec's value the members that the configured codec removes.</summary>
    public T WithoutRemovedMembers(FloodMessage message, T value, CodecFallbackReporter? reporter)
    {
        reporter?.OnFallback(message, typeof(T));
        T passed;
        try
        {
            passed = RoundTrip(value) ?? value;
        }
        // A codec that cannot write, for example because it has no signing key, removes nothing.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return value;
        }
        value = Restore(_earlier.Value!, value, passed, out var isChanged);
        if (isChanged) reporter?.OnChanged(message, typeof(T));
        return value;
    }

    /// <summary>Reads a message that names the configured codec, if an earlier codec of that name wrote it.</summary>
    /// <param name="message">The message.</param>
    /// <param name="isRefused">Whether the configured codec has refused the message.</param>
    /// <param name="read">The configured codec's reading, unless it has refused the message.</param>
    /// <param name="reporter">Receives each fallback and each ambiguous message; or null.</param>
    /// <param name="value">The earlier codec's reading.</param>
    public bool TryRead(
        FloodMessage message, bool isRefused, T read, CodecFallbackReporter? reporter,
        [MaybeNullWhen(false)] out T value)
    {
        value = default;
        var variant = TopicCodecAndKey.VariantOf(message.Header);
        if (variant != CodecVariant.Unrecorded && (variant != CodecVariant.DefaultJson || isRefused)) return false;
        var (isAmbiguous, isChanged) = (false, false);
        HashSet<JsonMember>? best = null;
        foreach (var earlier in EarlierJsonCodecs)
        {
            var writer = FindWriter(message.Body, earlier, isRefused, read, out var reading);
            isAmbiguous |= writer == Writer.Either;
            // Two earlier codecs can share some names. The writer restores those members, and the others too.
            if (writer == Writer.Earlier && (best is null || reading.Members.IsProperSupersetOf(best)))
                (value, best, isChanged) = reading;
        }
        if (best is not null) reporter?.OnFallback(message, typeof(T));
        else if (isAmbiguous) reporter?.OnAmbiguous(message, typeof(T));
        if (isChanged) reporter?.OnChanged(message, typeof(T));
        return best is not null;
    }

    /// <summary>
    /// A member that only one of the codecs writes identifies the writer. Members that neither writes, nulls and
    /// missing members identify nothing, because types change between versions.
    /// </summary>
    private Writer FindWriter(
        ReadOnlyMemory<byte> body, JsonCodec<T> earlier, bool isRefused, T read, out Reading reading)
    {
        reading = default;
        try
        {
            // A value without member names, such as a list of numbers, has a second reading only after a refusal.
            if ((earlier.IsObject || !isRefused) && !earlier.Reader.Scan(body.Span).HasExactName)
                return Writer.Configured;
            var unfiltered = earlier.Reader.Read(body.Span, out _);
            var earlierJson = Encode(earlier, unfiltered);
            var readJson = isRefused ? NullJson : EncodeOrNull(earlier, read);
            if (earlierJson.Span.SequenceEqual(readJson.Span)) return Writer.Configured;

            // Pass the value through the configured codec, so that the members which it removes stay removed.
            var configuredJson = Encode(configured, unfiltered);
            if (configured.Decode(configuredJson) is not { } passed) return Writer.Configured;
            JsonMembers sent = new(body), earlierForm = new(earlierJson), configuredForm = new(configuredJson);
            var rewritten = new JsonMembers(isRefused ? NullJson : EncodeOrNull(configured, read));
            if (sent.All.Where(member => !earlierForm.HasPath(member))
                .Any(member => configuredForm.HasPath(member) || rewritten.HasPath(member)))
                return Writer.Configured;

            var value = Restore(earlier, unfiltered, passed, out var isChanged);
            HashSet<JsonMember> restored = [.. sent.All.Intersect(new JsonMembers(Encode(earlier, value)).All)];
            reading = new Reading(value, restored, isChanged);
            // A refusal of the codec's own format stands, for example that of a wrong signature.
            if (isRefused) return restored.All(configuredForm.HasPathAndKind) ? Writer.Configured : Writer.Earlier;

            var differing = restored.Except(new JsonMembers(readJson).All).ToList();
            if (differing.Count == 0) return Writer.Configured;
            return differing.All(member => configuredForm.HasPath(member) || rewritten.HasInOtherCase(member))
                ? Writer.Either : Writer.Earlier;
        }
        // Codecs run application code, which may throw any exception. There is then no second reading.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return Writer.Configured;
        }
    }

    private T RoundTrip(T value) => configured.Decode(Encode(configured, value));

    /// <summary>Undoes the changes that the configured codec has made to a stored value, except its removals.</summary>
    private T Restore(IFloodCodec<T> earlier, T stored, T passed, out bool isChanged)
    {
        isChanged = true;
        try
        {
            var (storedJson, passedJson) = (Encode(earlier, stored), Encode(earlier, passed));
            isChanged = !storedJson.Span.SequenceEqual(passedJson.Span);
            if (!isChanged || earlier is not JsonCodec<T>) return stored;
            var (original, result) = (JsonNode.Parse(storedJson.Span), JsonNode.Parse(passedJson.Span));
            if (LossyRoundTrip.IsPlain(original)) return stored;
            isChanged = LossyRoundTrip.Restore(
                original, result, blank => JsonNode.Parse(Encode(earlier, RoundTrip(Decode(blank))).Span));
            return isChanged ? Decode(result!) : passed;
        }
        // Keep the configured codec's result if restoring throws, because a member that the codec changed may be a
        // secret.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return passed;
        }

        T Decode(JsonNode json) => earlier.Decode(Encoding.UTF8.GetBytes(json.ToJsonString()));
    }

    private static ReadOnlyMemory<byte> Encode(IFloodCodec<T> codec, T value)
    {
        var json = new ArrayBufferWriter<byte>();
        codec.Encode(value, json);
        return json.WrittenMemory;
    }

    /// <summary>
    /// Encodes a value. Returns the JSON literal <c>null</c> if encoding throws, for example in a computed property of
    /// a value that was decoded incorrectly.
    /// </summary>
    private static ReadOnlyMemory<byte> EncodeOrNull(IFloodCodec<T> codec, T value)
    {
        try
        {
            return Encode(codec, value);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return NullJson;
        }
    }

    /// <summary>A value, the message's members that it has, and whether a round trip changes it.</summary>
    private readonly record struct Reading(T Value, HashSet<JsonMember> Members, bool IsChanged);

    private enum Writer
    {
        Configured,
        Earlier,

        /// <summary>Both codecs know the message's members, and read different values from them.</summary>
        Either,
    }
}
