using System.Runtime.InteropServices;
using System.Text;
using FloodActors.Subscriptions;
using FloodActors.Topics;
using FloodActors.Wire;

namespace FloodActors.Tests.Subscriptions;

/// <summary>The subject trie and the overflow queues of topic subscribers.</summary>
public sealed class TopicSubscriberIndexTests
{
    [Fact]
    public void Message_wakes_exactly_the_patterns_that_match_its_topic()
    {
        var (node, random) = (new NodeStateHarness(), new Random(7));
        string[] words = ["a", "b", "*", ">", ""];
        var subscribers = new List<Subscriber>();
        for (var i = 0; i < 2000; i++)
        {
            if (Name() is var pattern && TopicPattern.HasWildcard(pattern))
                subscribers.Add(node.State.Subscribers.Add(
                    new Subscriber(driver: null, wantsDrops: false) { Pattern = pattern }, replay: false, topic: null));
            if (subscribers.Count > 30)
            {
                var removed = subscribers[random.Next(subscribers.Count)];
                subscribers.Remove(removed);
                node.State.Subscribers.Remove(removed);
            }
            if (Name() is not { Length: > 0 } topic) continue;
            Append(node, topic, i);
            var expected = subscribers.Where(one => TopicPattern.Matches(one.Pattern, topic)).ToHashSet();
            Assert.True(expected.SetEquals(node.State.Subscribers.Awake), topic);
            Assert.All(expected, one => Assert.Equal(topic, Assert.Single(node.Notices(one)).Message!.Topic));
        }

        string Name() => string.Join('.', random.GetItems(words, random.Next(1, 4)));
    }

    [Fact]
    public void Overflow_queues_share_one_limit_and_account_for_every_message()
    {
        const int MaxLag = 20_000;
        var node = new NodeStateHarness(s => s with { Capacity = 2, MaxLag = MaxLag });
        var subscribers = Enumerable.Range(0, 11)
            .Select(i => node.State.Subscribers.Add(wantsDrops: false, replay: false, $"t{i}")).ToList();
        Append(node, "t10", -1);
        for (var i = 0; i < 500; i++)
        {
            Append(node, $"t{i % 10}", i);
            Assert.InRange(subscribers.Sum(one => one.OverflowBytes), 0, MaxLag);
        }

        Assert.Equal("-1", NodeStateHarness.TextOf(Assert.Single(node.Notices(subscribers[10])).Message!));
        foreach (var notices in subscribers[..10].Select(one => node.Notices(one)))
            Assert.Equal(50, Assert.IsType<SubscriberLagged>(notices[0].Event).Skipped + notices.Count - 1);
        Assert.Empty(node.State.Subscribers.Awake);
    }

    [Fact]
    public void Message_in_an_overflow_queue_does_not_keep_the_payloads_of_its_batch_alive()
    {
        var node = new NodeStateHarness(s => s with { Capacity = 2 });
        var subscriber = node.State.Subscribers.Add(wantsDrops: false, replay: false, "rare");
        var records = Enumerable.Range(0, 40).Select(i => new ReceivedRecord(
            RecordType.Message, NodeStateHarness.IdOf($"{i}"), PayloadKind.Text, 1, Encoding.UTF8.GetBytes($"{i,1000}"))
        {
            Header = MessageHeader.Create(default, TopicCodecAndKey.Of(i == 1 ? "rare" : "busy", "text")),
        });

        node.State.Receive(node.Connect("p"), NodeStateHarness.Batch([.. records]), node.Time);
        node.State.Trim();

        Assert.True(MemoryMarshal.TryGetArray(subscriber.Overflow!.Peek().Encoded, out var payload));
        Assert.Equal($"{1,1000}", Encoding.UTF8.GetString(payload.Array!));
    }

    private static void Append(NodeStateHarness node, string topic, int number)
    {
        Assert.True(node.State.Append(
            PayloadKind.Text, Encoding.UTF8.GetBytes($"{number}"), NodeStateHarness.IdOf($"{number}"), node.Time, out _,
            MessageHeader.Create(default, TopicCodecAndKey.Of(topic, "text"))));
        node.State.Trim();
    }
}
