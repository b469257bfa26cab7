using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests groups with a handler for each type, and groups on a topic that gains types.</summary>
[Trait("Tier", "Integration")]
public sealed class MultiTypeGroupTests : EventTypeTest
{
    [Fact]
    public async Task Handlers_of_one_group_keep_the_order_of_each_key_across_types_and_nodes()
    {
        Flood[] nodes = [await StartAsync(Register), await StartAsync(Register), await StartAsync(Register)];
        await Eventually.Holds(
            () => nodes.All(node => node.GetLocalGroups() is [{ Members.Count: 3 }]), "each node is one member");

        for (var id = 0; id < 200; id++)
        {
            await nodes[0].Topic<Shop.Placed>("events").PublishAsync(new(id, "Ann"));
            await nodes[0].Topic<Shop.Paid>("events").PublishAsync(new(id, 2));
            await nodes[0].Topic<Shop.Cancelled>("events").AppendAsync(new Shop.Cancelled(id));
        }

        await WhenFinishedAsync(nodes[0], handled: 400);
        var order = Received.ToList();
        Assert.All(Enumerable.Range(0, 200), id =>
            Assert.InRange(order.IndexOf(new Shop.Placed(id, "Ann")), 0, order.IndexOf(new Shop.Cancelled(id))));
        Assert.Empty(await WarningsAsync("'billing'"));

        static void Register(IServiceCollection services) => services
            .AddFloodConsumer<Orders, Shop.Placed>("events", "billing", new() { OrderingKey = one => $"{one.Id}" })
            .AddFloodConsumer<Orders, Shop.Cancelled>("events", "billing", new() { OrderingKey = one => $"{one.Id}" });
    }

    [Fact]
    public async Task Message_goes_only_to_the_handler_of_its_most_specific_type()
    {
        var flood = await StartAsync(services => services
            .AddFloodConsumer<Labelled<Shop.Paid>, Shop.Paid>("events", "billing")
            .AddFloodConsumer<Labelled<Shop.OrderEvent>, Shop.OrderEvent>("events", "billing")
            .AddFloodConsumer<Labelled<Shop.PaidByCard>, Shop.PaidByCard>("events", "billing"));
        Shop.OrderEvent[] values = [new Shop.Cancelled(1), new Shop.Paid(1, 2), new Shop.PaidByCard(1, 2, "4")];
        foreach (var value in values) await flood.Topic<Shop.OrderEvent>("events").PublishAsync(value);

        await WhenFinishedAsync(flood, handled: 3);
        Assert.Equal(["OrderEvent got Cancelled", "Paid got Paid", "PaidByCard got PaidByCard"], Received.Order());
        Assert.Empty(await WarningsAsync("base type"));
    }

    [Fact]
    public async Task Handler_of_an_unlisted_subtype_does_not_take_the_messages_of_its_base_type()
    {
        var flood = await StartAsync(services => services
            .AddFloodConsumer<Labelled<Shop.Paid>, Shop.Paid>("events", "billing")
            .AddFloodConsumer<Labelled<PaidInCash>, PaidInCash>("events", "billing"));
        await flood.Topic<Shop.Paid>("events").PublishAsync(new(1, 2));
        await flood.Topic<PaidInCash>("events").PublishAsync(new(2, 2));

        await WhenFinishedAsync(flood, handled: 2);
        Assert.Equal(["Paid got Paid", "PaidInCash got PaidInCash"], Received.Order());
    }

    [Fact]
    public async Task Message_without_a_type_is_dead_lettered_only_if_it_fits_two_handlers()
    {
        var flood = await StartAsync(services => services
            .AddFloodConsumer<Recorder<Paid>, Paid>("events", "billing", new() { MaxAttempts = 1 })
            .AddFloodConsumer<Recorder<Refunded>, Refunded>("events", "billing", new() { MaxAttempts = 1 })
            .AddFloodConsumer<Recorder<Closed>, Closed>("events", "billing", new() { MaxAttempts = 1 }));
        await PublishJsonAsync(flood, """{"Id":1}""");
        await PublishJsonAsync(flood, "{}");

        await WhenFinishedAsync(flood, handled: 1, deadLetters: 1);
        Assert.Equal([new Closed()], Received);
    }

    [Fact]
    public async Task Handlers_that_cannot_share_a_member_fail_the_start_and_say_what_to_change()
    {
        await FailsAsync("MaxAttempts is '3' for Orders (type Placed), and '4' for Orders", services => services
            .AddFloodConsumer<Orders, Shop.Placed>("events", "billing", new() { MaxAttempts = 3 })
            .AddFloodConsumer<Orders, Shop.Cancelled>("events", "billing", new() { MaxAttempts = 4 }));
        await FailsAsync("Placed and UserDeleted cannot be told apart", services => services
            .AddFloodConsumer<Orders, Shop.Placed>("events", "billing")
            .AddFloodConsumer<Recorder<UserDeleted>, UserDeleted>("events", "billing"));
        await FailsAsync("have the same type", services => services
            .AddFloodConsumer<Orders, Shop.Placed>("events", "billing")
            .AddFloodConsumer<Recorder<Shop.Placed>, Shop.Placed>("events", "billing"));

        async Task FailsAsync(string text, Action<IServiceCollection> register)
        {
            var builder = TestHostBuilder.Create();
            register(builder.Services.AddSingleton(Received).AddFloodNode(
                TestHostHelpers.Configuration(("Store:Path", Path.Combine(Folder, $"{Guid.NewGuid()}.db")))));
            using var host = builder.Build();
            var error = await Record.ExceptionAsync(() => host.StartAsync());
            await host.StopAsync();
            Assert.Contains(text, Assert.IsType<InvalidOperationException>(error).Message);
        }
    }

