using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Diagnostics;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Remoting;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors;

/// <summary>
/// One node of a flood. The actor owns the message log and the set of seen ids, and supervises a
/// <see cref="PeerActor"/> for each peer. A message whose id is new is appended to the log, delivered to the
/// subscribers, and forwarded by the <see cref="Scheduling.FloodRule"/>.
/// <para>
/// The log, the seen-set and all decisions are in a <see cref="Node"/>, which the simulator also runs. The actor turns
/// each of its messages into a call on the node, and performs the node's output as its <see cref="INodeDriver"/>.
/// </para>
/// <para>
/// If the node throws, the flood ends and <see cref="Flood.Completion"/> reports the failure. The actor is never
/// restarted, because a restarted node would appear healthy but have lost its peers and subscribers.
/// </para>
/// </summary>
/// <remarks>
/// Usually started by <see cref="Flood.Get(ActorSystem)"/>. <see cref="Props(FloodSettings, FloodCallbacks)"/> is for
/// applications that create the actor themselves.
/// </remarks>
public sealed partial class FloodActor : UntypedActor, IWithTimers, INodeDriver
{
    private readonly FloodFacadeState _shared;
    private readonly Node _node;
    private readonly NodeDiagnostics _diagnostics;
    private readonly EscapingLogger _log = EscapingLogger.For(Context);
    private readonly Dictionary<IActorRef, Link> _links = [];
    private readonly DialledAddressRegistrations _dials = new(DialResultRegistry.Of(Context.System));
    private readonly AddressVerifier _verifier = AddressVerifier.Of(Context.System);
    private readonly PreciseTimer _timer;
    private readonly StoreWorker? _storeWorker;
    private ICancelable? _validatorWatchdog;

    internal FloodActor(FloodFacadeState shared)
    {
        _shared = shared;
        _node = new Node(PrepareNode(shared), driver: this);
        _diagnostics = ShareNode(shared);
        _timer = new PreciseTimer(Self);
        if (shared.Store is { } store) _storeWorker = new StoreWorker(store, Self, _log);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>
    /// Creates the <c>Props</c> for applications that start the actor themselves. <see cref="Flood.OfAsync"/> returns a
    /// facade for the actor, and other nodes dial its path.
    /// </summary>
    /// <exception cref="FloodConfigurationException">A setting is invalid.</exception>
    public static Props Props(FloodSettings settings, FloodCallbacks? callbacks = null) =>
        Props(FloodFacadeState.Create(settings, callbacks));

    internal static Props Props(FloodFacadeState shared) =>
        Akka.Actor.Props.CreateBy(new FloodActorProducer(shared)).OfNode();

    private MonotonicAndWallTime Now
    {
        get
        {
            var scheduler = Context.System.Scheduler;
            return new MonotonicAndWallTime((long)scheduler.MonotonicClock.TotalMilliseconds, scheduler.Now.UtcTicks);
        }
    }

    /// <summary>Stops a link actor that fails, instead of restarting it.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    /// <inheritdoc/>
    protected override void PreStart()
    {
        if (_shared.Completion.IsCompleted)
        {
            // The application's supervisor restarted the actor of a node that has already ended.
            Context.Stop(Self);
            return;
        }
        _diagnostics.Start();
        _node.State.Retention.JoinBudget(ProcessMemory.Budget);
        _node.State.Keys.Schedule.FitToHeap(ProcessMemory.HeapLimitBytes);
        _validatorWatchdog = _shared.Validator?.StartWatchdog(Context.System.Scheduler);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, Tick.Interval);
        if (_shared.Callbacks is { } callbacks) SubscribeFromStart(callbacks);
        _node.Start(Now);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        FloodDiagnostics.Remove(_diagnostics);
        _node.State.Retention.LeaveBudget();
        _validatorWatchdog?.Cancel();
        _timer.Dispose();
        _dials.EndAll();
        _shared.End(new FloodEnd(FloodEndCause.Stopped, "The flood's actor was stopped."));
        _attemptJournal?.Dispose();
        _storeWorker?.Close(_node.WriteScheduler.FinalBatch(), _node.WriteScheduler.UnstoredCount);
        _node.Fail(_shared.Completion.Result.Reason);
        foreach (var sink in _sinks) sink.OnEnded();
        _node.State.Retention.Release();
    }

    /// <inheritdoc/>
    protected override void PreRestart(Exception reason, object message)
    {
        _shared.End(new FloodEnd(FloodEndCause.Failed, $"The flood failed: {reason.Message}"));
        base.PreRestart(reason, message);
    }

