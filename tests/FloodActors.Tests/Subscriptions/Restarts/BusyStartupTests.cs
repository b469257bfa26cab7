namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>Tests the startup of a node whose actor is too busy to handle a subscription at once.</summary>
public sealed class BusyStartupTests
{
    [Theory]
    [InlineData("first", 1900, true), InlineData("first", 2100, false), InlineData("new", 0, false)]
    public async Task Next_subscriber_has_two_seconds_from_the_time_when_a_resuming_subscription_completes(
        string delayedTopic, int laterMs, bool resumes)
    {
        var previous = new NodeRun();
        previous.Subscribe(topic: "first");
        previous.Subscribe(topic: "second");
        await using var local = new LocalOnlyActorSystem(SteadyScheduler.Hocon);
        var clock = SteadyScheduler.Of(local.System);
        clock.Pause();
        clock.IgnoresPeriodicMessages = true;
        var flood = Flood.Start(local.System);
        await flood.Invoke(node =>
        {
            node.State.Subscribers.OnPreviousPositions(previous.Stop());
            clock.Advance(TimeSpan.FromSeconds(5));
            return true;
        });

        await flood.SubscribeAsync<int>(delayedTopic, _ => Task.CompletedTask);
        clock.Advance(TimeSpan.FromMilliseconds(laterMs));
        await flood.Topic<int>("second").PublishAsync(7);
        var firstItem = new TaskCompletionSource<object>(TaskCreationOptions.RunContinuationsAsynchronously);
        await flood.SubscribeAsync<int>(
            "second", context => Task.FromResult(firstItem.TrySetResult(context.Value)),
            new SubscriptionOptions { OnMessagesLost = notice => firstItem.TrySetResult(notice) });

        Assert.Equal<object>(resumes ? 7 : new SubscriberLagged(1), await firstItem.Task.Soon());
    }
}
