using FloodActors.Subscriptions;

namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>Tests subscribers that take a position of the previous run, but may be new.</summary>
public sealed class UncertainMatchTests
{
    [Theory]
    [InlineData(SubscriberIdentity.Lambda), InlineData(SubscriberIdentity.Enumeration)]
    [InlineData("$actor:Client"), InlineData("/user/client-#")]
    public void Late_subscribers_that_may_be_new_get_notices_and_one_warning_but_count_no_lag(string identity)
    {
        var first = new NodeRun();
        for (var i = 0; i < 3; i++) first.Subscribe(NameOf(i));
        var second = new NodeRun(first.Stop());
        second.Receive(1, 2);
        second.State.Now = NodeRun.AfterStartupMs;

        for (var i = 3; i < 6; i++) Assert.Equal([new SubscriberLagged(2)], second.Pull(second.Subscribe(NameOf(i))));
        Assert.Empty(second.Pull(second.Subscribe(NameOf(6))));

        Assert.Equal(0, second.State.Counters.SubscriberSkipped);
        Assert.Single(second.Warnings);

        string NameOf(int client) => identity.Replace("#", $"{client}", StringComparison.Ordinal);
    }

    [Fact]
    public void Late_subscriber_with_its_own_name_counts_as_lag()
    {
        var first = new NodeRun();
        first.Subscribe("/user/ledger");
        var second = new NodeRun(first.Stop());
        second.Receive(1, 2);
        second.State.Now = NodeRun.AfterStartupMs;

        Assert.Equal([new SubscriberLagged(2)], second.Pull(second.Subscribe("/user/ledger")));
        Assert.Equal(2, second.State.Counters.SubscriberSkipped);
    }

    [Theory]
    [InlineData(SubscriberIdentity.Lambda, true, 0), InlineData(SubscriberIdentity.Lambda, false, 0)]
    [InlineData("/user/ledger", true, 2), InlineData("/user/ledger", false, 2)]
    public void Evicted_backlog_counts_as_lag_only_for_a_certain_match(string identity, bool startsFirst, int lag)
    {
        var (first, second) = (new NodeRun(), new NodeRun(hasWindow: false));
        first.Subscribe(identity);
        second.Receive(1, 2, 3);
        second.Evict();

        var early = startsFirst ? second.Subscribe(identity) : null;
        second.State.Subscribers.OnPreviousPositions(first.Stop());

        Assert.Equal([new SubscriberLagged(2), 3L], second.Pull(early ?? second.Subscribe(identity)));
        Assert.Equal(lag, second.State.Counters.SubscriberSkipped);
    }
}
