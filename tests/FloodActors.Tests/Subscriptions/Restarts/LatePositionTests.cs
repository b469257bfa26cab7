using FloodActors.Subscriptions;

namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>Tests positions that a peer returns after the subscribers have started or stopped.</summary>
public sealed class LatePositionTests
{
    [Theory]
    [InlineData(true), InlineData(false)]
    public void Positions_that_arrive_during_the_leave_are_passed_on_unless_a_message_came_first(bool hasMessage)
    {
        var (first, second) = (new NodeRun(), new NodeRun());
        first.Subscribe();
        var positions = first.Stop();
        if (hasMessage) second.Receive(1);
        second.Stop();

        second.State.Subscribers.OnPreviousPositions(positions);

        Assert.Same(hasMessage ? null : positions, second.State.Subscribers.Positions.UnusedPositions);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Positions_that_arrive_between_the_start_of_a_shutdown_and_the_leave_apply(bool hasStopped)
    {
        var (first, second) = (new NodeRun(), new NodeRun());
        var subscriber = first.Subscribe();
        first.Receive(1);
        first.Pull(subscriber);
        subscriber = second.Subscribe();
        second.State.Subscribers.BeginShutdown(hasStartFailed: false);
        if (hasStopped) second.State.Subscribers.Remove(subscriber);

        second.State.Subscribers.OnPreviousPositions(first.Stop());
        second.Receive(1, 2);

        if (!hasStopped) Assert.Equal([2L], second.Pull(subscriber));
        var third = new NodeRun(second.Stop());
        third.Receive(1, 2, 3);
        Assert.Equal(hasStopped ? [2L, 3L] : [3L], third.Pull(third.Subscribe()));
        third.State.Now = NodeRun.AfterStartupMs;
        Assert.Empty(third.Pull(third.Subscribe())); // Only one subscriber was expected back.
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Late_positions_rewind_a_stopped_subscriber_only_over_what_it_has_skipped(bool hasSkipped)
    {
        var (first, second) = (new NodeRun(), new NodeRun());
        first.Subscribe();
        if (hasSkipped) second.Receive(1);
        var subscriber = second.Subscribe();
        if (!hasSkipped) second.Receive(1);
        second.Pull(subscriber);
        second.State.Subscribers.BeginShutdown(hasStartFailed: false);
        second.State.Subscribers.Remove(subscriber);

        second.State.Subscribers.OnPreviousPositions(first.Stop());

        var third = new NodeRun(second.Stop());
        third.Receive(1, 2);
        Assert.Equal(hasSkipped ? [1L, 2L] : [2L], third.Pull(third.Subscribe()));
    }

    [Fact]
    public void Positions_that_arrive_after_the_subscribers_have_started_still_apply()
    {
        var first = new NodeRun();
        Subscriber[] subscribers = [first.Subscribe("Early"), first.Subscribe("Late")];
        first.Receive(1);
        foreach (var subscriber in subscribers) first.Pull(subscriber);
        var second = new NodeRun();
        second.Receive(1, 2);
        var early = second.Subscribe("Early");
        second.State.Now = NodeRun.AfterStartupMs;
        var late = second.Subscribe("Late");

        second.State.Subscribers.OnPreviousPositions(first.Stop());

        Assert.Equal([2L], second.Pull(early));
        Assert.Equal([new SubscriberLagged(1)], second.Pull(late));
    }
}
