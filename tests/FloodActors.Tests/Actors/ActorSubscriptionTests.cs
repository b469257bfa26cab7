using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Dsl;

namespace FloodActors.Tests.Actors;

/// <summary>Actors that subscribe themselves when they start, and are restarted.</summary>
public sealed class ActorSubscriptionTests
{
    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_restarted_subscriber_gets_each_message_once(bool ofTopic)
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var flood = Flood.Get(local.System);
        var topic = flood.Topic("words", FloodCodec.Text);
        var (texts, subscribed) = (new ConcurrentQueue<string>(), new ConcurrentQueue<IAsyncDisposable>());
        Func<IActorRef, Task> subscribe = async self =>
            subscribed.Enqueue(ofTopic ? await topic.SubscribeAsync(self) : await flood.SubscribeAsync(self));
        local.System.ActorOf(Props.Create(() => new CrashingSubscriberActor(subscribe, texts)));
        for (var round = 1; round <= 5; round++)
        {
            await Eventually.Holds(() => subscribed.Count == round, "the actor has subscribed");
            for (var i = 0; i < 10; i++) await topic.AppendAsync($"{round}.{i}");
            await topic.AppendAsync($"fail {round}");
        }
        await Eventually.Holds(
            () => subscribed.Count == 6 && texts.Contains("5.9"), "the actor has received the last round");
        await topic.AppendAsync("end");
        await Eventually.Holds(() => texts.Contains("end"), "the restarted actor receives new messages");
        var expected = Enumerable.Range(1, 5).SelectMany(round => Enumerable.Range(0, 10).Select(i => $"{round}.{i}"));
        Assert.Equal([.. expected, "end"], texts);
        Assert.Equal(1, await flood.Inspect(n => n.State.Subscribers.Count));

        // Only the latest subscription is in force.
        foreach (var earlier in subscribed.Take(5)) await earlier.DisposeAsync();
        await topic.AppendAsync("still there");
        await Eventually.Holds(() => texts.Contains("still there"), "the subscription is active");
        await subscribed.Last().DisposeAsync();
        await Eventually.HoldsAsync(
            () => flood.Inspect(n => n.State.Subscribers.Count == 0), "the subscription has been removed");
    }

    [Fact]
    public async Task Restarted_subscriber_that_requests_a_replay_receives_it_again()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var flood = Flood.Get(local.System);
        await flood.AppendAsync("before");
        var (texts, subscribed) = (new ConcurrentQueue<string>(), new ConcurrentQueue<IAsyncDisposable>());
        Func<IActorRef, Task> subscribe = async self =>
            subscribed.Enqueue(await flood.SubscribeAsync(self, replay: true));
        var actor = local.System.ActorOf(Props.Create(() => new CrashingSubscriberActor(subscribe, texts)));
        await Eventually.Holds(() => texts.Count == 1, "the actor has received the first message");
        actor.Tell("fail");
        await Eventually.Holds(() => texts.Count == 2, "the first message has been replayed");
        await flood.AppendAsync("after");
        await Eventually.Holds(() => texts.Contains("after"), "the actor has received the new message");
        Assert.Equal(["before", "before", "after"], texts);
        await Eventually.HoldsAsync(
            () => flood.Inspect(n => n.State.Subscribers.Count == 1), "one subscription is left");
    }

    [Fact]
    public async Task An_actor_can_await_its_own_subscription_with_a_long_replay()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var flood = await StartWith(600, local);
        var (texts, subscribed) = (new ConcurrentQueue<string>(), new TaskCompletionSource());
        local.System.ActorOf(Props.Create(() => new ActorAwaitingOwnSubscription(flood, texts, subscribed))).Tell(
            subscribed);
        await subscribed.Task.WaitAsync(Eventually.DefaultTimeout);
        await Eventually.Holds(() => texts.Count == 600, "the actor has received all messages");
    }

    [Fact]
    public async Task SubscribeAsync_with_replay_completes_when_the_node_stops_during_the_replay()
    {
        await using var local = new LocalOnlyActorSystem("akka.loglevel = OFF");
        var flood = await StartWith(600, local);
        var (isCalled, mayGo) = (new TaskCompletionSource(), new TaskCompletionSource());
        var actor = local.System.ActorOf(dsl => dsl.ReceiveAnyAsync((_, _) =>
        {
            isCalled.TrySetResult();
            return mayGo.Task;
        }));
        var listening = flood.SubscribeAsync(actor, replay: true);
        await isCalled.Task.WaitAsync(Eventually.DefaultTimeout);
        await flood.LeaveAsync();
        mayGo.SetResult();
        await listening.WaitAsync(Eventually.DefaultTimeout);
    }

    private static async Task<Flood> StartWith(int messages, LocalOnlyActorSystem local)
    {
        var flood = Flood.Start(local.System, configure: settings => settings with { Capacity = messages });
        for (var i = 0; i < messages; i++) Assert.IsType<Appended>(await flood.AppendAsync($"{i}"));
        return flood;
    }

    private sealed class ActorAwaitingOwnSubscription : ReceiveActor
    {
        public ActorAwaitingOwnSubscription(Flood flood, ConcurrentQueue<string> texts, TaskCompletionSource subscribed)
        {
            ReceiveAsync<TaskCompletionSource>(async _ =>
            {
                await Task.Yield();
                await flood.SubscribeAsync(Self, replay: true);
                subscribed.SetResult();
            });
            Receive<MessageAppended>(appended => texts.Enqueue(appended.Message.AsText()!));
            ReceiveAny(_ => { });
        }
    }

    private sealed class CrashingSubscriberActor(Func<IActorRef, Task> subscribe, ConcurrentQueue<string> texts)
        : UntypedActor
    {
        protected override void PreStart() => _ = subscribe(Self);

        protected override void OnReceive(object message)
        {
            var text = message switch
            {
                TopicMessage<string> of => of.Value,
                MessageAppended { Message: var appended } => appended.AsText(),
                _ => message as string ?? "",
            };
            if (text.StartsWith("fail", StringComparison.Ordinal)) throw new InvalidOperationException(text);
            if (text.Length > 0) texts.Enqueue(text);
        }
    }
}
