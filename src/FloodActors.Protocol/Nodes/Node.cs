using System.Runtime.CompilerServices;
using FloodActors.Core;
using FloodActors.Deduplication;
using FloodActors.Durability;
using FloodActors.Links;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Storage;

namespace FloodActors.Nodes;

/// <summary>
/// The deterministic state machine of one node. It has no actors, clock, threads, sockets or randomness of its own.
/// <c>FloodActor</c> drives it in production and <c>SimNode</c> in virtual time; neither driver makes decisions.
/// </summary>
/// <remarks><para><b>Contract.</b> Calls must not be concurrent, and each call passes the current time. Side effects
/// occur during the call, through <see cref="INodeDriver"/> and the drivers that it creates, which must not call back.
/// The calls of users are in <c>Node.Users.cs</c> and <c>Node.Subscribers.cs</c>, and those of remote nodes and links
/// in <c>Node.Links.cs</c>.</para>
/// <para>
/// <b>Message path.</b> An append or a received batch updates <see cref="FloodState"/>. <see cref="RunPendingWork"/>
/// then dispatches the new messages to subscribers, and to links by the <see cref="FloodRule"/>.
/// </para>
/// <para><b>Components.</b> Only this class knows all components. Each component uses only those created before it.
/// Other effects are returned to this class, which passes them on.</para>
/// <para><b>Direct access.</b> Appends, link events and ticks enter through this class. Other packages also use
/// <see cref="State"/> directly, for queries and to change offsets and dead letters. They do so in a function that the
/// driver runs, such as that of <c>Flood.Invoke</c>, so that no access is concurrent.</para></remarks>
internal sealed partial class Node
{
    /// <summary>The longest time for which an idle node skips its periodic work.</summary>
    private const long MaxIdleMs = 5000;

    private readonly NodeServices _context;
    private SeedOverlay? _overlay;
    private long _wakeAt = long.MaxValue;
    private long _idleUntil; // ticks before this time are skipped; any call resets it
    private string _stopReason = "This node has left the flood.";

    public Node(
        NodeCreationParameters setup, INodeDriver driver, ForwardingAndKeyConflictPolicy? rule = null,
        SeenSet? seen = null)
    {
        seen ??= SeenSet.Create(setup.Settings, setup.Incarnation, setup.Salt, disableExpiry: setup.Stored is not null);
        var origin = new Origin(setup.Incarnation, setup.Name, "");
        State = new FloodState(driver, setup.Settings, origin, seen, rule, setup.Decoder, setup.Salt, setup.Stored);
        State.KeyReplicator.Received = driver.ReceivedKey;
        State.Subscribers.CountMessage = driver.CountMessage;
        Durability = new DurabilityCoordinator(setup.Settings, State, seen, setup.Stored);
        _context = new NodeServices(setup.Settings, driver, setup.Address, setup.CreateNodeInfo(), State, Durability);
        Reassembly.Windows = setup.WindowBudget;
        State.Pending.IsLargeMessageArriving = () => Reassembly.Reserved > 0;
        WriteScheduler = new StoreWriteScheduler(_context, () => Expected.ExpectsLink);
        Flow = new FlowController(_context);
        AppendProcessor = new AppendProcessor(_context, setup.Queue, setup.RejectedAppends, WriteScheduler, Flow);
        Dialer = new Dialer(_context);
        Expected.HasStoredPeers = setup.Stored is { Checkpoints.Count: > 0 };
        if (setup.Stored is { } stored) Expected.StaleStore.Restore(stored.Departure);
        State.Retention.Window.ExpectsPeers = () => Expected.ExpectsRecipients;
        PendingCalls = new PendingApiCalls(_context, Dialer);
        GracefulLeave = new GracefulLeave(_context, AppendProcessor, WriteScheduler, Dialer, PendingCalls);
        LinkLifecycle = new LinkLifecycle(_context, Dialer, PendingCalls, GracefulLeave);
        Inbound = new InboundBatchDispatcher(_context, Flow);
        Outbound = new OutboundBatchDispatcher(_context, AppendProcessor);
        State.Deadlines.AddPolled(() => Dialer.IdleUntil);
        State.Deadlines.TickWhile(() => State.StoredLog.HasStore || _context.IsLeaving || AppendProcessor.AreHeld);
        State.Deadlines.TickWhile(() => PendingCalls.Count + WriteScheduler.Count > 0 || HasEnded);
    }

