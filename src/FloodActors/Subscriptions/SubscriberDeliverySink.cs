using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Topics;

namespace FloodActors.Subscriptions;

/// <summary>
/// The base class for delivering notices (messages and events) to one subscriber.
/// <para>
/// <see cref="SubscriberCallbackRunner"/> requests a batch from the node and has the sink deliver it. The sink calls
/// the subscriber for each notice, isolates its exceptions, and records acknowledgements and dead letters in the batch.
/// After <see cref="Close"/>, no further call starts.
/// </para>
/// </summary>
internal abstract partial class SubscriberDeliverySink : IUnfinishedMessages
{
    private readonly object _gate = new();
    private readonly TaskCompletionSource _closing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<bool> _replayed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _closed;
    private long _finishedBatches;
    private volatile bool _wasInterrupted;
    private TaskCompletionSource? _idle;
    private Task? _call; // the handler call being awaited
    // the latest asynchronous handler call for the current message or event
    private volatile HandlerCall? _runningCall;
    private FloodMessage? _current; // the message being delivered; null for an event
    private CallbackSynchronizationContext? _context;

    public SubscriberDeliverySink() => (Owner, Batch) = (this, new SubscriberBatchRequest(this));

    /// <summary>
    /// Identifies the subscribe call that owns this subscription; only that caller can end it. Normally this is the
    /// sink itself. When a restarted actor subscribes again, its new call takes over the existing subscription.
    /// </summary>
    public SubscriberDeliverySink Owner { get; private set; }

    public SubscriptionDescription Description { get; set; } = new();

    /// <summary>The name of a durable subscription; otherwise null.</summary>
    public string? Name => Description.DurableName;

    /// <summary>The subscription's exact topic; null for a pattern or all topics.</summary>
    public string? Topic => Description.Topic;

    /// <summary>Whether the subscriber is also notified of messages that are evicted from memory.</summary>
    public virtual bool WantsDrops { get; init; }

    /// <summary>Applies the subscription's <see cref="SubscriptionOptions"/>; null if it has none.</summary>
    public SubscriptionFilter? Filter { get; set; }

    /// <summary>Recognises the messages of sibling types; null for a subscriber without a type.</summary>
    public IMessageTypeFilter? TypeFilter { get; set; }

    /// <summary>The application's delegate, actor or callbacks, which name the subscriber in the log.</summary>
    public virtual object Handler => this;

    /// <summary>
    /// The type in which an actor receives its messages; null for events. An actor has one subscription for each type.
    /// </summary>
    public Type? MessageType { get; init; }

    /// <summary>The node's state for this subscriber. Only the node's thread may use it.</summary>
    public Subscriber? State { get; set; }

    /// <summary>The number of messages that have been handled, have failed or were filtered out.</summary>
    public long FinishedMessages { get; private set; }

    public long FinishedBatches => Volatile.Read(ref _finishedBatches);

    public virtual bool MayHaveUnfinishedMessages => false;

    public virtual (long Position, long KeyChange)? UnfinishedFrom => null;

    /// <summary>
    /// Completes with true when the messages before <see cref="Subscriber.ReplayEnd"/> have been delivered, or with
    /// false if the subscription ends first.
    /// </summary>
    public Task<bool> Replayed => _replayed.Task;

    /// <summary>
    /// The subscribing actor, whose termination ends the subscription; null if the subscriber is not an actor.
    /// </summary>
    public virtual IActorRef? Watched => null;

    /// <summary>
    /// True if a message counts as handled as soon as it is delivered. Otherwise the sink must acknowledge the
    /// batch when it has been handled.
    /// </summary>
    protected virtual bool AcksOnDelivery => true;

    /// <summary>
    /// Delivers a new message, or reports that a message was evicted from memory. An exception is logged and counted,
    /// and does not affect other subscribers.
    /// </summary>
    public virtual void OnMessage(FloodMessage message, bool isDrop) => OnEvent(EventOf(message, isDrop));

    /// <summary>Delivers an event.</summary>
    public abstract void OnEvent(FloodEvent @event);

    /// <summary>
    /// True inside this subscription's running handler call. Background work left over from an earlier call is outside.
    /// </summary>
    internal bool IsCaller =>
        HandlerCall.SinkOfThread == this || (HandlerCall.Current is { } call && call == _runningCall);

    /// <summary>True while a batch is being delivered.</summary>
    internal bool IsBusy { get; private set; }

