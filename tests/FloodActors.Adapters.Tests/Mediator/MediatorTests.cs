using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Event;
using Akka.Serialization;
using FloodActors.Cluster;
using FloodActors.PubSub;

namespace FloodActors.Adapters.Tests.Mediator;

/// <summary>Two cluster members that the tests of a class share. Each test uses its own topics.</summary>
public sealed class TwoMemberClusterFixture : IAsyncLifetime
{
    private readonly TestCluster _cluster = new(hocon: $$"""
        flood { append-queue = 64, max-message-size = 16 KiB }
        akka { loglevel = INFO, loggers = [], log-dead-letters = on }
        akka.actor.serializers.poison = "{{typeof(FailingSerializer).AssemblyQualifiedName}}"
        akka.actor.serialization-bindings { "{{typeof(UnserializableMessage).AssemblyQualifiedName}}" = poison }
        """);

    public ActorSystem A { get; private set; } = null!;

    public ActorSystem B { get; private set; } = null!;

    public async Task InitializeAsync() => (A, B) = (await _cluster.AddAsync(), await _cluster.AddAsync());

    public async Task DisposeAsync() => await _cluster.DisposeAsync();
}

/// <summary>A message that fails either when it is written or when it is read.</summary>
public sealed record UnserializableMessage(bool FailsOnWrite);

public sealed class FailingSerializer(ExtendedActorSystem system) : Serializer(system)
{
    public override int Identifier => 9001;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) =>
        obj is UnserializableMessage { FailsOnWrite: true } ? throw new InvalidOperationException("unwritable") : [1];

    public override object FromBinary(byte[] bytes, Type type) => throw new InvalidOperationException("unreadable");
}

public sealed record Order(int Id, IActorRef ReplyTo);

public sealed class MediatorTests(TwoMemberClusterFixture members) : IClassFixture<TwoMemberClusterFixture>
{
    private static readonly TimeSpan Timeout = Eventually.DefaultTimeout;

    private readonly IActorRef _a = FloodPubSub.Get(members.A).Mediator;
    private readonly IActorRef _b = FloodPubSub.Get(members.B).Mediator;
    private readonly string _topic = $"any name/*.{Guid.NewGuid()}";

    [Fact]
    public async Task Burst_larger_than_the_nodes_append_queue_reaches_each_subscriber_once_and_in_order()
    {
        var local = await RecordingSubscriber.SubscribeAsync(members.A, _topic);
        var remote = await RecordingSubscriber.SubscribeAsync(members.B, _topic);
        object[] messages = [.. Enumerable.Range(0, 3000).Select(i => i / 2).Cast<object>(), "end"];
        foreach (var message in messages) _a.Tell(new Publish(_topic, message));
        await remote.ExpectAsync(messages);
        await local.ExpectAsync(messages);
    }

    [Fact]
    public async Task Burst_of_publications_is_batched_into_fewer_flood_messages()
    {
        var remote = await RecordingSubscriber.SubscribeAsync(members.B, _topic);
        var topics = ClusterFlood.Get(members.B).Flood.EventsAsync().OfType<MessageReceived>()
            .Select(received => received.Message.Topic).TakeWhile(topic => topic != "end").ToListAsync().AsTask();
        // The whole burst is in the mailbox before the mediator runs, however the threads are scheduled.
        var mediator = (IInternalActorRef)_a;
        mediator.Suspend();
        for (var i = 0; i < 3000; i++) _a.Tell(new Publish(_topic, i));
        mediator.Resume();
        await remote.WaitAsync(3000);

        await ClusterFlood.Get(members.A).Flood.Topic<int>("end").PublishAsync(0);
        Assert.InRange((await topics.WaitAsync(Timeout)).Count(topic => topic == "pubsub"), 1, 300);
    }

    [Fact]
    public async Task Sender_and_actor_references_in_a_message_work_on_the_other_node()
    {
        var remote = await RecordingSubscriber.SubscribeAsync(members.B, _topic);
        Assert.Equal("pong", await _a.Ask<string>(new Publish(_topic, "ping"), Timeout));

        var customer = new RecordingSubscriber(members.A);
        _a.Tell(new Publish(_topic, new Order(7, customer.Ref)));
        var order = Assert.IsType<Order>((await remote.WaitAsync(2))[1]);
        order.ReplyTo.Tell(order.Id);
        await customer.ExpectAsync(7);
    }