    public string Name => _context.Name;

    /// <summary>True if the node has left or failed. Later calls have no effect.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>
    /// True if the initial sync is complete: the node has received the messages that its peers had when they connected.
    /// </summary>
    public bool HasCaughtUp => State.CatchUp.HasCaughtUp;

    /// <summary>
    /// The replication state: the message log, the deduplication cache and the peers. Drivers must not modify it.
    /// </summary>
    public FloodState State { get; }

    /// <inheritdoc cref="NodeServices.Durability"/>
    public DurabilityCoordinator Durability { get; }

    public List<Link> Links => _context.Links.All;

    /// <summary>For tests: the number of API calls, such as connect or flush, that are waiting for a result.</summary>
    public int PendingCallCount => PendingCalls.Count + Dialer.CallerCount;

    /// <summary>
    /// The number of links and pending calls examined so far. Performance tests use it to check algorithmic complexity.
    /// </summary>
    public long Walked => _context.Links.Walked + PendingCalls.Walked + Outbound.Walked;

    /// <summary>The memory budget for partly received messages, shared by all links.</summary>
    public ReassemblyBudget Reassembly => _context.Links.Memory;

    internal FloodSettings Settings => _context.Settings;

    /// <inheritdoc cref="NodeServices.At"/>
    internal MonotonicAndWallTime At => _context.At;

    internal StoreWriteScheduler WriteScheduler { get; }
    internal FlowController Flow { get; }
    internal AppendProcessor AppendProcessor { get; }
    internal Dialer Dialer { get; }
    internal ExpectedMembers Expected => Dialer.Expected;
    internal PendingApiCalls PendingCalls { get; }
    internal GracefulLeave GracefulLeave { get; }
    internal LinkLifecycle LinkLifecycle { get; }
    internal InboundBatchDispatcher Inbound { get; }
    internal OutboundBatchDispatcher Outbound { get; }

    /// <summary>
    /// True if a tick has no work: the node has not been called since the last tick, and no deadline is due.
    /// </summary>
    public bool IsIdleAt(long now) => now < _idleUntil && !AppendProcessor.HasRefused;

    /// <summary>Removes the values that expired while the node was down, and dials the configured peers.</summary>
    public void Start(MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        State.Shared.StartedAt = at.Now;
        State.OnStarted(at);
        State.ExpireKeys(at);
        foreach (var address in Settings.Peers) Dialer.Connect(address, null, null);
        if (Settings.Seeds.Count > 0) _overlay = new SeedOverlay(_context, Dialer);
        PendingCalls.CheckCaughtUp();
        AppendProcessor.Process();
        RunPendingWork();
    }

    /// <summary>
    /// Runs periodic work. The driver calls this about four times a second, and at each requested wake-up.
    /// </summary>
    public void Tick(MonotonicAndWallTime at)
    {
        if (IsIdleAt(at.Now))
        {
            _context.SetTime(at);
            State.AdvanceTime(at);
            return;
        }
        if (!Begin(at)) return;
        var before = State.Log.Next;
        GracefulLeave.TogglePauseIfDue();
        State.Tick(at);
        Durability.Tick();
        if (State.StoredLog.HasStore) State.StoredLog.Ages.Tick(at, State.Log.Next);
        _context.ReportReceivedFrom(before);
        AppendProcessor.ReportRejections();
        LinkLifecycle.EndLagging();
        Dialer.ReadAnswers();
        _overlay?.Tick();
        Discovery?.Tick();
        Dialer.Redial();
        PendingCalls.CheckCaughtUp();
        RunPendingWork();
        ContinueLeaving();
        _idleUntil = Math.Min(at.Now + MaxIdleMs, State.Deadlines.IdleUntil);
    }

    /// <summary>Processes queued appends unless backpressure holds them back, and reports rejected appends.</summary>
    public void ProcessAppends(MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        // Report rejected appends now only if no append was processed. Otherwise the next periodic tick reports them.
        if (!AppendProcessor.Process()) AppendProcessor.ReportRejections();
        RunPendingWork();
    }

    /// <summary>
    /// Appends a message without a key at once, despite the append queue, backpressure, rate limits, a failing store or
    /// a graceful leave. The method is only for the last records of a consumer group member, which are few.
    /// </summary>
    public void ForceAppend(in AppendRequest request, MonotonicAndWallTime at)
    {
        if (!Begin(at, request.Completion)) return;
        AppendProcessor.Force(request);
        RunPendingWork();
    }

