using System.Collections.Concurrent;

namespace FloodActors.Tests.Topics;

public sealed class SubscriptionDrainTests : IAsyncLifetime
{
    private readonly TestNode _node = TestNode.Start("node", "flood.listener.batch = 8");
    private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentQueue<int> _started = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Theory, InlineData("jobs.new", StartPosition.Now), InlineData("jobs.*", StartPosition.Oldest)]
    public async Task Drain_handles_the_accepted_backlog_and_then_stops(string topic, StartPosition start)
    {
        var subscription = await StartWithBacklogAsync(topic, start);
        var drain = _node.Flood.DrainSubscriptionsAsync(CancellationToken.None);
        await _node.Flood.StatsAsync();
        Assert.False(drain.IsCompleted);
        _resumed.SetResult();

        await drain.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(Enumerable.Range(0, 60), _started);
        Assert.Equal(0, await _node.Flood.Invoke(node => node.State.Subscribers.Awake.Count));
        Assert.Empty(_node.Flood.HandlerSubscriptions);
        Assert.Equal(0, await subscription.DrainAsync(CancellationToken.None));
    }

    [Theory, InlineData("jobs.new"), InlineData("jobs.*")]
    public async Task Drain_counts_the_messages_that_it_abandons_at_the_deadline(string topic)
    {
        var subscription = await StartWithBacklogAsync(topic, StartPosition.Now);
        await Eventually.Holds(() => _started.Count == 3, "the third call is blocked");
        Assert.Equal(58, await subscription.DrainAsync(new CancellationToken(canceled: true)));
        Assert.Equal(0, await subscription.DrainAsync(new CancellationToken(canceled: true)));
    }

    [Fact]
    public async Task Drain_of_an_idle_subscription_completes_on_a_running_and_on_an_ended_node()
    {
        var first = await _node.Flood.SubscribeAsync<int>("jobs", _ => Task.CompletedTask);
        var second = await _node.Flood.SubscribeAsync<int>("jobs", _ => Task.CompletedTask);
        Assert.Equal(0, await first.DrainAsync(CancellationToken.None).WaitAsync(Eventually.DefaultTimeout));
        await _node.System.Terminate();
        Assert.Equal(0, await second.DrainAsync(CancellationToken.None).WaitAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public async Task Subscription_that_runs_until_the_node_leaves_is_not_drained()
    {
        var received = new RecordingMessageHandler<int>();
        await _node.Flood.SubscribeAsync<int>("jobs", received.HandleAsync, new() { RunsUntilNodeLeaves = true });
        await _node.Flood.DrainSubscriptionsAsync(CancellationToken.None);
        await _node.Flood.Topic<int>("jobs").PublishAsync(1);
        Assert.Equal(1, Assert.Single(await received.ValuesAsync(1)));
    }

    /// <summary>Publishes 60 jobs among other messages, to a handler that blocks at the third job.</summary>
    private async Task<FloodSubscription> StartWithBacklogAsync(string topic, StartPosition start)
    {
        var subscription = await _node.Flood.SubscribeAsync<int>(
            topic,
            context =>
            {
                _started.Enqueue(context.Value);
                return context.Value < 2 ? Task.CompletedTask : _resumed.Task.WaitAsync(context.Cancellation);
            },
            new() { Start = start });
        for (var i = 0; i < 60; i++)
        {
            await _node.Flood.Topic<int>("jobs.new").PublishAsync(i);
            await _node.Flood.Topic<int>("other").PublishAsync(i);
        }
        return subscription;
    }
}
