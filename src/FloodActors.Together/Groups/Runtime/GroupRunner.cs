using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FloodActors.Storage;
using FloodActors.Together.Presence;

namespace FloodActors.Together.Groups;

/// <summary>
/// Connects the <see cref="GroupMemberStateMachine"/> of a consumer group to a running node. The runner feeds it log
/// entries, keyed values, the reachable members and the time, and performs the side effects that it requests. The
/// runner makes no decisions.
/// </summary>
internal sealed partial class GroupRunner
{
    /// <summary>A member reads ahead with at most a tenth of the memory that the process may use.</summary>
    private const int ReadAheadHeapDivisor = 10;

    /// <summary>
    /// The creation task of each node's member of each group. An entry reserves the group from the start of the
    /// creation. If the creation fails, its entry is removed first and its task is then cancelled.
    /// </summary>
    private static readonly ConcurrentDictionary<(IActorRef Flood, string Group), Task<GroupRunner>> Running = new();

    private static readonly HandlerThreadPool Handlers = new("flood group handler");

    /// <summary>Cancellations have their own threads, so that they do not queue behind starting handlers.</summary>
    private static readonly HandlerThreadPool Cancellations = new("flood group cancellation");

    private readonly Lock _gate = new();
    private readonly Task<GroupRunner> _creation;
    private readonly Flood _flood;
    private readonly GroupDefinition _definition;
    private readonly GroupHandler _handler;
    private readonly PresenceService _presence;
    private readonly Member _self;
    private readonly GroupMemberStateMachine _member;
    private readonly EscapingLogger _log;
    private readonly MessageCopyStore _copies;
    private readonly NameConflictDetector _nameConflicts;
    private readonly Timer _timer;
    private readonly List<IAsyncDisposable> _subscriptions = [];
    private readonly TaskCompletionSource _hasReadLog = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _ended = new();
    private Task _lifetime = Task.CompletedTask;
    private long _timerDueAt = long.MaxValue;
    private volatile GroupStatus? _finalStatus;
    private volatile bool _hasActorStopped;

    private GroupRunner(
        Flood flood, GroupDefinition definition, DeliveryPolicy policy, GroupTimeouts timeouts, GroupHandler handler,
        PresenceService presence, ulong memberId, Task<GroupRunner> creation)
    {
        (_flood, _definition, _handler, _presence, _creation) = (flood, definition, handler, presence, creation);
        _testClock = flood.TestClock;
        _self = new Member(memberId, presence.Present[0].Name);
        _member = new GroupMemberStateMachine(_self, definition, policy, timeouts, this, Environment.TickCount64);
        var system = BackgroundWork.SystemOf(flood);
        _log = EscapingLogger.For(
            system, typeof(GroupRunner), $"{(definition.IsSingleton ? "singleton" : "group")} {definition.Id}");
        (_records, _values) = (GroupMessageDto.TopicOf(flood), GroupValueDto.TopicOf(flood));
        _votes = flood.Topic(VoteRecord.Topic, VoteJsonContext.Default.VoteRecord);
        _orderedStarts = policy.CallsQueueInMailbox ? new() : null;
        _copies = new MessageCopyStore(flood, definition, handler, _log, Enter);
        _nameConflicts = new(definition, presence.Present[0].Application, [.. handler.Classes], _log);
        _timer = new Timer(_ => OnTimer());
        // Ignore a dispatcher that the application has chosen for its callbacks, which could block the member.
        _readSignal = new ReadLoopSignal(system.Dispatchers.Lookup(new FloodSettings().ListenerDispatcher));
        Telemetry = new GroupTelemetry(flood, definition, _member);
        handler.OnStarting(definition.Name, _log);
    }

    public static IEnumerable<GroupRunner> All => Running.Values.Select(IfCreated).OfType<GroupRunner>();

    public Flood Flood => _flood;

    public GroupDefinition Definition => _definition;

    public GroupTelemetry Telemetry { get; }

    public GroupStatus Status
    {
        get
        {
            lock (_gate) return _finalStatus ?? _member.Status;
        }
    }

    /// <inheritdoc cref="MemberTypePolicy.PassedOver"/>
    public long PassedOver => _member.PassedOver;

