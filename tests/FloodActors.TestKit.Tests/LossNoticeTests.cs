using System.Collections.Concurrent;
using FloodActors.Simulation;

namespace FloodActors.TestKit.Tests;

/// <summary>
/// Tests how subscribers learn that they missed messages, or that a message predates their node's start. The tests use
/// a chain of real nodes.
/// </summary>
public sealed class LossNoticeTests : LongTimeoutTestKit
{
    [Theory]
    [InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public async Task Every_kind_of_subscriber_two_hops_from_a_partition_is_notified_of_missed_messages(
        MessageIdMode mode)
    {
        await using var network = await FloodNetwork.OverRemotingAsync(
            Topology.Line(3), settings => settings with { MessageId = mode, CatchUpWindow = TimeSpan.Zero },
            LongLinkTimeouts);
        var (source, far) = (network[0].Flood.Topic<int>("cache"), network[2].Flood.Topic<int>("cache"));
        await source.AppendAsync(-1);
        await network.AwaitMessagesAsync(1);
        ConcurrentQueue<FloodEvent> ofLoop = new();
        await using var loop = far.MessagesAsync(replay: true, ofLoop.Enqueue).GetAsyncEnumerator();
        Assert.True(await loop.MoveNextAsync());
        var actor = CreateTestProbe(network[2].System);
        await using var subscription = await network[2].Flood.Topic<int>("quiet").SubscribeAsync(actor.Ref);
        ConcurrentQueue<FloodEvent> ofHandler = new(), ofPattern = new(), ofLateLoop = new();
        await using var handler = await far.SubscribeAsync(
            _ => Task.CompletedTask, new SubscriptionOptions { OnMessagesLost = ofHandler.Enqueue });
        await using var pattern = await network[2].Flood.SubscribeAsync<int>(
            "quiet.*", _ => Task.CompletedTask, new SubscriptionOptions { OnMessagesLost = ofPattern.Enqueue });
        var actorWithOptions = CreateTestProbe(network[2].System);
        await using var withOptions = await network[2].Flood.Topic<int>("quiet")
            .SubscribeAsync(actorWithOptions.Ref, new SubscriptionOptions());
        var (lateLoop, lateEvents) = (far.MessagesAsync(onEvent: ofLateLoop.Enqueue), network[2].Flood.EventsAsync());

        await network.PartitionAsync(0);
        for (var i = 0; i < 1000; i++) await source.AppendAsync(i);
        await network.HealAsync();

        var notice = new MessagesMissed(900);
        for (var i = 0; i < 100; i++) Assert.True(await loop.MoveNextAsync());
        await AwaitConditionAsync(() => Task.FromResult(
            new IEnumerable<FloodEvent>[]
            {
                network[1].Events, network[2].Events, ofLoop, ofHandler, ofPattern,
            }.All(events => events.Contains(notice))));
        await actor.ExpectMsgAsync(notice, TimeSpan.FromMinutes(2));
        await actorWithOptions.ExpectMsgAsync(notice, TimeSpan.FromMinutes(2));
        // These enumerations were created before the loss, and are first read after it.
        await lateLoop.FirstAsync();
        Assert.Contains(notice, ofLateLoop);
        Assert.Contains(notice, await lateEvents.OfType<MessagesMissed>().Take(1).ToListAsync());
        Assert.Empty(network[0].Events.OfType<MessagesMissed>());
    }

    [Fact]
    public async Task New_node_sets_PublishedBeforeStart_only_on_messages_older_than_its_start()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2));
        var source = network[0].Flood.Topic<string>("chat");
        await source.AppendAsync("old");
        await network.AwaitMessagesAsync(1);
        // PublishedBeforeStart is reliably set only if the message's age exceeds its network delay. The delay depends
        // on the machine's load, so retry with a new node until the flag is set.
        for (var (attempt, isMarked) = (0, false); !isMarked; attempt++)
        {
            var name = $"late{attempt}";
            var late = Flood.Start(Sys, new FloodCallbacks(), settings => settings with { NodeName = name }, name);
            var received = new ConcurrentDictionary<string, bool>();
            await using var listener = await late.Topic<string>("chat")
                .OnEachAsync(context => received[context.Value] = context.Message.PublishedBeforeStart);
            var value = $"new for {name}";
            await source.AppendAsync(value);

            Assert.IsNotType<ConnectRefused>(await late.ConnectAsync(network[1].Flood.Actor.Path.ToString()));

            await AwaitConditionAsync(() => Task.FromResult(received.ContainsKey(value)));
            Assert.False(received[value]);
            isMarked = received["old"];
            Assert.True(isMarked || attempt < 50, "The old message is never marked.");
        }
    }
}
