using Akka.Actor;

namespace FloodActors.Hosting.Tests;

/// <summary>Restarts a node without a host while its subscribers have unfinished work.</summary>
public sealed class PlainSystemRestartTests : PlainSystemTest
{
    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Durable_handler_finishes_its_message_during_a_shutdown_and_does_not_repeat_it()
    {
        var first = CreateSystem(Store);
        AddShutdownTask(first, CoordinatedShutdown.PhaseServiceRequestsDone, () => Task.Run(Gate.SetResult));
        await PublishAsync(first, count: 2);
        var audit = new SubscriptionOptions { DurableName = "audit", Start = StartPosition.Oldest };
        await Numbers(first).SubscribeAsync(
            async number =>
            {
                Received.Enqueue(number.Value);
                await Gate.Task;
                await Task.Delay(300); // durable delivery ends in the next phase
            },
            audit);
        await Eventually.Holds(() => !Received.IsEmpty, "the handler is running");
        await first.Terminate();

        await Numbers(CreateSystem(Store)).OnEachAsync(number => Received.Enqueue(number.Value), audit);

        await Eventually.Holds(() => Received.Contains(1), "the next run has the next message");
        Assert.Equal([0, 1], Received);
    }

    [Fact]
    public async Task Late_subscriber_is_notified_of_the_keyed_values_that_changed_before_it_subscribed_again()
    {
        var first = CreateSystem(Store);
        await Numbers(first).AppendAsync(1, "unchanged").OrThrow();
        await SubscribeLateAsync(first);
        await first.Terminate();

        await ChangeKeyAndSubscribeAsync(CreateSystem(Store));

        Assert.Equal([new SubscriberLagged(1)], Received.OfType<FloodEvent>());
    }

    [Fact]
    public async Task Node_without_a_store_warns_that_a_late_subscriber_may_have_missed_keyed_values()
    {
        var (peer, first) = (CreateSystem("flood.node-name = peer"), CreateSystem());
        Flood.Get(peer);
        var address = $"{peer.OwnAddress()}";
        Assert.IsType<Connected>(await Flood.Get(first).ConnectAsync(address));
        await SubscribeLateAsync(first);
        await first.Terminate();
        var second = CreateSystem();
        Assert.IsType<Connected>(await Flood.Get(second).ConnectAsync(address));

        await ChangeKeyAndSubscribeAsync(second);

        await Eventually.Holds(
            () => Warnings.Any(text => text.Contains("'numbers' does not resume", StringComparison.Ordinal)),
            "the node has warned");
        Assert.Empty(Received.OfType<FloodEvent>());
    }

    private async Task ChangeKeyAndSubscribeAsync(ActorSystem system)
    {
        await Numbers(system).AppendAsync(2, "changed").OrThrow();
        await SubscribeLateAsync(system);
        await Numbers(system).PublishAsync(3);
        await Eventually.Holds(() => Received.Contains(3), "the subscriber has the next message");
    }

    /// <summary>Subscribes after the initial sync, so that the subscription does not resume.</summary>
    private async Task SubscribeLateAsync(ActorSystem system)
    {
        await Flood.Get(system).WhenCaughtUpAsync();
        await Numbers(system).OnEachAsync(
            number => Received.Enqueue(number.Value), new() { OnMessagesLost = Received.Enqueue });
    }
}
