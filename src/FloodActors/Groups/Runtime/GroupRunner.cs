using Akka.Actor;
using FloodActors.Groups.Records;
using FloodActors.Presence;
using FloodActors.Subscriptions;

namespace FloodActors.Groups;

/// <summary>
/// One member of a consumer group or singleton task on a running node. The runner assembles the member's parts, starts
/// them and ends them. <see cref="MemberLogReader"/> and <see cref="MemberValueReader"/> pass their inputs through the
/// <see cref="MemberGate"/> to the <see cref="GroupMemberStateMachine"/>, whose requests the <see cref="GroupDriver"/>
/// carries out.
/// </summary>
internal sealed class GroupRunner
{
    /// <summary>A member reads ahead with at most a tenth of the memory that the process may use.</summary>
    private const int ReadAheadHeapDivisor = 10;

    private const int ReadPollMs = 5;

    private readonly GroupHandler _handler;
    private readonly PresenceService _presence;
    private readonly Action _unregister;
    private readonly MemberGate _gate;
    private readonly MemberLogReader _reader;
    private readonly MemberValueReader _values;
    private readonly GroupRecordWriter _writer;
    private readonly HandlerCallExecutor _calls;
    private readonly MessageCopyStore _copies;
    private readonly GroupDriver _driver;
    private IAsyncDisposable? _topicRegistration;
    private volatile bool _hasActorStopped;

    private GroupRunner(
        Flood flood, GroupDefinition definition, DeliveryPolicy policy, GroupTimeouts timeouts, GroupHandler handler,
        PresenceService presence, ulong memberId, Action unregister)
    {
        (Flood, Definition, _handler, _presence, _unregister) = (flood, definition, handler, presence, unregister);
        var self = new Member(memberId, presence.Present[0].Name);
        var log = EscapingLogger.For(
            BackgroundWork.SystemOf(flood), typeof(GroupRunner),
            $"{(definition.IsSingleton ? "singleton" : "group")} {definition.Id}");
        var conflicts = new NameConflictDetector(
            definition, presence.Present[0].Application, [.. handler.Classes], log);
        Telemetry = new GroupTelemetry(flood, definition);
        _gate = new MemberGate(definition, log) { TestDelays = flood.TestClock is { } clock ? new(clock) : null };
        _copies = new MessageCopyStore(flood, definition, handler, log, _gate.Enter);
        _values = new MemberValueReader(flood, definition, _gate, conflicts);
        _reader = new MemberLogReader(flood, definition, handler.StartFrom, _gate, _values, _copies, Telemetry, log);
        _writer = new GroupRecordWriter(flood, _gate, log);
        _calls = new HandlerCallExecutor(flood, definition, policy, handler, _gate, _reader, Telemetry, log);
        _driver = new GroupDriver(
            flood, definition, self, handler, presence, _gate, _writer.Queue, _reader, _calls, _copies, conflicts,
            Telemetry, log);
        _gate.Open(
            new GroupMemberStateMachine(self, definition, policy, timeouts, _driver, Environment.TickCount64),
            _writer.Queue);
        handler.OnStarting(definition.Name, log);
    }

    public Flood Flood { get; }

    public GroupDefinition Definition { get; }

    public GroupTelemetry Telemetry { get; }

    /// <summary>Completes when the member has stopped, and its background loops have ended.</summary>
    public Task Lifetime { get; private set; } = Task.CompletedTask;

    /// <inheritdoc cref="GroupHandler.Actor"/>
    public IActorRef? Actor => _handler.Actor;

    public GroupStatus Status => _gate.Status;

    /// <inheritdoc cref="MemberValueReader.RecurringJob"/>
    public (JobScheduleDto? Schedule, JobRunDto? LastRun) RecurringJob => _values.RecurringJob;

    public SubscriberStatistics Statistics =>
        new(Definition.Name, "group", _gate.Member.Handled, _gate.Member.Failed, Status.Lag, _gate.Member.PassedOver);

