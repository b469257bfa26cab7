using FloodActors.Subscriptions;

namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>Tests for how long subscribers that arrive once a second extend the startup.</summary>
public sealed class StartupBoundTests
{
    private const int Clients = 100;

    [Theory, InlineData(0, 26), InlineData(40, 64)]
    public void Subscribers_that_may_be_new_extend_the_startup_by_at_most_25_seconds(int hostSeconds, int resumed)
    {
        var firstItems = Trickle(_ => SubscriberIdentity.Lambda, hostSeconds);

        Assert.All(firstItems[..resumed], item => Assert.Equal(1L, item));
        Assert.All(firstItems[resumed..], item => Assert.IsType<SubscriberLagged>(item));
    }

    [Fact]
    public void Subscribers_with_positions_of_their_own_all_resume() =>
        Assert.All(Trickle(client => $"/user/worker-{client}", hostSeconds: 0), item => Assert.Equal(1L, item));

    [Fact]
    public void Lambdas_that_are_alone_on_their_topics_all_resume()
    {
        var topics = Enumerable.Range(1, Clients).Select(client => $"topic{client}").ToList();
        var first = new NodeRun();
        foreach (var topic in topics) first.Subscribe(topic: topic);
        var second = new NodeRun(first.Stop());

        foreach (var topic in topics)
        {
            second.State.Now += 1000;
            Assert.True(second.Subscribe(topic: topic).Claim!.MayResume);
        }
    }

    [Theory, InlineData(1900, 3800, true), InlineData(1900, 3900, false), InlineData(2000, 2100, false)]
    public void Subscriber_that_resumes_when_a_peer_sends_its_position_extends_a_startup_that_has_not_ended(
        int positionsAtMs, int nextAtMs, bool resumes)
    {
        var (first, second) = (new NodeRun(), new NodeRun());
        first.Subscribe(topic: "early");
        first.Subscribe();
        second.Subscribe(topic: "early");
        second.State.Now = positionsAtMs;
        second.State.Subscribers.OnPreviousPositions(first.Stop());
        second.Receive(1);

        second.State.Now = nextAtMs;

        Assert.Equal([resumes ? 1L : new SubscriberLagged(1)], second.Pull(second.Subscribe()));
    }

    private static List<object> Trickle(Func<int, string> identityOf, int hostSeconds)
    {
        var first = new NodeRun();
        for (var client = 1; client <= Clients; client++) first.Subscribe(identityOf(client));
        var second = new NodeRun(first.Stop());
        if (hostSeconds > 0) second.State.Subscribers.Positions.BeginStartup();
        second.Receive(1);
        List<object> firstItems = [];
        for (var client = 1; client <= Clients; client++)
        {
            second.State.Now += 1000;
            if (client == hostSeconds) second.State.Subscribers.Positions.EndStartup();
            firstItems.Add(second.Pull(second.Subscribe(identityOf(client)))[0]);
        }
        return firstItems;
    }
}
