using System.Collections.Concurrent;

namespace FloodActors.Tests.Api;

/// <summary>Calls on <c>Flood</c> when the node is full, under backpressure, or has stopped.</summary>
public sealed class OverloadedOrStoppedNodeTests
{
    private static readonly byte[] Body = new byte[900];

    [Fact]
    public async Task Burst_of_rejected_appends_is_counted_without_filling_the_mailbox_or_blocking_queries()
    {
        await using var stuck = await NodeWithBlockedAppends.Start(queue: 8);
        var refused = 0L;
        using var stop = new CancellationTokenSource();
        var storm = Enumerable.Range(0, 3).Select(_ => Task.Factory.StartNew(
            () =>
            {
                while (!stop.IsCancellationRequested)
                    if (IsBusy(stuck.Flood.AppendAsync(FloodPayload.Bytes(Body)))) Interlocked.Increment(ref refused);
            },
            TaskCreationOptions.LongRunning)).ToList();

        await Eventually.Holds(() => Interlocked.Read(ref refused) > 100_000, "many appends are rejected");
        var maxMailboxCount = 0;
        for (var i = 0; i < 50; i++)
        {
            maxMailboxCount = Math.Max(maxMailboxCount, stuck.Flood.MailboxCount());
            await stuck.Flood.StatsAsync().Soon();
        }
        await stop.CancelAsync();
        await Task.WhenAll(storm);

        Assert.InRange(maxMailboxCount, 0, 32);
        Assert.Equal(refused, (await stuck.Flood.StatsAsync()).Rejected[RejectReason.Busy]);
        await Eventually.Holds(
            () => stuck.ReportedRejections(RejectReason.Busy) == refused, "the events account for all rejections");
        Assert.InRange(stuck.Events.OfType<MessageRejected>().Count(), 1, 100);
    }

    [Fact]
    public async Task Appends_beyond_the_queue_limit_are_rejected_as_busy()
    {
        await using var stuck = await NodeWithBlockedAppends.Start(queue: 100);
        var appends = Enumerable.Range(0, 20_000).Select(i => stuck.Flood.AppendAsync($"append {i}")).ToList();
        // The queue holds twice the setting, and the setup has already queued one append.
        Assert.Equal(200, (await stuck.Flood.StatsAsync()).AppendsWaiting);
        Assert.Equal(20_000 - 199, appends.Count(IsBusy));
        stuck.Release();
        Assert.Equal(199, (await Task.WhenAll(appends).Soon()).OfType<Appended>().Count());
    }

    [Fact]
    public async Task Idle_subscriber_receives_a_new_message_without_waiting_for_the_periodic_timer()
    {
        await using var local = new LocalOnlyActorSystem();
        using var called = new SemaphoreSlim(0);
        var flood = Flood.Start(local.System, new FloodCallbacks
        {
            OnChange = _ => called.Release(),
            OnDrop = _ => called.Release(),
        }, settings => settings with { Capacity = 1 });
        Assert.IsType<Appended>(await flood.AppendAsync("first"));
        Assert.True(await called.WaitAsync(Eventually.DefaultTimeout));
        using var timeout = new CancellationTokenSource(Eventually.DefaultTimeout);
        // If delivery waited for the node's periodic timer tick, each iteration would take 250 ms.
        for (var i = 0; i < 5000; i++)
        {
            _ = flood.AppendAsync($"{i}");
            await called.WaitAsync(timeout.Token); // the message
            await called.WaitAsync(timeout.Token); // the message that it evicts
        }
    }

    [Fact]
    public async Task Appends_blocked_by_backpressure_resume_without_waiting_for_the_periodic_timer()
    {
        // The test scheduler is never advanced, so the node's periodic timer never fires.
        await using var local = new LocalOnlyActorSystem(
            "akka.scheduler.implementation = \"Akka.TestKit.TestScheduler, Akka.TestKit\"");
        var delivered = 0;
        var flood = Flood.Start(
            local.System,
            new FloodCallbacks { OnChange = _ => Interlocked.Increment(ref delivered), OnDrop = _ => { } },
            NodeWithBlockedAppends.Small);
        var appends = Enumerable.Range(0, 40).Select(i => flood.AppendAsync(NodeTestHelpers.Numbered(900, i))).ToList();
        Assert.All(await Task.WhenAll(appends).Soon(), result => Assert.IsType<Appended>(result));
        await Eventually.Holds(() => delivered == 40, "all messages are delivered");
        Assert.Equal(0, (await flood.StatsAsync()).SubscriberSkipped);
    }

    [Fact]
    public async Task Cancelled_WhenConnectedAsync_and_ConnectAsync_calls_are_removed_from_the_pending_calls()
    {
        await using var node = TestNode.Start("node");
        var nowhere = $"127.0.0.1:{FreePort.Next()}";
        using (var stop = new CancellationTokenSource())
        {
            List<Task> waits = [];
            for (var i = 0; i < 200; i++)
            {
                waits.Add(node.Flood.WhenConnectedAsync(9, stop.Token));
                waits.Add(node.Flood.ConnectAsync(nowhere, cancellation: stop.Token));
            }
            Assert.Equal(400, await node.Flood.Inspect(n => n.PendingCallCount));
            await stop.CancelAsync();
            foreach (var wait in waits) await Assert.ThrowsAnyAsync<OperationCanceledException>(() => wait.Soon());
        }
        Assert.Equal(0, await node.Flood.Inspect(n => n.PendingCallCount));
        Assert.True(await node.Flood.DisconnectAsync(nowhere));
    }

    [Fact]
    public async Task Every_API_call_completes_or_throws_instead_of_hanging_after_LeaveAsync()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        List<Task> early = [flood.WhenConnectedAsync(2), flood.ConnectAsync("/system/nobody")];
        var subscription = await flood.Topic<int>("t").OnEachAsync(_ => { });
        Assert.Empty((await flood.LeaveAsync().Soon()).Peers);

