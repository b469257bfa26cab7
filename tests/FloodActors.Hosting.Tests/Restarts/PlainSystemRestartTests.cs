using Akka.Actor;

namespace FloodActors.Hosting.Tests;

/// <summary>Restarts a node without a host while its subscribers have unfinished work.</summary>
public sealed class PlainSystemRestartTests : PlainSystemTest
{
    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Durable_loop_finishes_its_message_during_a_shutdown_and_does_not_repeat_it()
    {
        var first = CreateSystem(Store);
        AddShutdownTask(first, CoordinatedShutdown.PhaseServiceRequestsDone, () => Task.Run(Gate.SetResult));
        await PublishAsync(first, count: 2);
        var stopped = Task.CompletedTask;
        await foreach (var message in Numbers(first).MessagesAsync("audit", replay: true))
        {
            Received.Enqueue(message);
            stopped = first.Terminate();
            await Gate.Task;
            await Task.Delay(300); // durable delivery ends in the next phase
        }
        await stopped;

        Received.Enqueue(await Numbers(CreateSystem(Store)).MessagesAsync("audit").FirstAsync());

        Assert.Equal([0, 1], Handled);
    }

    [Fact]
    public async Task Listener_is_notified_of_the_keyed_values_that_changed_before_it_subscribed_again()
    {
        var first = CreateSystem(Store);
        await Numbers(first).AppendAsync(1, "unchanged").OrThrow();
        await ListenAsync(first);
        await first.Terminate();

        await ChangeKeyAndListenAsync(CreateSystem(Store));

        Assert.Equal([new SubscriberLagged(1)], Received.OfType<FloodEvent>());
    }

    [Fact]
    public async Task Node_without_a_store_warns_that_a_listener_may_have_missed_keyed_values()
    {
        var (peer, first) = (CreateSystem("flood.node-name = peer"), CreateSystem());
        Flood.Get(peer);
        var address = $"{peer.OwnAddress()}";
        Assert.IsType<Connected>(await Flood.Get(first).ConnectAsync(address));
        await ListenAsync(first);
        await first.Terminate();
        var second = CreateSystem();
        Assert.IsType<Connected>(await Flood.Get(second).ConnectAsync(address));

        await ChangeKeyAndListenAsync(second);

        await Eventually.Holds(
            () => Warnings.Any(text => text.Contains("'numbers' does not resume", StringComparison.Ordinal)),
            "the node has warned");
        Assert.Empty(Received.OfType<FloodEvent>());
    }

    private async Task ChangeKeyAndListenAsync(ActorSystem system)
    {
        await Numbers(system).AppendAsync(2, "changed").OrThrow();
        await ListenAsync(system);
        await Numbers(system).PublishAsync(3);
        await Eventually.Holds(() => Handled.Contains(3), "the listener has the next message");
    }

    private Task<IAsyncDisposable> ListenAsync(ActorSystem system) =>
        Numbers(system).ListenAsync(message => Received.Enqueue(message), Received.Enqueue);
}
