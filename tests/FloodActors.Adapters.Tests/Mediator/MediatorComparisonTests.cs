using Akka;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Serialization;
using FloodActors.Cluster;
using FloodActors.PubSub;

namespace FloodActors.Adapters.Tests.Mediator;

/// <summary>Runs the same scenarios against the flood's mediator and Akka's, with the default limits.</summary>
[Trait("Tier", "Integration")]
[Collection(nameof(TestCluster))]
public sealed class MediatorComparisonTests
{
    private const string Topic = "prices";
    private static readonly TimeSpan Timeout = Eventually.DefaultTimeout;

    public static TheoryData<string> Mediators => ["flood", "akka"];

    [Theory]
    [MemberData(nameof(Mediators))]
    public async Task Messages_that_a_new_member_publishes_at_its_start_all_arrive(string kind)
    {
        await using var cluster = new TestCluster();
        var running = await cluster.AddAsync();
        var subscriber = await RecordingSubscriber.SubscribeAsync(running, Topic, mediator: MediatorOf(running, kind));
        object[] messages = [.. Enumerable.Range(0, 1000).Select(i => $"{i}".PadRight(5000))];

        var mediator = MediatorOf(await cluster.AddAsync(waitsForLinks: false), kind);
        // Only Akka's mediator has to know the subscription first.
        if (kind == "akka") await WhenTopicIsKnownAsync(mediator);
        foreach (var message in messages) mediator.Tell(new Publish(Topic, message));

        await subscriber.ExpectAsync(messages);
    }

    [Theory]
    [MemberData(nameof(Mediators))]
    public async Task Burst_of_100_MB_arrives_whole_over_a_link_that_is_slower_than_the_publisher(string kind)
    {
        await using var cluster = new TestCluster();
        var (mediator, _, _, subscriber) = await StartAsync(cluster, kind);
        cluster.Throttle(bytesPerSecond: 50_000_000);

        for (var i = 0; i < 2000; i++) mediator.Tell(new Publish(Topic, Numbered(i)));

        Assert.Equal(
            Enumerable.Range(0, 2000), (await subscriber.WaitAsync(2000)).Select(m => BitConverter.ToInt32((byte[])m)));
    }

    [Fact]
    public async Task Burst_of_60_MB_arrives_whole_when_the_link_stalls_for_three_seconds()
    {
        await using var cluster = new TestCluster();
        var (mediator, _, _, subscriber) = await StartAsync(cluster, "flood");
        var stall = cluster.StallAsync(TimeSpan.FromSeconds(3));

        for (var i = 0; i < 1200; i++) mediator.Tell(new Publish(Topic, Numbered(i)));

        await stall;
        Assert.Equal(
            Enumerable.Range(0, 1200), (await subscriber.WaitAsync(1200)).Select(m => BitConverter.ToInt32((byte[])m)));
    }

    [Theory]
    [MemberData(nameof(Mediators))]
    public async Task Burst_of_50_MB_arrives_whole_behind_a_slow_deserializer(string kind)
    {
        await using var cluster = new TestCluster(hocon: $$"""
            akka.actor.serializers.gated = "{{typeof(GatedSerializer).AssemblyQualifiedName}}"
            akka.actor.serialization-bindings { "{{typeof(GatedMessage).AssemblyQualifiedName}}" = gated }
            """);
        var (mediator, _, receiver, subscriber) = await StartAsync(cluster, kind);
        var serializer = (GatedSerializer)receiver.Serialization.FindSerializerForType(typeof(GatedMessage));

        mediator.Tell(new Publish(Topic, new GatedMessage()));
        for (var i = 0; i < 1000; i++) mediator.Tell(new Publish(Topic, Numbered(i)));
        await mediator.Ask<PublishSucceeded>(new PublishWithAck(Topic, "end", Timeout), Timeout);
        serializer.Gate.SetResult();

        await Eventually.Holds(() => subscriber.Messages is [.., "end"], "the last message has arrived");
        Assert.Equal(1002, subscriber.Messages.Length);
    }