        Assert.Equal(FloodEndCause.Left, (await flood.Completion.Soon()).Cause);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => early[0].Soon());
        Assert.IsType<ConnectRefused>(await ((Task<ConnectResult>)early[1]).Soon());
        Func<Task>[] questions =
        [
            () => flood.ConnectAsync("127.0.0.1:1"), () => flood.DisconnectAsync("x"), () => flood.DataAsync(),
            () => flood.PeersAsync(),
            () => flood.StatsAsync(), () => flood.WhenConnectedAsync(),
            () => flood.Topic<int>("t").OnEachAsync(_ => { }),
            () => flood.SubscribeAsync(local.System.ActorOf(Akka.TestKit.TestActors.BlackHoleActor.Props)),
            async () => await flood.EventsAsync().GetAsyncEnumerator().MoveNextAsync(),
        ];
        foreach (var question in questions) await Assert.ThrowsAsync<ObjectDisposedException>(() => question().Soon());
        Assert.Empty((await flood.FlushAsync().Soon()).Peers);
        Assert.Equal(
            RejectReason.Leaving, Assert.IsType<Rejected>(await flood.AppendAsync("late").Soon()).Rejection.Reason);
        await subscription.DisposeAsync().AsTask().Soon();
        Assert.Empty((await flood.LeaveAsync().Soon()).Peers);
    }

    [Fact]
    public async Task Max_peers_limits_inbound_and_outbound_links_together()
    {
        await using var hub = TestNode.Start("hub", configure: s => s with { MaxPeers = 2 });
        await using var first = TestNode.Start("first");
        await using var second = TestNode.Start("second");
        await using var third = TestNode.Start("third");

        // Dials to unreachable addresses leave room for inbound links, but at most max-peers addresses may be dialled,
        // so the third ConnectAsync is refused.
        _ = hub.Flood.ConnectAsync($"127.0.0.1:{FreePort.Next()}");
        var late = FreePort.Next();
        var toLate = hub.Flood.ConnectAsync($"127.0.0.1:{late}");
        Assert.Equal(
            LinkEnd.TooManyPeers,
            Assert.IsType<ConnectRefused>(await hub.Flood.ConnectAsync(third.Address).Soon()).Cause);
        Assert.Equal(new Connected("hub"), await first.Flood.ConnectAsync(hub.Address).Soon());
        Assert.Equal(new Connected("hub"), await second.Flood.ConnectAsync(hub.Address).Soon());
        // The dialling end completes its handshake first, so the hub may not count both links yet.
        await hub.Flood.WhenConnectedAsync(2).Soon();
        Assert.Equal(
            LinkEnd.TooManyPeers,
            Assert.IsType<ConnectRefused>(await third.Flood.ConnectAsync(hub.Address).Soon()).Cause);

        // A dialled peer that starts later gets no priority over established links.
        await using var alive = TestNode.Start("late", $"akka.remote.dot-netty.tcp.port = {late}");
        Assert.Equal(LinkEnd.TooManyPeers, Assert.IsType<ConnectRefused>(await toLate.Soon()).Cause);
        Assert.Equal(2, (await hub.Flood.StatsAsync()).Peers);
    }

    private static bool IsBusy(Task<AppendResult> append) =>
        append is { IsCompleted: true, Result: Rejected { Rejection.Reason: RejectReason.Busy } };
}

/// <summary>A node with <c>on-lag = wait</c> whose appends are blocked by a callback that has not returned.</summary>
internal sealed class NodeWithBlockedAppends : IAsyncDisposable
{
    private readonly LocalOnlyActorSystem _local = new();
    private readonly ManualResetEventSlim _release = new();
    private readonly ConcurrentQueue<FloodEvent> _events = new();

    public Flood Flood { get; private set; } = null!;

    public IEnumerable<FloodEvent> Events => _events;

    public static FloodSettings Small(FloodSettings settings) => settings with
    {
        OnLag = LagPolicy.Wait, Capacity = 1, MaxMessageSize = 1024, MaxLag = 2048,
        ListenerBatch = 1,
    };

    public static async Task<NodeWithBlockedAppends> Start(int queue)
    {
        var node = new NodeWithBlockedAppends();
        node.Flood = Flood.Start(
            node._local.System, new FloodCallbacks { OnChange = _ => node._release.Wait() },
            s => Small(s) with { AppendQueue = queue });
        await node.Flood.SubscribeAsync(
            node._local.System.ActorOf(Akka.Actor.Props.Create(() => new EventCollector(node._events))), drops: false);
        // Append until an append stays queued even though the actor subscriber has received every message.
        for (var i = 0; await node.Flood.Inspect(n => n.AppendProcessor.Count) == 0; i++)
        {
            _ = node.Flood.AppendAsync(NodeTestHelpers.Numbered(900, i));
            var taken = await node.Flood.Inspect(n => n.State.Log.Next);
            await Eventually.Holds(
                () => node.Events.OfType<MessageAppended>().Count() >= taken, "the actor has caught up");
        }
        return node;
    }

    public long ReportedRejections(RejectReason reason) =>
        _events.OfType<MessageRejected>().Where(e => e.Rejection.Reason == reason).Sum(e => e.Count);

    public void Release() => _release.Set();

    public async ValueTask DisposeAsync()
    {
        _release.Set();
        await _local.DisposeAsync();
    }

    private sealed class EventCollector(ConcurrentQueue<FloodEvent> events) : Akka.Actor.UntypedActor
    {
        protected override void OnReceive(object message) => events.Enqueue((FloodEvent)message);
    }
}