    [Fact]
    public async Task Unsubscribed_and_terminated_actors_are_sent_nothing()
    {
        var (gone, stopped, staying) = (
            await RecordingSubscriber.SubscribeAsync(members.B, _topic),
            await RecordingSubscriber.SubscribeAsync(members.B, _topic),
            await RecordingSubscriber.SubscribeAsync(members.B, _topic));
        var deadLetters = Listen<DeadLetter>(members.B);
        await _b.Ask<UnsubscribeAck>(new Unsubscribe(_topic, gone.Ref), Timeout);
        members.B.Stop(stopped.Ref);

        // The mediator learns of the termination asynchronously.
        var sent = 0;
        await Eventually.HoldsAsync(async () =>
        {
            var message = $"{_topic} {++sent}";
            _a.Tell(new Publish(_topic, message));
            await staying.WaitAsync(sent);
            // Subscribing again waits until the message has been sent to every recipient.
            await _b.Ask<SubscribeAck>(new Subscribe(_topic, staying.Ref), Timeout);
            await deadLetters.Ref.Ask<ActorIdentity>(new Identify(0), Timeout);
            return !deadLetters.Messages.Any(letter => message.Equals(((DeadLetter)letter).Message));
        }, "a message is not sent to the terminated actor");
        Assert.Empty(gone.Messages);
    }

    [Fact]
    public async Task SendToAll_reaches_only_registered_actors_and_honours_ExcludeSelf()
    {
        const string path = "/user/service";
        var (local, remote) =
            (new RecordingSubscriber(members.A, "service"), new RecordingSubscriber(members.B, "service"));
        var witness = await RecordingSubscriber.SubscribeAsync(members.B, path);
        await RegisterAsync(_a, new Put(local.Ref));
        await RegisterAsync(_b, new Put(remote.Ref));
        _a.Tell(new SendToAll(path, "others", excludeSelf: true));
        _a.Tell(new SendToAll(path, "all"));
        await remote.ExpectAsync("others", "all");

        await RegisterAsync(_b, new Remove(path));
        _a.Tell(new SendToAll(path, "after removal"));
        _a.Tell(new Publish(path, "topic"));
        await local.ExpectAsync("all", "after removal");
        await witness.ExpectAsync("topic");
        await remote.Ref.Ask<ActorIdentity>(new Identify(0), Timeout);
        Assert.Equal(2, remote.Messages.Length);

        static Task RegisterAsync(IActorRef mediator, object request)
        {
            mediator.Tell(request);
            return mediator.Ask<CurrentTopics>(GetTopics.Instance, Timeout);
        }
    }

    [Fact]
    public async Task Send_groups_and_GetTopics_work_through_Akkas_mediator()
    {
        // Akka's mediator can throw when it publishes to groups while its registry has a removed entry. Other tests
        // leave such entries in the shared cluster.
        await using var cluster = new TestCluster();
        var (publisher, receiver) = (await cluster.AddAsync(), await cluster.AddAsync());
        var a = FloodPubSub.Get(publisher).Mediator;
        FloodPubSub.Get(receiver).Mediator.Tell(new Put(new RecordingSubscriber(receiver, "worker").Ref));
        var member = await RecordingSubscriber.SubscribeAsync(receiver, "jobs", "group");
        await RecordingSubscriber.SubscribeAsync(receiver, "registered-last");
        await Eventually.HoldsAsync(
            async () => (await a.Ask<CurrentTopics>(GetTopics.Instance, Timeout)).Topics.Contains("registered-last"),
            "the registry has propagated");

        Assert.Equal("pong", await a.Ask<string>(new Send("/user/worker", "ping"), Timeout));
        a.Tell(new Publish("jobs", "not for groups"));
        a.Tell(new Publish("jobs", "job", sendOneMessageToEachGroup: true));
        await member.ExpectAsync("job");
    }

    [Fact]
    public async Task PublishWithAck_waits_for_a_subscriber_and_fails_without_one()
    {
        var unheard = new PublishWithAck("unheard", "lost", TimeSpan.FromMilliseconds(1));
        Assert.Equal(PublishFailReason.Timeout, (await _a.Ask<PublishFailed>(unheard, Timeout)).Reason);

        var acknowledged = _a.Ask<PublishSucceeded>(new PublishWithAck("awaited", "early", Timeout), Timeout);
        var late = await RecordingSubscriber.SubscribeAsync(members.B, "awaited");
        await acknowledged;
        await late.ExpectAsync("early");
    }

