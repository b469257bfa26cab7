using System.Collections.Concurrent;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Topics;

/// <summary>A subscriber's lag and cost depend only on the messages of its own topics.</summary>
public sealed class SubscriberLagTests
{
    private const string SmallLog = "flood { max-lag = 64 KiB, max-message-size = 4 KiB, listener.batch = 1 }";

    private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentQueue<int> _handled = new();
    private long _skipped;

    [Theory]
    [InlineData("quiet.1", ""), InlineData("quiet.*", "")]
    [InlineData("quiet.1", "quiet.1: capacity = 2"), InlineData("quiet.*", "quiet.0: capacity = 50")]
    public async Task Paused_handler_loses_nothing_to_the_traffic_of_another_topic(string subscribed, string rule)
    {
        await using var node = TestNode.Start("node", SmallLog, s => s with { Topics = rule == "" ? [] : [rule] });
        await using var subscription = await SubscribePausedAsync(node, subscribed);
        for (var i = 0; i < 30; i++)
        {
            await node.Flood.Topic<int>(subscribed == "quiet.*" ? $"quiet.{i % 2}" : subscribed).PublishAsync(i);
            await PublishAsync(node, "busy", 100);
        }
        _resumed.SetResult();

        await Eventually.Holds(() => _handled.Contains(29), "the last message is handled");
        Assert.Equal(Enumerable.Range(0, 30), _handled);
        Assert.Equal(0, _skipped);
    }

    [Fact]
    public async Task Skipped_count_is_exact_after_many_evictions()
    {
        const int Count = 20_000;
        await using var node = TestNode.Start("node", SmallLog);
        await using var subscription = await SubscribePausedAsync(node, "numbers");
        for (var sent = 0; sent < Count; sent += 10) await PublishAsync(node, "numbers", 10, first: sent);
        _resumed.SetResult();

        await Eventually.Holds(() => _handled.Contains(Count - 1), "the last message is handled");
        Assert.InRange(_skipped, 1, Count);
        Assert.Equal(Count, _handled.Count + _skipped);
    }

    [Fact]
    public async Task Lagging_subscribers_are_not_visited_for_a_message_of_another_topic()
    {
        await using var node = TestNode.Start("node");
        var driver = new BusyDriver();
        await node.Flood.Invoke(state => Enumerable.Range(0, 100)
            .Select(i => state.Subscribe(driver, wantsDrops: false, replay: false, $"lagging.{i}")).ToList());
        for (var i = 0; i < 100; i++) await PublishAsync(node, $"lagging.{i}", 1);
        var before = await node.Flood.Invoke(_ => driver.Polls);

        for (var i = 0; i < 200; i++) await PublishAsync(node, "other", 1);
        Assert.InRange(before, 100, int.MaxValue);
        Assert.Equal(before, await node.Flood.Invoke(_ => driver.Polls));
    }

    private static Task<MessageId[]> PublishAsync(TestNode node, string topic, int count, int first = 0) =>
        Task.WhenAll(Enumerable.Range(first, count).Select(i => node.Flood.Topic<int>(topic).PublishAsync(i)));

    private Task<FloodSubscription> SubscribePausedAsync(TestNode node, string topic) => node.Flood.SubscribeAsync<int>(
        topic,
        async context =>
        {
            await _resumed.Task;
            _handled.Enqueue(context.Value);
        },
        new() { OnMessagesLost = loss => _skipped += ((SubscriberLagged)loss).Skipped });

    private sealed class BusyDriver : ISubscriberDriver
    {
        public int Polls { get; private set; }

        public void Deliver(SubscriberBatchDemand demand) => Assert.Fail("The driver has requested no batch.");

        public SubscriberBatchDemand? PollDemand(long version)
        {
            Polls++;
            return null;
        }
    }
}
