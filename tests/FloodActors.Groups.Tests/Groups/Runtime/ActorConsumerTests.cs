using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Routing;

namespace FloodActors.Groups.Tests;

public sealed class ActorConsumerTests : InFolder
{
    private readonly ConcurrentQueue<(string Node, int Order)> _handled = new();

    [Fact]
    public async Task Actors_share_messages_report_failures_and_leave_the_group_when_they_stop()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var second = new DurableNode("second", Folder, first).Start();
        var (one, other) = (Start(first), Start(second));
        await first.Orders.ConsumeAsync("billing", one);
        await second.Orders.ConsumeAsync("billing", other);
        await GroupRebalanceWaiter.UntilAllOwnPartitionsAsync(first, second);
        for (var number = 0; number < 50; number++) await first.Orders.AppendAsync(new Order(number, $"{number}"));
        await Eventually.Holds(() => _handled.Count == 50, "all messages are handled");
        Assert.Equal(2, _handled.Select(done => done.Node).Distinct().Count());

        await other.GracefulStop(Eventually.DefaultTimeout);
        for (var number = 50; number < 100; number++) await first.Orders.AppendAsync(new Order(number, $"{number}"));
        await Eventually.Holds(() => _handled.Count == 100, "the remaining actor handles the rest");
        Assert.All(_handled.Skip(50), done => Assert.Equal("first", done.Node));
        Assert.Equal(Enumerable.Range(0, 100), _handled.Select(done => done.Order).Order());
    }

    [Fact]
    public async Task An_actor_that_throws_fails_each_attempt_without_waiting_for_the_timeout()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", node.System.ActorOf(Props.Create(() => new ThrowingConsumerActor())), new() { MaxAttempts = 2 });
        for (var number = 0; number < 3; number++) await node.Orders.PublishAsync(new Order(number, ""));

        await Eventually.HoldsAsync(async () => await consumer.DeadLetters.CountAsync() == 3, "all are dead-lettered");
        Assert.All(
            await consumer.DeadLetters.ListAsync(),
            dead => Assert.Equal(("The database is down.", 2), (dead.Reason, dead.Attempts)));
    }

    [Theory]
    [InlineData("escalating pool"), InlineData("supervising pool"), InlineData("group")]
    public async Task A_routee_that_throws_fails_its_own_message_without_waiting_for_the_timeout(string kind)
    {
        await using var node = new DurableNode("one", Folder).Start();
        var routee = Props.Create(() => new OddOrderFailingActor());
        var pool = new RoundRobinPool(3);
        var router = node.System.ActorOf(kind switch
        {
            "escalating pool" => pool.Props(routee),
            "supervising pool" => pool.WithSupervisorStrategy(SupervisorStrategy.DefaultStrategy).Props(routee),
            _ => new RoundRobinGroup($"{node.System.ActorOf(routee).Path}").Props(),
        });
        await using var consumer =
            await node.Orders.ConsumeAsync("billing", router, new() { MaxAttempts = 1, MaxConcurrency = 3 });
        for (var number = 0; number < 4; number++) await node.Orders.PublishAsync(new Order(number, ""));

        await Eventually.HoldsAsync(
            async () => await consumer.DeadLetters.CountAsync() >= 2 && consumer.Status is { Lag: 0, InFlight: 0 },
            "every message is finished");
        var dead = await consumer.DeadLetters.ListAsync();
        Assert.Equal([1, 3], dead.Select(one => node.Orders.Codec.Decode(one.Message.Body).Number).Order());
        Assert.All(dead, one => Assert.Equal("The order is odd.", one.Reason));
    }

    [Fact]
    public async Task The_exception_of_a_child_that_throws_for_another_message_becomes_the_reason_of_the_timeout()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", node.System.ActorOf(Props.Create(() => new DelegatingConsumerActor())),
            new() { MaxAttempts = 1, HandlerTimeout = TimeSpan.FromMilliseconds(500) });

        // On a loaded machine the time-out can pass before the actor has run, so the message is retried until it has.
        await node.Orders.PublishAsync(new Order(1, ""));
        await Eventually.HoldsAsync(
            async () => await consumer.DeadLetters.ListAsync() is [var dead]
                && (dead.Reason == "The actor threw IOException and did not reply: The database is down."
                    || await consumer.DeadLetters.RetryAsync() < 0),
            "the reason names the exception");
    }

    [Fact]
    public async Task An_idle_actor_can_leave_its_consumer_group_and_join_it_again()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var actor = node.System.ActorOf(Props.Create(() => new RejoiningConsumerActor(node.Orders)));
        var member = await node.Orders.ConsumeAsync("billing", actor);

        await using var again = await actor.Ask<IAsyncDisposable>(member, Eventually.DefaultTimeout);
        Assert.NotSame(member, again);
    }

    [Fact]
    public async Task A_replacement_actor_joins_while_its_predecessor_is_stopping_but_not_while_it_runs()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var (predecessor, replacement) = (Start(node), Start(node));
        await node.Orders.ConsumeAsync("billing", predecessor);
        await Assert.ThrowsAsync<InvalidOperationException>(() => node.Orders.ConsumeAsync("billing", replacement));

        node.System.Stop(predecessor);
        await using var member = await node.Orders.ConsumeAsync("billing", replacement);
        await node.Orders.AppendAsync(new Order(1, ""));
        await Eventually.Holds(() => _handled.Count == 1, "the replacement handles the message");
    }

    [Fact]
    public async Task A_replacement_actor_joins_when_its_predecessor_stopped_while_joining()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var (predecessor, replacement) = (Start(node), Start(node));
        var joining = node.Orders.ConsumeAsync("billing", predecessor);
        node.System.Stop(predecessor);

        await using var member = await node.Orders.ConsumeAsync("billing", replacement);
        await joining.WaitAsync(Eventually.DefaultTimeout);
        await node.Orders.AppendAsync(new Order(1, ""));
        await Eventually.Holds(() => _handled.Count == 1, "the replacement handles the message");
    }

    [Fact]
    public async Task An_actor_of_another_system_cannot_join()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using var other = new DurableNode("other", Folder).Start();
        var remote = ((ExtendedActorSystem)node.System).Provider.ResolveActorRef($"{other.Address}/user/billing");

        var error = await Assert.ThrowsAsync<ArgumentException>(
            "actor", () => node.Orders.ConsumeAsync("billing", remote));
        Assert.Contains("join the group on its own node", error.Message, StringComparison.Ordinal);
    }

    private IActorRef Start(DurableNode node) => node.System.ActorOf(
        Props.Create(() => new FlakyOrderConsumerActor(node.Flood.Settings.NodeName, _handled)));

    private sealed class RejoiningConsumerActor : ReceiveActor
    {
        public RejoiningConsumerActor(FloodTopic<Order> orders) => ReceiveAsync<IAsyncDisposable>(async member =>
        {
            await member.DisposeAsync();
            Sender.Tell(await orders.ConsumeAsync("billing", Self));
        });
    }

    private sealed class ThrowingConsumerActor : ReceiveActor
    {
        public ThrowingConsumerActor() =>
            Receive(new Action<MessageContext<Order>>(_ => throw new IOException("The database is down.")));
    }

    private sealed class DelegatingConsumerActor : ReceiveActor
    {
        public DelegatingConsumerActor()
        {
            var child = Context.ActorOf(Props.Create(() => new ThrowingConsumerActor()));
            Receive<MessageContext<Order>>(context => child.Forward(context with { }));
        }
    }

    private sealed class OddOrderFailingActor : ReceiveActor
    {
        public OddOrderFailingActor() => Receive<MessageContext<Order>>(context =>
            Sender.Tell(context.Value.Number % 2 == 0 ? "done" : throw new IOException("The order is odd.")));
    }

    private sealed class FlakyOrderConsumerActor : ReceiveActor
    {
        private readonly HashSet<int> _failed = [];

        public FlakyOrderConsumerActor(string node, ConcurrentQueue<(string Node, int Order)> handled) =>
            Receive<MessageContext<Order>>(order =>
            {
                // Every tenth order fails once.
                if (order.Value.Number % 10 == 0 && _failed.Add(order.Value.Number))
                {
                    Sender.Tell(new Status.Failure(new InvalidOperationException("not yet")));
                    return;
                }
                handled.Enqueue((node, order.Value.Number));
                Sender.Tell("done");
            });
    }
}