    [Fact]
    public async Task PublishWithAck_that_timed_out_is_not_delivered_to_a_later_subscriber()
    {
        var expired = new PublishWithAck(_topic, "expired", TimeSpan.FromMilliseconds(1));
        Assert.Same(expired, (await _a.Ask<PublishFailed>(expired, Timeout)).Message);

        var late = await RecordingSubscriber.SubscribeAsync(members.B, _topic);
        await _a.Ask<PublishSucceeded>(new PublishWithAck(_topic, "next", Timeout), Timeout);
        await late.ExpectAsync("next");
    }

    [Fact]
    public async Task PublishWithAck_to_a_known_subscriber_keeps_its_order_with_Publish()
    {
        var remote = await RecordingSubscriber.SubscribeAsync(members.B, _topic);
        await _a.Ask<PublishSucceeded>(new PublishWithAck(_topic, 0, Timeout), Timeout);
        var publisher = new RecordingSubscriber(members.A);
        for (var i = 1; i <= 200; i++)
            _a.Tell(i % 2 == 1 ? new PublishWithAck(_topic, i, Timeout) : new Publish(_topic, i), publisher.Ref);

        await remote.ExpectAsync([.. Enumerable.Range(0, 201).Cast<object>()]);
        Assert.Equal(
            Enumerable.Range(0, 100).Select(i => (2 * i) + 1),
            (await publisher.WaitAsync(100)).Select(reply => (int)((PublishSucceeded)reply).Message.Message));
    }

    [Fact]
    public async Task PublishWithAck_fails_if_the_message_is_too_large_or_the_topic_is_blank()
    {
        await RecordingSubscriber.SubscribeAsync(members.A, _topic);
        await _a.Ask<PublishFailed>(new PublishWithAck(_topic, new byte[100_000], TimeSpan.FromDays(1)), Timeout);
        await _a.Ask<PublishFailed>(new PublishWithAck(" ", "text", TimeSpan.FromDays(1)), Timeout);
    }

    [Fact]
    public async Task Null_oversized_and_unserializable_messages_are_reported_and_later_ones_arrive()
    {
        var (droppedOnA, droppedOnB) = (Listen<Dropped>(members.A), Listen<Dropped>(members.B));
        var remote = await RecordingSubscriber.SubscribeAsync(members.B, _topic);
        object?[] messages =
        [
            null, new UnserializableMessage(FailsOnWrite: true), new byte[100_000],
            new UnserializableMessage(FailsOnWrite: false),
        ];
        _a.Tell(new Publish("without subscribers", new UnserializableMessage(FailsOnWrite: false)));
        foreach (var message in messages.Append("after")) _a.Tell(new Publish(_topic, message));

        await remote.ExpectAsync("after");
        Assert.Collection(
            (await droppedOnA.WaitAsync(3)).Cast<Dropped>().Select(dropped => dropped.Reason),
            reason => Assert.Contains("null", reason),
            reason => Assert.Contains("unwritable", reason),
            reason => Assert.Contains("max-message-size", reason));
        Assert.Contains("unreadable", ((Dropped)Assert.Single(await droppedOnB.WaitAsync(1))).Reason);
    }

    [Theory]
    [InlineData("flood-pubsub.publish-through = redis", "must be flood or akka")]
    [InlineData("flood-pubsub.buffer-size = large", "at least 1 MiB")]
    [InlineData("flood-pubsub.buffer-size = 1 KiB", "at least 1 MiB")]
    [InlineData("akka.remote.untrusted-mode = on", "hardened")]
    public async Task Error_for_an_unusable_configuration_names_the_cause(string hocon, string expected)
    {
        var system = ActorSystem.Create("invalid", $"akka.loglevel = OFF\n{hocon}");
        Assert.Contains(expected, Assert.Throws<FloodConfigurationException>(() => FloodPubSub.Get(system)).Message);
        await system.Terminate();
    }

    private static RecordingSubscriber Listen<T>(ActorSystem system)
    {
        var recorder = new RecordingSubscriber(system);
        system.EventStream.Subscribe(recorder.Ref, typeof(T));
        return recorder;
    }
}
