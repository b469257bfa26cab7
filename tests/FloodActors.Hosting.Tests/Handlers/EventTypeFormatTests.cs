using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FloodActors.Topics;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests how the topics of a derived type write and read type discriminators.</summary>
public sealed partial class EventTypeFormatTests : EventTypeTest
{
    [Fact]
    public async Task Handler_of_the_base_type_reads_values_that_are_published_as_their_own_types()
    {
        await StartAsync(services => services.AddFloodSubscriber<Recorder<OrderEvent>, OrderEvent>("events"));
        var publisher = Services.GetRequiredService<IFloodPublisher>();
        await publisher.PublishAsync("events", new Paid(17));
        await publisher.PublishAsync("events", new Closed());
        await publisher.PublishAsync("events", new PaidByCard(18, "4"));
        await ExpectAsync(new Paid(17), new Closed(), new PaidByCard(18, "4"));
    }

    [Fact]
    public async Task Appends_registered_codecs_and_types_that_refuse_unknown_members_keep_their_bytes()
    {
        var flood = await StartAsync(services => services.AddSingleton(FloodCodec.Json<Refunded>()));
        await flood.Topic<Paid>("events").AppendAsync(new Paid(1));
        await flood.Topic<Refunded>("events").PublishAsync(new Refunded(1));
        await flood.Topic<Strict>("events").PublishAsync(new Strict(1));
        await flood.Topic<Parent>("events").PublishAsync(new Parent(1));
        Assert.Equal(
            Enumerable.Repeat("""{"Id":1}""", 4),
            await flood.ReadAsync(new FloodRange { Topic = "events" })
                .Select(message => Encoding.UTF8.GetString(message.Body.Span)).ToListAsync());
    }

    [Theory]
    [InlineData("""{"Id":1}""")]
    [InlineData("""{"$type":null,"Id":1}""")]
    [InlineData("""{"Id":1,"Cause":{"$type":"refunded"}}""")]
    [InlineData("""{ "\u0024type" : "p\u0061id" , "id":1}""")]
    [InlineData("""{"Id":1 , "$type":"paid" }""")]
    [InlineData("""{"X":[1],"$type":"paid","Id":1}""")]
    [InlineData("""{"$type":"Paid","Id":1}""")]
    public void Own_or_missing_discriminator_is_read(string json) => Assert.Equal(new Paid(1), Decode<Paid>(json));

    [Theory]
    [InlineData("\"refunded\""), InlineData("\"Pay\""), InlineData("1"), InlineData("{}")]
    public void Other_discriminator_is_refused_unless_the_type_is_outside_the_hierarchy(string discriminator)
    {
        var json = $$"""{"Id":1,"$type":{{discriminator}}}""";
        Assert.ThrowsAny<JsonException>(() => Decode<Paid>(json));
        Assert.Equal(new UserDeleted(1), Decode<UserDeleted>(json));
    }

    [Fact]
    public void Value_is_read_as_the_type_that_its_discriminator_names_at_any_level()
    {
        Assert.Equal(new PaidByCard(1, "4"), Decode<Paid>("""{"$type":"card","id":1,"card_number":"4"}"""));
        Assert.ThrowsAny<JsonException>(() => Decode<PaidByCard>("""{"$type":"paid","Id":1}"""));
        Assert.Equal(new Unlisted(1), Decode<Unlisted>("""{"$type":"paid","Id":1}"""));
        Assert.Equal(new Closed(), Decode<Closed>("""{"$type":"closed"}"""));
        Assert.Equal(new Strict(1), Decode<Strict>("""{"kind":1,"Id":1}"""));
        Assert.Equal(new Parent(1), Decode<Parent>("""{"kind":2,"Id":1}"""));
        Assert.Equal(new Child(1), Decode<Parent>("""{"kind":3,"Id":1}"""));
        Assert.Equal(new Child(1), Decode<Parent>("""{"$type":"child","Id":1}"""));
    }

