using FloodActors.Subscriptions;

namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>Tests which messages a subscriber gets when it resumes after a restart.</summary>
public sealed class ResumptionTests
{
    [Theory]
    [InlineData(true), InlineData(false)]
    public void Restart_before_the_peers_have_sent_the_history_again_repeats_nothing(bool hasGaps)
    {
        var first = new NodeRun();
        var subscriber = first.Subscribe();
        first.Receive(1, 2);
        first.Pull(subscriber);
        var second = new NodeRun(first.Stop());
        second.Subscribe();
        var third = new NodeRun(second.Stop(hasGaps));
        third.Receive(1, 2, 3);

        Assert.Equal([3L], third.Pull(third.Subscribe()));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Listener_gets_handled_history_again_unless_it_starts_after_the_initial_sync(bool isAfterSync)
    {
        var first = new NodeRun();
        var listener = first.Subscribe(SubscriberIdentity.Enumeration, resumes: false);
        first.Receive(1);
        first.Pull(listener);
        var second = new NodeRun(first.Stop());
        second.State.Subscribers.Positions.HasAwaitedSync = isAfterSync;
        listener = second.Subscribe(SubscriberIdentity.Enumeration, resumes: false);
        second.Receive(1, 2);

        Assert.Equal(isAfterSync ? [2L] : [1L, 2L], second.Pull(listener));
    }

    [Fact]
    public void Position_of_a_renamed_subscriber_does_not_affect_later_subscribers()
    {
        var first = new NodeRun();
        first.Subscribe("First");
        var second = new NodeRun(first.Stop());
        var renamed = second.Subscribe("Second");
        second.Receive(1);
        second.Pull(renamed);
        second.State.Now = NodeRun.AfterStartupMs;
        var third = new NodeRun(second.Stop());
        third.Receive(1, 2);

        Assert.Equal([2L], third.Pull(third.Subscribe("Third")));
    }

    [Fact]
    public void Handled_message_that_has_left_memory_is_not_repeated()
    {
        var first = new NodeRun(hasWindow: false);
        var subscriber = first.Subscribe();
        first.Receive(1);
        first.Pull(subscriber);
        first.Receive("other", 2);
        first.Receive(3);
        first.Evict();
        Assert.Null(first.State.Log.Find(0));
        var second = new NodeRun(first.Stop());
        second.Receive(1, 3);

        Assert.Equal([3L], second.Pull(second.Subscribe()));
    }

    [Fact]
    public void Renamed_subscriber_resumes_at_the_earliest_position_of_its_topic()
    {
        var first = new NodeRun();
        var (slow, fast) = (first.Subscribe("Slow"), first.Subscribe("Fast"));
        first.Receive(1, 2, 3);
        first.Pull(slow, count: 1);
        first.Pull(fast);
        var second = new NodeRun(first.Stop());
        second.Receive(1, 2, 3);

        Assert.Empty(second.Pull(second.Subscribe("Fast")));
        Assert.Equal([2L, 3L], second.Pull(second.Subscribe("Renamed")));
    }

    [Fact]
    public void Unhandled_message_that_arrived_out_of_order_is_delivered_in_the_next_run()
    {
        var first = new NodeRun();
        var subscriber = first.Subscribe();
        first.Receive(1, 3, 2);
        first.Pull(subscriber, count: 2);
        var second = new NodeRun(first.Stop());
        second.Receive(1, 2);

        Assert.Equal([2L], second.Pull(second.Subscribe()));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Thousands_of_topics_resume_at_a_cost_of_topics_plus_backlog(bool hasPositions)
    {
        const int Topics = 2000, Messages = 60_000;
        var first = new NodeRun();
        var subscribers = Enumerable.Range(0, Topics).Select(i => first.Subscribe(topic: $"t{i}")).ToList();
        for (var i = 1; i <= Topics; i++) first.Receive($"t{i % Topics}", i);
        foreach (var subscriber in subscribers) first.Pull(subscriber);
        var second = new NodeRun(hasPositions ? first.Stop() : null);
        if (!hasPositions) second.State.Subscribers.Positions.BeginStartup();
        second.State.Subscribers.OnRememberedByPeer();
        for (var i = Topics + 1; i <= Topics + Messages; i++) second.Receive($"t{i % Topics}", i);
        // Every read of a packed message allocates, so the allocated bytes show how often the log is scanned.
        second.State.Log.PackBefore(second.State.Log.DataStart);
        var before = GC.GetAllocatedBytesForCurrentThread();

        for (var i = 0; i < Topics; i++)
        {
            second.State.Now += 10;
            Assert.Equal(Messages / Topics, second.Pull(second.Subscribe(topic: $"t{i}")).OfType<long>().Count());
        }
        second.Stop();

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Messages * 4000L);
    }
}