    /// <inheritdoc/>
    protected override void OnReceive(object message)
    {
        try
        {
            Handle(message);
        }
        catch (Exception e)
        {
            _log.Error(e, "The flood failed while handling a {MessageType} and has ended", message.GetType());
            _shared.End(new FloodEnd(FloodEndCause.Failed, $"The flood failed: {e.Message}"));
            Context.Stop(Self);
        }
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case ReceivedBatchMessage batch:
                LifoSlotActorExecutor.ReleaseWaitingCallback();
                if (_links.TryGetValue(Sender, out var link)) _node.OnBatch(link, batch, Now);
                break;
            case OutboundRecordsRequest demand:
                if (_links.TryGetValue(Sender, out link)) _node.OnDemand(link, demand, Now);
                break;
            case PeerAckedLogPosition acked:
                if (_links.TryGetValue(Sender, out link)) _node.OnAcked(link, acked.Position, Now);
                break;
            case SubscriberBatchRequest demand: _node.OnDemand(demand.Sink.State!, demand, Now); break;
            case FloodCommand command: Handle(command); break;
            case StoreCallCompleted call: _node.OnStoreResponse(call.Response, Now); break;
            case Tick: OnTick(); break;
            case TimerDeadlineReached: _node.Tick(Now); break;
            case LinkLetter letter: Handle(letter.Message); break;
            case LinkHandshakeCompleted ready:
                if (_links.TryGetValue(Sender, out link)) _node.OnReady(link, ready.Node, Now);
                break;
            case LinkEnded ended:
                if (_links.TryGetValue(Sender, out link)) _node.OnEnded(link, ended.Cause, ended.Reason, Now);
                break;
            case DialUnanswered:
                if (_links.TryGetValue(Sender, out link)) _node.OnDialUnanswered(link, Now);
                break;
            case StreamMessageFailed fault:
                if (_links.TryGetValue(Sender, out link))
                    _node.OnFault(link, fault.Message, fault.WasIncoming, fault.Reason, Now);
                break;
            case Terminated terminated: OnTerminated(terminated.ActorRef); break;
            default: Unhandled(message); break;
        }
    }

    private void Handle(LinkMessage message)
    {
        switch (message)
        {
            case Hello hello: _node.OnHello(hello, new ConnectingPeerRef(Sender, Context.System), Now); break;
            case MalformedLinkMessage malformed:
                _node.OnMalformed(malformed, new ConnectingPeerRef(Sender, Context.System), Now);
                break;
            default: break; // a late message for a closed link
        }
    }

    private void Handle(FloodCommand command)
    {
        // A command can overtake the notification of an earlier append, if another thread sends that notification.
        if (command is FloodCommand.ProcessAppends || _shared.Queue is { AcceptedBytes: > 0 } or { Count: > 0 })
            _node.ProcessAppends(Now);
        switch (command)
        {
            case FloodCommand.Call call: call.Run(_node, Now); break;
            case FloodCommand.Leave: _node.Leave(_shared, Now); break;
            case FloodCommand.AddSubscription add: add.Completion.Complete(Subscribe(add.Sink)); break;
            case FloodCommand.RemoveSubscription remove: Unsubscribe(remove.Sink); break;
            case FloodCommand.ConnectStreamPeer open: OnOpenStream(open.Peer, Sender); break;
            case FloodCommand.GetSharedState: Sender.Tell(_shared); break;
        }
    }

    private void OnTick()
    {
        if (FloodDiagnostics.WantsGauges) _diagnostics.Publish();
        _diagnostics.LogWarnings();
        _node.Tick(Now);
        _diagnostics.Topics.Sample(_node.State.Shared.UptimeMs);
    }

    private void OnTerminated(IActorRef actor)
    {
        foreach (var sink in _actorSinks.GetValueOrDefault(actor)?.Values.ToArray() ?? []) Unsubscribe(sink);
        if (!_links.Remove(actor, out var link)) return;
        _dials.End(actor);
        _node.OnGone(link, Now);
    }

    private void OnOpenStream(StreamPeer peer, IActorRef endpoint) => _node.OpenStream(
        peer, (link, origin) =>
            AddLink(
                link, StreamPeerActor.Props(endpoint, _shared.Codec, origin, _shared.Settings.MaxMessageSize)), Now);

    private ActorLinkDriver AddLink(Link link, Props props)
    {
        var child = Context.ActorOf(props);
        Context.Watch(child);
        _links.Add(child, link);
        return new ActorLinkDriver(child);
    }
}
