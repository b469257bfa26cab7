using Akka.Actor;
using FloodActors.Simulation;

namespace FloodActors.TestKit.Tests;

public sealed class ResubscriptionTests : LongTimeoutTestKit
{
    private static readonly FloodNetworkOptions s_stores = new() { Stores = true };

    [Theory]
    [InlineData(null), InlineData("durable")]
    public async Task Actor_that_subscribes_again_gets_its_new_callbacks_and_filter(string? name)
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), s_stores);
        var (topic, probe) = (network[0].Flood.Topic<int>("numbers"), CreateTestProbe());
        var first = new SubscriptionOptions { DurableName = name, OnUndecodable = _ => probe.Tell("first") };
        await topic.SubscribeAsync(probe, first);

        await topic.SubscribeAsync(
            probe, first with { OnUndecodable = _ => probe.Tell("second"), IncludeRemovals = true });

        await topic.Flood.Topic<string>("numbers").PublishAsync("not a number");
        await probe.ExpectMsgAsync("second");
        await topic.RemoveKeyAsync("key");
        await probe.ExpectMsgAsync<object>(
            message => message is TopicMessage<int> { IsRemoval: true } or MessageContext<int> { Message.Key: "key" });
        if (name is not null) probe.Reply(Status.Success.Instance);
    }

    [Fact]
    public async Task Durable_actor_that_subscribes_again_gets_its_new_retry_limit()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), s_stores);
        var (topic, probe) = (network[0].Flood.Topic<int>("numbers"), CreateTestProbe());
        await topic.SubscribeAsync(probe, new SubscriptionOptions { DurableName = "durable", MaxAttempts = null });
        await topic.PublishAsync(1);
        await topic.PublishAsync(2);
        await probe.ExpectMsgAsync<MessageContext<int>>();

        await topic.SubscribeAsync(probe, new SubscriptionOptions
        {
            DurableName = "durable", MaxAttempts = 1, RetryDeadLettersAfterSuccess = false,
        });
        probe.Reply(new Status.Failure(new InvalidOperationException("failed")));

        await probe.ExpectMsgAsync<MessageContext<int>>(context => context.Value == 2);
        probe.Reply(Status.Success.Instance);
    }
}
