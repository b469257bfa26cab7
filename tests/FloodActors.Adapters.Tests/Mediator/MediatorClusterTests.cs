using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Event;
using FloodActors.Cluster;
using FloodActors.PubSub;

namespace FloodActors.Adapters.Tests.Mediator;

[Trait("Tier", "Integration")]
[Collection(nameof(TestCluster))]
public sealed class MediatorClusterTests
{
    private const string Topic = "prices";

    [Theory]
    [InlineData("content")]
    [InlineData("sequence")]
    public async Task Every_message_arrives_once_through_a_cut_a_kill_and_a_rolling_restart(string idMode)
    {
        await using var cluster = new TestCluster(idMode);
        var members = new Queue<(ActorSystem System, RecordingSubscriber Subscriber, List<object> Expected)>();
        var round = 0;
        for (var i = 0; i < 3; i++) await AddAsync();

        cluster.Cut();
        PublishBatch(members.Peek().System);
        await members.Peek().Subscriber.WaitAsync(1000);
        Assert.Empty(members.Last().Subscriber.Messages);
        cluster.Heal();
        await ExpectAllAsync();

        await cluster.KillAsync(members.Dequeue().System);
        PublishBatch(members.Peek().System);
        await ExpectAllAsync();

        for (var i = 0; i < 2; i++)
        {
            // The new member expects no earlier messages, and the old one publishes immediately before it leaves.
            await AddAsync();
            var leaving = members.Dequeue().System;
            PublishBatch(leaving);
            await cluster.LeaveAsync(leaving);
            await ExpectAllAsync();
        }

        async Task AddAsync()
        {
            var system = await cluster.AddAsync();
            members.Enqueue((system, await RecordingSubscriber.SubscribeAsync(system, Topic), []));
        }

        void PublishBatch(ActorSystem publisher)
        {
            round++;
            object[] batch = [.. Enumerable.Range(0, 1000).Select(i => $"{round}: {i / 2}")];
            foreach (var member in members) member.Expected.AddRange(batch);
            foreach (var message in batch) FloodPubSub.Get(publisher).Mediator.Tell(new Publish(Topic, message));
        }

        Task ExpectAllAsync() => Task.WhenAll(members.Select(m => m.Subscriber.ExpectAsync([.. m.Expected])));
    }

    [Theory]
    [InlineData("content")]
    [InlineData("sequence")]
    public async Task PublishWithAck_and_SendToAll_during_a_cut_arrive_after_it(string idMode)
    {
        await using var cluster = new TestCluster(idMode);
        var (a, b) = (await cluster.AddAsync(), await cluster.AddAsync());
        var (mediator, timeout) = (FloodPubSub.Get(a).Mediator, Eventually.DefaultTimeout);
        var service = new RecordingSubscriber(b, "service");
        FloodPubSub.Get(b).Mediator.Tell(new Put(service.Ref));
        var subscriber = await RecordingSubscriber.SubscribeAsync(b, Topic);
        await mediator.Ask<PublishSucceeded>(new PublishWithAck(Topic, "before", timeout), timeout);
        await subscriber.ExpectAsync("before");

        cluster.Cut();
        mediator.Tell(new SendToAll("/user/service", "during"));
        await mediator.Ask<PublishSucceeded>(new PublishWithAck(Topic, "during", timeout), timeout);
        Assert.Single(subscriber.Messages);
        cluster.Heal();

        await subscriber.ExpectAsync("before", "during");
        await service.ExpectAsync("during");
    }

    [Fact]
    public async Task PublishWithAck_that_waits_for_a_subscriber_fails_when_the_mediator_stops()
    {
        await using var cluster = new TestCluster();
        var system = await cluster.AddAsync();
        var (mediator, timeout) = (FloodPubSub.Get(system).Mediator, Eventually.DefaultTimeout);
        var failed = mediator.Ask<PublishFailed>(new PublishWithAck(Topic, "text", TimeSpan.FromDays(1)), timeout);
        await mediator.Ask<CurrentTopics>(GetTopics.Instance, timeout);

        system.Stop(mediator);

        Assert.Equal(PublishFailReason.MediatorShuttingDown, (await failed).Reason);
    }

