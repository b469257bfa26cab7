using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests readers and publishers whose types or codecs do not match a family exactly.</summary>
public sealed class EventTypeContractTests : EventTypeTest
{
    [Fact]
    public async Task Publisher_warns_once_for_an_unlisted_type_and_never_for_a_listed_type()
    {
        var flood = await StartAsync();
        await flood.Topic<Shop.Paid>("events").PublishAsync(new(1, 2));
        await flood.Topic<Shop.OrderEvent>("events").PublishAsync(new Shop.Paid(1, 2));
        await flood.Topic<UserDeleted>("users").PublishAsync(new(1));
        Assert.Empty(await WarningsAsync("does not list"));

        await flood.Topic<Shop.Refunded>("events").PublishAsync(new(1, 2));
        await flood.Topic<Shop.Refunded>("other").AppendAsync(new Shop.Refunded(1, 2));
        Assert.Matches(
            @"Refunded.*OrderEvent.*JsonDerivedType\(typeof\(Refunded\)",
            Assert.Single(await WarningsAsync("does not list")));
    }

    [Fact]
    public async Task Codec_of_another_format_gets_only_its_own_type_and_keeps_its_bytes()
    {
        var flood = await StartAsync();
        var (paid, cancelled) = (
            flood.Topic("events", new NumberCodec<Shop.Paid>(value => value.Id, id => new(id, 0))),
            flood.Topic("events", new NumberCodec<Shop.Cancelled>(value => value.Id, id => new(id))));
        await cancelled.SubscribeAsync(context =>
        {
            Received.Enqueue((context.Value, Convert.ToHexString(context.Message.Body.Span), context.Headers.Count));
            return Task.CompletedTask;
        });

        await paid.AppendAsync(new Shop.Paid(1, 0));
        await cancelled.AppendAsync(new Shop.Cancelled(2));

        await ExpectAsync((new Shop.Cancelled(2), "02", 0));
    }

    [Fact]
    public async Task Equal_bytes_of_two_types_are_one_append()
    {
        var flood = await StartAsync();
        var untyped = await flood.Topic<UserDeleted>("events").AppendAsync(new UserDeleted(1)).OrThrow();
        var typed = await flood.Topic<Shop.Cancelled>("events").AppendAsync(new Shop.Cancelled(1)).OrThrow();
        Assert.Equal((untyped.Id, false), (typed.Id, typed.IsNew));
    }

    [Fact]
    public async Task Readers_without_the_family_get_the_value_without_the_added_discriminator()
    {
        var flood = await StartAsync();
        await flood.SubscribeAsync<StrictPayment>("events", RecordAsync);
        await flood.SubscribeAsync<Dictionary<string, int>>(
            "events", async context => Received.Enqueue(string.Join(',', context.Value.Keys)));
        await flood.SubscribeAsync<Payment>("events", RecordAsync);

        await flood.Topic<Shop.Paid>("events").PublishAsync(new(1, 2));

        await Eventually.Holds(() => Received.Count == 3, "all readers get the value");
        Assert.Equal([new StrictPayment(1, 2), "Id,Cents", new Payment(1)], Received.ToHashSet());
    }

    [Fact]
    public async Task Strict_reader_still_refuses_a_member_that_the_publisher_wrote()
    {
        var flood = await StartAsync();
        await flood.SubscribeAsync<StrictPayment>(
            "events", RecordAsync, new() { OnUndecodable = _ => Received.Enqueue("refused") });
        await flood.Topic<Shop.PaidByCard>("events").PublishAsync(new(1, 2, "4"));
        await ExpectAsync("refused");
    }

    [Fact]
    public async Task Case_of_a_discriminator_is_ignored_only_where_that_is_unambiguous()
    {
        var flood = await StartAsync();
        var options = new SubscriptionOptions { OnUndecodable = _ => Received.Enqueue("refused") };
        await flood.SubscribeAsync<CapitalPaid>("events", RecordAsync, options);

        await flood.Topic<Shop.Paid>("events").PublishAsync(new(1, 2));
        await flood.Topic<Shop.Placed>("events").PublishAsync(new(2, "Ann"));

        await ExpectAsync(new CapitalPaid(1), "refused");
    }

