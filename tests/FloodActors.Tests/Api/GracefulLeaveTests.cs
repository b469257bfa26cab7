using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Tests.Api;

/// <summary>Disposing subscriptions and leaving, including while application code is blocked.</summary>
public sealed class GracefulLeaveTests
{
    /// <summary>The caller gets an error, so an Akka dead letter in the log would be redundant.</summary>
    [Fact]
    public async Task API_calls_after_LeaveAsync_produce_no_Akka_dead_letters()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        await flood.LeaveAsync();
        var letters = new ConcurrentQueue<object>();
        var reader = local.System.ActorOf(Props.Create(() => new DeadLetterCollectorActor(letters)));
        local.System.EventStream.Subscribe(reader, typeof(Akka.Event.DeadLetter));
        await Assert.ThrowsAsync<ObjectDisposedException>(flood.StatsAsync);
        Assert.IsType<Rejected>(await flood.AppendAsync("late"));
        flood.ExpectPeers(false);
        local.System.DeadLetters.Tell("the last one");
        await Eventually.Holds(() => letters.Contains("the last one"), "dead letters are read");
        Assert.Single(letters);
    }

    [Fact]
    public async Task No_callback_begins_after_an_awaited_DisposeAsync()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        var topic = flood.Topic<string>("texts");
        using var stop = new CancellationTokenSource();
        var load = Task.Run(async () =>
        {
            // Awaiting every thousandth append keeps callbacks flowing without a backlog that delays each subscription.
            for (var i = 1; !stop.IsCancellationRequested; i++)
            {
                if (i % 1000 == 0) await topic.AppendAsync($"m{i}");
                else _ = topic.AppendAsync($"m{i}");
            }
        });
        var late = 0;
        for (var round = 0; round < 100; round++)
        {
            var called = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var disposed = false;
            var subscription = await topic.OnEachAsync(_ =>
            {
                called.TrySetResult();
                if (Volatile.Read(ref disposed)) Interlocked.Increment(ref late);
            });
            await called.Task.Soon();
            await subscription.DisposeAsync();
            Volatile.Write(ref disposed, true);
        }
        await stop.CancelAsync();
        await load;
        await flood.StatsAsync();
        Assert.Equal(0, late);
        await Eventually.HoldsAsync(
            () => flood.Inspect(n => n.State.Subscribers.Count == 0), "all subscriptions have been removed");
    }

    [Fact]
    public async Task DisposeAsync_waits_for_a_running_callback_unless_called_from_it()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        var topic = flood.Topic<string>("texts");
        var subscribed = new TaskCompletionSource<IAsyncDisposable>();
        var within = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        subscribed.SetResult(await topic.OnEachAsync(_ =>
        {
            subscribed.Task.Result.DisposeAsync().AsTask().Wait();
            within.SetResult();
        }));
        await topic.AppendAsync("dispose");
        await within.Task.Soon();

        using var begun = new ManualResetEventSlim();
        using var release = new ManualResetEventSlim();
        var blocked = await topic.OnEachAsync(_ =>
        {
            begun.Set();
            release.Wait();
        });
        await topic.AppendAsync("block");
        Assert.True(begun.Wait(Eventually.DefaultTimeout));
        var disposing = blocked.DisposeAsync().AsTask();
        await flood.StatsAsync();
        Assert.False(disposing.IsCompleted);
        release.Set();
        await disposing.Soon();
    }

    [Fact]
    public async Task LeaveAsync_completes_despite_blocked_subscribers_and_a_new_node_can_start()
    {
        await using var node = TestNode.Start("node");
        await using var peer = TestNode.Start("peer");
        await node.Flood.ConnectAsync(peer.Address);
        using var blocked = await BlockedSubscribers.Make(node);
        Assert.Equal([new PeerFlush("peer", FlushOutcome.Taken, 0)], (await node.Flood.LeaveAsync().Soon()).Peers);
        Assert.Equal(FloodEndCause.Left, (await node.Flood.Completion).Cause);

        var again = Flood.Start(node.System, configure: s => s with { NodeName = "node" });
        Assert.Equal(new Connected("peer"), await again.ConnectAsync(peer.Address).Soon());
        await again.AppendAsync("again");
        await Eventually.Holds(() => peer.Received.Contains("again"), "the message arrives");
        Assert.Same(again, Flood.Get(node.System));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_system_terminates_while_a_callback_blocks(bool coordinated)
    {
        var node = TestNode.Start("node");
        using var blocked = await BlockedSubscribers.Make(node, withActor: false);
        if (coordinated) await CoordinatedShutdown.Get(node.System).Run(
            CoordinatedShutdown.ClrExitReason.Instance).Soon();
        else await node.System.Terminate().Soon();
        await node.System.WhenTerminated.Soon();
        Assert.Equal(FloodEndCause.Left, (await node.Flood.Completion.Soon()).Cause);
    }

    [Fact]
    public async Task New_node_can_start_in_the_same_actor_system_as_soon_as_LeaveAsync_completes()
    {
        await using var local = new LocalOnlyActorSystem();
        for (var round = 0; round < 200; round++)
        {
            var flood = Flood.Start(local.System);
            if (round % 3 == 0) await flood.StatsAsync();
            await flood.LeaveAsync().Soon();
        }
    }

    [Fact]
    public async Task Subscriptions_complete_when_the_node_has_left()
    {
        await using var local = new LocalOnlyActorSystem();
        var delivered = new ConcurrentQueue<string>();
        var flood = Flood.Start(
            local.System, new FloodCallbacks { OnChange = message => delivered.Enqueue(message.AsText()) });
        var events = 0;
        var read = Task.Run(async () =>
        {
            await foreach (var _ in flood.EventsAsync(replay: true)) Interlocked.Increment(ref events);
        });
        await Eventually.HoldsAsync(
            () => flood.Inspect(n => n.State.Subscribers.Count == 2), "both subscribe calls are done");
        for (var i = 0; i < 100; i++) await flood.AppendAsync($"m{i}");
        await Eventually.Holds(
            () => delivered.Count == 100 && Volatile.Read(ref events) == 100, "all messages are delivered");
        await flood.LeaveAsync().Soon();
        await read.Soon();
        Assert.Equal(100, events);
    }

    /// <summary>Subscribes a callback and an actor that both block until disposal.</summary>
    private sealed class BlockedSubscribers : IDisposable
    {
        private readonly ManualResetEventSlim _release = new();

        public static async Task<BlockedSubscribers> Make(TestNode node, bool withActor = true)
        {
            var blocked = new BlockedSubscribers();
            var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            void Block()
            {
                begun.TrySetResult();
                blocked._release.Wait();
            }

            var topic = node.Flood.Topic<string>("texts");
            await topic.OnEachAsync(_ => Block());
            if (withActor) await node.Flood.SubscribeAsync(
                node.System.ActorOf(Props.Create(() => new BlockingActor(blocked._release))));
            await topic.AppendAsync("blocks");
            await begun.Task.Soon();
            return blocked;
        }

        // Do not dispose the ManualResetEventSlim, because blocked threads may still access it.
        public void Dispose() => _release.Set();
    }

    private sealed class BlockingActor(ManualResetEventSlim release) : UntypedActor
    {
        protected override void OnReceive(object message) => release.Wait();
    }

    private sealed class DeadLetterCollectorActor : ReceiveActor
    {
        public DeadLetterCollectorActor(ConcurrentQueue<object> letters) =>
            Receive<Akka.Event.DeadLetter>(letter => letters.Enqueue(letter.Message));
    }
}
