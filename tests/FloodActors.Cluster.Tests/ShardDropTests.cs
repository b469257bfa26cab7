using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Event;

namespace FloodActors.Cluster.Tests;

/// <summary>Tests handler calls whose message a shard region loses. No handler timeout ends within a test.</summary>
[Trait("Tier", "Integration")]
public sealed class ShardDropTests : InFolder
{
    private const string Hocon = "akka { loglevel = WARNING, loggers = [], cluster.sharding.retry-interval = 200ms }";

    private static readonly IMessageExtractor s_extractor = HashCodeMessageExtractor.Create(
        1, _ => "entity", message => message is MessageContext<string> one ? $"{one.Value} {one.Attempt}" : message);

    private readonly ConcurrentQueue<string> _received = [];

    [Theory, InlineData(1, true), InlineData(2, true), InlineData(2, false)]
    public async Task Message_in_the_mailbox_of_a_stopped_entity_is_retried(int members, bool isGroup)
    {
        var nodes = await StartAsync(members);
        await using var host = nodes[0];
        await using var consumer = members > 1 ? nodes[1] : null;
        var region = await StartRegionAsync(host);
        if (consumer is not null)
            region = await ClusterSharding.Get(consumer.System).StartProxyAsync("jobs", role: null!, s_extractor);
        var jobs = nodes[^1].Flood.Topic<string>("jobs");
        await JoinAsync(jobs, region, isGroup, TimeSpan.FromHours(1));

        await jobs.PublishAsync("stop");

        await Eventually.Holds(() => _received.Contains("stop 2"), "the message is retried");
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Message_that_a_shard_drops_during_its_hand_off_fails_its_attempt(bool isBuffered)
    {
        await using var node = (await StartAsync(1, "akka.cluster.sharding.buffer-size = 10"))[0];
        var (region, jobs) = (await StartRegionAsync(node), node.Flood.Topic<string>("jobs"));
        var shard = await region.Ask<IActorRef>(isBuffered ? "passivate" : "shard", Eventually.DefaultTimeout);
        var log = AkkaLogCollector.Of(node.System, typeof(Warning));
        // The entity ignores its stop message, so the shard stays in that state.
        if (!isBuffered) region.Tell(GracefulShutdown.Instance);
        else for (var i = 0; i < 10; i++) shard.Tell("fills the buffer");
        await Eventually.Holds(() => _received.Contains("leave"), "the entity is told to stop");
        await jobs.ConsumeAsync("workers", shard, new() { MaxAttempts = 1 });

        await jobs.PublishAsync("work");

        await Eventually.Holds(() => log.Messages.Any(line => line.Contains("Akka dropped")), "the attempt fails");
    }

    [Fact]
    public async Task Entity_that_loses_a_copy_and_replies_succeeds()
    {
        await using var node = (await StartAsync(1))[0];
        var jobs = node.Flood.Topic<string>("jobs");
        await JoinAsync(jobs, await StartRegionAsync(node), isGroup: true, TimeSpan.FromHours(1));

        await jobs.PublishAsync("copy");
        await jobs.PublishAsync("next");

        await Eventually.Holds(() => _received.Contains("next 1"), "the key has advanced");
        Assert.Equal(["copy 1", "next 1"], _received);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Dropped_message_that_the_handler_has_forwarded_does_not_fail_the_attempt(bool isRegion)
    {
        await using var node = (await StartAsync(1))[0];
        var (sharding, jobs) = (ClusterSharding.Get(node.System), node.Flood.Topic<string>("jobs"));
        var audit = await sharding.StartAsync(
            "job", Props.Empty, sharding.Settings, HashCodeMessageExtractor.Create(1, _ => null));
        var props = Props.Create(() => new AuditedWorker(audit, _received));
        var worker = isRegion
            ? await sharding.StartAsync(
                "jobs", props, sharding.Settings, HashCodeMessageExtractor.Create(1, one => one is string ? null : "a"))
            : node.System.ActorOf(props);
        await JoinAsync(jobs, worker, isGroup: true, TimeSpan.FromHours(1));

        await jobs.PublishAsync("first");
        await jobs.PublishAsync("next");

        await Eventually.Holds(() => _received.Count >= 2, "the worker is called again");
        Assert.Equal(["first", "next"], _received);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Only_a_region_with_the_default_timeout_causes_a_warning(bool isGroup)
    {
        await using var node = (await StartAsync(1))[0];
        var (region, log) = (await StartRegionAsync(node), AkkaLogCollector.Of(node.System, typeof(Warning)));
        var (plain, standard) = (node.System.ActorOf(Props.Empty), new SubscriptionOptions().HandlerTimeout);

        await JoinAsync(node.Flood.Topic<string>("a"), region, isGroup, standard);
        await JoinAsync(node.Flood.Topic<string>("b"), region, isGroup, TimeSpan.FromSeconds(5));
        await JoinAsync(node.Flood.Topic<string>("c"), plain, isGroup, standard);

        await log.FlushAsync();
        Assert.Single(log.Messages, line => line.Contains("default HandlerTimeout"));
    }

    private static Task JoinAsync(FloodTopic<string> topic, IActorRef actor, bool isGroup, TimeSpan? timeout) => isGroup
        ? topic.ConsumeAsync("workers", actor, new() { OrderingKey = _ => "key", HandlerTimeout = timeout })
        : topic.SubscribeAsync(actor, new SubscriptionOptions { DurableName = "workers", HandlerTimeout = timeout });

    private Task<List<ClusterNode>> StartAsync(int members, string hocon = "") => ClusterNode.StartCluster(
        members, $"{Hocon}\n{hocon}", configure: s => s with { StorePath = Path.Combine(Folder, $"{s.NodeName}.db") });

    private Task<IActorRef> StartRegionAsync(ClusterNode node)
    {
        var sharding = ClusterSharding.Get(node.System);
        return sharding.StartAsync(
            "jobs", Props.Create(() => new Entity(_received)), sharding.Settings, s_extractor,
            sharding.DefaultShardAllocationStrategy(sharding.Settings), handOffStopMessage: "leave");
    }

    private sealed class AuditedWorker : ReceiveActor
    {
        public AuditedWorker(IActorRef audit, ConcurrentQueue<string> received) =>
            ReceiveAsync<MessageContext<string>>(async job =>
            {
                received.Enqueue(job.Value);
                audit.Forward(job);
                Context.Parent.Forward(job.Value);
                foreach (var recipient in (IActorRef[])[audit, Context.Parent])
                    await recipient.Ask<ActorIdentity>(new Identify("after the drop"));
                Sender.Tell("done");
            });
    }

    private sealed class Entity(ConcurrentQueue<string> received) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            received.Enqueue((string)message);
            switch (message)
            {
                case "leave":
                    return;
                case "stop 1":
                    Self.Forward(message);
                    Context.Stop(Self);
                    return;
                case "passivate":
                    Context.Parent.Tell(new Passivate("leave"));
                    break;
                case "copy 1":
                    Context.System.DeadLetters.Forward(message);
                    Unhandled(message);
                    break;
            }
            Sender.Tell(Context.Parent);
        }
    }
}
