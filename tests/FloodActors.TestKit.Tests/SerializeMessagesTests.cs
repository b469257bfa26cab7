using Akka.Actor;
using FloodActors.Simulation;

namespace FloodActors.TestKit.Tests;

/// <summary>Runs subscribers, links, stores and groups with Akka's check that every message is serializable.</summary>
public sealed class SerializeMessagesTests() : LongTimeoutTestKit("akka.actor.serialize-messages = on")
{
    [Fact]
    public Task Every_form_of_subscribed_actor_receives_a_message_from_a_peer() => WithoutErrors(async () =>
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), new FloodNetworkOptions
        {
            Stores = true, Configure = settings => settings with { MessageId = MessageIdMode.Sequence },
        });
        var (plain, events, replying) = (CreateTestProbe(), CreateTestProbe(), CreateTestProbe());
        var topic = network[1].Flood.Topic<string>("news");
        await topic.SubscribeAsync(plain);
        await topic.Flood.SubscribeAsync(events);
        await topic.SubscribeAsync(replying, new SubscriptionOptions { DurableName = "audit" });
        await using var consumer = await topic.ConsumeAsync("workers", replying);

        await network[0].Flood.Topic<string>("news").PublishAsync("hello");

        await plain.ExpectMsgAsync<TopicMessage<string>>(message => message.Value == "hello");
        await events.FishForMessageAsync(@event => @event is MessageReceived { Message.Value: "hello" });
        for (var i = 0; i < 2; i++)
        {
            await replying.ExpectMsgAsync<MessageContext<string>>(context => context.Cancellation.CanBeCanceled);
            replying.Reply(Status.Success.Instance);
        }
    });

    [Fact]
    public Task FloodProbe_sends_and_receives() => WithoutErrors(async () =>
    {
        var (topic, peer, probe) = (Flood.Get(Sys).Topic<string>("news"), FloodProbe.Create(this), CreateTestProbe());
        await peer.ConnectAsync(topic.Flood);
        await topic.SubscribeAsync(probe);

        peer.Topic<string>("news").Send("in");
        await probe.ExpectMsgAsync<TopicMessage<string>>(message => message.Value == "in");
        await topic.PublishAsync("out");
        await peer.Topic<string>("news").ExpectAsync(text => text == "out");
    });

    /// <summary>Fails at the first logged error, because Akka only logs a message that it cannot serialize.</summary>
    private Task WithoutErrors(Func<Task> test)
    {
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Sys.EventStream.Subscribe(
            new Subscriptions.InlineActorRef(
                TestActor, error => failed.TrySetException(new InvalidOperationException($"{error}"))),
            typeof(Akka.Event.Error));
        return Task.WhenAny(failed.Task, test()).Unwrap();
    }
}
