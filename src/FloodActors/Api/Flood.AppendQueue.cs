using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Nodes;
using FloodActors.Payloads;
using FloodActors.Subscriptions;

namespace FloodActors;

/// <content>Turns payloads into requests for the node's <see cref="AppendQueue"/>, on the caller's thread.</content>
public sealed partial class Flood
{
    private readonly DurableAppendBatcher _durableAppends;

    /// <summary>The gate at which <see cref="FlowController"/> paces every publish.</summary>
    internal PublisherGate PacedGate => _shared.PacedGate;

    /// <summary>
    /// Completes when no link is falling behind. An adapter awaits this after each publish, so that its bursts also
    /// arrive whole over a link that is slower than a paced publisher.
    /// </summary>
    internal Task LinkPause => _shared.LinkBoundGate.Opened;

    /// <summary>Returns the point at which a subscription starts that is requested now.</summary>
    internal SubscriptionStartPoint CreateStartPoint()
    {
        if (_shared.Subscribers is not { } subscribers) return SubscriptionStartPoint.NodeStart;
        var start = _shared.Queue.StartPointOf(subscribers, out var mustWake);
        if (mustWake) WakeNode();
        return start;
    }

    /// <exception cref="FloodRejectedException">Hyperion cannot encode the object. The caller counts that.</exception>
    internal EncodedPayload EncodeObject(object value) =>
        _shared.Codec.TryEncode(FloodPayload.Object(value), out var encoded, out var rejection)
            ? encoded : throw new FloodRejectedException(rejection);

    /// <summary>Creates the request for a new message. The request has its own copy of the body.</summary>
    /// <exception cref="FloodRejectedException">The body or the headers are too large.</exception>
    internal AppendRequest CreatePublishRequest(
        EncodedPayload encoded, TopicCodecAndKey subject, PublishOptions? options)
    {
        // Adding a nonce copies the body.
        var addsNonce = Settings.MessageId == MessageIdMode.Content;
        if (!addsNonce) encoded = encoded with { Body = encoded.Body.ToArray() };
        return CreateRequest(encoded, subject, addsNonce, options?.Headers, out var request) is { } rejection
            ? throw new FloodRejectedException(rejection) : request with { Until = options?.Durability };
    }

    /// <inheritdoc cref="AppendQueue.TryAccept"/>
    internal bool TryAccept(in AppendRequest request)
    {
        var isAccepted = _shared.Queue.TryAccept(request, out var mustWake);
        if (mustWake) WakeNode();
        return isAccepted;
    }

    /// <summary>Queues a request, and completes with the node's result.</summary>
    internal Task<AppendResult> EnqueueAsync(in AppendRequest request)
    {
        if (request.Until is null)
        {
            var completion = new TaskCompletion<AppendResult>(Name);
            return EnqueueAsync(request with { Completion = completion }, completion.Task);
        }
        if (Settings.StorePath.Length == 0)
        {
            return Task.FromResult<AppendResult>(new Rejected(
                Reject(new FloodRejection(RejectReason.NoStore, "This node has no store: set flood.store.path."))));
        }
        var durable = _durableAppends.CreateCompletion();
        return EnqueueAsync(request with { Completion = durable }, durable.Task);
    }

    /// <summary>
    /// Counts and returns the rejection of an append. To avoid one actor message per rejection, the node is notified
    /// only if no earlier notification is pending.
    /// </summary>
    internal FloodRejection Reject(FloodRejection rejection)
    {
        // Log the rejection here only if the node has ended, because a running node logs rejections itself.
        if (Completion.IsCompleted) _shared.Diagnostics?.LogFirstRejection(rejection);
        if (_shared.RejectedAppends.Count(rejection)) WakeNode();
        return rejection;
    }

    private Task<AppendResult> AppendUntracedAsync(FloodPayload payload, Saved? until = null) =>
        CreateRequest(payload, out var request) is { } rejection
            ? Task.FromResult<AppendResult>(new Rejected(rejection)) : EnqueueAsync(request with { Until = until });

    private FloodRejection? CreateRequest(FloodPayload payload, out AppendRequest request)
    {
        request = default;
        var addsNonce = payload.MayBeRepeated && Settings.MessageId == MessageIdMode.Content
            && payload.Subject is not { HasKey: true };
        return _shared.Codec.TryEncode(payload, out var encoded, out var rejection)
            ? CreateRequest(encoded, payload.Subject, addsNonce, headers: null, out request) : Reject(rejection);
    }

    /// <summary>Creates the request for an encoded payload.</summary>
    /// <param name="encoded">The payload.</param>
    /// <param name="subject">The topic, codec and key, or null.</param>
    /// <param name="addsNonce">Whether to make the content id unique.</param>
    /// <param name="headers">The application's headers, which require a subject; or null.</param>
    /// <param name="request">The request.</param>
    /// <returns>Null on success; otherwise the rejection, which has been counted.</returns>
    private FloodRejection? CreateRequest(
        EncodedPayload encoded, TopicCodecAndKey? subject, bool addsNonce,
        IReadOnlyDictionary<string, string>? headers, out AppendRequest request)
    {
        (request, var padding) = (default, (byte)0);
        if (encoded.Body.Length > Settings.MaxMessageSize)
            return Reject(PayloadCodec.TooLarge(encoded.Body.Length, Settings.MaxMessageSize));
        if (addsNonce && !_shared.Codec.TryMakeUnique(
                _shared.NextNonce(), ref encoded, ref subject, out padding, out var rejection))
            return Reject(rejection);
        var header = subject?.Header(padding > 0)
            ?? (padding > 0 || Settings.Trace ? MessageHeader.Create(default, null, padding) : null);
        if (headers is not null && (header = MessageHeader.WithHeaders(header!, headers)) is null)
        {
            return Reject(new FloodRejection(
                RejectReason.TooLarge,
                $"The topic name '{subject!.Topic}' and the headers exceed {MessageHeader.MaxTopicAndHeadersBytes} "
                + "bytes of UTF-8, counting 3 more for each header: move long values into the message."));
        }
        var id = Settings.MessageId == MessageIdMode.Content
            ? _shared.Codec.ContentId(encoded.Kind, encoded.Body.Span, header)
            : default;
        request = new AppendRequest(encoded.Kind, encoded.Body, id, null) { Header = WithTraceContext(header) };
        return null;
    }

    private Task<AppendResult> EnqueueAsync(in AppendRequest request, Task<AppendResult> result)
    {
        if (Enqueue(request) is { } rejection) return Task.FromResult<AppendResult>(new Rejected(rejection));
        var mayWaitForPeers = request.Until?.Peers > 0 || Settings.OnLag == LagPolicy.Wait;
        return mayWaitForPeers ? AwaitAppendAsync(result) : result;
    }

    private FloodRejection? Enqueue(in AppendRequest request)
    {
        var rejection = _shared.Queue.TryAdd(request, out var mustWake);
        if (mustWake && request.Until is not null) _durableAppends.RequestWake();
        else if (mustWake) WakeNode();
        // The library still writes records while its node leaves, for example because the links close. Those
        // rejections are not failures of the application, so they are neither counted nor logged.
        if (rejection?.Reason == RejectReason.Leaving && ReservedTopics.Has(request.Header)) return rejection;
        return rejection is null ? null : Reject(rejection);
    }

    private void WakeNode() => Actor.Tell(FloodCommand.ProcessAppends.Instance, ActorRefs.NoSender);
}