    [Fact]
    public async Task New_group_passes_over_what_was_stored_before_the_topic_had_a_base_type()
    {
        var flood = await StartAsync();
        for (var id = 0; id < 70; id++) await flood.Topic<FirstShop.Placed>("events").PublishAsync(new(id, "Ann"));

        await flood.Topic<Shop.Cancelled>("events").ConsumeAsync("refunds", RecordAsync);
        await flood.Topic<Shop.Cancelled>("events").PublishAsync(new(7));

        await WhenFinishedAsync(flood, handled: 1);
        Assert.Equal([new Shop.Cancelled(7)], Received);
    }

    [Fact]
    public async Task Unknown_types_become_dead_letters_with_one_warning_and_without_a_pause()
    {
        var flood = await StartAsync();
        var member = await flood.Topic<Shop.Placed>("events").ConsumeAsync(
            "billing", RecordAsync, new() { MaxAttempts = 2, PauseAfterFailures = 1 });

        await PublishUnknownTypesAsync(flood);

        await Eventually.Holds(
            () => member.Status is { DeadLetters: 50, Lag: 0 } || member.Status.State == GroupState.Paused,
            "the member has finished or paused");
        Assert.Equal((GroupState.Active, 1), (member.Status.State, Received.Count));
        Assert.Contains("IgnoreUnrecognizedTypeDiscriminators", Assert.Single(await WarningsAsync("shipped")));
    }

    [Fact]
    public async Task Unknown_types_are_passed_over_if_the_base_type_ignores_them()
    {
        var flood = await StartAsync();
        await flood.Topic<TolerantShop.Placed>("events").ConsumeAsync("billing", RecordAsync);

        await PublishUnknownTypesAsync(flood);

        await WhenFinishedAsync(flood, handled: 1);
        Assert.Empty(await WarningsAsync("shipped"));
    }

    [Theory]
    [InlineData(false, typeof(FormatException), false), InlineData(false, typeof(InvalidOperationException), true)]
    [InlineData(true, typeof(ArgumentException), false), InlineData(true, typeof(IOException), true)]
    public async Task Member_pauses_for_a_codec_that_fails_but_not_for_malformed_messages(
        bool isConverter, Type error, bool pauses)
    {
        var throwing = new ThrowingCodec(error);
        var options = new JsonSerializerOptions { Converters = { throwing } };
        var topic = (await StartAsync()).Topic("events", isConverter ? FloodCodec.Json<int>(options) : throwing);
        var member = await topic.ConsumeAsync("billing", RecordAsync, new() { MaxAttempts = 2 });

        for (var id = 0; id < 100; id++) await topic.PublishAsync(id);

        await Eventually.Holds(
            () => member.Status is { DeadLetters: 100 } or { State: GroupState.Paused }, "it has finished or paused");
        Assert.Equal(pauses, member.Status.State == GroupState.Paused);
    }

    private static async Task PublishUnknownTypesAsync(Flood flood)
    {
        for (var id = 0; id < 50; id++) await flood.Topic<NewerShop.Shipped>("events").PublishAsync(new(id));
        await flood.Topic<NewerShop.Placed>("events").PublishAsync(new(1, "Ann"));
    }

    private async Task WhenFinishedAsync(Flood flood, int handled, int deadLetters = 0)
    {
        await Eventually.HoldsAsync(
            async () => Received.Count >= handled
                && await flood.GetGroupsAsync() is [{ Lag: 0 } group] && group.DeadLetters == deadLetters,
            "the group has finished");
        Assert.Equal(handled, Received.Count);
    }

    public sealed record PaidInCash(int Id, int Cents) : Shop.Paid(Id, Cents);

    /// <summary>Takes longer for an order than for its cancellation, which would otherwise overtake it.</summary>
    private sealed class Orders(ConcurrentQueue<object> received)
        : IFloodHandler<Shop.Placed>, IFloodHandler<Shop.Cancelled>
    {
        public async Task HandleAsync(MessageContext<Shop.Placed> context)
        {
            await Task.Delay(2);
            received.Enqueue(context.Value);
        }

        public async Task HandleAsync(MessageContext<Shop.Cancelled> context) => received.Enqueue(context.Value);
    }

    private sealed class ThrowingCodec(Type error) : JsonConverter<int>, IFloodCodec<int>
    {
        public string Name => "throwing";

        public void Encode(int value, IBufferWriter<byte> into) => into.Write([(byte)value]);

        public int Decode(ReadOnlyMemory<byte> body) => throw (Exception)Activator.CreateInstance(error)!;

        public override void Write(Utf8JsonWriter writer, int value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value);

        public override int Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            Decode(default);
    }

    private sealed class Labelled<T>(ConcurrentQueue<object> received) : IFloodHandler<T>
    {
        public async Task HandleAsync(MessageContext<T> context) =>
            received.Enqueue($"{typeof(T).Name} got {context.Value!.GetType().Name}");
    }
}
