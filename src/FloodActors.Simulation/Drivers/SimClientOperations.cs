namespace FloodActors.Simulation;

/// <summary>
/// Simulates what an application does with a node (append, flush, subscribe and so on), by making the same calls as the
/// public <c>Flood</c> API.
/// </summary>
internal sealed class SimClientOperations(SimWorld world)
{
    /// <summary>The text that identifies a graceful-shutdown call in violation messages.</summary>
    public const string Leaving = "a leave";

    private readonly List<SimPendingCall> _calls = [];
    private readonly Dictionary<SimulatedUse, Action> _endActions = new(ReferenceEqualityComparer.Instance);
    private (SimulatedAppend? Append, MessageId Id) _latest;

    /// <summary>Every asynchronous call that the simulated applications have made to any node.</summary>
    public IReadOnlyList<SimPendingCall> Calls => _calls;

    public void Append(SimulatedAppend append)
    {
        if (world.Nodes[append.Node] is not { } node) return;
        if (append.Stream is not null)
        {
            foreach (var stream in node.Links.OfType<SimStreamPeer>().Where(s => s.Use.Id == append.Stream).ToList())
                stream.Bring(append);
            node.Process.Run();
            return;
        }
        if (append.IsByHandler && node.ReentrantSubscriber is { } reentrant) reentrant.Append(append);
        else if (append.Publisher is not null) node.Publisher.Publish(append);
        else Append(append, AppendCallerKind.Other, then: null);
    }

    /// <summary>Appends a message.</summary>
    /// <param name="append">The message.</param>
    /// <param name="by">The kind of caller.</param>
    /// <param name="then">The continuation that runs on completion, or null if the caller does not wait.</param>
    public void Append(SimulatedAppend append, AppendCallerKind by, Action? then)
    {
        if (world.Nodes[append.Node] is not { } node) return;
        var body = world.Body(append);
        if (body.Length > node.Settings.MaxMessageSize)
        {
            Reject(node,
                new FloodRejection(RejectReason.TooLarge, $"{body.Length} bytes exceed flood.max-message-size"));
            then?.Invoke();
            return;
        }
        var (askedAt, delays) = (world.Time, append.Until is null ? SimPendingCall.Immediate : 0);
        var isAccepted = false;
        var call = append.IsAwaited || append.Until is not null || then is not null
            ? CreateCall<AppendResult>(node, "an append", delays, outcome =>
            {
                if (isAccepted) world.Oracle.Appends.CheckAccepted(node, append, outcome);
                world.Oracle.Appends.OnCompleted(node, append, outcome, askedAt);
                then?.Invoke();
            })
            : null;
        var request = new AppendRequest(append.Kind, body, IdOf(append), call)
        {
            Header = HeaderOf(append), Until = append.Until, By = by,
        };
        // An awaited append takes the path of PublishAsync. Its call still waits, so that the result can be checked.
        var mustWake = false;
        isAccepted = append.IsAwaited && then is null && node.Queue.TryAccept(request, out mustWake);
        var rejection = isAccepted ? null : node.Queue.TryAdd(request, out mustWake);
        if (mustWake) WakeNode(node);
        if (rejection is null && then is not null)
        {
            node.Record.PendingOfHandlers.Enqueue((append, node.Record.QueuedCount));
        }
        else if (rejection is null)
        {
            node.Record.Pending.Enqueue(append);
            node.Record.QueuedCount++;
        }
        else
        {
            call?.Cancel();
            Reject(node, rejection);
            then?.Invoke();
        }
        world.Oracle.Bounds.AfterAppend(node);
        node.Process.Run();
    }

    /// <summary>
    /// The hash of an append's content, which is its message id. Returns zero if message ids are sequence numbers
    /// instead.
    /// </summary>
    public MessageId IdOf(SimulatedAppend append)
    {
        if (world.Hash is not { } hash) return default;
        // The latest hash is cached, because this method is called several times in a row for each append.
        if (!ReferenceEquals(append, _latest.Append))
            _latest = (append, Wire.ContentIdHasher.Of(hash, append.Kind, HeaderOf(append), world.Body(append).Span));
        return _latest.Id;
    }