    /// <summary>Starts a group member on this node. The task completes when the member has joined.</summary>
    public static async Task<GroupRunner> StartAsync(
        Flood flood, GroupDefinition definition, DeliveryPolicy policy, GroupHandler handler,
        CancellationToken cancellation, GroupTimeouts? timeouts = null)
    {
        cancellation.ThrowIfCancellationRequested();
        var expires = flood.Settings.StoreKeepUnhandled < FloodSettings.Forever;
        timeouts ??= new GroupTimeouts
        {
            HeartbeatTimeoutMs = (long)flood.Settings.PeerTimeout.TotalMilliseconds,
            // Unless messages expire, the log keeps a postponed one, which then needs no mirror or relocation.
            KeepForMs = expires ? (long)flood.Settings.StoreKeepFor.TotalMilliseconds : long.MaxValue,
            KeepUnhandledMs = expires ? (long)flood.Settings.StoreKeepUnhandled.TotalMilliseconds : long.MaxValue,
            KeepBytes = flood.Settings.StoreKeepBytes,
            ReadAheadBytes = Math.Min(
                GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / ReadAheadHeapDivisor, GroupTimeouts.MaxReadAheadBytes),
        };
        var runner = await flood.Services.Members.AddAsync(definition.Id, handler.Actor, Create, cancellation)
            .ConfigureAwait(false);
        try
        {
            var waiter = $"the member of '{definition.Id}'";
            // The time for reading the node's own log is no wait for peers, and the reader logs its progress.
            await flood.AwaitPeersAsync(Reached(runner._reader.HasReadLog), waiter).ConfigureAwait(false);
            await flood.AwaitInitialSyncAsync(Reached(runner._gate.Joined), waiter).ConfigureAwait(false);
            if (runner._gate.Joined.IsCompleted || runner._hasActorStopped) return runner;
            throw new ObjectDisposedException(
                nameof(Flood), $"The flood ended before this node had joined '{definition.Id}'.");
        }
        catch
        {
            await runner.StopAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
            throw;
        }

        Task Reached(Task stage) => Task.WhenAny(stage, runner.Lifetime).WaitAsync(cancellation);

        Task<GroupRunner> Create(Action unregister)
        {
            var memberId = Member.NewId();
            AnnounceTypes(flood, definition, memberId, handler.Types);
            // Timers and loops would otherwise keep the caller's AsyncLocal values and trace for their whole life.
            using (ExecutionContext.SuppressFlow())
                return Task.Run(
                    () => CreateAsync(flood, definition, policy, timeouts, handler, memberId, unregister),
                    CancellationToken.None);
        }
    }

    /// <summary>
    /// Leaves the group. Running handler calls may finish until the deadline, and are then cancelled. The member then
    /// stops even if the handlers ignore their cancellation.
    /// </summary>
    public async Task StopAsync(CancellationToken deadline)
    {
        Enter(member => member.Leave());
        // A handler that stops its own member must not wait here, because the stop waits for that handler.
        if (_calls.IsInsideHandler) return;
        await using (deadline.Register(OnDeadline).ConfigureAwait(false)) await Lifetime.ConfigureAwait(false);
        _unregister();

        void OnDeadline()
        {
            _copies.OnStopDeadline();
            Enter(member => member.CancelCalls());
        }
    }

