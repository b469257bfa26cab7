using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Routing;

namespace FloodActors.Hosting.Tests;

/// <summary>Restarts an actor system without a host while its subscribed actor has a backlog.</summary>
public sealed class ActorRestartTests : PlainSystemTest
{
    private const int Count = 600;

    [Theory]
    [InlineData(true, null), InlineData(false, null), InlineData(true, CoordinatedShutdown.PhaseServiceUnbind)]
    public async Task Actor_with_a_backlog_resumes(bool hasStore, string? stopPhase)
    {
        var hocon = hasStore ? Store : StartPeer();
        var first = CreateSystem(hocon);
        var actor = await SubscribeAsync(first, Worker(number => number == 10));
        if (!hasStore) await Flood.Get(first).WhenConnectedAsync();
        if (stopPhase is not null)
            AddShutdownTask(first, stopPhase, () =>
            {
                first.Stop(actor);
                return actor.WatchAsync();
            });
        await PublishAsync(first, Count);
        await first.Terminate();

        await AssertNextRunResumesAsync(hocon);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Pool_resumes_at_the_backlog_of_its_slowest_routee(bool hasStore)
    {
        var hocon = hasStore ? Store : StartPeer();
        var first = CreateSystem(hocon);
        await SubscribeAsync(first, new RoundRobinPool(2).Props(Worker(number => number == 0)));
        if (!hasStore) await Flood.Get(first).WhenConnectedAsync();
        await PublishAsync(first, Count);
        await Eventually.Holds(() => Received.Count == Count / 2, "the other routee has its messages");
        await first.Terminate();

        await AssertNextRunResumesAsync(hocon);
    }

    [Theory]
    [InlineData(true, false), InlineData(false, false), InlineData(true, true)]
    public async Task Actor_that_may_have_stashed_messages_gets_a_notice(bool hasStore, bool isPersistent)
    {
        var hocon = "flood.listener.batch = 1\n" + (hasStore ? Store : StartPeer());
        Action<object> record = Received.Enqueue;
        var props = isPersistent
            ? Props.Create(() => new ActorSubscriberTests.Ledger(Received)) : Props.Create(() => new Stasher(record));
        var first = CreateSystem(hocon);
        await SubscribeAsync(first, props);
        if (!hasStore) await Flood.Get(first).WhenConnectedAsync();
        await PublishAsync(first, 3);
        await Eventually.Holds(() => Received.Count == 3, "the messages have left the mailbox");
        await first.Terminate();

        await SubscribeAsync(CreateSystem(hocon), props);

        await Eventually.Holds(() => Received.OfType<MessagesMissed>().Any(), "the actor has a notice");
    }

    [Fact]
    public async Task Unnamed_actor_does_not_get_the_notice_of_an_unnamed_actor_that_stashes()
    {
        var stashed = new ConcurrentQueue<object>();
        Action<object> record = stashed.Enqueue;
        for (var run = 1; run <= 2; run++)
        {
            var system = CreateSystem(Store);
            await Numbers(system).SubscribeAsync(system.ActorOf(Worker()));
            await Numbers(system).SubscribeAsync(system.ActorOf(Props.Create(() => new Stasher(record))));
            await Numbers(system).PublishAsync(run);
            await Eventually.Holds(
                () => Handled.Contains(run) && stashed.OfType<TopicMessage<int>>().Any(one => one.Value == run),
                "both actors have the message");
            await system.Terminate();
        }

        Assert.Single(stashed.OfType<MessagesMissed>());
        Assert.Empty(Received.OfType<FloodEvent>());
    }

    [Fact]
    public async Task Actor_that_subscribes_after_a_slow_recovery_gets_a_notice()
    {
        var first = CreateSystem(Store);
        await SubscribeAsync(first, Worker());
        await first.Terminate();
        var second = CreateSystem(Store);
        await PublishAsync(second, 3);
        await Task.Delay(TimeSpan.FromSeconds(2.5)); // The recovery outlasts the documented startup of 2 s.

        await SubscribeAsync(second, Worker());

        await Eventually.Holds(() => !Received.IsEmpty, "the actor has a notice");
        Assert.Equal([new SubscriberLagged(3)], Received);
    }

    private static async Task<IActorRef> SubscribeAsync(ActorSystem system, Props props)
    {
        var actor = system.ActorOf(props, "subscriber");
        await Numbers(system).SubscribeAsync(actor);
        return actor;
    }

    private async Task AssertNextRunResumesAsync(string hocon)
    {
        await SubscribeAsync(CreateSystem(hocon), Worker());
        await Eventually.Holds(() => Handled.Distinct().Count() == Count, "every message is handled");
        Assert.Empty(Received.OfType<FloodEvent>());
    }

    /// <summary>Starts another node, and returns the setting that dials it.</summary>
    private string StartPeer()
    {
        var peer = (ExtendedActorSystem)CreateSystem("flood.node-name = peer");
        Flood.Get(peer);
        return $"flood.peers = [\"127.0.0.1:{peer.Provider.DefaultAddress.Port}\"]";
    }

    private sealed class Stasher(Action<object> record) : UntypedActor, IWithUnboundedStash
    {
        public IStash Stash { get; set; } = null!;

        protected override void OnReceive(object message)
        {
            Stash.Stash();
            record(message);
        }
    }
}
