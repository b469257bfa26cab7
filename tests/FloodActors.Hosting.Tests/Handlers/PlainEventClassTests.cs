using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests readers and publishers whose event classes have no family.</summary>
public sealed class PlainEventClassTests : EventTypeTest
{
    private const string Warning = "different types";

    [Fact, Trait("Tier", "Integration")]
    public async Task Plain_class_gets_every_type_and_each_reader_warns_once_at_the_second_type()
    {
        var flood = await StartAsync();
        var topic = flood.Topic<Accepted>("events");
        await topic.SubscribeAsync(RecordAsync);
        await topic.SubscribeAsync(RecordAsync, new() { DurableName = "audit" });
        await topic.ConsumeAsync("shipping", RecordAsync);

        // These are one type, although each way of sending records it differently, or not at all.
        await flood.Topic<Cards.Accepted>("events").PublishAsync(new(1));
        await flood.Topic<Cards.Accepted>("events").AppendAsync(new Cards.Accepted(2));
        await flood.Topic<Cards.Renamed>("events").PublishAsync(new(3));
        await topic.PublishAsync(new(4));
        await Eventually.Holds(() => Received.Count == 3 * 4, "every reader gets the accepted cards");
        Assert.Empty(await WarningsAsync(Warning));

        for (var order = 5; order <= 7; order++) await flood.Topic<Cards.Declined>("events").PublishAsync(new(order));
        await Eventually.Holds(() => Received.Count == 3 * 7, "every reader gets the declined cards too");
        var warnings = await WarningsAsync(Warning);
        Assert.Equal(3, warnings.Count);
        Assert.All(warnings, line => Assert.Matches(
            """'accepted' and 'declined'.*typeof\(Accepted\), "accepted".*IgnoreUnrecognizedTypeDiscr""", line));
    }

    [Fact]
    public async Task Readers_that_can_hold_any_event_and_readers_with_the_suggested_attributes_are_not_warned()
    {
        var flood = await StartAsync();
        await flood.SubscribeAsync<JsonElement>("events", RecordAsync);
        await flood.SubscribeAsync<Dictionary<string, int>>("events", RecordAsync);
        await flood.SubscribeAsync<object>("events", RecordAsync);
        await flood.SubscribeAsync<Routed>("events", RecordAsync);

        await flood.Topic<Cards.Declined>("events").PublishAsync(new(1));
        await flood.Topic<Cards.Accepted>("events").PublishAsync(new(2));

        await Eventually.Holds(() => Received.Count >= 7, "the values arrive");
        Assert.Equal([new Routed(2)], Received.OfType<Routed>());
        Assert.Empty(await WarningsAsync(Warning));
    }

    [Fact]
    public async Task Event_that_is_declared_as_a_shared_base_type_is_refused_with_the_cast_that_publishes_it()
    {
        var flood = await StartAsync();
        var publisher = Services.GetRequiredService<IFloodPublisher>();
        var value = new PriceChanged(1, 2);
        await flood.SubscribeAsync<PriceChanged>("events", RecordAsync);

        foreach (var error in new[]
        {
            await Record.ExceptionAsync(() => publisher.PublishAsync<IntegrationEvent>("events", value)),
            await Record.ExceptionAsync(() => publisher.PublishAsync<IIntegrationEvent>("events", value)),
        })
            Assert.Contains("PublishAsync(topic, (object)value)", error.Message);

        await publisher.PublishAsync("events", (object)value);
        await ExpectAsync(value);
    }

    public sealed record Accepted(int Order);

    [JsonDerivedType(typeof(Routed), "accepted"), JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)]
    public interface IRouted;

    public sealed record Routed(int Order) : IRouted;

    public interface IIntegrationEvent;

    public record IntegrationEvent(int Id) : IIntegrationEvent;

    public sealed record PriceChanged(int Id, int Cents) : IntegrationEvent(Id);

    public static class Cards
    {
        [JsonDerivedType(typeof(Accepted), "accepted"), JsonDerivedType(typeof(Declined), "declined")]
        public interface IResult;

        [JsonDerivedType(typeof(Renamed), "Accepted")]
        public interface INextResult;

        public sealed record Accepted(int Order) : IResult;

        public sealed record Declined(int Order) : IResult;

        public sealed record Renamed(int Order) : INextResult;
    }
}