    /// <summary>Calls <see cref="StopAsync"/> with the deadline that applies to disposal.</summary>
    public async ValueTask StopForDisposalAsync()
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await StopAsync(deadline.Token).ConfigureAwait(false);
    }

    /// <inheritdoc cref="MemberGate.Enter"/>
    public void Enter(Action<GroupMemberStateMachine>? input) => _gate.Enter(input);

    /// <inheritdoc cref="MemberValueReader.PassValues"/>
    public void PassValues() => _values.PassValues();

    /// <inheritdoc cref="GroupMemberStateMachine.FindRetrying"/>
    public (List<RetryingItem> Items, int Partitions) FindRetrying(bool includesRunning)
    {
        lock (_gate.Lock)
        {
            if (_gate.IsClosed) return ([], 0);
            var found = _gate.Member.FindRetrying();
            if (includesRunning) found.Items.AddRange(_gate.Member.FindRunning());
            return found;
        }
    }

    /// <summary>Returns what the member knows about a message; null if the member has ended.</summary>
    public MemberJobReport? DescribeJob(MessageId id)
    {
        lock (_gate.Lock) return _gate.IsClosed ? null : _gate.Member.DescribeJob(id);
    }

    /// <summary>Returns a queued message without prefetching others; null if the store has lost it.</summary>
    public async Task<FloodMessage?> PeekAsync(WorkItem item) =>
        item.Payload as FloodMessage ?? await _copies.ReadAsync(item).ConfigureAwait(false);

    /// <summary>Returns the status once the member has read every message that its node has now.</summary>
    /// <exception cref="InvalidOperationException">The member has stopped.</exception>
    public async Task<GroupStatus> GetCurrentStatusAsync(CancellationToken cancellation)
    {
        var end = await Flood.Invoke(node => node.State.Log.Next).ConfigureAwait(false);
        while (true)
        {
            lock (_gate.Lock)
            {
                if (_gate.IsClosed)
                    throw new InvalidOperationException($"This node's member of '{Definition.Id}' has stopped.");
                if (_gate.Member.Head >= end) return _gate.Member.Status;
            }
            _reader.Wake();
            await Task.Delay(ReadPollMs, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Whether the member has read the log up to <paramref name="end"/>, runs no call, and has no message to handle
    /// within <paramref name="horizon"/> from now. A singleton task always counts as idle.
    /// </summary>
    public bool IsIdle(long end, TimeSpan horizon)
    {
        lock (_gate.Lock)
        {
            if (Definition.IsSingleton) return true;
            // The test may have advanced its clock since the last tick.
            Enter(null);
            if (_gate.Member.Head >= end) return _gate.Member.IsIdleFor((long)horizon.TotalMilliseconds);
        }
        _reader.Wake();
        return false;
    }

    /// <summary>
    /// Tells the running members which types the new member receives. The record is queued before the first await, so
    /// it precedes everything that the application publishes after it has started the member.
    /// </summary>
    private static void AnnounceTypes(Flood flood, GroupDefinition group, ulong member, TypeSet types)
    {
        // A single type adds nothing to another member's types.
        if (types.Count < 2) return;
        // The resume position 0 keeps the next member from resuming at this record.
        var envelope = new GroupMessageDto(group.Id, member, flood.Settings.NodeName, 0, ViewPosition: -1);
        // The node logs a rejection, and the member's first checkpoint repeats the types.
        _ = GroupMessageDto.TopicOf(flood)
            .AppendAsync(GroupMessageCodec.Encode(envelope, new TypesAnnounced(types)));
    }

    private static async Task<GroupRunner> CreateAsync(
        Flood flood, GroupDefinition definition, DeliveryPolicy policy, GroupTimeouts timeouts, GroupHandler handler,
        ulong memberId, Action unregister)
    {
        var presence = await flood.Services.PresenceAsync().ConfigureAwait(false);
        var runner = new GroupRunner(flood, definition, policy, timeouts, handler, presence, memberId, unregister);
        try
        {
            await runner.RecoverAsync().ConfigureAwait(false);
            await runner.SubscribeAsync().ConfigureAwait(false);
        }
        catch
        {
            await runner.EndAsync().ConfigureAwait(false);
            throw;
        }
        runner.Lifetime = runner.LiveAsync();
        if (!definition.IsSingleton) flood.Services.OnConsumerStarted();
        return runner;
    }

    /// <summary>
    /// Restores what the group's previous member on this node left in the store, and announces this member's start.
    /// </summary>
    private async Task RecoverAsync()
    {
        await _reader.ResumeAsync().ConfigureAwait(false);
        if (Definition.Topic is { } topic)
        {
            Flood.CheckTopicCase(topic);
            _topicRegistration = Flood.Services.Retention.RegisterMember(topic, Definition.Name, () => Status.Lag);
            await _copies.RestorePostponedAsync(_gate.Member).ConfigureAwait(false);
            // This call fails if a durable subscription on this node has the group's name, because the two would share
            // one dead-letter table.
            var refusal = await _driver.SetOffsetAsync(_gate.Member.Head).ConfigureAwait(false);
            if (refusal is not null) throw new InvalidOperationException(refusal);
            await _copies.RestoreAsync(_gate.Member).ConfigureAwait(false);
        }
        await _driver.AnnounceStartAsync().ConfigureAwait(false);
    }

    private async Task SubscribeAsync()
    {
        await _reader.SubscribeAsync().ConfigureAwait(false);
        await _values.SubscribeAsync().ConfigureAwait(false);
        if (Definition.Topic is { } topic) await _reader.SubscribeToNoticesAsync(topic).ConfigureAwait(false);
    }

    private async Task LiveAsync()
    {
        if (Actor is { } actor) _ = _gate.Guard(WatchActorAsync(actor));
        Task[] loops =
        [
            _reader.RunAsync(), WatchPresenceAsync(), _copies.RunAsync(_gate.Ended), _copies.PollAsync(_gate.Ended),
            _values.RunAsync(),
        ];
        var guarded = Task.WhenAll(loops.Select(_gate.Guard));
        await Task.WhenAny(_gate.Stopped, Flood.Completion).ConfigureAwait(false);
        if (!Flood.Completion.IsCompleted)
        {
            await Task.WhenAny(_writer.DrainAsync(_copies.DrainAsync()), Flood.Completion).ConfigureAwait(false);
            await _gate.Guard(_driver.WithdrawAsync()).ConfigureAwait(false);
        }
        await EndAsync().ConfigureAwait(false);
        await guarded.ConfigureAwait(false);
        // A member that has failed stays listed, so that health checks report it.
        if (Status.IsHealthy || Flood.Completion.IsCompleted) _unregister();
    }

    private async Task EndAsync()
    {
        lock (_gate.Lock)
        {
            _gate.Close();
            _calls.CancelAll();
        }
        _handler.Dispose();
        foreach (var part in (IAsyncDisposable?[])[_gate, _topicRegistration, _reader, _values])
            if (part is not null) await part.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Leaves the group when an actor stops, without waiting for the replies that will not come.</summary>
    private async Task WatchActorAsync(IActorRef actor)
    {
        await actor.WatchAsync(_gate.Ended).ConfigureAwait(false);
        _hasActorStopped = true;
        Enter(member => member.CancelCalls());
    }

    private async Task WatchPresenceAsync()
    {
        PresenceSnapshot? previous = null;
        while (true)
        {
            var (changed, members) = (_presence.Changed, new List<ReachableMember>());
            foreach (var node in _presence.Present)
            {
                foreach (var one in node.Shares)
                {
                    if (one.Name != Definition.Id) continue;
                    members.Add(new(new Member(one.Id, node.Name), one.Rule, one.IsAtWork, one.IsPaused)
                    {
                        Application = node.Application, MayBeStale = !_presence.IsFromLinkedProcess(node),
                        JobSchedule = one.JobSchedule,
                    });
                }
            }
            var snapshot = new PresenceSnapshot(
                members, _presence.KnowsNode, _presence.Nodes.Any(node => node.Since is null));
            // Most changes concern other groups.
            var isSame = previous?.HasSilentNodes == snapshot.HasSilentNodes && previous.Members.SequenceEqual(members);
            lock (_gate.Lock)
                if (!isSame || _gate.Member.HasMembersBeyondPresence) Enter(member => member.OnPresence(snapshot));
            previous = snapshot;
            await changed.WaitAsync(_gate.Ended).ConfigureAwait(false);
        }
    }
}
