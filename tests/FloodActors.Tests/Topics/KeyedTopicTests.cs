using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace FloodActors.Tests.Topics;

/// <summary>Keyed values between nodes that are linked over Akka.Remote.</summary>
public sealed class KeyedTopicTests
{
    [Theory]
    [InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public async Task Late_joiner_receives_the_latest_value_of_each_key_through_a_relay(MessageIdMode mode)
    {
        FloodSettings Small(FloodSettings settings) => settings with { Capacity = 2, MessageId = mode };
        await using var first = TestNode.Start("first", configure: Small);
        await using var middle = TestNode.Start("middle", configure: Small);
        Assert.IsType<Connected>(await first.Flood.ConnectAsync(middle.Address));
        var prices = first.Flood.Topic("prices", PriceJson.Default.Price);
        for (var i = 0; i < 100; i++)
            Assert.IsType<Appended>(await prices.AppendAsync(new Price("x", i), key: $"k{i % 10}"));
        await prices.RemoveKeyAsync("k3");
        Assert.IsType<Appended>(await prices.AppendAsync(new Price("of no key", 1)));
        // An equal keyed value is a new version, because content deduplication does not apply to keys.
        Assert.IsType<Appended>(await prices.AppendAsync(new Price("x", 92), key: "k2"));
        Assert.True((await first.Flood.FlushAsync()).IsComplete);

        await using var last = TestNode.Start("last", configure: Small);
        Assert.IsType<Connected>(await last.Flood.ConnectAsync(middle.Address));
        var late = last.Flood.Topic("prices", PriceJson.Default.Price);
        await Eventually.HoldsAsync(
            async () => (await last.Flood.StatsAsync()).Keys == 10, "all keys are there, the removed one too");
        var latest = await late.ReadMapAsync();
        Assert.Equal([90, 91, 92, 94, 95, 96, 97, 98, 99], latest.Values.Select(price => (int)price.Rate).Order());
        Assert.All(await late.KeyedMessagesAsync(), m => Assert.Equal("first", m.Origin));
        Assert.DoesNotContain("k3", latest);
        Assert.Equal(92, latest["k2"].Rate);
        Assert.Equal(9, (await last.Flood.DataAsync()).Latest.Count);

        var delivered = new ConcurrentQueue<FloodMessage>();
        await late.OnEachAsync(m => delivered.Enqueue(m.Message), new() { Start = StartPosition.Oldest });
        await Eventually.Holds(() => delivered.Count(m => m.Key is not null) == 9, "all keys are replayed");
        Assert.IsType<Appended>(await late.AppendAsync(new Price("x", 1000), key: "k3"));
        await Eventually.HoldsAsync(
            async () => (await prices.ReadMapAsync()).GetValueOrDefault("k3")?.Rate == 1000,
            "the first node has the removed key's new value");
    }

    [Fact]
    public async Task Slow_subscriber_receives_conflated_values_and_the_number_skipped()
    {
        await using var node = TestNode.Start("node");
        var prices = node.Flood.Topic("prices", PriceJson.Default.Price);
        var (delivered, spared) = (new List<TopicMessage<Price>>(), 0L);
        using var timeout = new CancellationTokenSource(Eventually.DefaultTimeout);
        await using var loop = prices
            .MessagesAsync(onEvent: e => Interlocked.Add(ref spared, e is ValuesSpared values ? values.Count : 0))
            .GetAsyncEnumerator(timeout.Token);
        var next = loop.MoveNextAsync();
        await Eventually.HoldsAsync(
            () => node.Flood.Inspect(n => n.State.Subscribers.Count == 2), "the loop has subscribed");
        for (var i = 0; i < 5000; i++) await prices.AppendAsync(new Price("x", i), key: $"k{i % 10}");
        for (; await next; next = loop.MoveNextAsync())
        {
            delivered.Add(loop.Current);
            if (delivered.Count(m => m.Value.Rate >= 4990) == 10) break;
        }
        Assert.InRange(delivered.Count, 10, 4999);
        await Eventually.Holds(
            () => Interlocked.Read(ref spared) + delivered.Count == 5000, "all values are accounted for");
        Assert.Equal(
            Enumerable.Range(4990, 10), delivered.GroupBy(m => m.Key).Select(g => (int)g.Last().Value.Rate).Order());
        foreach (var key in delivered.GroupBy(m => m.Key))
            Assert.Equal(key.Select(m => m.Value.Rate).Order(), key.Select(m => m.Value.Rate));
    }

    [Fact]
    public async Task Undecodable_keyed_value_is_reported_and_does_not_hide_other_keys()
    {
        await using var node = TestNode.Start("node");
        var next = node.Flood.Topic("sides", FloodCodec.Json<string>());
        await next.AppendAsync("Buy", key: "a");
        await next.AppendAsync("Hold", key: "b");
        await next.AppendAsync("Sell", key: "c");
        var options = new JsonSerializerOptions { Converters = { new JsonStringEnumConverter<Topics.Side>() } };
        var sides = node.Flood.Topic("sides", FloodCodec.Json<Topics.Side>(options));

        var warnings = AkkaLogCollector.Of(node.System, typeof(Akka.Event.Warning)).Lines;
        var latest = await sides.ReadMapAsync();

        Assert.Equal([("a", Topics.Side.Buy), ("c", Topics.Side.Sell)], latest.Select(m => (m.Key, m.Value)).Order());
        await Eventually.Holds(() => warnings.Any(line => line.Contains("The value of 'b'")), "the value is logged");
        Assert.Equal(["a", "c"], (await sides.ListLatestAsync()).Select(m => m.Key));
        await Assert.ThrowsAsync<UndecodablePayloadException>(() => sides.FindLatestAsync("b"));
    }
}
