using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Tools.PublishSubscribe;
using Xunit.Abstractions;

namespace FloodActors.Cluster.Tests;

/// <summary>
/// Runs one scenario on both DistributedPubSub and FloodActors: 20 messages on a healthy link, 20 during a brief outage
/// of the subscriber's link, 20 after recovery, and 20 after a second subscriber joins.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class ComparedWithDistributedPubSubTests(ITestOutputHelper output)
{
    private const int Part = 20;

    [Fact]
    public async Task Outage_and_late_join_lose_messages_with_DistributedPubSub_but_not_with_FloodActors()
    {
        var nodes = await ClusterNode.StartCluster(2, ClusterNode.Throttled + "\n" + PubSub);
        var (publisher, early) = (nodes[0], nodes[1]);
        await Eventually.Holds(() => nodes.All(n => n.Links == 1), "both nodes are connected");
        var atPublisher = await PubSubRecorder.Start(publisher);
        var atEarly = await PubSubRecorder.Start(early);

        // DistributedPubSub drops messages until the subscription has reached the publisher, so wait for that.
        var probes = 0;
        await Eventually.Holds(
            () =>
            {
                Publish(publisher, $"probe {probes++}");
                return atEarly.Texts.Any(t => t.StartsWith("probe", StringComparison.Ordinal));
            },
            "the publisher knows of the subscription");

        await PublishPart(publisher, atPublisher, "calm");
        await Eventually.Holds(
            () => atEarly.Of("calm") == Part, "the subscriber has the messages from before the outage");

        await publisher.Blackhole(early, true);
        await PublishPart(publisher, atPublisher, "blip");
        await Eventually.Holds(() => publisher.SeesUnreachable(early), "the cluster has detected the outage");
        await publisher.Blackhole(early, false);
        await Eventually.Holds(
            () => !publisher.SeesUnreachable(early) && !early.SeesUnreachable(publisher),
            "both members are reachable again");

        await PublishPart(publisher, atPublisher, "after");
        await Eventually.Holds(
            () => atEarly.Of("after") == Part, "the subscriber has the messages from after the outage");

        await using var late = ClusterNode.Start("late", ClusterNode.Throttled + "\n" + PubSub);
        late.Cluster.Join(publisher.Address);
        var atLate = await PubSubRecorder.Start(late);
        await Eventually.Holds(
            () =>
            {
                Publish(publisher, $"probe {probes++}");
                return atLate.Texts.Count > 0;
            },
            "the publisher knows of the late subscription");
        await PublishPart(publisher, atPublisher, "late");
        await Eventually.Holds(
            () => atEarly.Of("late") == Part && atLate.Of("late") == Part, "both subscribers have the last batch");

        // All appends to the flood have already completed, so only delivery remains.
        await Eventually.Holds(
            () => early.Texts.Count == 4 * Part && late.Texts.Count == 4 * Part,
            "both nodes have received all messages through FloodActors");
        output.WriteLine("                      calm  blip  after  late subscriber's part");
        foreach (var (name, subscriber, node) in new[] { ("early", atEarly, early), ("late", atLate, late) })
        {
            output.WriteLine($"DistributedPubSub {name,-5} {Row(subscriber.Texts)}");
            output.WriteLine($"FloodActors       {name,-5} {Row(node.Texts)}");
        }

        Assert.Equal(0, atEarly.Of("blip"));
        Assert.Equal(0, atLate.Of("calm") + atLate.Of("blip") + atLate.Of("after"));
        var all = new[] { "calm", "blip", "after", "late" }
            .SelectMany(part => Enumerable.Range(0, Part).Select(i => $"{part} {i}")).ToList();
        Assert.Equal(all, early.Texts);
        Assert.Equal(all, late.Texts);
        await Task.WhenAll(nodes.Select(n => n.System.Terminate()));
    }

    private static string PubSub => "akka.cluster.pub-sub.gossip-interval = 200ms";

    private static string Row(IEnumerable<string> texts) =>
        string.Join(
            "  ",
            new[] { "calm", "blip", "after", "late" }
                .Select(part => $"{texts.Count(t => t.StartsWith(part, StringComparison.Ordinal)),4}"));

    private static void Publish(ClusterNode node, string text) =>
        DistributedPubSub.Get(node.System).Mediator.Tell(new Publish("topic", text));

    private static async Task PublishPart(ClusterNode publisher, PubSubRecorder own, string part)
    {
        for (var i = 0; i < Part; i++)
        {
            Publish(publisher, $"{part} {i}");
            Assert.IsType<Appended>(await publisher.Flood.AppendAsync($"{part} {i}"));
        }
        // The DistributedPubSub mediator sends to all subscribers at once. When the local subscriber has the messages,
        // they have therefore also been sent to the remote subscribers.
        await Eventually.Holds(() => own.Of(part) == Part, "the local subscriber has the batch");
    }

    /// <summary>The messages received by an actor that subscribes to the topic.</summary>
    private sealed record PubSubRecorder(ConcurrentQueue<string> Texts)
    {
        public int Of(string part) => Texts.Count(t => t.StartsWith(part, StringComparison.Ordinal));

        public static async Task<PubSubRecorder> Start(ClusterNode node)
        {
            var texts = new ConcurrentQueue<string>();
            var subscribed = new TaskCompletionSource();
            node.System.ActorOf(Props.Create(() => new PubSubSubscriberActor(texts, subscribed)));
            await subscribed.Task.WaitAsync(Eventually.DefaultTimeout);
            return new PubSubRecorder(texts);
        }
    }

    private sealed class PubSubSubscriberActor(ConcurrentQueue<string> texts, TaskCompletionSource subscribed)
        : UntypedActor
    {
        protected override void PreStart() =>
            DistributedPubSub.Get(Context.System).Mediator.Tell(new Subscribe("topic", Self));

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case SubscribeAck: subscribed.TrySetResult(); break;
                case string text: texts.Enqueue(text); break;
                default: Unhandled(message); break;
            }
        }
    }
}