    [Fact]
    public async Task Members_at_adjacent_migration_steps_receive_each_others_messages_once()
    {
        await using var cluster = new TestCluster();
        var (before, during, after) = (
            await cluster.AddAsync(), await cluster.AddAsync("flood-pubsub.publish-through = akka"),
            await cluster.AddAsync());
        IActorRef[] mediators =
            [DistributedPubSub.Get(before).Mediator, FloodPubSub.Get(during).Mediator, FloodPubSub.Get(after).Mediator];
        RecordingSubscriber[] subscribers =
        [
            await RecordingSubscriber.SubscribeAsync(before, Topic, mediator: mediators[0]),
            await RecordingSubscriber.SubscribeAsync(during, Topic),
            await RecordingSubscriber.SubscribeAsync(after, Topic),
        ];
        // Akka propagates a node's subscriptions in order, so a node that knows another's marker topic also knows its
        // earlier subscription.
        for (var i = 0; i < 3; i++) mediators[i].Tell(new Subscribe($"marker-{i}", subscribers[i].Ref));
        foreach (var mediator in mediators)
            await Eventually.HoldsAsync(
                async () => (await mediator.Ask<CurrentTopics>(GetTopics.Instance, Eventually.DefaultTimeout))
                    .Topics.Count == 4,
                "the registry has propagated");

        mediators[0].Tell(new Publish(Topic, "before"));
        await Task.WhenAll(subscribers.Select(subscriber => subscriber.ExpectAsync("before")));
        mediators[1].Tell(new Publish(Topic, "during"));
        await Task.WhenAll(subscribers.Select(subscriber => subscriber.ExpectAsync("before", "during")));
        mediators[2].Tell(new Publish(Topic, "after"));
        await Task.WhenAll(subscribers[1..].Select(subscriber => subscriber.ExpectAsync("before", "during", "after")));
    }

    [Fact]
    public async Task Only_members_with_the_configured_role_take_part()
    {
        await using var cluster = new TestCluster(hocon: "akka.cluster { roles = [web], pub-sub.role = web }");
        var (first, second) = (await cluster.AddAsync(), await cluster.AddAsync());
        var without = await cluster.AddAsync("akka.cluster.roles = [db]");
        var other = await cluster.AddAsync("akka.cluster { roles = [db], pub-sub.role = db }");
        Assert.True(FloodPubSub.Get(without).IsTerminated);
        Assert.Equal(without.DeadLetters, FloodPubSub.Get(without).Mediator);

        var subscriber = await RecordingSubscriber.SubscribeAsync(second, Topic);
        var arrived = ClusterFlood.Get(first).Flood.EventsAsync().OfType<MessageReceived>().FirstAsync().AsTask();
        FloodPubSub.Get(other).Mediator.Tell(new Publish(Topic, "for db"));
        await arrived.WaitAsync(Eventually.DefaultTimeout);
        FloodPubSub.Get(first).Mediator.Tell(new Publish(Topic, "for web"));
        await subscriber.ExpectAsync("for web");
    }

    [Theory]
    [InlineData("content")]
    [InlineData("sequence")]
    public async Task Messages_lost_in_a_cut_that_outlasts_retention_are_reported_on_the_event_stream(string idMode)
    {
        // A dial that starts during the cut can last until the connection timeout.
        await using var cluster = new TestCluster(idMode, """
            akka.remote.dot-netty.tcp.connection-timeout = 2s
            flood { capacity = 2, peer-grace = 0s, catch-up-window = 0s, peer-timeout = 2s }
            """);
        var (a, b) = (await cluster.AddAsync(), await cluster.AddAsync());
        var (flood, losses) = (ClusterFlood.Get(a).Flood, new RecordingSubscriber(b));
        b.EventStream.Subscribe(losses.Ref, typeof(MessagesMissed));
        var subscriber = await RecordingSubscriber.SubscribeAsync(b, Topic);
        FloodPubSub.Get(a).Mediator.Tell(new Publish(Topic, "before"));
        await subscriber.ExpectAsync("before");
        await ClusterFlood.Get(b).Flood.WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);

        cluster.Cut();
        await Eventually.HoldsAsync(async () => (await flood.PeersAsync()).Count == 0, "the link is down");
        for (var i = 0; i < 10; i++) await flood.Topic<int>("filler").PublishAsync(i);
        cluster.Heal();
        await losses.WaitAsync(1);
    }

    [Fact]
    public async Task Burst_beyond_the_queue_limit_is_dropped_and_reported()
    {
        await using var cluster = new TestCluster(hocon: """
            flood { on-lag = wait, capacity = 1, max-lag = 4 MiB, listener.batch = 1 }
            flood-pubsub.buffer-size = 64 MiB
            """);
        var system = await cluster.AddAsync();
        var drops = new RecordingSubscriber(system);
        system.EventStream.Subscribe(drops.Ref, typeof(Dropped));
        var gate = new TaskCompletionSource();
        var slowReader = ClusterFlood.Get(system).Flood.EventsAsync().AnyAsync(async (_, _) =>
        {
            await gate.Task;
            return true;
        });

        var megabyte = new byte[1 << 20];
        for (var i = 0; i < 100; i++) FloodPubSub.Get(system).Mediator.Tell(new Publish(Topic, megabyte));
        Assert.Contains("Publish more slowly", ((Dropped)(await drops.WaitAsync(1))[0]).Reason);
        gate.SetResult();
        await slowReader;
    }
}