    /// <summary>True once the subscription has ended, after which no further handler call may start.</summary>
    internal bool IsClosed => Volatile.Read(ref _closed);

    /// <summary>Completes when the subscription is stopping. Valid only during a handler call.</summary>
    /// <remarks>
    /// The task is cached, because every new WhenAny would leak a continuation until the sink closes.
    /// </remarks>
    internal Task Stopping => field ??= Task.WhenAny(_closing.Task, Batch.Stopped);

    /// <summary>
    /// True if the last message was left unhandled because the subscription is stopping. That message must not be
    /// acknowledged.
    /// </summary>
    protected bool WasAbandoned { get; set; }

    /// <summary>The batch of messages and events, which the sink and the node pass back and forth.</summary>
    public SubscriberBatchRequest Batch { get; }

    /// <summary>True from the moment that the node fills the batch. A sink that needs this flag clears it.</summary>
    public bool HasBatch { get; set; }

    /// <summary>The node's actor.</summary>
    protected IActorRef NodeActor { get; private set; } = null!;

    /// <summary>The number of notices that have been delivered from <see cref="Batch"/>.</summary>
    protected int DeliveredCount { get; private set; }

    /// <summary>Connects the sink to the node and requests the first batch. Runs on the node's thread.</summary>
    public virtual void OnStarted(IActorRef node, FloodCounters counters, ILoggingAdapter log)
    {
        (NodeActor, _counters, _log) = (node, counters, log);
        SignalDemand();
    }

    /// <summary>Continues the subscription with the options of a new <see cref="Owner"/> of the same type.</summary>
    public virtual void TransferTo(SubscriberDeliverySink owner) =>
        (Owner, Filter, TypeFilter) = (owner, owner.Filter, owner.TypeFilter);

    /// <summary>Called on the node's thread when the subscription or the node has ended.</summary>
    public virtual void OnEnded()
    {
    }

    /// <summary>
    /// Called after a batch is delivered. Returns true if the next batch may follow immediately; otherwise the sink
    /// calls <see cref="SignalDemand"/> when it is ready.
    /// </summary>
    public virtual bool EndBatch() => true;

    /// <summary>Leaves a closed non-durable subscription's last message to the next run, however it ends.</summary>
    public void MarkInterrupted() => _wasInterrupted = true;

    /// <summary>Asks the node for the next batch, which also acknowledges the previous one.</summary>
    public void SignalDemand()
    {
        Batch.HandlerTime.Stop();
        Batch.Notices.Clear();
        NodeActor.Tell(Batch, ActorRefs.NoSender);
    }

