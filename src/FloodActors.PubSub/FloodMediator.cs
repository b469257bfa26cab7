using System.Buffers;
using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Event;

namespace FloodActors.PubSub;

/// <summary>
/// Accepts DistributedPubSub's messages. <see cref="Publish"/>, <see cref="PublishWithAck"/> and
/// <see cref="SendToAll"/> go to the local recipients directly, and to the other nodes' mediators through the flood.
/// Every other message goes to Akka's mediator.
/// </summary>
/// <remarks>
/// Recipients are registered with Akka's mediator, which sends the acknowledgements. Each message takes only one of the
/// two paths, so no recipient gets it twice, and nodes that use only Akka's mediator can still publish to this node.
/// </remarks>
internal sealed class FloodMediator(
    FloodTopic<SerializedBroadcast[]> topic, IFloodCodec<object> serializer, IActorRef akkaMediator,
    MediatorSettings settings)
    : UntypedActor
{
    /// <summary>Marks the <see cref="Identify"/> whose answer ends the deferral of requests.</summary>
    private const string ResumeToken = "resume";

    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly EscapingLogger _log = EscapingLogger.For(Context);
    private readonly LocalRecipients _recipients = new(akkaMediator);
    private readonly BatchingPublishQueue _queue = new(topic, settings.BufferBytes);
    private readonly PublishWithAckWaitList _waitList = new(akkaMediator);
    private readonly Queue<Envelope> _deferredRequests = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IActorRef? _detector;
    private bool _isDeferringRequests;
    private bool _isBatchOpen;
    private long _dropCount;

    public static Props Props(
        FloodTopic<SerializedBroadcast[]> topic, IFloodCodec<object> serializer, IActorRef akkaMediator,
        MediatorSettings settings) =>
        Akka.Actor.Props.Create(() => new FloodMediator(topic, serializer, akkaMediator, settings))
            .WithDeploy(Deploy.Local)
            // On the flood's dispatcher, a message passes from this actor to the network without a thread switch.
            .WithDispatcher("flood.dispatcher");

    protected override void PreStart()
    {
        Context.Watch(akkaMediator);
        var self = Self;
        // Delivering outside the actor saves a thread switch, and does not wait behind this node's own publications.
        var deliveries = new BatchDeliveryQueue(broadcast => DeliverRemote(broadcast, self), settings.BufferBytes);
        var options = new SubscriptionOptions
        {
            Start = StartPosition.Live,
            HandlerTimeout = null, // The handler waits only for earlier deliveries.
            OnMessagesLost = ReportLoss,
            OnUndecodable = ReportLoss,
            RunsUntilNodeLeaves = true,
        };
        _ = SubscribeUntilStoppedAsync();

        async Task SubscribeUntilStoppedAsync()
        {
            try
            {
                var subscription = await topic.SubscribeAsync(OnBatchAsync, options).ConfigureAwait(false);
                await using (subscription.ConfigureAwait(false)) await _stopped.Task.ConfigureAwait(false);
            }
            catch (Exception e)
            {
                _log.Error(e, "The mediator's subscription to the flood topic '{Topic}' failed", topic.Name);
            }
        }

        Task OnBatchAsync(MessageContext<SerializedBroadcast[]> batch) =>
            batch.Message.IsOwn ? Task.CompletedTask : deliveries.AddAsync(batch.Value);
    }

    protected override void PostStop()
    {
        _queue.StartPublishing();
        _stopped.TrySetResult();
        _waitList.FailAll(PublishFailReason.MediatorShuttingDown);
        foreach (var deferred in _deferredRequests)
            if (deferred.Message is PublishWithAck request)
                deferred.Sender.Tell(new PublishFailed(request, PublishFailReason.MediatorShuttingDown));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case EndOfBatch:
                _isBatchOpen = false;
                _queue.StartPublishing();
                break;
            case PublishSucceeded succeeded:
                if (_waitList.Take(succeeded.Message) is var (request, sender)) PublishAndAcknowledge(request, sender);
                break;
            case PublishFailed failed:
                if (_waitList.Take(failed.Message) is { } waiting)
                    waiting.Sender.Tell(new PublishFailed(waiting.Request, failed.Reason));
                break;
            case ActorIdentity identity:
                // Akka's topic actors also answer the stand-ins of the wait list. Those answers are not needed.
                if (ResumeToken.Equals(identity.MessageId)) ResumeRequests();
                break;
            case Terminated terminated when terminated.ActorRef.Equals(akkaMediator):
                Context.Stop(Self);
                break;
            case Terminated terminated:
                _recipients.Remove(terminated.ActorRef);
                break;
            default:
                if (_isDeferringRequests) _deferredRequests.Enqueue(new Envelope(message, Sender));
                else HandleRequest(message, Sender);
                break;
        }
    }

    private void HandleRequest(object request, IActorRef sender)
    {
        switch (request)
        {
            case Publish { SendOneMessageToEachGroup: false } publish when settings.PublishesThroughFlood:
                Broadcast(publish, sender, new TopicOrActorPath(IsPath: false, publish.Topic), includesThisNode: true);
                break;
            case SendToAll send when settings.PublishesThroughFlood:
                Broadcast(
                    send, sender, new TopicOrActorPath(IsPath: true, send.Path), includesThisNode: !send.ExcludeSelf);
                break;
            case PublishWithAck { SendOneMessageToEachGroup: false } publish when settings.PublishesThroughFlood:
                WaitForSubscriber(publish, sender);
                break;
            case FlushRequest flush:
                _queue.Flush(flush.Completion);
                break;
            default:
                if (request is Put { Ref.Path.Address.HasLocalScope: true } put)
                    _recipients.Put(Context.Watch(put.Ref));
                if (request is Remove { Path: { } path }) _recipients.Remove(path);
                akkaMediator.Tell(request, sender);
                break;
        }
    }

    /// <summary>
    /// Defers later requests until Akka's mediator has either confirmed a subscriber or started to wait for one. As in
    /// Akka, later messages can then overtake this one only if its topic has no known subscriber.
    /// </summary>
    private void WaitForSubscriber(PublishWithAck request, IActorRef sender)
    {
        // Akka's mediator cannot look up a blank topic, and would never respond.
        if (string.IsNullOrWhiteSpace(request.Topic))
        {
            sender.Tell(new PublishFailed(request, PublishFailReason.Timeout));
            return;
        }
        _waitList.Add(request, sender, replyTo: Self);
        akkaMediator.Tell(new Identify(ResumeToken));
        _isDeferringRequests = true;
    }

    private void ResumeRequests()
    {
        _isDeferringRequests = false;
        while (!_isDeferringRequests && _deferredRequests.TryDequeue(out var next))
            HandleRequest(next.Message, next.Sender);
    }

    /// <summary>A dropped message fails with <c>Timeout</c>, the reason that Akka also gives for an overflow.</summary>
    private void PublishAndAcknowledge(PublishWithAck request, IActorRef sender)
    {
        var self = Self;
        Broadcast(
            request, sender, new TopicOrActorPath(IsPath: false, request.Topic), includesThisNode: true,
            isPublished => sender.Tell(
                isPublished ? new PublishSucceeded(request) : new PublishFailed(request, PublishFailReason.Timeout),
                self));
    }

    /// <summary>
    /// Sends a message to its recipients on all nodes. <c>onCompleted</c> is called on any thread: with true when the
    /// message is in this node's flood log, or with false when it was dropped.
    /// </summary>
    private void Broadcast(
        IWrappedMessage request, IActorRef sender, TopicOrActorPath to, bool includesThisNode,
        Action<bool>? onCompleted = null)
    {
        var self = Self;
        if (to.Name is null || request.Message is null)
        {
            Complete("Its topic, path or message is null.");
            return;
        }
        if (includesThisNode) _recipients.TellOwn(to, request.Message, sender);
        // Members without this mediator miss nothing until this node publishes through the flood.
        _detector ??= Context.ActorOf(
            Akka.Actor.Props.Create<UnmigratedMemberDetector>(akkaMediator).WithDeploy(Deploy.Local), "members");

        var payload = new ArrayBufferWriter<byte>();
        try
        {
            serializer.Encode(request.Message, payload);
        }
        // A serializer is application code and may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Complete($"Its {request.Message.GetType()} cannot be serialized: {e.Message}");
            return;
        }
        var senderPath = sender.IsNobody() || sender.Equals(_system.DeadLetters)
            ? "" : sender.Path.ToSerializationFormatWithAddress(_system.Provider.DefaultAddress);
        _queue.Enqueue(new SerializedBroadcast(to, senderPath, payload.WrittenSpan.ToArray()), Complete);
        if (!_isBatchOpen) self.Tell(EndOfBatch.Instance);
        _isBatchOpen = true;

        void Complete(string? dropReason)
        {
            if (dropReason is not null)
                ReportDrop(
                    new Dropped(request, dropReason, sender, self),
                    $"A message for '{to.Name}' was not sent to other nodes");
            onCompleted?.Invoke(dropReason is null);
        }
    }

    /// <summary>Delivers another node's message. The flood subscription calls this method outside the actor.</summary>
    private void DeliverRemote(SerializedBroadcast broadcast, IActorRef self)
    {
        if (_recipients.Find(broadcast.To) is not { } recipient) return;
        object message;
        IActorRef? sender;
        try
        {
            message = serializer.Decode(broadcast.Payload);
            sender = broadcast.SenderPath.Length == 0
                ? ActorRefs.NoSender : _system.Provider.ResolveActorRef(broadcast.SenderPath);
        }
        // A serializer is application code and may throw any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            ReportDrop(
                new Dropped(broadcast, e.Message, _system.DeadLetters, self),
                $"A message for '{broadcast.To.Name}' cannot be deserialized");
            return;
        }
        recipient.Tell(message, sender);
    }

    /// <summary>Reports a dropped message, from any thread. Only some drops are logged, to limit the volume.</summary>
    private void ReportDrop(Dropped dropped, string summary)
    {
        var count = Interlocked.Increment(ref _dropCount);
        if (count <= 10 || long.IsPow2(count))
            _log.Error(
                "{Summary}. {Reason} The mediator has dropped {Count} messages so far", summary, dropped.Reason, count);
        _system.EventStream.Publish(dropped);
    }

    /// <summary>Reports missed messages. The flood subscription calls this method outside the actor.</summary>
    private void ReportLoss(FloodEvent loss)
    {
        _log.Warning("The mediator's subscribers on this node may have missed messages: {Loss}", loss);
        _system.EventStream.Publish(loss);
    }

    /// <summary>Completes a task when the mediator's earlier messages have been published to the flood.</summary>
    public sealed record FlushRequest(TaskCompletionSource Completion)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    /// <summary>
    /// Queued behind the requests that are already in the mailbox, so that a burst shares flood messages, while a
    /// single request waits for neither a timer nor another thread.
    /// </summary>
    private sealed class EndOfBatch : INoSerializationVerificationNeeded, IDeadLetterSuppression
    {
        public static readonly EndOfBatch Instance = new();
    }
}