    public static GroupRunner? Find(Flood flood, string groupId) =>
        IfCreated(Running.GetValueOrDefault((flood.Actor, groupId)));

    /// <summary>Whether a member of this node is being created, and will soon ask for the log.</summary>
    public static bool IsAnyStarting(Flood flood) =>
        Running.Any(entry => !entry.Value.IsCompleted && entry.Key.Flood.Equals(flood.Actor));

    /// <summary>Completes when the members that this node is creating have been created or have failed.</summary>
    public static Task WhenCreatedAsync(Flood flood) => Task.WhenAll(
        Running.Where(entry => entry.Key.Flood.Equals(flood.Actor)).Select(entry => Task.WhenAny(entry.Value)));

    /// <summary>Starts a group member on this node. The task completes when the member has joined.</summary>
    public static async Task<GroupRunner> StartAsync(
        Flood flood, GroupDefinition definition, DeliveryPolicy policy, GroupHandler handler,
        CancellationToken cancellation, GroupTimeouts? timeouts = null)
    {
        cancellation.ThrowIfCancellationRequested();
        timeouts ??= new GroupTimeouts
        {
            HeartbeatTimeoutMs = (long)flood.Settings.PeerTimeout.TotalMilliseconds,
            KeepForMs = (long)flood.Settings.StoreKeepFor.TotalMilliseconds,
            KeepUnhandledMs = (long)flood.Settings.StoreKeepUnhandled.TotalMilliseconds,
            KeepBytes = flood.Settings.StoreKeepBytes,
            ReadAheadBytes = Math.Min(
                GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / ReadAheadHeapDivisor, GroupTimeouts.MaxReadAheadBytes),
        };
        var key = (Flood: flood.Actor, Group: definition.Id);
        var creation = new TaskCompletionSource<GroupRunner>(TaskCreationOptions.RunContinuationsAsynchronously);
        while (!Running.TryAdd(key, creation.Task))
        {
            if (handler.Actor is { } actor && await WaitForStoppingActorAsync(key, actor, cancellation)
                .ConfigureAwait(false)) continue;
            var holder = IfCreated(Running.GetValueOrDefault(key))?._handler.Actor;
            throw new InvalidOperationException(
                $"This node already has a member of '{definition.Id}'{(holder is null ? "" : $" ({holder.Path})")}: "
                + $"dispose of it first, or use another name for {handler.Actor?.Path.ToString() ?? "this handler"}.");
        }
        GroupRunner runner;
        try
        {
            var memberId = Member.NewId();
            AnnounceTypes(flood, definition, memberId, handler.Types);
            Task<GroupRunner> creating;
            // Timers and loops would otherwise keep the caller's AsyncLocal values and trace for their whole life.
            using (ExecutionContext.SuppressFlow())
                creating = Task.Run(
                    () => CreateAsync(flood, definition, policy, timeouts, handler, memberId, creation.Task),
                    CancellationToken.None);
            // The caller's token does not end this wait, because a runner that is created later would have no owner.
            runner = await creating.ConfigureAwait(false);
        }
        catch
        {
            Running.TryRemove(new(key, creation.Task));
            creation.SetCanceled(CancellationToken.None);
            throw;
        }
        creation.SetResult(runner);
        flood.LeaveGroups ??= LeaveGroupsOf(flood);
        try
        {
            var waiter = $"the member of '{definition.Id}'";
            // The time for reading the node's own log is no wait for peers, and the reader logs its progress.
            await flood.AwaitPeersAsync(Reached(runner._hasReadLog), waiter).ConfigureAwait(false);
            await flood.AwaitInitialSyncAsync(Reached(runner._joined), waiter).ConfigureAwait(false);
            if (runner._joined.Task.IsCompleted || runner._hasActorStopped) return runner;
            throw new ObjectDisposedException(
                nameof(Flood), $"The flood ended before this node had joined '{definition.Id}'.");
        }
        catch
        {
            await runner.StopAsync(abandons: true, new CancellationToken(canceled: true)).ConfigureAwait(false);
            throw;
        }

        Task Reached(TaskCompletionSource stage) => Task.WhenAny(stage.Task, runner._lifetime).WaitAsync(cancellation);
    }

