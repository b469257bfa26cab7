using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Storage;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Simulation;

/// <summary>
/// A simulated node from one start until it stops (one incarnation). It hosts a <see cref="Nodes.Node"/> as
/// <c>FloodActor</c> does in production, with a mailbox, a clock, and simulated actors for links and subscribers. It
/// makes no protocol decisions.
/// </summary>
internal sealed class SimNode : SimActorMailbox, INodeDriver
{
    private static readonly long Start2026 = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc).Ticks;

    private readonly List<SimActorMailbox> _links = [];
    private readonly List<SimSubscriber> _subscribers = [];
    private readonly List<LinkState?> _ticking = []; // null for the node itself
    private readonly Action _tick;
    private readonly long _clockOffset;
    private int _lastLinkNumber;
    private long _timerGeneration;
    private long _walked;
    private bool _isBusy;

    public SimNode(SimWorld world, int index, ulong incarnation, FloodSettings settings)
        : base(new SimProcess(world.Random.Fork(incarnation)))
    {
        (World, Index, Incarnation, Settings) = (world, index, incarnation, settings);
        Random = world.Random.Fork(incarnation + 1);
        _clockOffset = Random.Between(1, 1_000_000);
        Queue = new AppendQueue(settings.AppendQueue, settings.AppendQueueBytes);
        Record = new ExpectedNodeState(this);
        var salt = Random.NextULong();
        Store = world.StoreOf(index);
        var seen = new OracleReportingSeenSet(
            world.Mutation.SeenSet(world.CreateSeenSet(settings, incarnation, salt, Store is not null)), this);
        Record.Seen = seen;
        var setup = new NodeCreationParameters(
            world.Mutation.Settings(WithValidator(settings)), NameOf(index), world.Network.AddressOf(index), Queue,
            RejectedAppends)
        {
            Incarnation = incarnation,
            Salt = salt,
            WindowBudget = new FlowControlMemoryBudget(settings.ReassemblyBytes),
            Stored = Store?.Open(this),
            TransportFrame =
                world.Mutation.TransportFrame(world.Options.TransportFrames.GetValueOrDefault(index, int.MaxValue)),
        };
        Node = new Node(setup, this, world.Mutation.Rule, seen);
        Node.State.Events.Observer = e => World.Oracle.Reporting.OnEvent(this, e);
        Node.State.Shared.SurplusObserver = id => World.Oracle.Delivery.OnSurplusHistory(this, id);
        Node.State.Keys.Expired = tombstone => World.Oracle.Expiry.OnExpired(this, tombstone);
        // Simulated key tables are small, so half of the nodes compare digests for any number of keys.
        if ((salt & 1) == 0) Node.State.KeyReplicator.Reconciler.MinKeysForDigest = 1;
        _tick = () =>
        {
            World.Mutation.Ticking(this);
            Node.Tick(Time);
        };
    }

    private long Walked => Node.State.PeersWalked + Node.State.Keys.EntriesEnumerated + Node.Walked;

    private FloodSettings WithValidator(FloodSettings settings) =>
        World.Options.RejectsOneIn.TryGetValue(Index, out var oneIn)
            ? settings with
            {
                Validator = new RandomlyRejectingValidator(new SeededRandom(Incarnation ^ 0x7E2D1C75), oneIn),
            }
            : World.Options.RefusesOneIn.TryGetValue(Index, out oneIn)
                ? settings with { Validator = new ContentHashRejectingValidator(oneIn) }
                : World.Options.MostInASecond > 0
                    ? settings with { Validator = new SimRateLimitValidator(this, World.Options.MostInASecond) }
                    : settings;

    public SimWorld World { get; }

    public int Index { get; }

    public ulong Incarnation { get; }

    public FloodSettings Settings { get; }

    public Node Node { get; }

    /// <summary>
    /// Whether the node has started. Until then, its log holds everything that was recovered from the store.
    /// </summary>
    public bool HasStarted { get; private set; }

    /// <summary>The logged warnings that have no event.</summary>
    public List<string> Warnings { get; } = [];

    public AppendQueue Queue { get; }

    public SimPublisher Publisher => field ??= new SimPublisher(this);

    public RejectedAppendCounters RejectedAppends { get; } = new();

    public SeededRandom Random { get; }

    /// <summary>The store, which outlives the process, or null if the node has none.</summary>
    public SimStore? Store { get; }

    /// <summary>The state that the invariant checkers expect this node to have.</summary>
    public ExpectedNodeState Record { get; }

    public string Name => NameOf(Index);

    /// <summary>The running actors that connect this node to other nodes or to external streams of values.</summary>
    public List<SimActorMailbox> Links => _links;

    public List<SimSubscriber> Subscribers => _subscribers;

    /// <summary>The subscriber whose message handler appends further messages, or null if the node has none.</summary>
    public SimReentrantSubscriber? ReentrantSubscriber { get; private set; }

    /// <summary>
    /// The peak number of links since the node's mailbox was last empty. The invariant checkers derive the allowed
    /// mailbox length from this number.
    /// </summary>
    public int LinksWhileWaiting { get; set; }

    /// <summary>The processing time of each mailbox message, in microseconds.</summary>
    public long MicrosPerMessage { get; set; }

    /// <summary>
    /// A measure of the node's CPU work, for performance tests: the number of peers, links, keys and callers that it
    /// has iterated over.
    /// </summary>
    public long Steps { get; private set; }

    /// <summary>Whether the node has ever been frozen or slowed, which exempts it from timeout checks.</summary>
    public bool WasStalled { get; set; }

    /// <summary>When the node last resumed from a freeze. Peer timeouts count from this time.</summary>
    public long ThawedAt { get; set; }

    /// <summary>The wall-clock skew, in microseconds.</summary>
    public long ClockSkewMicros { get; set; }

    /// <summary>The node's monotonic clock, in milliseconds.</summary>
    public long Now => (World.Time / 1000) + _clockOffset;

    public MonotonicAndWallTime Time => new(Now, Start2026 + ((World.Time + ClockSkewMicros) * 10));

    /// <summary>
    /// The time, by the node's clock, at which its graceful shutdown must be complete. Null if the node is not shutting
    /// down.
    /// </summary>
    public long? LeaveBy { get; set; }

    /// <summary>
    /// Restarts the node once its graceful shutdown has finished, or is null if no restart is waiting.
    /// </summary>
    public Action? Restart { get; set; }

    public override bool IsBusy => _isBusy;

    public static string NameOf(int index) => $"n{index}";

    public void Start()
    {
        World.Queue.Schedule(World.Time + Random.Between(0, World.TickMicros), SimEventKind.Tick, Index, this);
        var delay = SimWorld.Micros(World.Options.SubscriberDelay);
        Subscribe(new SimSubscriber(this, wantsDrops: (Incarnation & 1) == 0, replay: false, delay));
        if (World.Options.Appends.Any(append => append.IsByHandler && append.Node == Index))
            Subscribe(ReentrantSubscriber = new SimReentrantSubscriber(this, Math.Max(delay, World.TickMicros)));
        Post(() =>
        {
            HasStarted = true;
            Node.Start(Time);
        });
        Process.Run();
    }

    /// <summary>Kills the process without notifying its actors.</summary>
    public void Stop()
    {
        Process.HasEnded = true;
        foreach (var link in _links.ToList()) link.Close();
        Close();
    }

    public void Subscribe(SimSubscriber subscriber)
    {
        _subscribers.Add(subscriber);
        Record.Subscribers.Add(subscriber);
        Post(subscriber.Start);
    }

    public void Unsubscribe(SimSubscriber subscriber)
    {
        _subscribers.Remove(subscriber);
        Post(() =>
        {
            Node.Unsubscribe(subscriber.Subscriber, Time);
            subscriber.HasEnded = true;
            World.Mutation.Unsubscribed(this, subscriber);
        });
    }

    /// <summary>Removes a durable subscriber that has unsubscribed.</summary>
    public void Ended(SimDurableSubscriber subscriber) => _subscribers.Remove(subscriber);

    /// <summary>
    /// Adds the actor for a link to another node or to an external stream. <c>create</c> receives the next link number.
    /// </summary>
    public T Add<T>(Func<int, T> create)
        where T : SimActorMailbox
    {
        var driver = create(++_lastLinkNumber);
        _links.Add(driver);
        return driver;
    }

    public void OnBatch(Link link, ReceivedBatch batch)
    {
        World.Oracle.Keys.BeforeBatch(this, link, batch);
        var forgotten = Node.State.Counters.RemovalsForgotten;
        Node.OnBatch(link, batch, Time);
        if (Node.State.Counters.RemovalsForgotten > forgotten) World.Oracle.Keys.OnEvictedDuringBatch(this, link);
    }

    /// <summary>Removes a stopped link actor and notifies the node, like Akka's <c>Terminated</c> message.</summary>
    public void OnDriverStopped(SimActorMailbox driver, Link link)
    {
        _links.Remove(driver);
        Post(() => Node.OnGone(link, Time));
    }

    /// <summary>
    /// Fires the node's and links' timers and schedules the next tick. Timers do not fire while the process is frozen.
    /// </summary>
    public void OnTimer()
    {
        if (Process.HasEnded) return;
        World.Queue.Schedule(World.Time + World.TickMicros, SimEventKind.Tick, Index, this);
        if (Process.IsFrozen) return;
        if (TryIdleTick())
        {
            World.Oracle.Links.AfterTick(this);
            return;
        }
        if (World.Mutation.TicksLinks)
        {
            foreach (var driver in _links)
                if (driver is SimLink link) link.Post(link.Tick);
        }
        Post(_tick);
        Process.Run();
        World.Oracle.Links.AfterTick(this);
    }

    /// <summary>
    /// A fast path for timer ticks that at most send a ping, as most ticks do. It bypasses the mailboxes and the
    /// invariant checks. Returns false if the tick has other work to do.
    /// </summary>
    private bool TryIdleTick()
    {
        var now = Now;
        if (!Process.IsIdle || _isBusy || MicrosPerMessage > 0 || World.Mutation != Mutation.None
            || !Node.IsIdleAt(now))
            return false;
        _ticking.Clear();
        foreach (var driver in _links)
        {
            if (driver is not SimLink link) continue;
            if (!link.State.IsQuietAt(now)) return false;
            _ticking.Add(link.State);
        }
        _ticking.Add(null);
        // Tick in the same random order as the mailboxes would. Each ping draws a random number to decide whether it is
        // lost, so a different order would change the run.
        for (var count = _ticking.Count; count > 0; count--)
        {
            var at = Process.Next(count);
            _ticking[at]?.Tick(now);
            _ticking[at] = _ticking[count - 1];
        }
        Node.Tick(Time);
        return true;
    }

    protected override void Handle(object message, object? from)
    {
        switch (message)
        {
            case Hello hello:
                World.Mutation.Admitting(this, null);
                Node.OnHello(hello, new SimHandshakeInitiator(this, (ISimNetworkEndpoint)from!), Time);
                break;
            case ReceivedBatch batch: OnBatch((Link)from!, batch); break;
            case LinkBatchDemand demand: Node.OnDemand((Link)from!, demand, Time); break;
        }
    }

    protected override void BeforeMessage() => _walked = Walked;

    protected override void AfterMessage()
    {
        // Add up the node's loop iterations (its CPU cost) before the invariant checks run, because the checks also
        // iterate over the peers and would inflate the count.
        Steps += Walked - _walked;
        World.Oracle.AfterStep(this);
        _walked = Walked;
        World.Mutation.Stepped(this);
        Steps += Walked - _walked;
        if (MicrosPerMessage == 0) return;
        _isBusy = true;
        World.Later(MicrosPerMessage, () =>
        {
            _isBusy = false;
            if (QueuedCount > 0) Process.MarkReady(this);
            Process.Run();
        });
    }

    ulong INodeDriver.Random() => Random.NextULong();

    ILinkDriver INodeDriver.Dial(Link link, LinkSetup setup, string address) =>
        Add(number => new SimLink(this, number, link, setup, World.Network.IndexOf(address), null));

    ILinkDriver INodeDriver.Accept(Link link, LinkSetup setup, IHandshakeInitiator dialler)
    {
        Record.AnsweredSessions.Add(setup.PeerSession);
        return Add(number => new SimLink(this, number, link, setup, -1, ((SimHandshakeInitiator)dialler).End));
    }

    // Nothing to do: the invariant checkers receive every event by observing the node's event log.
    void INodeDriver.Raised(FloodEvent @event)
    {
    }

    void INodeDriver.LogWarning(string text)
    {
        Warnings.Add(text);
        World.Oracle.Promptness.CheckWarning(this, text);
    }

    (string? Hint, bool IsFault) INodeDriver.DiagnoseUnreachable(Link link) => default;

    void INodeDriver.OnStillUnreachable(FloodAddress address, string? hint)
    {
    }

    void INodeDriver.ReceivedKey(FloodMessage message) => World.Oracle.Keys.OnStored(this, message);

    void INodeDriver.Received(long from) => World.Oracle.Delivery.OnReceived(this, from);

    void INodeDriver.Pause(PublisherKind publishers, long durationMs)
    {
        World.Oracle.Promptness.CheckPause(this, durationMs);
        Publisher.Pause(publishers, durationMs);
    }

    void INodeDriver.DelayCalls(PublisherKind publishers, long durationMs)
    {
        World.Oracle.Promptness.CheckPause(this, durationMs);
        Publisher.DelayCalls(publishers, durationMs);
    }

    void INodeDriver.WakeAt(long time)
    {
        var wake = ++_timerGeneration;
        World.Later(Math.Max(0, time - Now) * 1000, () =>
        {
            if (wake != _timerGeneration || Process.HasEnded || Process.IsFrozen) return;
            Post(_tick);
            Process.Run();
        });
    }

    void INodeDriver.Write(WriteBatch writeBatch) => Store!.Write(writeBatch, this);

    void INodeDriver.Read(PendingRangeRead range) => Store!.Read(range, this);

    void INodeDriver.Left() => World.Left(this);
}
