using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.InteropServices;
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
    public async Task Context_and_tombstone_keep_their_state(string serializer)
    {
        // A map opens only once its node has joined the cluster.
        await using var node = (await ClusterNode.StartCluster(1, Using(serializer)))[0];
        using var inbox = Inbox.Create(node.System);
        using var cancellation = new CancellationTokenSource();
        await node.Flood.Topic<Order>("orders").SubscribeAsync(inbox.Receiver);
        await node.Flood.Topic<Order>("orders").RemoveKeyAsync("key");
        var removal = (TopicMessage<Order>)await inbox.ReceiveAsync(Eventually.DefaultTimeout);
        var context = new MessageContext<Order>(new Order(7), removal.Message)
        {
            Attempt = 3, FencingToken = 9, Cancellation = cancellation.Token,
        };

        var tombstone = Transfer(removal, node.System, node.System);
        var copy = Transfer(context, node.System, node.System);

        Assert.Equal("key", tombstone.Key);
        Assert.Throws<InvalidOperationException>(() => tombstone.Value);
        Assert.Equal(context with { Message = copy.Message, Cancellation = copy.Cancellation }, copy);
    }

    [Theory]
    [InlineData("json"), InlineData("hyperion")]
    public async Task Object_payload_can_be_forwarded(string serializer)
    {
        await using var node =
            ClusterNode.Start("node", Using(serializer), s => s.AllowObjects(types => types.Add<Order>()));
        await node.Flood.Topic("orders", FloodCodec.Objects<Order>()).PublishAsync(new Order(7));
        var sent = Assert.Single((await node.Flood.DataAsync()).Messages);

        Assert.Equal(new Order(7), Transfer(sent, node.System, node.System).AsObject());
    }

    [Theory]
    [InlineData("json"), InlineData("hyperion")]
    public async Task Durable_actor_can_forward_the_context_that_awaits_its_reply(string serializer)
    {
        using var folder = new TempFolder();
        await using (var node = ClusterNode.Start(
            "node", Using(serializer), s => s with { StorePath = folder.PathOf("node.db") }))
        {
            var (orders, copy) = (node.Flood.Topic<Order>("orders"), new TaskCompletionSource<object>());
            await orders.SubscribeAsync(
                node.System.ActorOf(Props.Create(() => new Copier(copy))),
                new SubscriptionOptions { DurableName = "audit" });
            await orders.PublishAsync(new Order(7));

            var received = await copy.Task.WaitAsync(Eventually.DefaultTimeout);
            Assert.Equal(new Order(7), Assert.IsType<MessageContext<Order>>(received).Value);
        }
    }

    [Theory, Trait("Tier", "Integration")]
    [InlineData("json", 100), InlineData("hyperion", 100), InlineData("hyperion", 4000)]
    [InlineData("hyperion", 100, "FloodActors.FloodEvent, FloodActors.Protocol")]
    public async Task Forwarded_message_carries_no_bytes_of_other_messages(
        string serializer, int size, string boundType = "System.Object")
    {
        const int Count = 300;
        using var folder = new TempFolder();
        await using (var publisher = ClusterNode.Start("publisher", Using(serializer, boundType)))
        await using (var receiver = ClusterNode.Start(
            "receiver", Using(serializer, boundType), s => s with { StorePath = folder.PathOf("db") }))
        {
            var received = new ConcurrentQueue<FloodMessage>();
            await receiver.Flood.SubscribeAsync<string>("t", async context => received.Enqueue(context.Message));
            await publisher.Flood.ConnectAsync($"{receiver.System.OwnAddress()}");
            await Task.WhenAll(Enumerable.Range(0, Count).Select(
                number => publisher.Flood.Topic<string>("t").PublishAsync($"secret {number}".PadRight(size, '.'))));
            await Eventually.Holds(() => received.Count == Count, "all messages have arrived");
            var history = await receiver.Flood.ReadAsync().Concat(publisher.Flood.ReadAsync()).ToListAsync();

            Assert.All(received.Concat(history), message =>
            {
                var copy = Transfer(new MessageReceived(message), receiver.System, receiver.System).Message;
                Assert.Equal(message.AsText(), copy.AsText());
                Assert.True(MemoryMarshal.TryGetArray(copy.Encoded, out var bytes));
                Assert.Equal(bytes.Count, bytes.Array!.Length);
            });
        }
    }

    /// <summary>Hyperion reads fields by position, so any change here breaks forwarding in a rolling upgrade.</summary>
    [Theory]
    [InlineData("TopicMessage`1, FloodActors", "HasNoValue Message _value")]
    [InlineData("MessageContext`1, FloodActors", "Attempt Cancellation FencingToken Message Value")]
    [InlineData("Payloads.PayloadCodec, FloodActors", "_hash _objects _options")]
    [InlineData("Payloads.PayloadOptions, FloodActors",
        "Hash HyperionTypes MaxJsonDepth MaxMessageSize MaxObjectDepth UsesSlabs")]
    [InlineData("FloodMessage, FloodActors.Protocol",
        "Encoded Header Id Number Position PublishedAtMs ReceivedTicks _source")]
    [InlineData("SharedMessageMetadata, FloodActors.Protocol",
        "Author BringsOrigin Decoder From Hops IsLate KeyChange Kind")]
    [InlineData("Origin, FloodActors.Protocol", "AccountedSize Incarnation Name Stream WireSize")]
    [InlineData("MessagesMissed, FloodActors.Protocol", "Count")]
    public void Hyperion_writes_the_fields_that_the_previous_release_reads(string name, string fields)
    {
        var type = Type.GetType($"FloodActors.{name}", throwOnError: true)!;

        Assert.False(type.IsAssignableTo(typeof(Akka.Util.ISurrogated)));
        Assert.Equal(fields.Split(' '), type.GetTypeInfo().DeclaredFields.Where(field => !field.IsStatic)
            .Select(field => field.Name.TrimStart('<').Split('>')[0]).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("System.Object"), InlineData("FloodActors.FloodEvent, FloodActors.Protocol")]
    public async Task Serializer_that_the_application_has_bound_is_kept(string type)
    {
        await using var node = ClusterNode.Start("node", Using("hyperion", type), hasFloodPhases: true);

        Assert.IsType<HyperionSerializer>(node.System.Serialization.FindSerializerForType(typeof(MessageReceived)));
    }

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Cluster_flood_links_and_reports_its_view_with_serialize_messages()
    {
        var nodes = await ClusterNode.StartCluster(2, "akka.actor.serialize-messages = on");
        await using var one = nodes[0];
        await using var other = nodes[1];

        await one.Flood.AppendAsync("hello");

        await Eventually.Holds(() => other.Texts.Contains("hello"), "the message has arrived");
        Assert.Equal(2, (await one.Clustered.ViewAsync().WaitAsync(Eventually.DefaultTimeout)).Members.Count);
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

    private static string Using(string serializer, string type = "System.Object") =>
        $"{Serializers}\nakka.actor.serialization-bindings {{ \"{type}\" = {serializer} }}";

    private static T Transfer<T>(T message, ActorSystem from, ActorSystem to)
    {
        var serializer = from.Serialization.FindSerializerFor(message);
        return (T)to.Serialization.Deserialize(
            serializer.ToBinary(message), serializer.Identifier, Serialization.ManifestFor(serializer, message));
    }

    public sealed record Order(int Id);

    private sealed class Copier(TaskCompletionSource<object> copy) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            copy.TrySetResult(Transfer(message, Context.System, Context.System));
            Sender.Tell(Status.Success.Instance);
        }

        protected override void PreRestart(Exception reason, object message) => copy.TrySetException(reason);
    }

    private sealed class OrderEntity(ConcurrentQueue<int> handled) : UntypedActor
    {
        protected override void OnReceive(object message) => handled.Enqueue(((TopicMessage<Order>)message).Value.Id);
    }
}
