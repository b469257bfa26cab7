using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Store.Tests;

/// <summary>
/// A message that a durable subscriber cannot handle moves to its dead-letter queue, and delivery continues.
/// </summary>
public sealed class DeadLetterQueueTests : InFolder
{
    private static readonly SubscriptionOptions Billing = new() { DurableName = "billing" };

    private readonly ConcurrentQueue<string> _handled = new();

    [Fact]
    public async Task Undecodable_messages_are_redelivered_after_an_application_upgrade()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        var (old, @new) = (node.Flood.Topic<OldOrder>("orders"), node.Flood.Topic<NewOrder>("orders"));
        await old.SubscribeAsync(order => Handle($"{order.Value.Id}"), Billing);
        await old.AppendAsync(new OldOrder(1, 10));
        foreach (var id in new[] { 2, 3 }) await @new.AppendAsync(new NewOrder(id, new Money(10, "EUR")));
        await @new.AppendAsync(new NewOrder(4, new Money(20, "EUR")), key: "rate");
        await old.AppendAsync(new OldOrder(5, 10));
        await Eventually.Holds(() => _handled.Contains("5"), "the old release handles what it can read");
        await Eventually.HoldsAsync(
            async () => (await node.Flood.Store.ListSubscriptionsAsync())[0].SetAside == 3,
            "three messages are dead-lettered");
        Assert.Equal(["1", "5"], _handled);
        await Eventually.Holds(
            () => node.Log.Any(line => line.StartsWith("The subscriber 'billing' of", StringComparison.Ordinal)),
            "the log names the subscriber");

