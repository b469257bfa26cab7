using System.Collections.Concurrent;
using System.Runtime.Serialization;
using System.Text.Json;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Serialization;

namespace FloodActors.Cluster.Tests;

/// <summary>Checks that what a subscribed actor receives can be sent on to another actor system.</summary>
public sealed class ForwardingTests
{
    private const string Serializers =
        """
        akka.actor.serializers.hyperion = "Akka.Serialization.HyperionSerializer, Akka.Serialization.Hyperion"
        """;

    [Theory]
    [InlineData("json"), InlineData("hyperion")]
    [Trait("Tier", "Integration")]
    public async Task Subscribed_shard_region_reaches_entities_on_another_member(string serializer)
    {
        var nodes = await ClusterNode.StartCluster(2, Using(serializer));
        await using var host = nodes[0];
        await using var subscriber = nodes[1];
        var handled = new ConcurrentQueue<int>();
        var extractor = HashCodeMessageExtractor.Create(4, message => $"{((TopicMessage<Order>)message).Value.Id}");
        var sharding = ClusterSharding.Get(host.System);
        await sharding.StartAsync("orders", Props.Create(() => new OrderEntity(handled)), sharding.Settings, extractor);
        var orders = subscriber.Flood.Topic<Order>("orders");
        await orders.SubscribeAsync(
            await ClusterSharding.Get(subscriber.System).StartProxyAsync("orders", role: null!, extractor));

        for (var id = 0; id < 20; id++) await orders.PublishAsync(new Order(id));

        await Eventually.Holds(() => handled.Count == 20, "all entities have their messages");
        Assert.Equal(Enumerable.Range(0, 20), handled.Order());
    }

    [Theory]
    [InlineData("json"), InlineData("hyperion")]
    public async Task Every_event_and_delivery_keeps_its_properties(string serializer)
    {
        await using var node = ClusterNode.Start("node", Using(serializer));
        await node.Flood.Topic<Order>("orders").PublishAsync(new Order(7));
        var message = Assert.Single((await node.Flood.DataAsync()).Messages);
        object[] samples =
        [
            message, message.Id, "text", 3, 4L, ulong.MaxValue, true, LinkEnd.Lagged, new Order(7), Guid.NewGuid(),
            new FloodRejection(RejectReason.Busy, "busy"),
        ];
        var types = typeof(FloodEvent).Assembly.GetExportedTypes().Where(type => type.BaseType == typeof(FloodEvent))
            .Concat([typeof(TopicMessage<Order>), typeof(TopicMessage<int>), typeof(TopicMessage<Guid>)]);

        Assert.All(types, type =>
        {
            var constructor = type.GetConstructors().MaxBy(candidate => candidate.GetParameters().Length)!;
            var sent = constructor.Invoke([.. constructor.GetParameters().Select(p => SampleOf(p.ParameterType))]);
            foreach (var property in type.GetProperties().Where(property => property.CanWrite))
                property.SetValue(sent, SampleOf(property.PropertyType));
            var received = Transfer(sent, node.System, node.System);
            Assert.IsType(type, received);
            Assert.Equal(JsonSerializer.Serialize(sent), JsonSerializer.Serialize(received));
        });

        object SampleOf(Type type) => samples.First(type.IsInstanceOfType);
    }

    [Theory]
    [InlineData("json"), InlineData("hyperion")]
    public async Task Context_and_tombstone_can_be_sent_inside_an_envelope(string serializer)
    {
        await using var node = ClusterNode.Start("node", Using(serializer));
        using var inbox = Inbox.Create(node.System);
        using var cancellation = new CancellationTokenSource();
        await node.Flood.Topic<Order>("orders").SubscribeAsync(inbox.Receiver);
        await node.Flood.Topic<Order>("orders").RemoveAsync("key");
        var removal = (TopicMessage<Order>)await inbox.ReceiveAsync(Eventually.Limit);
        var context = new MessageContext<Order>(new Order(7), removal.Message)
        {
            Attempt = 3, FencingToken = 9, Cancellation = cancellation.Token,
        };

        var received = Transfer(new Envelope(removal, context), node.System, node.System);

        Assert.Equal("key", received.Removal.Key);
        Assert.Throws<InvalidOperationException>(() => received.Removal.Value);
        Assert.Equal(context with { Message = received.Context.Message, Cancellation = default }, received.Context);
    }

    [Fact]
    public async Task Receiver_applies_its_own_allow_list_and_hardening()
    {
        await using var node = ClusterNode.Start("node", configure: s => s.AllowObjects(types => types.Add<Order>()));
        await using var strict = ClusterNode.Start("strict");
        using var hardened = ActorSystem.Create("hardened", FloodHardening.Config());
        Flood.Get(hardened);
        await node.Flood.Topic("orders", FloodCodec.Objects<Order>()).PublishAsync(new Order(7));
        var sent = new MessageReceived(Assert.Single((await node.Flood.DataAsync()).Messages));

        Assert.Equal(new Order(7), Transfer(sent, node.System, node.System).Message.AsObject());
        Assert.Throws<UndecodablePayloadException>(Transfer(sent, node.System, strict.System).Message.AsObject);
        Assert.Throws<SerializationException>(() => Transfer(sent, node.System, hardened));
    }

    private static string Using(string serializer) =>
        $"{Serializers}\nakka.actor.serialization-bindings {{ \"System.Object\" = {serializer} }}";

    private static T Transfer<T>(T message, ActorSystem from, ActorSystem to)
    {
        var serializer = from.Serialization.FindSerializerFor(message);
        return (T)to.Serialization.Deserialize(
            serializer.ToBinary(message), serializer.Identifier, Serialization.ManifestFor(serializer, message));
    }

    public sealed record Order(int Id);

    private sealed record Envelope(TopicMessage<Order> Removal, MessageContext<Order> Context);

    private sealed class OrderEntity(ConcurrentQueue<int> handled) : UntypedActor
    {
        protected override void OnReceive(object message) => handled.Enqueue(((TopicMessage<Order>)message).Value.Id);
    }
}
