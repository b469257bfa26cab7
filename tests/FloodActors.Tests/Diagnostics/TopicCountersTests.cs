using Akka.Event;
using FloodActors.Diagnostics;

namespace FloodActors.Tests.Diagnostics;

/// <summary>Tests the rates, the memory bound and the allocations of <see cref="TopicCounters"/>.</summary>
public sealed class TopicCountersTests
{
    private readonly TopicCaseWarning _names = new(NoLogger.Instance);
    private readonly TopicCounters _counters;

    public TopicCountersTests() => _counters = new TopicCounters(_names.CheckTopic);

    [Fact]
    public void Rate_covers_the_latest_interval()
    {
        for (var i = 0; i < 15; i++) _counters.Count(MessageIn("orders"));

        _counters.Sample(5000);
        _counters.Sample(5250);
        Assert.Equal([new TopicTraffic("orders", 15, PerSecond: 3, LastTicks: 7)], _counters.Snapshot());
        _counters.Sample(1_000_000);
        Assert.Equal([new TopicTraffic("orders", 15, PerSecond: 0, LastTicks: 7)], _counters.Snapshot());
    }

    [Fact]
    public void Memory_is_bounded_with_100_000_topics_of_the_longest_name()
    {
        for (var i = 0; i < 100_000; i++)
        {
            // Let the table replace its topics twice.
            if (i is 30_000 or 30_001 or 60_000 or 60_001) _counters.Sample(i * 1_000_000L);
            _counters.Count(MessageIn($"{i:D128}"));
        }

        Assert.InRange(RetainedMemory.By(new object[] { _counters, _names }), 1, 10 << 20);
        Assert.Equal((100_000, 90_000), (_counters.Published, _counters.Untracked));
    }

    [Fact]
    public void Full_table_replaces_only_its_idle_topics()
    {
        for (var i = 0; i < TopicCounters.MaxTopics; i++) _counters.Count(MessageIn($"user.{i}"));
        _counters.Sample(5000);
        _counters.Count(MessageIn("user.1"));

        _counters.Sample(605_000);
        _counters.Count(MessageIn("orders"));

        Assert.Equal(["orders", "user.1"], _counters.Snapshot().Select(topic => topic.Topic).Order());
    }

    [Fact]
    public void Known_and_reserved_topics_allocate_nothing()
    {
        FloodMessage[] messages = [MessageIn("orders"), MessageIn("$flood.shared"), MessageIn("prices")];
        foreach (var message in messages) _counters.Count(message);

        var before = GC.GetAllocatedBytesForCurrentThread();
        foreach (var message in messages) _counters.Count(message);

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.Equal(4, _counters.Published);
    }

    private static FloodMessage MessageIn(string topic) => new(
        default, PayloadKind.Json, default, new Origin(1, "north", ""), position: 0, receivedTicks: 7, from: null,
        hops: 0, decoder: null)
    {
        Header = MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "json")),
    };
}
