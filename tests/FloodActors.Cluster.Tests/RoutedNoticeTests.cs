using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Event;
using Akka.Routing;

namespace FloodActors.Cluster.Tests;

/// <summary>Restarts a node whose subscriber routes by content, and is therefore due a loss notice.</summary>
public sealed class RoutedNoticeTests : InFolder
{
    private readonly ConcurrentQueue<object> _received = [];

    [Theory]
    [InlineData(true, false), InlineData(true, true), InlineData(false, false)]
    public async Task Notice_that_the_subscriber_cannot_route_becomes_a_warning(bool isRegion, bool hasOptions)
    {
        await RunTwiceAsync(isRegion, hasOptions, message => $"{((TopicMessage<int>)message).Value}");

        Assert.DoesNotContain(_received, item => item is LogEvent { Cause: InvalidCastException });
        Assert.Single(_received, item => $"{item}".Contains("may have missed messages", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Notice_that_the_subscriber_can_route_is_delivered(bool isRegion)
    {
        await RunTwiceAsync(isRegion, hasOptions: false, _ => "entity");

        Assert.Single(_received.OfType<MessagesMissed>());
    }

    [Fact]
    public async Task Notice_for_which_the_extractor_finds_no_shard_becomes_a_warning()
    {
        await RunTwiceAsync(isRegion: true, hasOptions: false, _ => "entity", new ShardByValue());

        Assert.DoesNotContain(_received, item => item is LogEvent { Cause: InvalidCastException });
        Assert.Single(_received, item => $"{item}".Contains("may have missed messages", StringComparison.Ordinal));
    }

    private async Task RunTwiceAsync(
        bool isRegion, bool hasOptions, Func<object, string> keyOf, IMessageExtractor? extractor = null)
    {
        extractor ??= HashCodeMessageExtractor.Create(1, keyOf);
        for (var run = 1; run <= 2; run++)
        {
            await using var node = (await ClusterNode.StartCluster(
                1, "akka { loglevel = WARNING, loggers = [] }",
                configure: settings => settings with { StorePath = Path.Combine(Folder, "node.db") }))[0];
            var (props, sharding) = (Props.Create(() => new Recorder(_received)), ClusterSharding.Get(node.System));
            var recorder = node.System.ActorOf(props, "recorder");
            node.System.EventStream.Subscribe(recorder, typeof(LogEvent));
            var subscriber = isRegion
                ? await sharding.StartAsync("all", props, sharding.Settings, extractor)
                : node.System.ActorOf(
                    new ConsistentHashingGroup("/user/recorder").WithHashMapping(keyOf.Invoke).Props(), "router");
            // Wait for both actors to start, because a starting router buffers messages without routing them.
            await Task.WhenAll(recorder.Ask(new Identify(null)), subscriber.Ask(new Identify(null)));
            var topic = node.Flood.Topic<int>("numbers");
            if (hasOptions) await topic.SubscribeAsync(subscriber, new SubscriptionOptions());
            else await topic.SubscribeAsync(subscriber);

            // The second message shows that delivery continues after the batch with the notice.
            foreach (var value in new[] { run, -run })
            {
                await topic.PublishAsync(value);
                await Eventually.Holds(
                    () => _received.Any(item => item is LogEvent { Cause: InvalidCastException }
                        || (item is TopicMessage<int> message && message.Value == value)),
                    $"message {value} has arrived, or the routing has failed");
            }
            await node.Flood.LeaveAsync();
            await recorder.Ask<ActorIdentity>(new Identify(null));
        }
    }

    private sealed class ShardByValue : IMessageExtractor
    {
        public string EntityId(object message) => "entity";

        public object EntityMessage(object message) => message;

        public string ShardId(object message) => $"{((TopicMessage<int>)message).Value}";

        public string ShardId(string entityId, object? messageHint = null) => ShardId(messageHint!);
    }

    private sealed class Recorder(ConcurrentQueue<object> received) : UntypedActor
    {
        protected override void OnReceive(object message) => received.Enqueue(message);
    }
}