        await node.Leave();
        node.Start();
        await node.Flood.Topic<AnyOrder>("orders").SubscribeAsync(order => Handle($"{order.Value.Id}"), Billing);
        await Eventually.Holds(() => _handled.Count == 5, "the new release gets what the old one could not read");
        Assert.Equal(["1", "5", "2", "3", "4"], _handled.Order(Comparer<string>.Create(
            (a, b) => "15234".IndexOf(a, StringComparison.Ordinal) - "15234".IndexOf(b, StringComparison.Ordinal))));
        await Eventually.HoldsAsync(
            async () => (await node.Flood.Store.ListSubscriptionsAsync())[0].SetAside == 0,
            "the dead-letter queue is empty");
    }

    [Fact]
    public async Task Poison_message_stays_dead_lettered_until_a_retry_is_requested()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        var isFixed = false;
        Task Bill(MessageContext<string> order) => order.Value == "bad" && !isFixed
            ? throw new IOException("no such customer") : Handle(order.Value);
        var billing = Billing with { MaxAttempts = 2 };
        await node.Orders.SubscribeAsync(Bill, billing);
        foreach (var text in new[] { "good", "bad", "next", "last" }) await node.Publish(text);
        await Eventually.Holds(() => _handled.Count == 3, "the other messages are handled");
        await Eventually.Holds(() => node.Events.OfType<MessageSetAside>().Any(), "an event reports the dead letter");
        var told = Assert.Single(node.Events.OfType<MessageSetAside>());
        Assert.Equal(("billing", "bad", "no such customer"), (told.Subscriber, told.Message.AsText(), told.Reason));

        await node.Leave();
        node.Start();
        await node.Orders.SubscribeAsync(Bill, billing);
        await node.Publish("after the restart");
        await Eventually.Holds(() => _handled.Count == 4, "the new message is handled");
        var aside = Assert.Single(await DeadLetters(node).ListAsync());
        Assert.Equal(("bad", "no such customer", 3), (aside.Message.AsText(), aside.Reason, aside.Attempts));
        isFixed = true;
        await DeadLetters(node).RetryAsync();
        await Eventually.Holds(() => _handled.Contains("bad"), "the dead letter is retried");
        await Eventually.HoldsAsync(
            async () => (await DeadLetters(node).ListAsync()).Count == 0, "the dead-letter queue is empty");
        Assert.Equal(["good", "next", "last", "after the restart", "bad"], _handled);
    }

    [Fact]
    public async Task Downstream_outage_loses_no_message()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        var (isDown, attempts) = (true, 0);
        await node.Orders.SubscribeAsync(
            message =>
            {
                Interlocked.Increment(ref attempts);
                return Volatile.Read(ref isDown) ? throw new IOException("no connection") : Handle(message.Value);
            },
            Billing with { MaxAttempts = 1 });
        foreach (var text in new[] { "1", "2", "3", "4", "5", "6" }) await node.Publish(text);
        await Eventually.Holds(() => Volatile.Read(ref attempts) >= 3, "three attempts have failed");
        Volatile.Write(ref isDown, false);

        await Eventually.Holds(() => _handled.Count == 6, "all messages are handled");
        Assert.Equal(["1", "2", "3", "4", "5", "6"], _handled.Order());
        await Eventually.HoldsAsync(
            async () => (await DeadLetters(node).ListAsync()).Count == 0, "the dead-letter queue is empty");
    }

    [Fact]
    public async Task Actor_reply_acknowledges_or_fails_a_message()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        var orders = node.Flood.Topic<string>("orders");
        var actor = node.Create(Props.Create(() => new AckOrFailReplyingActor(_handled)));
        await orders.SubscribeAsync(actor, Billing with { MaxAttempts = 1 });
        foreach (var text in new[] { "good", "bad", "next" }) await orders.AppendAsync(text);

        await Eventually.Holds(() => _handled.Count == 2, "the other messages are handled");
        Assert.Equal(["good", "next"], _handled);
        await Eventually.HoldsAsync(
            async () => (await DeadLetters(node).ListAsync()).Count == 1, "one is dead-lettered");
        Assert.Equal("not this one", (await DeadLetters(node).ListAsync())[0].Reason);
    }

    [Fact]
    public async Task Restarted_actor_receives_the_message_on_which_it_threw()
    {
        await using var node = new RestartableNode("a", Folder);
        node.Start();
        var (orders, starts) = (node.Flood.Topic<string>("orders"), new ConcurrentQueue<IActorRef>());
        node.Create(Props.Create(() => new ThrowOnceSubscriberActor(orders, starts, _handled)));
        await Eventually.HoldsAsync(
            async () => (await node.Flood.Store.ListSubscriptionsAsync()).Count == 1, "it has subscribed");
        foreach (var text in new[] { "good", "bad", "next" }) await orders.AppendAsync(text);

        await Eventually.Holds(() => _handled.Count == 3, "all messages are handled");
        Assert.Equal(["good", "bad", "next"], _handled);
        Assert.Equal(2, starts.Count);
    }

    private static IDeadLetterQueue DeadLetters(RestartableNode node) =>
        node.Flood.Store.DeadLetters("billing", "orders");

    private Task Handle(string what)
    {
        _handled.Enqueue(what);
        return Task.CompletedTask;
    }

    private sealed record OldOrder(int Id, int Price);

    private sealed record NewOrder(int Id, Money Price);

    private sealed record Money(int Amount, string Currency);

    private sealed record AnyOrder(int Id);

    /// <summary>
    /// An actor that subscribes on start and unsubscribes on stop. Its first instance throws on the message "bad",
    /// which makes Akka restart it.
    /// </summary>
    private sealed class ThrowOnceSubscriberActor(
        FloodTopic<string> orders, ConcurrentQueue<IActorRef> starts, ConcurrentQueue<string> handled) : UntypedActor
    {
        private Task<FloodSubscription> _subscription = null!;

        protected override void PreStart()
        {
            starts.Enqueue(Self);
            _subscription = orders.SubscribeAsync(Self, Billing);
        }

        protected override void PostStop() => _ = _subscription.Result.DisposeAsync().AsTask();

        protected override void OnReceive(object message)
        {
            if (message is not MessageContext<string> { Value: var order }) return;
            if (order == "bad" && starts.Count == 1) throw new IOException("not this one");
            handled.Enqueue(order);
            Sender.Tell("done");
        }
    }

    private sealed class AckOrFailReplyingActor : ReceiveActor
    {
        public AckOrFailReplyingActor(ConcurrentQueue<string> handled) => Receive<MessageContext<string>>(message =>
        {
            if (message.Value != "bad") handled.Enqueue(message.Value);
            Sender.Tell(message.Value == "bad" ? new Status.Failure(new IOException("not this one")) : "done");
        });
    }
}
