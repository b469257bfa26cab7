using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;

namespace FloodActors.Host.Tests.Messaging;

/// <summary>Tests how typed subscribers read what <c>flood send</c> publishes without <c>--json</c>.</summary>
[Collection(ExclusiveCollection.Name)]
public sealed class JsonTextTests : LocalApplicationTestBase
{
    private const string Text = """{"id":19}""";

    [Fact]
    public async Task Every_form_of_subscriber_reads_text_that_is_JSON_for_its_type()
    {
        var orders = Shop.Flood.Topic<Order>("orders");
        var read = new ConcurrentQueue<Order>();
        await orders.SubscribeAsync(Handle);
        await orders.SubscribeAsync(Handle, new() { DurableName = "audit" });
        await Shop.Flood.SubscribeAsync<Order>("*", Handle);
        await orders.SubscribeAsync(Shop.Create(Props.Create(() => new OrderActor(read))));
        await using var group = await orders.ConsumeAsync("billing", Handle, new() { OrderingKey = o => $"{o.Id}" });

        await Send("--topic", "orders", Text);

        read.Enqueue((await orders.ReadAsync().SingleAsync()).Value);
        read.Enqueue((await orders.MessagesAsync(replay: true).FirstAsync()).Value);
        await Eventually.Holds(() => read.Count == 7, "every subscriber has the order");
        Assert.All(read, order => Assert.Equal(19, order.Id));
        Assert.Equal(Text, (await Shop.Flood.Topic<string>("orders").ReadAsync().SingleAsync()).Value);

        Task Handle(MessageContext<Order> context)
        {
            read.Enqueue(context.Value);
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task Subscriber_reads_a_map_value_and_its_removal()
    {
        var limits = Shop.Flood.Topic<int>("limits");
        var read = new ConcurrentQueue<MessageContext<int>>();
        await limits.OnEachAsync(read.Enqueue, new() { IncludeRemovals = true });

        await Send("--topic", "limits", "--key", "k", "5");
        Assert.Equal(5, (await limits.ReadMapAsync())["k"]);
        await Send("--topic", "limits", "--key", "k", "--remove");

        await Eventually.Holds(() => read.Any(context => context.Message.IsRemoval), "the removal has arrived");
    }

    [Fact]
    public async Task Group_moves_text_that_is_no_value_of_its_type_to_the_dead_letter_queue()
    {
        await using var group = await Shop.Flood.Topic<Order>("orders")
            .ConsumeAsync("billing", _ => Task.CompletedTask, new() { MaxAttempts = 1 });
        string[] texts = ["null", "19", $"{Text} and more"];
        foreach (var text in texts) await Shop.Flood.Topic<string>("orders").PublishAsync(text);

        await Eventually.Holds(() => group.Status.DeadLetters == texts.Length, "each text is a dead letter");
        Assert.All(await group.DeadLetters.ListAsync(), dead => Assert.Contains("codec 'text'", dead.Reason));
    }

    [Fact]
    public async Task Text_stays_undecodable_for_strict_options_a_custom_codec_and_JSON_strings()
    {
        var strict = new JsonSerializerOptions { UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow };
        await AssertUndecodable(Shop.Flood.Topic("strict", FloodCodec.Json<Order>(strict)), """{"Id":1,"x":2}""");
        await AssertUndecodable(Shop.Flood.Topic("custom", new RefusingCodec()), Text);
        await AssertUndecodable(Shop.Flood.Topic("strings", FloodCodec.Json<string>()), "\"quoted\"");
    }

    [Fact]
    public async Task Validator_that_decodes_the_body_sees_the_same_values_as_a_handler()
    {
        var validator = new PositiveIdValidator();
        await using var worker = new RestartableNode(
            "worker", Cli.Folder, settings => settings with { Peers = [Shop.Address], Validator = validator });
        worker.Start();
        var handled = new ConcurrentQueue<int>();
        await worker.Flood.Topic<Order>("orders").OnEachAsync(order => handled.Enqueue(order.Value.Id));

        await Assert.ThrowsAsync<FloodRejectedException>(
            async () => await worker.Flood.Topic<string>("orders").PublishAsync("""{"id":-1}"""));
        await Send("--topic", "orders", """{"I_D":-2}""");
        await Send("--topic", "orders", Text);

        await Eventually.Holds(() => handled.Contains(19), "the valid order is handled");
        Assert.Equal([("text", -1), ("text", -2), ("text", 19)], validator.Seen);
        Assert.Equal([19], handled);
    }

    private static async Task AssertUndecodable<T>(FloodTopic<T> topic, string text)
    {
        await topic.Flood.Topic<string>(topic.Name).PublishAsync(text);
        var undecodable = new List<MessageUndecodable>();
        Assert.Empty(await topic.ReadAsync(onUndecodable: undecodable.Add).ToListAsync());
        Assert.Single(undecodable);
    }

    public sealed record Order(int Id);

    private sealed class OrderActor : ReceiveActor
    {
        public OrderActor(ConcurrentQueue<Order> read) =>
            Receive<TopicMessage<Order>>(message => read.Enqueue(message.Value));
    }

    private sealed class PositiveIdValidator : IFloodValidator
    {
        private readonly IFloodCodec<Order> _codec = FloodCodec.Json<Order>();

        public ConcurrentQueue<(string? Codec, int Id)> Seen { get; } = new();

        public FloodVerdict Check(in FloodCandidate candidate)
        {
            var order = _codec.Decode(candidate.Body);
            Seen.Enqueue((candidate.Codec, order.Id));
            return order.Id > 0 ? FloodVerdict.Accept : FloodVerdict.Reject("the id is not positive");
        }
    }

    private sealed class RefusingCodec : IFloodCodec<Order>
    {
        public string Name => "json";

        public void Encode(Order value, IBufferWriter<byte> into) => throw new NotSupportedException();

        public Order Decode(ReadOnlyMemory<byte> body) => throw new InvalidDataException("no signature");
    }
}