    private static byte[]? HeaderOf(SimulatedAppend append)
    {
        if (append.Topic is null) return null;
        var header = MessageHeader.Create(default, TopicCodecAndKey.Of(append.Topic, "bytes"));
        return append.Headers is null ? header : MessageHeader.WithHeaders(header, append.Headers);
    }

    public void Append(SimulatedKeyWrite key)
    {
        if (world.Nodes[key.Node] is not { } node) return;
        if (key.Revokes)
        {
            Revoke(node, key);
            return;
        }
        if (key.Size > node.Settings.MaxMessageSize)
        {
            Reject(
                node, new FloodRejection(RejectReason.TooLarge, $"{key.Size} bytes exceed flood.max-message-size"));
            return;
        }
        var topic = TopicCodecAndKey.Of(key.Topic, "bytes");
        var subject = key.Lifetime > TimeSpan.Zero
            ? topic.WithKey(key.Name, key.Lifetime) : topic.WithKey(key.Name, removes: key.Size == 0);
        var call = CreateCall<AppendResult>(
            node, "a keyed append", SimPendingCall.Immediate, outcome =>
                world.Oracle.Keys.OnAppendCompleted(node, key, outcome));
        var request = new AppendRequest(PayloadKind.Bytes, world.Body(key), default, call)
        {
            Header = MessageHeader.Create(default, subject),
        };
        var rejection = node.Queue.TryAdd(request, out var mustWake);
        if (mustWake) WakeNode(node);
        if (rejection is not null)
        {
            call.Cancel();
            Reject(node, rejection);
        }
        world.Oracle.Bounds.AfterAppend(node);
        node.Process.Run();
    }

    public void Connect(int from, int to)
    {
        if (world.Nodes[from] is not { } node) return;
        node.Post(() => node.Node.Connect(world.Network.AddressOf(to).Text, null, null, node.Time));
        node.Process.Run();
    }

    public void Disconnect(UnlinkFault unlink)
    {
        if (world.Nodes[unlink.Node] is not { } node) return;
        var name = SimNode.NameOf(unlink.Neighbour);
        node.Post(() =>
        {
            var isUp = node.Node.Links.Any(link => link.IsUp && link.Node!.NodeName == name);
            var id = unlink.ByAddress ? $"{name}:1" : name;
            var existed = node.Node.Disconnect(id, "the schedule says so", node.Time);
            if (isUp && !existed)
                world.Oracle.Break(Guarantee.Alive, $"{node.Name} says that it has no peer {name} to disconnect");
        });
        node.Process.Run();
    }

    public void Leave(SimNode node)
    {
        node.Post(() =>
        {
            if (node.LeaveBy is not null || node.Node.HasEnded) return;
            NodeStateAtFlushStart? snapshot = null;
            var call = CreateCall<FlushResult>(node, Leaving, 6, outcome =>
            {
                if (snapshot is null) return;
                world.Oracle.Completions.OnFlushed(node, snapshot, outcome, mayTimeOut: true);
                world.Oracle.Completions.CheckLeaveResult(node, snapshot, outcome);
            });
            node.LeaveBy = node.Now + (long)node.Settings.LeaveTimeout.TotalMilliseconds;
            snapshot = world.Oracle.Completions.SnapshotForFlush(node);
            world.Oracle.Promptness.OnLeaving(node);
            node.Node.Leave(call, node.Time);
            world.Mutation.Leaving(node);
        });
        node.Process.Run();
    }

    public void Begin(SimulatedUse use)
    {
        if (world.Nodes[use.Node] is not { } node) return;
        _endActions[use] = use switch
        {
            FlushUse => Flush(node),
            AwaitPeersUse wait => BeginWait(node, wait.Count),
            ConnectUse => BeginConnect(node),
            SubscribeUse subscribe => BeginSubscription(node, subscribe),
            StreamUse stream => BeginStream(node, stream),
            _ => throw new ArgumentException($"{use.GetType().Name} is unknown.", nameof(use)),
        };
        node.Process.Run();
    }

    public void End(SimulatedUse use)
    {
        if (!_endActions.Remove(use, out var end)) return;
        end();
        world.Nodes[use.Node]?.Process.Run();
    }

