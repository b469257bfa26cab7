using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Pattern;
using Akka.Routing;
using FloodActors.Simulation;

namespace FloodActors.TestKit.Tests;

public sealed class ActorMailboxTests() : LongTimeoutTestKit(Mailboxes)
{
    private const string Mailboxes =
        """
        bounded { mailbox-type = "Akka.Dispatch.BoundedMailbox", mailbox-capacity = 5, mailbox-push-timeout-time = 0s }
        akka.log-dead-letters = off
        """;

    private readonly TaskCompletionSource _gate = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentQueue<object> _received = new();

    private int Handled => _received.OfType<TopicMessage<string>>().Count();

    private long Skipped => _received.OfType<SubscriberLagged>().Sum(lagged => lagged.Skipped);

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Overflow_of_a_bounded_mailbox_is_reported_and_delivery_resumes(bool hasOptions)
    {
        var topic = Flood.Get(Sys).Topic<string>("news");

        await OverflowAsync(topic, actor => hasOptions
            ? topic.SubscribeAsync(actor, new SubscriptionOptions { Start = StartPosition.Oldest })
            : topic.SubscribeAsync(actor, replay: true));

        await topic.PublishAsync("later");
        await AwaitConditionAsync(() => Task.FromResult(_received.Last() is TopicMessage<string> { Value: "later" }));
        Assert.Equal(51, Handled + Skipped);
    }

    [Theory]
    [InlineData("pool"), InlineData("backoff"), InlineData("pool of backoffs")]
    public async Task Overflow_behind_a_forwarding_parent_is_reported(string parent)
    {
        var topic = Flood.Get(Sys).Topic<string>("news");

        await OverflowAsync(topic, actor => topic.SubscribeAsync(actor, replay: true), parent);

        Assert.InRange(Skipped, 1, 45);
    }

    [Fact]
    public async Task Crash_behind_a_backoff_supervisor_loses_only_the_forwarded_messages_and_is_reported()
    {
        var topic = Flood.Start(Sys, configure: settings => settings with { ListenerBatch = 8 }).Topic<string>("news");
        for (var i = 0; i < 50; i++) await topic.PublishAsync($"{i}");
        Func<Task> work = () => _received.Count == 3 ? throw new IOException() : Task.CompletedTask;

        await topic.SubscribeAsync(
            Sys.ActorOf(Behind("backoff", Props.Create(() => new Recorder(_received, work)))), replay: true);

        await AwaitConditionAsync(() => Task.FromResult(Handled + Skipped == 50));
        Assert.InRange(Skipped, 1, 16);
    }

    [Theory]
    [InlineData("pool"), InlineData("backoff"), InlineData("pool of backoffs")]
    public async Task Max_lag_bounds_the_backlog_behind_a_forwarding_parent(string kind)
    {
        var topic = StartSmall(LagPolicy.Skip).Topic<string>("news");
        var actor = Sys.ActorOf(Behind(kind, Gated()));
        await topic.SubscribeAsync(actor);

        for (var i = 0; i < 500; i++)
        {
            await topic.PublishAsync(new string('x', 1000));
            await Task.WhenAll(topic.Flood.StatsAsync(), actor.Ask<ActorIdentity>(new Identify(null)));
        }
        _gate.SetResult();

        await AwaitConditionAsync(() => Task.FromResult(Handled + Skipped == 500));
        Assert.InRange(Handled, 1, 200);
    }

    [Fact]
    public async Task Token_of_a_durable_actor_fires_if_the_actor_does_not_reply_in_time()
    {
        await using var network =
            await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), new FloodNetworkOptions { Stores = true });
        var (topic, probe) = (network[0].Flood.Topic<string>("news"), CreateTestProbe());
        await topic.SubscribeAsync(
            probe, new SubscriptionOptions { DurableName = "audit", HandlerTimeout = TimeSpan.FromMilliseconds(50) });
        await topic.PublishAsync("work");

        var context = await probe.ExpectMsgAsync<MessageContext<string>>();
        await AwaitConditionAsync(() => Task.FromResult(context.Cancellation.IsCancellationRequested));
    }

    [Fact]
    public async Task Busy_routee_does_not_delay_the_other_routees()
    {
        var topic = Flood.Get(Sys).Topic<string>("news");
        await topic.SubscribeAsync(Sys.ActorOf(Gated().WithRouter(new RoundRobinPool(3))));

        for (var count = 1; count <= 3; count++)
        {
            await topic.PublishAsync("work");
            await AwaitConditionAsync(() => Task.FromResult(Handled == count));
        }
        _gate.SetResult();
    }

    [Fact]
    public async Task Routee_that_publishes_under_backpressure_does_not_wait_for_itself()
    {
        var flood = StartSmall(LagPolicy.Wait);
        var (topic, results) = (flood.Topic<string>("news"), flood.Topic<string>("results"));
        Func<Task> publish = () => results.PublishAsync(new string('x', 4000));
        await topic.SubscribeAsync(
            Sys.ActorOf(Props.Create(() => new Recorder(_received, publish)).WithRouter(new RoundRobinPool(2))));

        await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => topic.PublishAsync("work")));

        await AwaitConditionAsync(() => Task.FromResult(Handled + Skipped == 200));
    }

    [Fact]
    public Task Group_router_causes_one_warning_that_names_the_replying_form() =>
        EventFilter.Warning(contains: "DurableName").ExpectOneAsync(async () =>
        {
            var (topic, probe) = (Flood.Get(Sys).Topic<string>("news"), CreateTestProbe());
            await topic.SubscribeAsync(Sys.ActorOf(new RoundRobinGroup($"{probe.Ref.Path}").Props()));
            for (var i = 0; i < 3; i++)
            {
                await topic.PublishAsync("work");
                await probe.ExpectMsgAsync<TopicMessage<string>>();
            }
        });

    private static Props Behind(string? parent, Props child) => parent switch
    {
        null => child,
        "pool" => child.WithRouter(new RoundRobinPool(2)),
        "backoff" => BackoffSupervisor.Props(
            Backoff.OnFailure(child, "child", TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1), 0, -1)),
        _ => Behind("pool", Behind("backoff", child)),
    };

    private Flood StartSmall(LagPolicy onLag) => Flood.Start(Sys, configure: settings => settings with
    {
        Capacity = 10, MaxMessageSize = 8192, MaxLag = 65_536, ListenerBatch = 8, OnLag = onLag,
    });

    private Props Gated()
    {
        Func<Task> wait = () => _gate.Task;
        return Props.Create(() => new Recorder(_received, wait));
    }

    /// <summary>Replays 50 messages into a blocked actor, and waits until each is handled or reported.</summary>
    private async Task OverflowAsync(FloodTopic<string> topic, Func<IActorRef, Task> subscribe, string? parent = null)
    {
        var (actor, deadLetters) = (Sys.ActorOf(Behind(parent, Gated().WithMailbox("bounded"))), CreateTestProbe());
        Sys.EventStream.Subscribe(deadLetters, typeof(Akka.Event.DeadLetter));
        for (var i = 0; i < 50; i++) await topic.PublishAsync($"{i}");
        await subscribe(actor);
        await deadLetters.FishForMessageAsync<Akka.Event.DeadLetter>(letter => letter.Message is TopicMessage<string>);
        _gate.SetResult();
        await AwaitConditionAsync(() => Task.FromResult(Handled + Skipped == 50));
    }

    private sealed class Recorder : ReceiveActor
    {
        public Recorder(ConcurrentQueue<object> received, Func<Task> work) => ReceiveAnyAsync(message =>
        {
            received.Enqueue(message);
            return work();
        });
    }
}