    [Theory]
    [MemberData(nameof(Mediators))]
    public async Task Member_publishes_and_receives_while_it_shuts_down(string kind)
    {
        await using var cluster = new TestCluster(
            hocon: "akka.coordinated-shutdown.phases.cluster-sharding-shutdown-region.timeout = 1m");
        var (mediator, leaving, staying, subscriber) = await StartAsync(cluster, kind);
        var onLeaving = await RecordingSubscriber.SubscribeAsync(leaving, "news", mediator: mediator);
        await WhenTopicIsKnownAsync(MediatorOf(staying, kind), "news");
        string[] phases =
        [
            CoordinatedShutdown.PhaseServiceUnbind, CoordinatedShutdown.PhaseServiceStop,
            CoordinatedShutdown.PhaseClusterShardingShutdownRegion, CoordinatedShutdown.PhaseClusterLeave,
            CoordinatedShutdown.PhaseClusterExiting,
        ];
        foreach (var phase in phases)
            CoordinatedShutdown.Get(leaving).AddTask(phase, "publish", async () =>
            {
                foreach (var message in MessagesOf(phase)) mediator.Tell(new Publish(Topic, message));
                if (phase != CoordinatedShutdown.PhaseClusterShardingShutdownRegion) return Done.Instance;
                MediatorOf(staying, kind).Tell(new Publish("news", "while entities stop"));
                await onLeaving.WaitAsync(1);
                return Done.Instance;
            });

        // A .NET host drains the application's subscriptions before it starts the coordinated shutdown.
        await ClusterFlood.Get(leaving).Flood.DrainSubscriptionsAsync(CancellationToken.None);
        await cluster.LeaveAsync(leaving);

        Assert.Equal(["while entities stop"], onLeaving.Messages);
        await subscriber.ExpectAsync([.. phases.SelectMany(MessagesOf)]);

        static IEnumerable<string> MessagesOf(string phase) => Enumerable.Range(0, 10).Select(i => $"{phase} {i}");
    }

    [Theory]
    [MemberData(nameof(Mediators))]
    public async Task Subscribers_of_the_cluster_client_receptionist_receive_each_message_once(string kind)
    {
        await using var cluster = new TestCluster();
        ActorSystem[] members = [await cluster.AddAsync(), await cluster.AddAsync()];
        var (mediator, subscribers) = (MediatorOf(members[0], kind), new List<RecordingSubscriber>());
        foreach (var member in members.Reverse())
        {
            MediatorOf(member, kind);
            subscribers.Add(new(member));
            ClusterClientReceptionist.Get(member).RegisterSubscriber(Topic, subscribers[^1].Ref);
            await WhenTopicIsKnownAsync(mediator);
        }

        for (var i = 0; i < 10; i++) mediator.Tell(new Publish(Topic, i));
        await mediator.Ask<PublishSucceeded>(new PublishWithAck(Topic, 10, Timeout), Timeout);

        foreach (var subscriber in subscribers) await subscriber.ExpectAsync([.. Enumerable.Range(0, 11)]);
    }

    private static IActorRef MediatorOf(ActorSystem system, string kind) =>
        kind == "flood" ? FloodPubSub.Get(system).Mediator : DistributedPubSub.Get(system).Mediator;

    private static Task WhenTopicIsKnownAsync(IActorRef mediator, string topic = Topic) => Eventually.HoldsAsync(
        async () => (await mediator.Ask<CurrentTopics>(GetTopics.Instance, Timeout)).Topics.Contains(topic),
        "the subscription has propagated");

    private static byte[] Numbered(int number)
    {
        var message = new byte[50_000];
        BitConverter.TryWriteBytes(message, number);
        return message;
    }

    private static async Task<(IActorRef Mediator, ActorSystem Publisher, ActorSystem Receiver, RecordingSubscriber)>
        StartAsync(TestCluster cluster, string kind)
    {
        var (receiver, publisher) = (await cluster.AddAsync(), await cluster.AddAsync());
        var subscriber =
            await RecordingSubscriber.SubscribeAsync(receiver, Topic, mediator: MediatorOf(receiver, kind));
        await WhenTopicIsKnownAsync(MediatorOf(publisher, kind));
        return (MediatorOf(publisher, kind), publisher, receiver, subscriber);
    }
}

public sealed record GatedMessage;

/// <summary>A serializer whose reads block until the test opens its gate.</summary>
public sealed class GatedSerializer(ExtendedActorSystem system) : Serializer(system)
{
    public TaskCompletionSource Gate { get; } = new();

    public override int Identifier => 9002;

    public override bool IncludeManifest => false;

    public override byte[] ToBinary(object obj) => new byte[10_000];

    public override object FromBinary(byte[] bytes, Type type) =>
        Gate.Task.Wait(Eventually.DefaultTimeout) ? new GatedMessage() : throw new TimeoutException();
}
