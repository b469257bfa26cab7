using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Diagnostics;
using FloodActors.Nodes;
using FloodActors.Payloads;
using FloodActors.Subscriptions;

namespace FloodActors;

/// <content>Turns payloads into requests for the node's <see cref="AppendQueue"/>, on the caller's thread.</content>
public sealed partial class Flood
{
    private readonly DurableAppendBatcher _durableAppends;

    /// <summary>The gate at which <see cref="FlowController"/> paces every awaited message.</summary>
    internal PublisherGate PacedGate => Throttle.GateOf(PublisherKind.Paced);

    internal PublisherThrottle Throttle => _shared.Throttle;

    /// <summary>
    /// Completes soon unless a link is at risk. An adapter awaits this after each publish, so that its bursts also
    /// arrive whole over a link that is slower than a paced publisher.
    /// </summary>
    internal Task LinkPause => Throttle.GateOf(PublisherKind.LinkBound).WaitAsync();

    /// <summary>Whether this node stores a message, and knows a group or durable subscription of it.</summary>
    internal bool IsAwaited(string topic, byte[]? header) => Settings.StorePath.Length > 0
        && _shared.Subscribers?.Durable.Topics.Contains(topic, header) == true && Settings.WhyNotStored(topic) is null;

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

    /// <summary>Appends a payload with the headers and the durability level of the options.</summary>
    internal Task<AppendResult> AppendPayloadAsync(
        FloodPayload payload, AppendOptions options, CancellationToken cancellation = default) =>
        cancellation.IsCancellationRequested
            ? Task.FromCanceled<AppendResult>(cancellation) : AppendAsync(Prepare(payload, options), cancellation);

    /// <summary>Submits an append, and completes with the node's result.</summary>
    /// <remarks>
    /// Without a span or a pause, the caller gets the node's own task, which saves a continuation for each message. A
    /// pause that begins meanwhile delays the caller's next append.
    /// </remarks>
    internal Task<AppendResult> AppendAsync(in PreparedAppend append, CancellationToken cancellation) =>
        FloodDiagnostics.IsTraced || !Throttle.IsOpen
            ? (Task<AppendResult>)SubmitAsync(append, mayAccept: false, cancellation)!
            : EnqueueAsync(Traced(append)).WaitAsync(cancellation);

    /// <summary>Traces an append, queues it, and paces its caller.</summary>
    /// <param name="append">The append.</param>
    /// <param name="mayAccept">Whether the message is certainly new, so that the queue may answer for the node.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The node's result, or null if the queue has accepted the message.</returns>
    internal async Task<AppendResult?> SubmitAsync(
        PreparedAppend append, bool mayAccept, CancellationToken cancellation)
    {
        var span = StartAppendSpan(append.Subject);
        AppendResult? result = null;
        try
        {
            append = Traced(append);
            if (!mayAccept || append.Rejection is not null || !TryAccept(append.Request))
                result = await EnqueueAsync(append).WaitAsync(cancellation).ConfigureAwait(false);
            else if (span is not null) result = new Appended(append.Request.ContentId, true);
            if (!Throttle.IsOpen && result is not Rejected && append.IsPaced)
                await Throttle.WaitAsync(append.Request, cancellation).ConfigureAwait(false);
            return result;
        }
        finally
        {
            EndSpan(span, result);
        }
    }

    /// <summary>
    /// Queues a new message if it needs neither tracing, pacing nor the node's result, which saves the state machine of
    /// <see cref="SubmitAsync"/>. Returns false if the caller must use that method.
    /// </summary>
    internal bool TrySubmit(in PreparedAppend append) =>
        !FloodDiagnostics.IsTraced && !Settings.Trace && Throttle.IsOpen && append.Rejection is null
            && TryAccept(append.Request);

    /// <inheritdoc cref="AppendQueue.TryAccept"/>
    private bool TryAccept(in AppendRequest request)
    {
        var isAccepted = _shared.Queue.TryAccept(request, out var mustWake);
        if (mustWake) WakeNode();
        return isAccepted;
    }

    /// <summary>Queues a request, and completes with the node's result.</summary>
    internal Task<AppendResult> EnqueueAsync(in PreparedAppend append)
    {
        if (append.Rejection is { } rejection) return Task.FromResult<AppendResult>(new Rejected(rejection));
        var request = append.Request;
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

    /// <summary>Creates the request for an encoded payload.</summary>
    /// <param name="encoded">The payload.</param>
    /// <param name="subject">The topic, codec and key, or null.</param>
    /// <param name="options">The headers, the durability level, and whether to make the content id unique.</param>
    /// <param name="mustCopy">Whether the body is in a buffer that the caller will reuse.</param>
    /// <exception cref="ArgumentException">A header has an empty name, or text that is not printable.</exception>
    internal PreparedAppend Prepare(
        EncodedPayload encoded, TopicCodecAndKey? subject, in AppendOptions options, bool mustCopy)
    {
        if (encoded.Body.Length > Settings.MaxMessageSize)
            return new(subject, default, Reject(PayloadCodec.TooLarge(encoded.Body.Length, Settings.MaxMessageSize)));
        var (hasKey, padding) = (subject is { HasKey: true }, (byte)0);
        var addsNonce = options.MayRepeat && !hasKey && Settings.MessageId == MessageIdMode.Content;
        if (addsNonce && !_shared.Codec.TryMakeUnique(
                _shared.NextNonce(), ref encoded, ref subject, out padding, out var rejection))
            return new(subject, default, Reject(rejection));
        // Adding a nonce has copied the body.
        var body = mustCopy && !addsNonce ? encoded.Body.ToArray() : encoded.Body;
        var header = subject?.Header(padding > 0)
            ?? (padding > 0 || Settings.Trace ? MessageHeader.Create(default, null, padding) : null);
        if (options.Headers is { Count: > 0 } headers
            && (header = MessageHeader.WithHeaders(header ?? MessageHeader.Create(default), headers)) is null)
        {
            var tooLarge = new FloodRejection(RejectReason.TooLarge, MessageHeader.DescribeHeadersLimit(hasKey));
            return new(subject, default, Reject(tooLarge));
        }
        var id = Settings.MessageId == MessageIdMode.Content
            ? _shared.Codec.ContentId(encoded.Kind, body.Span, header)
            : default;
        var until = options.Until is { IsInMemory: true } ? null : options.Until;
        return new(subject, new AppendRequest(encoded.Kind, body, id, null) { Header = header, Until = until });
    }

    private PreparedAppend Prepare(FloodPayload payload, AppendOptions options)
    {
        ArgumentNullException.ThrowIfNull(payload);
        return _shared.Codec.TryEncode(payload, out var encoded, out var rejection)
            ? Prepare(encoded, payload.Subject, options with { MayRepeat = payload.MayBeRepeated }, mustCopy: false)
            : new(payload.Subject, default, Reject(rejection));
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
