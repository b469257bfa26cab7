using System.Runtime.CompilerServices;
using FloodActors.Nodes;
using FloodActors.Payloads;
using FloodActors.Topics;

namespace FloodActors;

/// <content>Publishes messages.</content>
public sealed partial class FloodTopic<T>
{
    private Type? _checkedClass; // saves a lookup for each message; a race only repeats the check

    /// <summary>
    /// Publishes a value to the topic's subscribers on every node, including this one. Every call creates a new
    /// message, even if an equal value was published before. The task completes when this node has accepted the
    /// message, so every later call on the node sees it in the log. A message for a consumer group or a durable
    /// subscription is on disk by then; see <see cref="PublishOptions.Durability"/>.
    /// </summary>
    /// <param name="value">The value.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be published.</param>
    /// <returns>The message's id.</returns>
    /// <exception cref="FloodRejectedException">
    /// The message was rejected, for example because it is too large or the node has stopped.
    /// </exception>
    /// <exception cref="InvalidOperationException">The topic's name contains a wildcard.</exception>
    public Task<MessageId> PublishAsync(T value, CancellationToken cancellation = default) =>
        PublishAsync(value, null, cancellation);

    /// <inheritdoc cref="PublishAsync(T, CancellationToken)"/>
    /// <param name="value">The value.</param>
    /// <param name="options">The message's headers, and the durability to wait for.</param>
    /// <param name="cancellation">Cancels the wait. The message may still be published.</param>
    /// <exception cref="FloodDurabilityException">The requested durability was not reached.</exception>
    /// <exception cref="ArgumentException">A header has an empty name, or text that is not printable.</exception>
    [OverloadResolutionPriority(1)] // makes a call that passes `new() { ... }` bind to this overload
    public async Task<MessageId> PublishAsync(
        T value, PublishOptions? options, CancellationToken cancellation = default)
    {
        var append = PreparePublish(value, options, cancellation);
        var id = append.Request.ContentId;
        var required = options?.Durability;
        if (required is null && Flood.IsAwaited(Name, append.Request.Header))
            (append, required) = (append.Until(Node.JobDurability), DurabilityLevel.OnDisk);
        if (Flood.TrySubmit(append)) return id;
        var result = await Flood.SubmitAsync(append, mayAccept: true, cancellation).ConfigureAwait(false);
        if (result is null) return id;
        var appended = result as Appended ?? throw new FloodRejectedException(((Rejected)result).Rejection);
        FloodDurabilityException.ThrowIfNotReached(appended, required, Name);
        return appended.Id;
    }

    /// <summary>Encodes the message of a publish, with a nonce that makes its content id unique.</summary>
    internal PreparedAppend PreparePublish(T value, PublishOptions? options, CancellationToken cancellation)
    {
        ThrowIfPattern("publish to");
        if (value is null) throw new ArgumentNullException(nameof(value));
        cancellation.ThrowIfCancellationRequested();
        return Prepare(
            value, _subject, new() { MayRepeat = true, Headers = options?.Headers, Until = options?.Durability },
            _publishesDiscriminator);
    }

    /// <summary>Appends a value, and throws unless it was accepted with the requested durability.</summary>
    internal async Task<MessageId> WriteAsync(T value, AppendOptions options, CancellationToken cancellation)
    {
        ThrowIfPattern("publish to");
        var appended = await AppendAsync(value, options, cancellation).OrThrow().ConfigureAwait(false);
        FloodDurabilityException.ThrowIfNotReached(appended, options.Until, Name);
        return appended.Id;
    }

    private PreparedAppend Prepare(
        T value, TopicCodecAndKey subject, in AppendOptions options, bool addsDiscriminator = false)
    {
        if (value is null) throw new ArgumentNullException(nameof(value));
        using var buffer = EncodeBuffer.Rent(Flood.Settings.MaxMessageSize);
        TypedValue written;
        EncodedPayload encoded;
        try
        {
            written = _writer.Write(Codec, value, buffer, addsDiscriminator);
            encoded = Codec is HyperionMarkerCodec<T> ? Flood.EncodeObject(value) : new(_kind, written.Body);
        }
        // A codec is application code and may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(subject, default, RejectUnencodable(e));
        }
        if (written.Unlisted is { } family) Flood.WarnOfUnlistedType(family);
        if (written.Type is null && !subject.HasKey) CheckClass(value);
        return Flood.Prepare(
            encoded, subject.WithType(written.Type), options, mustCopy: Codec is not HyperionMarkerCodec<T>);
    }

    /// <summary>
    /// Passes the value's class to <see cref="PublishedClassesWarning"/>, which warns if unrelated classes are
    /// published to one topic. The method is called only for a message that does not record its type's name and has no
    /// key. Keyed values, such as the entries of a map, are not checked.
    /// </summary>
    private void CheckClass(T value)
    {
        // The serializer writes the properties of the declared type T, even for a value of a derived class, so T is the
        // class to check. The exception is T = object, for which the serializer uses the value's runtime type.
        var type = typeof(T) == typeof(object) ? value!.GetType() : typeof(T);
        if (type == _checkedClass) return;
        _checkedClass = type;
        if (Codec is JsonCodec<T> json && (json.IsObject || typeof(T) == typeof(object)))
            Flood.PublishedClasses.Check(Flood, Name, type);
    }
}