    /// <summary>
    /// Delivers <see cref="Batch"/> to the subscriber, until the batch ends or the subscription closes. The
    /// subscriber's exceptions are logged and counted.
    /// </summary>
    /// <returns>
    /// Null if delivery has finished. Otherwise, a handler call that is still running; when it completes, call this
    /// method again.
    /// </returns>
    public Task? Deliver()
    {
        var (batch, notices) = (Batch, Batch.Notices);
        // Record that delivery is in progress once per batch, because taking the lock for each message would be
        // expensive.
        if (_call is null)
        {
            lock (_gate)
            {
                if (_closed) return null;
                IsBusy = true; // makes Close wait for this batch
            }
            DeliveredCount = 0;
            batch.HandlerTime.Start();
        }
        HandlerCall.SinkOfThread = this;
        var outside = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(
            _context ??= new CallbackSynchronizationContext(e => OnFailure(e, Continues, message: null)));
        var thread = new ThreadContextReset();
        try
        {
            if (_call is { IsCompletedSuccessfully: false } failed)
                OnFailure(failed.Exception?.GetBaseException() ?? new TaskCanceledException(failed));
            if (_call is not null) AckLast();
            (_call, _runningCall) = (null, null);
            while (_call is null && DeliveredCount < notices.Count && !Volatile.Read(ref _closed) && !batch.MustStop)
            {
                Deliver(notices[DeliveredCount++]);
                thread.Restore();
                if (_call is null && AcksOnDelivery) AckLast();
            }
            if (_call is null && AcksOnDelivery && DeliveredCount == notices.Count && !WasAbandoned && !_wasInterrupted)
                Volatile.Write(ref _finishedBatches, _finishedBatches + 1);
            return _call;
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outside);
            HandlerCall.SinkOfThread = null;
            if (_call is null) Exit();
        }
    }

    /// <summary>
    /// Starts an asynchronous handler call, and holds back the next message or event until it completes. Call at most
    /// once per message or event.
    /// </summary>
    /// <param name="call">Invokes the application's handler.</param>
    protected void Await(Func<Task> call)
    {
        Await(Run());

        async Task Run()
        {
            BeginCall();
            await call().ConfigureAwait(false);
        }
    }

    /// <summary>Holds back the next message or event until a call that uses <see cref="BeginCall"/> ends.</summary>
    protected void Await(Task call)
    {
        if (call.IsCompletedSuccessfully) _runningCall = null;
        else _call = call;
    }

    /// <summary>
    /// Marks the current async flow as belonging to a new handler call. <see cref="Close"/> uses the mark to recognise
    /// when it is called from within that handler.
    /// </summary>
    protected void BeginCall() => _runningCall = HandlerCall.Begin(this);

    /// <summary>
    /// Acknowledges the last delivered message, so that a durable subscription does not receive it again.
    /// </summary>
    private void AckLast()
    {
        if (WasAbandoned || Batch.Notices[DeliveredCount - 1] is not { Message: { } message } notice) return;
        FinishedMessages++;
        if (_countsAsHandled) HandledMessages++;
        _countsAsHandled = false;
        if (_wasInterrupted && Name is null) return;
        if (!notice.WasDeadLettered && message.Position >= 0) Batch.Handled = message.Position + 1;
    }

    private void Deliver(in SubscriberDeliveryItem notice)
    {
        try
        {
            if ((_current = notice.Message) is { } message)
            {
                // Only a subscription to an exact topic receives the library's internal topics.
                if (Topic is null && ReservedTopics.Has(message.Header)) return;
                if (Filter?.Accepts(message) == false) OnFilteredOut(notice, isSibling: false);
                else if (PassesOver(TypeFilter, message)) OnFilteredOut(notice, isSibling: true);
                else Deliver(notice, message);
            }
            else if (notice.Event is ReplayCompleted) _replayed.TrySetResult(true);
            else if (notice.Event is SubscriberLagged or MessagesMissed) OnLoss(notice, notice.Event);
            else OnEvent(notice.Event!);
        }
        catch (Exception e)
        {
            OnFailure(e);
        }
    }

    /// <summary>Called instead of delivering a message that one of the filters excludes.</summary>
    protected virtual void OnFilteredOut(SubscriberDeliveryItem notice, bool isSibling)
    {
    }

    /// <summary>
    /// Records that the delivery of a batch has finished, and completes a <c>Close</c> call that is waiting for it.
    /// </summary>
    private void Exit()
    {
        lock (_gate)
        {
            (IsBusy, _current) = (false, null);
            _idle?.TrySetResult();
        }
    }

    /// <summary>
    /// Prevents further handler calls, and completes when the call in progress has ended. When invoked from within that
    /// call, it completes immediately to avoid a deadlock, as <see cref="CancellationTokenRegistration.DisposeAsync"/>
    /// does.
    /// </summary>
    public Task Close()
    {
        lock (_gate)
        {
            _closed = true;
            _closing.TrySetResult();
            _replayed.TrySetResult(false);
            if (!IsBusy || IsCaller) return Task.CompletedTask;
            _idle ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _idle.Task;
        }
    }

    /// <summary>Decodes an object payload if necessary, and delivers the message.</summary>
    protected virtual void Deliver(SubscriberDeliveryItem notice, FloodMessage message)
    {
        try
        {
            _countsAsHandled = !notice.IsDrop;
            OnMessage(notice.IsDrop ? message : WithDecodedObject(message), notice.IsDrop);
        }
        catch (UnreadableMessageException e)
        {
            ReportUndecodable(message, e.Message);
        }
    }

    /// <summary>Returns a received object message with this subscriber's own copy of the object.</summary>
    /// <exception cref="UnreadableMessageException">The object cannot be deserialized.</exception>
    protected static FloodMessage WithDecodedObject(FloodMessage message)
    {
        try
        {
            return message.IsOwn || message.Kind != PayloadKind.Object ? message : message.WithDecodedObject();
        }
        catch (UndecodablePayloadException e)
        {
            throw new UnreadableMessageException(e.Message, e);
        }
    }

    public static FloodEvent EventOf(FloodMessage message, bool isDrop) =>
        isDrop ? new MessageDropped(message)
        : message.IsOwn ? new MessageAppended(message) : new MessageReceived(message);
}