    /// <summary>
    /// Leaves the group. Running handler calls may finish until the deadline, and are then cancelled.
    /// </summary>
    /// <param name="abandons">Whether to stop even if the handlers ignore their cancellation.</param>
    /// <param name="deadline">Ends the wait for the running handlers.</param>
    public async Task StopAsync(bool abandons, CancellationToken deadline)
    {
        Enter(member => member.Leave());
        // A handler that stops its own member must not wait here, because the stop waits for that handler.
        if (IsInsideHandler) return;
        await using (deadline.Register(OnDeadline).ConfigureAwait(false)) await _lifetime.ConfigureAwait(false);
        Unregister();

        void OnDeadline()
        {
            if (abandons) _copies.OnStopDeadline();
            Enter(member => member.CancelCalls(abandons));
        }
    }

    /// <summary>Calls <see cref="StopAsync"/> with the deadline that applies to disposal.</summary>
    public async ValueTask StopForDisposalAsync(bool abandons)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await StopAsync(abandons, deadline.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Passes an input to the member's state machine under the lock, appends the resulting records and schedules the
    /// next tick. Does nothing once the runner has ended.
    /// </summary>
    public void Enter(Action<GroupMemberStateMachine>? input)
    {
        lock (_gate)
        {
            if (_finalStatus is not null) return;
            try
            {
                var now = Environment.TickCount64;
                _member.Advance(now);
                input?.Invoke(_member);
                ExpediteByTestClock();
                _member.Tick();
                SendUnsent();
                if (_member.HasJoined) _joined.TrySetResult();
                if (_member.IsStopped) _drained.TrySetResult();
                var delay = _unsent.Count > 0 ? SendRetryMs : _member.NextTickInMs;
                if (now + delay >= _timerDueAt) return;
                _timerDueAt = now + delay;
                _timer.Change(delay, Timeout.Infinite);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                Fail(e);
            }
        }
    }

    /// <summary>
    /// If this node's member of a group belongs to an actor that is stopping, waits until that member has left. Returns
    /// false if the member stays.
    /// </summary>
    private static async Task<bool> WaitForStoppingActorAsync(
        (IActorRef Flood, string Group) key, IActorRef successor, CancellationToken cancellation)
    {
        if (!Running.TryGetValue(key, out var creation)) return true;
        // WhenAny does not throw if the other member's creation fails, which leaves the group free for this caller.
        await Task.WhenAny(creation).WaitAsync(cancellation).ConfigureAwait(false);
        if (IfCreated(creation) is not { } holder) return true;
        if (holder._handler.Actor is not { } actor || actor.Equals(successor)
            || !await ActorStopDetector.IsStoppingAsync(actor).WaitAsync(cancellation).ConfigureAwait(false))
            return false;
        await holder._lifetime.WaitAsync(cancellation).ConfigureAwait(false);
        holder.Unregister();
        return true;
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
        _ = GroupMessageDto.TopicOf(flood).Append(GroupMessageCodec.Encode(envelope, new TypesAnnounced(types)));
    }

    private static GroupRunner? IfCreated(Task<GroupRunner>? creation) =>
        creation is { IsCompletedSuccessfully: true } ? creation.Result : null;

    private static Func<Task> LeaveGroupsOf(Flood flood) => () => Task.WhenAll(
        All.Where(runner => runner.Flood == flood)
            .Select(runner => runner.StopAsync(abandons: true, CancellationToken.None)));

    private static async Task<GroupRunner> CreateAsync(
        Flood flood, GroupDefinition definition, DeliveryPolicy policy, GroupTimeouts timeouts, GroupHandler handler,
        ulong memberId, Task<GroupRunner> creation)
    {
        var presence = await PresenceService.OfAsync(flood).ConfigureAwait(false);
        var runner = new GroupRunner(flood, definition, policy, timeouts, handler, presence, memberId, creation);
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
        runner._lifetime = runner.LiveAsync();
        if (!definition.IsSingleton) RetryingJobResponder.Start(flood);
        return runner;
    }

    /// <summary>Leaves the group when an actor stops, without waiting for the replies that will not come.</summary>
    private async Task WatchActorAsync(IActorRef actor)
    {
        await actor.WatchAsync(_ended.Token).ConfigureAwait(false);
        _hasActorStopped = true;
        Enter(member => member.CancelCalls(abandons: true));
    }

    private async Task LiveAsync()
    {
        if (_handler.Actor is { } actor) _ = Guard(WatchActorAsync(actor));
        var loops = Task.WhenAll(
            Guard(ReadLoopAsync()), Guard(WatchPresenceAsync()), Guard(_copies.RunAsync(_ended.Token)),
            Guard(_copies.PollAsync(_ended.Token)), Guard(WatchValuesAsync()));
        await Task.WhenAny(_drained.Task, _flood.Completion).ConfigureAwait(false);
        if (!_flood.Completion.IsCompleted)
        {
            await Task.WhenAny(FlushOutputsAsync(), _flood.Completion).ConfigureAwait(false);
            await Guard(_presence.PublishAsync(WithoutSelf)).ConfigureAwait(false);
        }
        await EndAsync().ConfigureAwait(false);
        await loops.ConfigureAwait(false);
        // A member that has failed stays listed, so that health checks report it.
        if (_finalStatus!.IsHealthy || _flood.Completion.IsCompleted) Unregister();
    }

    /// <summary>Removes this runner's entry from <see cref="Running"/>, but never the entry of a successor.</summary>
    private void Unregister() => Running.TryRemove(new((_flood.Actor, _definition.Id), _creation));

    private async Task EndAsync()
    {
        lock (_gate)
        {
            _finalStatus ??= _member.Status with { State = GroupState.Stopped, Problems = [] };
            foreach (var call in _running) Cancellations.Post(() => Cancel(call));
        }
        _handler.Dispose();
        await _ended.CancelAsync().ConfigureAwait(false);
        _readSignal.Dispose();
        await _timer.DisposeAsync().ConfigureAwait(false);
        foreach (var subscription in _subscriptions) await subscription.DisposeAsync().ConfigureAwait(false);
    }

    private void OnTimer() => Enter(_ => _timerDueAt = long.MaxValue);

    /// <summary>
    /// Fires a call's token on a dedicated thread. <c>CancelAsync</c> would run its callbacks on the thread pool.
    /// </summary>
    private void Cancel(MessageHandlerInvocation call)
    {
        try
        {
            ((CancellationTokenSource)call.DriverState!).Cancel();
        }
        catch (AggregateException e)
        {
            _log.Error(e, "A callback on a handler's cancellation token has thrown an exception");
        }
    }

    /// <summary>
    /// Observes a background task. An unexpected exception stops the member, so that others take over.
    /// </summary>
    private async Task Guard(Task task)
    {
        try
        {
            await task.ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The runner or the flood has ended.
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            lock (_gate) Fail(e);
        }
    }

    private void Fail(Exception error)
    {
        if (_finalStatus is not null) return;
        _log.Error(error, "This member has stopped because of an internal error; the other members take over its work");
        var cause = UntrustedTextSanitizer.EscapeMessage(DeadLetterReason.Describe(error));
        _finalStatus = new GroupStatus(_definition.Name, _definition.Topic)
        {
            IsLocal = true, State = GroupState.Stopped,
            Problems = [$"This member has stopped because of an internal error: {cause} Restart the process."],
        };
        _unsent.Clear();
        _drained.TrySetResult();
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
                    if (one.Name != _definition.Id) continue;
                    members.Add(new(new Member(one.Id, node.Name), one.Rule, one.IsAtWork, one.IsPaused)
                    {
                        Application = node.Application, MayBeStale = !_presence.IsFromLinkedProcess(node),
                    });
                }
            }
            var snapshot = new PresenceSnapshot(
                members, _presence.KnowsNode, _presence.Nodes.Any(node => node.Since is null));
            // Most changes concern other groups.
            var isSame = previous?.HasSilentNodes == snapshot.HasSilentNodes && previous.Members.SequenceEqual(members);
            lock (_gate)
                if (!isSame || _member.HasMembersBeyondPresence) Enter(member => member.OnPresence(snapshot));
            previous = snapshot;
            await changed.WaitAsync(_ended.Token).ConfigureAwait(false);
        }
    }

    private NodeAdvertisement WithoutSelf(NodeAdvertisement own) =>
        own with { Shares = [.. own.Shares.Where(membership => membership.Id != _self.Id)] };
}