    /// <summary>Handles the result of a store operation.</summary>
    public void OnStoreResponse(StoreResponse answer, MonotonicAndWallTime at)
    {
        if (!Begin(at)) return;
        WriteScheduler.On(answer);
        RunPendingWork();
        ContinueLeaving();
    }

    /// <summary>Stops the node after a failure, and fails all waiting callers.</summary>
    public void Fail(string why)
    {
        if (!HasEnded) End(new FloodRejection(RejectReason.Failed, why));
    }

    public FloodData Data() => NodeSnapshotBuilder.DataOf(_context);

    public IReadOnlyList<PeerInfo> Peers() => NodeSnapshotBuilder.PeersOf(_context);

    public FloodStats Stats() => NodeSnapshotBuilder.StatsOf(_context, AppendProcessor, Expected);

    /// <summary>The store's statistics, or null without a store.</summary>
    public StoreStats? Store() => Durability.GetStats(At);

    /// <summary>
    /// Runs the follow-up work at the end of a call into the node: sends batches to the links and subscribers that are
    /// ready for one, trims the log, processes unblocked appends, and schedules store writes and timers.
    /// </summary>
    private void RunPendingWork(OutboundDispatchCause trigger = OutboundDispatchCause.Any, Link? by = null)
    {
        if (IsPending(PendingWork.AckHeldBatches)) Inbound.ConfirmCompleted();
        if (IsPending(PendingWork.CheckCaughtUp))
        {
            PendingCalls.CheckCaughtUp();
            trigger = OutboundDispatchCause.Any; // check all links, because peers may need a new CaughtUp record
        }
        Outbound.DispatchAll(trigger, by);
        if (Flow.Update()) Outbound.DispatchAll();
        // The loop terminates, because each round consumes queued appends, and links and subscribers can request more
        // batches only in later calls.
        while (AppendProcessor.AreHeld && AppendProcessor.Process()) Outbound.DispatchAll();
        if (IsPending(PendingWork.CompleteFlushes)) PendingCalls.CompleteFlushes();
        if (IsPending(PendingWork.Save)) WriteScheduler.Poll();
        if (IsPending(PendingWork.RescheduleTimer)) ScheduleWake();
    }

    /// <summary>
    /// Asks the driver for a timer if the earliest deadline that cannot wait for a regular tick has changed.
    /// </summary>
    private void ScheduleWake()
    {
        State.Shared.PendingWork &= ~PendingWork.RescheduleTimer;
        var wakeAt = State.Deadlines.WakeAt;
        if (wakeAt == _wakeAt) return;
        _wakeAt = wakeAt;
        if (_wakeAt < long.MaxValue) _context.Driver.WakeAt(_wakeAt);
    }

    /// <summary>Advances a graceful leave, and stops the node when the leave is complete.</summary>
    internal void ContinueLeaving()
    {
        if (!_context.IsLeaving || HasEnded || !GracefulLeave.Continue()) return;
        End(AppendQueue.Left);
        _context.Driver.Left();
    }

    /// <summary>Stops the node after a leave or a failure, and fails all waiting callers.</summary>
    private void End(FloodRejection why)
    {
        HasEnded = true;
        AppendProcessor.Refuse(why);
        _context.Driver.Pause(PublisherKind.Bulk, 0);
        _stopReason = why.Message;
        PendingCalls.FailAll(why.Message);
        GracefulLeave.FailAll(why.Message);
        Dialer.FailAll(why.Message);
        WriteScheduler.FailAll(why.Message);
    }

    /// <summary>True if any of the given work is pending.</summary>
    private bool IsPending(PendingWork work) => (State.Shared.PendingWork & work) != 0;

    /// <summary>
    /// Records the current time at the start of every call into the node. Returns false if the node has stopped.
    /// </summary>
    private bool Begin(MonotonicAndWallTime at)
    {
        _idleUntil = 0;
        _context.SetTime(at);
        State.Now = at.Now;
        return !HasEnded;
    }

    /// <summary>
    /// Records the current time at the start of a call into the node. If the node has stopped, fails the caller's
    /// completion and returns false.
    /// </summary>
    private bool Begin<T>(MonotonicAndWallTime at, ICompletion<T>? answer)
    {
        if (Begin(at)) return true;
        answer?.Abort(_stopReason);
        return false;
    }
}