    [Theory, InlineData("card"), InlineData("refund")]
    public async Task Member_with_the_name_of_the_discriminator_keeps_its_data(string data)
    {
        var flood = await StartAsync();
        var (charges, refunds) = (
            flood.Topic("events", FloodCodec.Json<Charge>(JsonSerializerOptions.Web)),
            flood.Topic("events", FloodCodec.Json<Refund>(JsonSerializerOptions.Web)));
        await charges.SubscribeAsync(RecordAsync);
        await flood.SubscribeAsync<Charge>("default", RecordAsync);

        await refunds.PublishAsync(new(1));
        await charges.PublishAsync(new(2, data));
        await ExpectAsync(new Charge(2, data));
        await flood.Topic<Charge>("default").PublishAsync(new(3, data));
        await ExpectAsync(new Charge(2, data), new Charge(3, data));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Type_that_two_base_types_number_differently_reaches_only_its_own_readers(bool isAppended)
    {
        var flood = await StartAsync();
        await flood.SubscribeAsync<Third>("events", RecordAsync);
        await flood.SubscribeAsync<First>("events", RecordAsync);
        await flood.SubscribeAsync<IShifted>("events", RecordAsync);

        await flood.Topic<IShifted>("events").PublishAsync(new Second(2));
        if (isAppended) await flood.Topic<First>("events").AppendAsync(new First(1));
        else await flood.Topic<IShifted>("events").PublishAsync(new First(1));
        await flood.Topic<IShifted>("events").PublishAsync(new Third(3));

        await Eventually.Holds(() => Received.OfType<Third>().Count(one => one.C == 3) == 2, "the last value arrives");
        await Eventually.Holds(() => Received.Count >= 5, "all values arrive");
        Assert.Equal(
            ["First { A = 1 }", "First { A = 1 }", "Second { B = 2 }", "Third { C = 3 }", "Third { C = 3 }"],
            Received.Select(value => $"{value}").Order());
    }

    [Fact]
    public async Task Codec_of_an_abstract_intermediate_type_decides_for_a_type_that_is_not_listed()
    {
        var flood = await StartAsync();
        var vouchers = flood.Topic("events", new NumberCodec<Voucher>(value => value.Id, id => new GiftCard(id)));
        await vouchers.SubscribeAsync(RecordAsync);
        await vouchers.PublishAsync(new GiftCard(1));
        await ExpectAsync(new GiftCard(1));
    }

    [Fact]
    public async Task Reader_warns_once_when_it_passes_over_its_base_type_but_not_for_a_sibling()
    {
        var flood = await StartAsync(
            services => services.AddFloodSubscriber<Recorder<Shop.PaidByCard>, Shop.PaidByCard>("events"));
        var (events, card) = (flood.Topic<Shop.OrderEvent>("events"), new Shop.PaidByCard(1, 2, "4"));
        foreach (var value in new Shop.OrderEvent[] { new Shop.Cancelled(1), card }) await events.PublishAsync(value);
        await ExpectAsync(card);
        Assert.Empty(await WarningsAsync("'events'"));

        foreach (var value in new Shop.Paid[] { new(1, 2), new(2, 2), card }) await events.PublishAsync(value);
        await ExpectAsync(card, card);
        Assert.Matches(
            "Recorder.*PaidByCard.*'paid'.*subscribe with the base type",
            Assert.Single(await WarningsAsync("'events'")));
    }

    [Fact]
    public async Task Reader_warns_once_of_messages_without_a_type_only_if_they_fit_several_types()
    {
        var flood = await StartAsync(services => services
            .AddFloodSubscriber<Recorder<Shop.Cancelled>, Shop.Cancelled>("events")
            .AddFloodSubscriber<Recorder<CapitalPaid>, CapitalPaid>("other"));
        await PublishJsonAsync(flood, """{"Id":1}""");
        await ExpectAsync(new Shop.Cancelled(1));
        Assert.Empty(await WarningsAsync("fits several"));

        for (var id = 2; id <= 3; id++) await flood.Topic<UserDeleted>("other").PublishAsync(new(id));
        await ExpectAsync(new Shop.Cancelled(1), new CapitalPaid(2), new CapitalPaid(3));
        Assert.Matches("Recorder.*'other'.*StartFrom", Assert.Single(await WarningsAsync("fits several")));
    }

    [Fact]
    public async Task Query_of_a_sibling_type_fails_also_if_it_is_asked_as_that_type()
    {
        var flood = await StartAsync();
        await flood.AnswerAsync<Shop.Cancelled, int>("id", cancelled => Task.FromResult(cancelled.Id));

        var own = await flood.AskAllAsync<Shop.Cancelled, int>("id", new(17), Eventually.DefaultTimeout);
        var sibling = await flood.AskAllAsync<Shop.Refunded, int>("id", new(17, 2), Eventually.DefaultTimeout);

        Assert.Empty(own.Failed);
        Assert.Contains("Refunded", Assert.Single(sibling.Failed).Value);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Recording_the_type_does_not_reduce_the_maximum_header_size(bool hasKey)
    {
        var flood = await StartAsync();
        var topic = new string('t', 100);
        await flood.SubscribeAsync<Shop.Refunded>(topic, RecordAsync);
        List<object> expected = [];

        for (var size = 0; size < 300; size++)
        {
            var options = new AppendOptions
            {
                Key = hasKey ? new string('k', 90) : null,
                Headers = new Dictionary<string, string> { ["h"] = new('v', size) },
            };
            if (await Record.ExceptionAsync(() => SendAsync("untyped", new UserDeleted(size))) is not null) break;
            await SendAsync(topic, new Shop.Paid(size, 1));
            await SendAsync(topic, new Shop.Refunded(size, 2));
            expected.Add(new Shop.Refunded(size, 2));
            await ExpectAsync([.. expected]);

            Task SendAsync<T>(string name, T value) =>
                flood.Topic<T>(name.PadRight(topic.Length, 't')).AppendAsync(value, options).OrThrow();
        }

        Assert.NotEmpty(expected);
    }

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
    public sealed record StrictPayment(int Id, int Cents);

    /// <summary>A concrete base type that does not list the publisher's types.</summary>
    [JsonDerivedType(typeof(Deposit), "deposit")]
    public record Payment(int Id);

    public sealed record Deposit(int Id) : Payment(Id);

    [JsonDerivedType(typeof(CapitalPaid), "Paid")]
    [JsonDerivedType(typeof(CapitalPlaced), "Placed"), JsonDerivedType(typeof(UpperPlaced), "PLACED")]
    public abstract record CapitalEvent;

    public sealed record CapitalPaid(int Id) : CapitalEvent;

    public sealed record CapitalPlaced(int Id) : CapitalEvent;

    public sealed record UpperPlaced(int Id) : CapitalEvent;

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "type")]
    [JsonDerivedType(typeof(Charge), "charge"), JsonDerivedType(typeof(Refund), "refund")]
    public abstract record Transaction;

    public sealed record Charge(int Id, string Type) : Transaction;

    public sealed record Refund(int Id) : Transaction;

    [JsonDerivedType(typeof(First), 1), JsonDerivedType(typeof(Second), 2)]
    public interface INumbered;

    [JsonDerivedType(typeof(Third), 1), JsonDerivedType(typeof(First), 2), JsonDerivedType(typeof(Second), 3)]
    public interface IShifted;

    public sealed record First(int A) : INumbered, IShifted;

    public sealed record Second(int B) : INumbered, IShifted;

    public sealed record Third(int C) : IShifted;

    public abstract record Voucher(int Id) : Shop.OrderEvent;

    public sealed record GiftCard(int Id) : Voucher(Id);

    private sealed class NumberCodec<T>(Func<T, int> write, Func<int, T> read) : IFloodCodec<T>
    {
        public string Name => "number";

        public void Encode(T value, IBufferWriter<byte> into) => into.Write([(byte)write(value)]);

        public T Decode(ReadOnlyMemory<byte> body) => read(body.Span[0]);
    }
}
