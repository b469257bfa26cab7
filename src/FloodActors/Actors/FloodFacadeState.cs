using System.Collections.Concurrent;
using Akka.Actor;
using FloodActors.Diagnostics;
using FloodActors.Nodes;
using FloodActors.Payloads;
using FloodActors.Sections;
using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Actors;

/// <summary>State shared between a flood's actor and its <see cref="Flood"/> facade.</summary>
/// <param name="Settings">The validated settings.</param>
/// <param name="Queue">Appends that the node has not yet processed.</param>
/// <param name="RejectedAppends">Counts appends that were rejected on the caller's thread.</param>
/// <param name="Codec">Encodes and decodes payloads.</param>
/// <param name="Callbacks">Callbacks that are subscribed before the node starts.</param>
internal sealed record FloodFacadeState(
    FloodSettings Settings, AppendQueue Queue, RejectedAppendCounters RejectedAppends, PayloadCodec Codec,
    FloodCallbacks? Callbacks) : INoSerializationVerificationNeeded, ICompletion<FlushResult>
{
    private readonly TaskCompletionSource<FloodEnd> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private FloodServices? _services;
    private RecoveredState? _recoveredState;
    private long _lastNonce = Random.Shared.NextInt64(long.MinValue, long.MaxValue);

    /// <summary>
    /// Returns a nonce, which keeps an intentionally repeated payload from being deduplicated. Each node counts from
    /// its own random value, because receivers remember consecutive nonces as one interval.
    /// </summary>
    public long NextNonce() => Interlocked.Increment(ref _lastNonce);

    /// <summary>Completes when the node has ended.</summary>
    public Task<FloodEnd> Completion => _end.Task;

    /// <summary>
    /// The flush result of the graceful leave, set before <see cref="Completion"/> completes. Null if the node did not
    /// leave gracefully.
    /// </summary>
    public FlushResult? LeaveResult { get; private set; }

    /// <summary>The node's diagnostics; null until the actor runs.</summary>
    public NodeDiagnostics? Diagnostics { get; set; }

    public PublisherThrottle Throttle { get; } = new();

    /// <summary>
    /// Called on the thread pool after a link has come up or ended. Unlike a subscriber with callbacks, the observer is
    /// not woken for every message. It must not throw.
    /// </summary>
    public Action? LinkObserver { get; set; }

    /// <summary>Null until the node has its first <see cref="Flood"/> object.</summary>
    public FloodServices? Services => _services;

    /// <summary>The instances of <see cref="Flood.StateOf{T}()"/>, guarded by a lock on this dictionary.</summary>
    public Dictionary<Type, object> FeatureStates { get; } = [];

    /// <summary>
    /// The node's subscribers; null until the node's actor runs. Other threads may read only the <c>Now</c> property,
    /// which is the position at which a new subscription starts.
    /// </summary>
    public Subscribers? Subscribers { get; set; }

    /// <summary>The running subscriptions. Only the node's thread may enumerate them.</summary>
    public IEnumerable<SubscriberDeliverySink> Sinks { get; set; } = [];

    /// <summary>The active subscriptions with a handler function, as a set.</summary>
    public ConcurrentDictionary<FloodSubscription, object?> HandlerSubscriptions { get; } = new();

    /// <summary>The node's validator; null until the actor runs, or if no validator is configured.</summary>
    public TimedValidatorDecorator? Validator { get; set; }

    /// <summary>The node's store; null until it is opened, or if no store is configured.</summary>
    public IMessageStore? Store { get; private set; }

    /// <summary>Returns false if another <see cref="Flood"/> object of the node has supplied the services.</summary>
    public bool TryAttach(FloodServices services) => Interlocked.CompareExchange(ref _services, services, null) is null;

    /// <summary>Opens the store and loads the recovered state. Does nothing if the store is already open.</summary>
    /// <exception cref="FloodConfigurationException">The store cannot be opened or read.</exception>
    public void OpenStore()
    {
        if (Store is not null || StoreOpener.Open(Settings, Codec) is not { } store) return;
        try
        {
            _recoveredState = store.Load();
            Store = store;
        }
        catch (StoreIOException e)
        {
            throw new FloodConfigurationException(e.Message, e);
        }
        finally
        {
            if (Store is null) store.Dispose();
        }
    }

    /// <summary>
    /// Returns the state that was loaded from the store. Later calls return null, so that two nodes cannot start from
    /// the same state.
    /// </summary>
    public RecoveredState? TakeRecoveredState() => Interlocked.Exchange(ref _recoveredState, null);

    /// <summary>Records that the node has ended and rejects queued appends. The first recorded reason wins.</summary>
    public void End(FloodEnd end)
    {
        _end.TrySetResult(end);
        var why =
            end.Cause == FloodEndCause.Failed ? new FloodRejection(RejectReason.Failed, end.Reason) : AppendQueue.Left;
        RejectedAppends.Count(why, Queue.CloseAndReject(why));
    }

    void ICompletion<FlushResult>.Complete(FlushResult outcome) => LeaveResult = outcome;

    void ICompletion<FlushResult>.Abort(string why)
    {
        // There is no leave result to record, because the node ended without a graceful leave. The Completion task
        // already reports the cause.
    }

    /// <summary>
    /// Returns only the type name, because Akka logs an actor's arguments when the actor cannot be created.
    /// </summary>
    public override string ToString() => nameof(FloodFacadeState);

    /// <exception cref="FloodConfigurationException">A setting is wrong.</exception>
    public static FloodFacadeState Create(FloodSettings settings, FloodCallbacks? callbacks)
    {
        NativeAotCheck.Run();
        settings.Validate();
        try
        {
            var queue = new AppendQueue(settings.AppendQueue, settings.AppendQueueBytes)
            {
                ClassifyCaller = settings.OnLag == LagPolicy.Wait ? AppendCallerClassifier.ClassifyCaller : null,
            };
            return new FloodFacadeState(
                settings, queue, new RejectedAppendCounters(), new PayloadCodec(
                    PayloadOptions.Of(settings)), callbacks);
        }
        catch (ArgumentException e)
        {
            throw new FloodConfigurationException(e.Message, e);
        }
    }
}
