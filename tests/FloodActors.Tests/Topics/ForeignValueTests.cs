using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.Json;
using Akka.Event;

namespace FloodActors.Tests.Topics;

/// <summary>Values that an operator, another version or another program wrote are never lost silently.</summary>
public sealed class ForeignValueTests
{
    [Fact]
    public async Task Text_from_an_operator_sets_a_key_of_a_JSON_map_and_a_JSON_string_sets_one_of_a_text_map()
    {
        await using var node = TestNode.Start("node");
        await using var flags = await node.Flood.MapAsync<bool>("flags");
        await using var timeouts = await node.Flood.MapAsync<TimeSpan>("timeouts");
        await using var names = await node.Flood.MapAsync<string>("names");
        await flags.SetAsync("checkout", false);

        await node.Flood.Topic<string>("flags").AppendAsync("true", "checkout").OrThrow();
        await node.Flood.Topic<string>("timeouts").AppendAsync("00:00:05", "checkout").OrThrow();
        await node.Flood.Topic("names", FloodCodec.Json<string>()).AppendAsync("Zoë", "checkout").OrThrow();
        await Eventually.Holds(
            () => flags.GetValueOrDefault("checkout") && timeouts.Count + names.Count == 2, "the keys are set");
        Assert.Equal((TimeSpan.FromSeconds(5), "Zoë"), (timeouts["checkout"], names["checkout"]));
        await using var reopened = await node.Flood.MapAsync<bool>("flags");
        Assert.True(reopened["checkout"]);
    }

    [Fact]
    public async Task Derived_type_without_a_discriminator_logs_one_warning()
    {
        await using var node = TestNode.Start("node");
        var log = LogOf(node);
        node.Flood.Topic<JsonContractTests.Payment>("payments");
        node.Flood.Topic<JsonContractTests.Payment[]>("batches");
        node.Flood.Topic<Animal>("animals");
        node.Flood.Topic<JsonContractTests.Refund>("refunds");
        await Eventually.Holds(() => log.Any(line => $"{line}".Contains("Refund")), "the last warning is logged");
        Assert.Matches("Payment has .* without a discriminator", $"{Assert.Single(log.SkipLast(1))}");
    }

    [Theory, InlineData("text"), InlineData("json")]
    public async Task Map_keeps_the_previous_value_and_logs_what_to_do_if_the_new_one_is_undecodable(string codec)
    {
        await using var node = TestNode.Start("node");
        var log = LogOf(node);
        await using var flags = await node.Flood.MapAsync<bool>("flags");
        await flags.SetAsync("checkout", true);

        await node.Flood.Topic("flags", codec == "text" ? FloodCodec.Text : FloodCodec.Json<string>())
            .AppendAsync("no", "checkout").OrThrow();
        await Eventually.Holds(() => !log.IsEmpty, "the value is reported");
        Assert.True(flags["checkout"]);
        Assert.Matches("'checkout' in the topic 'flags'.*write it as JSON", $"{Assert.IsType<Error>(log.Single())}");
        await flags.RemoveAsync("checkout");
        Assert.Empty(flags);
    }

    [Theory]
    [InlineData("""{"Customer":"a","Amount":5}""", "unknown member 'Amount' and lacks the member 'Total' of Invoice")]
    [InlineData("""{"Symbol":"x"}""", "unknown member 'Symbol' and lacks every member of Invoice")]
    [InlineData("""{"Customer":"a","Total":5,"Lines":[{"Code":1}]}""", "lacks every member of Line")]
    public async Task Message_for_another_type_is_delivered_and_counted_with_one_warning(string json, string reason)
    {
        var name = $"node-{Guid.NewGuid():N}";
        await using var node = TestNode.Start(name);
        var (log, received) = (LogOf(node), 0);
        await using var subscription = await node.Flood.SubscribeAsync<Invoice>(
            "invoices", _ => Task.FromResult(Interlocked.Increment(ref received)));
        // An added member, a missing member and camel case are all normal.
        string[] messages =
        [
            json, json, json, """{"Customer":"a","Total":5,"Added":1}""", """{"Customer":"a"}""",
            """{"customer":"a","total":5,"lines":[{"sku":"x","added":1},{}]}""",
        ];
        foreach (var message in messages)
            await node.Flood.Topic<JsonElement>("invoices").PublishAsync(JsonElement.Parse(message));

        await Eventually.Holds(() => Volatile.Read(ref received) == messages.Length, "all messages are delivered");
        Assert.Equal(3, MismatchesOf(name));
        node.System.Log.Warning("end");
        await Eventually.Holds(() => log.Any(entry => entry.Message is "end"), "the log is complete");
        Assert.Contains(reason, Assert.Single(log, entry => entry.Message is not "end").ToString());
    }

    [Fact]
    public async Task Endless_sequence_is_rejected_at_the_maximum_message_size()
    {
        await using var node = TestNode.Start("node");
        var produced = 0;
        var endless = Enumerable.Range(0, int.MaxValue).Select(_ => ++produced);
        var error = await Assert.ThrowsAsync<FloodRejectedException>(
            () => node.Flood.Topic<IEnumerable<int>>("numbers").PublishAsync(endless));
        Assert.Contains("flood.max-message-size", error.Message);
        Assert.InRange(produced, 1, node.Flood.Settings.MaxMessageSize);
    }

    private static ConcurrentQueue<LogEvent> LogOf(TestNode node) =>
        AkkaLogCollector.Of(node.System, typeof(Warning), typeof(Error)).Events;

    private static long MismatchesOf(string node)
    {
        long count = -1;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == "flood.messages.mismatched") listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) =>
        {
            if (tags.ToArray().Any(tag => node.Equals(tag.Value))) count = value;
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return count;
    }

    public sealed record Invoice(string Customer, decimal Total)
    {
        public List<Line> Lines { get; init; } = [];
    }

    public sealed class Line
    {
        public string? Sku { get; set; }
    }
}
