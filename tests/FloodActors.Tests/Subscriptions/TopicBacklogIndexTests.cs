using FloodActors.Storage;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Subscriptions;

/// <summary>Tests the count of a topic's messages that a subscriber has missed.</summary>
public sealed class TopicBacklogIndexTests
{
    [Theory]
    [InlineData(300, 0), InlineData(100_000, 100)]
    public void Topic_backlog_count_is_exact_for_few_messages_and_never_underestimates(int messages, long maxOvercount)
    {
        var (tally, random, positions) = (new TopicBacklogIndex(), new Random(5), new List<long>());
        tally.Begin(10);
        for (var position = 10L; positions.Count < messages; position += random.Next(1, 4))
        {
            tally.Add(position);
            positions.Add(position);
        }
        for (var i = 0; i < 200; i++)
        {
            var from = random.NextInt64(10, positions[^1] + 3);
            var before = random.NextInt64(from, positions[^1] + 3);
            var there = positions.Count(position => position >= from && position < before);
            Assert.InRange(tally.Count(from, before), there, there + maxOvercount);
        }
    }

    [Fact]
    public void Burst_on_one_topic_is_indexed_exactly()
    {
        var index = new TopicBacklogIndex();
        index.Begin(5);
        for (var position = 10; position < 100_010; position++) index.Add(position);
        index.Add(200_000);

        Assert.Equal([3, 99_994], [index.Count(5, 13), index.Count(17, 200_001)]);
        Assert.Equal([10, 77, 200_000], new long[] { 5, 77, 100_010 }.Select(index.NextCandidate));
    }

    [Theory]
    [InlineData(null), InlineData("billing")]
    public void Subscriber_overtaken_by_retention_gets_a_skipped_count_for_its_own_topic_only(string? name)
    {
        var node = new NodeStateHarness(
            s => s with { Capacity = 2, MaxLag = 1000 },
            stored: new RecoveredState(Log: 9, new StoreExtentAndSize(), Next: 0));
        var orders = node.State.Subscribers.Add(
            new Subscriber(driver: null, wantsDrops: false) { Name = name }, replay: false, "orders");
        for (var i = 0; i < 400; i++)
        {
            Assert.True(node.State.Append(
                PayloadKind.Text, System.Text.Encoding.UTF8.GetBytes($"{i}"), NodeStateHarness.IdOf($"{i}"), node.Time,
                out _, MessageHeader.Create(default, TopicCodecAndKey.Of(i % 40 == 0 ? "orders" : "prices", "text"))));
            node.State.StoredLog.Stored = i + 1;
            node.State.Trim();
        }
        var first = node.State.Log.First;
        Assert.InRange(first, 361, 400);

        // Simulate retention deleting everything that is not in memory.
        node.State.StoredLog.State = new StoreExtentAndSize(First: first, 0, 0);
        Assert.Empty(node.Notices(orders));
        var asked = Assert.Single(node.State.StoredLog.PendingReads);
        asked.OnPage(asked, new LogRangePage(asked.Before, asked.Before));
        Assert.Equal(10, Assert.IsType<SubscriberLagged>(node.Notices(orders)[0].Event).Skipped);
    }
}