    [Theory]
    [InlineData("resolver"), InlineData("context"), InlineData("context without the base type")]
    public async Task Discriminators_come_from_the_metadata_of_the_codec(string source)
    {
        var options = new JsonSerializerOptions
        {
            TypeInfoResolver = source switch
            {
                "resolver" => new DefaultJsonTypeInfoResolver { Modifiers = { UseNumbers } },
                "context" => WholeJson.Default,
                _ => PartialJson.Default,
            },
        };
        var flood = await StartAsync(services => services.AddSingleton(FloodCodec.Json<Refunded>(options))
            .AddFloodSubscriber<Recorder<Refunded>, Refunded>("events"));
        await flood.Topic("events", FloodCodec.Json<Paid>(options)).PublishAsync(new Paid(17));
        await flood.Topic("events", FloodCodec.Json<Refunded>(options)).PublishAsync(new Refunded(18));

        await ExpectAsync(new Refunded(18));
        Assert.Empty(await WarningsAsync("'events'"));
        var first = await flood.ReadAsync(new FloodRange { Topic = "events" }).FirstAsync();
        Assert.Equal(
            source == "resolver" ? """{"is":1,"Id":17}""" : """{"$type":"paid","Id":17}""",
            Encoding.UTF8.GetString(first.Body.Span));
        // Earlier releases read the message without regard to the base type.
        Assert.Equal(new Paid(17), JsonSerializer.Deserialize<Paid>(first.Body.Span, options));

        static void UseNumbers(JsonTypeInfo type)
        {
            if (type.Type != typeof(OrderEvent)) return;
            type.PolymorphismOptions = new()
            {
                TypeDiscriminatorPropertyName = "is", DerivedTypes = { new(typeof(Paid), 1), new(typeof(Refunded), 2) },
            };
        }
    }

    [Theory, InlineData("refunded"), InlineData("card"), InlineData("Shop.Paid, Shop")]
    public void Decode_ignores_inherited_discriminators_for_validators_and_wrapping_codecs(string type) => Assert.Equal(
        new Paid(1), FloodCodec.Json<Paid>().Decode(Encoding.UTF8.GetBytes($$"""{"$type":"{{type}}","Id":1}""")));

    [Fact]
    public async Task Registered_codec_falls_back_for_a_derived_type_in_the_default_format()
    {
        var flood = await StartAsync(services => services.AddSingleton<IFloodCodec<Paid>, CamelCaseCodec>()
            .AddFloodSubscriber<Recorder<Paid>, Paid>("events"));
        await flood.Topic<OrderEvent>("events").PublishAsync(new PaidByCard(1, "4"));
        await ExpectAsync(new Paid(1));
    }

    [Fact]
    public async Task Topic_writes_the_derived_values_that_its_handlers_can_receive_and_refuses_others()
    {
        var flood = await StartAsync(services => services.AddFloodSubscriber<Recorder<Paid>, Paid>("events"));
        var (topic, value) = (flood.Topic<Paid>("events"), new PaidByCard(1, "4"));
        await topic.PublishAsync(value);
        await topic.AppendAsync(value).OrThrow();
        await ExpectAsync(value, value);
        await Assert.ThrowsAsync<FloodRejectedException>(() => topic.PublishAsync(new PaidInCash(1, "EUR")));
        await Assert.ThrowsAsync<FloodRejectedException>(
            () => topic.PublishAsync(new PaidByCard(1, new string('4', flood.Settings.MaxMessageSize))));
    }

    /// <summary>Reads JSON as subscribers do.</summary>
    private static T Decode<T>(string json) =>
        ((JsonCodec<T>)FloodCodec.Json<T>()).Reader.Decode(Encoding.UTF8.GetBytes(json));

    [JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
    [JsonDerivedType(typeof(Strict), 1), JsonDerivedType(typeof(Parent), 2), JsonDerivedType(typeof(Child), 3)]
    public interface INumbered
    {
        int Id { get; }
    }

    [JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
    public sealed record Strict(int Id) : INumbered;

    [JsonDerivedType(typeof(Child), "child")]
    public record Parent(int Id) : INumbered;

    public sealed record Child(int Id) : Parent(Id);

    public sealed record Unlisted(int Id) : Paid(Id);

    public sealed record PaidInCash(int Id, string Currency) : Paid(Id);

    private sealed class CamelCaseCodec : IFloodCodec<Paid>
    {
        private readonly JsonSerializerOptions _options = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase };

        public string Name => "json";

        public void Encode(Paid value, IBufferWriter<byte> into) =>
            into.Write(JsonSerializer.SerializeToUtf8Bytes(value, _options));

        public Paid Decode(ReadOnlyMemory<byte> body) => JsonSerializer.Deserialize<Paid>(body.Span, _options)!;
    }

    [JsonSerializable(typeof(OrderEvent))]
    private sealed partial class WholeJson : JsonSerializerContext;

    [JsonSerializable(typeof(Paid)), JsonSerializable(typeof(Refunded))]
    private sealed partial class PartialJson : JsonSerializerContext;
}