    /// <summary>Starts a flush. Returns an action that cancels the wait.</summary>
    public Action Flush(SimNode node, Action? then = null)
    {
        NodeStateAtFlushStart? snapshot = null;
        var call = CreateCall<FlushResult>(node, "a flush", 4, outcome =>
        {
            world.Oracle.Completions.OnFlushed(node, snapshot!, outcome, mayTimeOut: false);
            then?.Invoke();
        });
        node.Post(() =>
        {
            snapshot = world.Oracle.Completions.SnapshotForFlush(node);
            node.Node.Flush(call, node.Time);
        });
        return () => Cancel(node, call);
    }

    private Action BeginWait(SimNode node, int count)
    {
        var call = CreateCall<bool>(
            node, $"a wait for {count} peers", 6, _ => world.Oracle.Completions.CheckPeersConnected(node, count));
        node.Post(() => node.Node.WhenConnected(count, call, node.Time));
        return () => Cancel(node, call);
    }

    private Action BeginConnect(SimNode node)
    {
        var calls = new List<SimPendingCall>();
        foreach (var neighbour in world.Options.Topology.NeighboursOf(node.Index))
        {
            if (world.IsUnlinked(node.Index, neighbour)) continue;
            var address = world.Network.AddressOf(neighbour);
            var call = CreateCall<ConnectResult>(node, $"a connect to {address}", 6, outcome =>
                world.Oracle.Completions.CheckConnectResult(node, outcome));
            calls.Add(call);
            node.Post(() => node.Node.Connect(address.Text, null, call, node.Time));
        }
        return () => calls.ForEach(call => Cancel(node, call));
    }

    private Action BeginSubscription(SimNode node, SubscribeUse use)
    {
        var subscriber = new SimSubscriber(
            node, use.Drops, use.Replay, SimWorld.Micros(use.Delay), use.Topic);
        node.Subscribe(subscriber);
        return () => node.Unsubscribe(subscriber);
    }

    private Action BeginStream(SimNode node, StreamUse use)
    {
        SimStreamPeer? stream = null;
        var peer = new StreamPeer(
            use.Id) { Kinds = use.Kinds, CatchUp = use.CatchUp, Remember = use.Remember };
        node.Post(() => node.Node.OpenStream(
            peer,
            (link, origin) =>
            {
                stream = node.Add(_ => new SimStreamPeer(node, use, link, origin));
                world.Oracle.Model.OnStreamConnecting(link, stream.ReceivedModel);
                return stream;
            },
            node.Time));
        return () => node.Post(() => stream?.End(use.Breaks ? LinkEnd.Failure : LinkEnd.Completed));
    }

    /// <summary>
    /// Creates and registers a pending call. See <see cref="SimPendingCall.DeadlineInDelays"/> for its deadline.
    /// </summary>
    private SimPendingCall<T> CreateCall<T>(SimNode node, string what, int delays, Action<T>? check)
    {
        var call = new SimPendingCall<T>(node, what, delays, check);
        _calls.Add(call);
        return call;
    }

    private void Cancel(SimNode node, SimPendingCall call) => node.Post(() =>
    {
        if (call.HasEnded) return;
        node.Node.Forget(call);
        call.Cancel();
        world.Mutation.CallCancelled(node, call);
    });

    private void Reject(SimNode node, FloodRejection rejection)
    {
        node.Record.Refused++;
        world.Mutation.Refused(node);
        if (node.RejectedAppends.Count(rejection)) WakeNode(node);
    }

    private void WakeNode(SimNode node) => node.Post(() =>
    {
        world.Mutation.ProcessingAppends(node);
        node.Node.ProcessAppends(node.Time);
    });

    private void Revoke(SimNode node, SimulatedKeyWrite key)
    {
        node.Post(() =>
        {
            if (node.Node.State.Keys.LatestOf(key.Topic, key.Name) is { } value
                && node.Node.Expire(key.Topic, key.Name, value.Id, node.Time)) world.Oracle.Expiry.OnRevoked(value);
        });
        node.Process.Run();
    }
}
