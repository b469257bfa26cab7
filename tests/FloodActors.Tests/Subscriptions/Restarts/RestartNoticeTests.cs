using FloodActors.Subscriptions;

namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>Tests the notices and warnings for subscribers that do not resume after a restart.</summary>
public sealed class RestartNoticeTests
{
    [Fact]
    public void Late_subscribers_get_a_notice_and_further_ones_do_not()
    {
        var first = new NodeRun();
        first.Subscribe();
        first.Subscribe();
        var second = new NodeRun(first.Stop());
        second.Receive(1, 2, 3);
        second.State.Now = NodeRun.AfterStartupMs;

        Assert.Equal([new SubscriberLagged(3)], second.Pull(second.Subscribe()));
        Assert.Equal([new SubscriberLagged(3)], second.Pull(second.Subscribe()));
        Assert.Empty(second.Pull(second.Subscribe()));
    }

    [Fact]
    public void Subscriber_that_was_absent_for_a_whole_run_gets_a_notice()
    {
        var first = new NodeRun();
        first.Subscribe();
        var second = new NodeRun(first.Stop());
        second.Receive(1);
        second.State.Now = NodeRun.AfterStartupMs;
        var third = new NodeRun(second.Stop());

        Assert.Equal([new MessagesMissed(1)], third.Pull(third.Subscribe()));
    }

    [Theory]
    [InlineData(SubscriberIdentity.Lambda), InlineData("/user/other")]
    public void New_subscriber_does_not_erase_the_position_of_an_absent_one(string newcomer)
    {
        var first = new NodeRun();
        first.Subscribe("/user/ledger");
        var second = new NodeRun(first.Stop());
        var subscriber = second.Subscribe(newcomer);
        second.Receive(1);
        second.Pull(subscriber);
        second.State.Now = NodeRun.AfterStartupMs;
        var third = new NodeRun(second.Stop());

        Assert.Equal([new MessagesMissed(1)], third.Pull(third.Subscribe("/user/ledger")));
        Assert.Empty(third.Pull(third.Subscribe(newcomer)));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Late_lambda_whose_notice_a_new_one_may_have_taken_is_logged_once_if_it_skips_messages(bool skips)
    {
        var first = new NodeRun();
        first.Subscribe();
        var second = new NodeRun(first.Stop());
        second.Subscribe();
        if (skips) second.Receive(1);
        second.State.Now = NodeRun.AfterStartupMs;

        second.Subscribe("/user/new");
        Assert.Empty(second.Warnings);
        second.Subscribe();
        second.Subscribe();

        Assert.Equal(skips ? 1 : 0, second.Warnings.Count);
    }

    [Fact]
    public void Position_of_a_subscriber_that_stays_away_expires_with_one_warning()
    {
        List<NodeRun> runs = [new()];
        runs[0].Subscribe("Removed");
        while (runs.Count < 12) runs.Add(new NodeRun(runs[^1].Stop()));

        var warning = Assert.Single(runs.SelectMany(run => run.Warnings));
        Assert.Contains("last 9 runs: 'Removed' of 'numbers'", warning, StringComparison.Ordinal);
        Assert.Equal([warning], runs[9].Warnings);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Stream_whose_place_a_new_one_may_have_taken_is_logged_once_if_it_skips_messages(bool skips)
    {
        var first = new NodeRun();
        first.State.Subscribers.BeginShutdown(hasStartFailed: false);
        first.State.Disconnect(first.OpenStream("old"), keep: false, first.State.Now);
        var second = new NodeRun(first.Stop());
        second.OpenStream("new");
        if (skips) second.Receive(1);

        second.OpenStream("old");
        second.OpenStream("another");

        Assert.Equal(skips ? 1 : 0, second.Warnings.Count);
        Assert.All(second.Warnings, line => Assert.StartsWith("The stream 'old'", line, StringComparison.Ordinal));
    }
}
