using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>Tests which positions a node without a store keeps when they exceed one record.</summary>
public sealed class FullRecordTests
{
    private readonly Random _random = new(1);

    [Theory, Trait("Tier", "Integration")]
    [InlineData("Handler", 400, 9), InlineData(SubscriberIdentity.Lambda, 400, 9)]
    [InlineData("Handler", 4000, 2), InlineData(SubscriberIdentity.Lambda, 4000, 2)]
    public void Subscriber_repeats_nothing_beside_topics_of_users_who_never_return(string identity, int users, int runs)
    {
        var run = new NodeRun();
        for (var number = 1; number <= runs; number++)
        {
            SubscribeUsers(run, users);
            var subscriber = run.Subscribe(identity);
            run.Receive([.. Enumerable.Range(1, number)]);
            Assert.Equal([(long)number], run.Pull(subscriber));
            run = new NodeRun(run.Stop());
        }
    }

    [Fact]
    public void Full_record_drops_the_longest_absent_positions_but_no_handler_class_and_warns()
    {
        var first = new NodeRun();
        SubscribeUsers(first, 1000);
        first.Subscribe("Handler");
        var second = new NodeRun(first.Stop());
        var recent = SubscribeUsers(second, 1000);
        var third = new NodeRun(second.Stop());
        var current = SubscribeUsers(third, 1000);

        var record = third.Stop();

        Assert.InRange(record.Length, 1, RecordReader.MaxControl);
        var kept = SubscriberPositionCodec.Decode(record, int.MaxValue)!.Value.Positions;
        Assert.Empty(recent.Concat(current).Append("numbers").Except(kept.Select(position => position.Subject)));
        Assert.Contains($"{3001 - kept.Count} of 3001", Assert.Single(third.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Absent_positions_do_not_make_a_subscriber_repeat_what_has_left_memory()
    {
        var first = new NodeRun();
        for (var user = 0; user < 4200; user++) first.Subscribe(topic: $"user.{user}");
        var second = new NodeRun(first.Stop(), hasWindow: false);
        var subscriber = second.Subscribe();
        second.Receive(1);
        second.Pull(subscriber);
        second.Receive("other", 2);
        second.State.Now = NodeRun.AfterStartupMs;
        second.Evict();
        Assert.Null(second.State.Log.Find(0));
        var third = new NodeRun(second.Stop());
        third.Receive(1, 3);

        Assert.Equal([3L], third.Pull(third.Subscribe()));
    }

    private List<string> SubscribeUsers(NodeRun run, int count)
    {
        var topics = Enumerable.Range(0, count).Select(_ => $"user.{_random.GetHexString(32)}").ToList();
        foreach (var topic in topics) run.Subscribe(SubscriberIdentity.Enumeration, topic);
        return topics;
    }
}
