using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Store.Tests;

/// <summary><c>SubscribeAsync</c> with a durable name, and <c>PublishAsync</c> with a durability level.</summary>
public sealed class DurableHandlerTests : InFolder, IAsyncLifetime
{
    private static readonly SubscriptionOptions Audit = new()
    {
        DurableName = "audit", Backoff = new RetryBackoff { Initial = TimeSpan.FromMilliseconds(1) },
    };

    // This retry backoff lasts a day, so a test that uses it times out unless the backoff is bypassed.
    private static readonly RetryBackoff Endless = new() { Initial = TimeSpan.FromDays(1), Max = TimeSpan.FromDays(1) };

    private readonly ConcurrentQueue<string> _calls = new();
    private readonly RestartableNode _node;

    public DurableHandlerTests() => _node = new RestartableNode("node", Folder);

    private FloodTopic<string> Orders => _node.Flood.Topic<string>("orders");

    public Task InitializeAsync()
    {
        _node.Start();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task Publish_throws_if_the_durability_is_not_reached()
    {
        await Orders.PublishAsync(
            "stored", new() { Durability = DurabilityLevel.OnDisk with { Timeout = TimeSpan.FromMinutes(2) } });
        var required = DurabilityLevel.OnPeers(1) with { Timeout = TimeSpan.FromMilliseconds(50) };
        var error = await Assert.ThrowsAsync<FloodDurabilityException>(
            () => Orders.PublishAsync("alone", new() { Durability = required }));
        Assert.Equal((required, 0), (error.Required, error.PeerDisks));
        Assert.Equal(error.Id, (await Orders.ReadAsync().LastAsync()).Id);
    }

    [Fact]
    public async Task Wildcard_subscription_resumes_after_a_restart_with_repeated_binary_values()
    {
        await (await SubscribeAsync()).DisposeAsync();
        foreach (var name in new[] { "blobs.a", "other", "blobs.a", "blobs.b" })
            await _node.Flood.Topic<byte[]>(name).PublishAsync([1, 2]);
        await _node.Leave();
        _node.Start();
        await using var subscription = await SubscribeAsync();
        await AssertCallsAsync("blobs.a 0102", "blobs.a 0102", "blobs.b 0102");

        Task<FloodSubscription> SubscribeAsync() => _node.Flood.SubscribeAsync<byte[]>(
            "blobs.*", context => Record($"{context.Message.Topic} {Convert.ToHexString(context.Value)}"), Audit);
    }

    [Fact]
    public async Task Wildcard_subscription_warns_only_if_it_is_durable_and_covers_an_unstored_topic()
    {
        await using var node = new RestartableNode(
            "other", Folder, settings => settings with { Topics = ["prices.eur: store = off"] });
        node.Start();
        await node.Flood.SubscribeAsync<string>("prices.>", _ => Task.CompletedTask);
        await node.Flood.SubscribeAsync<string>("orders.*", _ => Task.CompletedTask, new() { DurableName = "orders" });
        await node.Flood.SubscribeAsync<string>("prices.*", _ => Task.CompletedTask, Audit);

        await Eventually.Holds(() => node.Log.Any(line => line.Contains("'audit'")), "the warning is logged");
        Assert.Equal(
            "The durable subscription 'audit' to 'prices.*' cannot resume all of its topics after a restart: the topic "
                + "'prices.eur' is not stored, since flood.topics has the line 'prices.eur: store = off': remove "
                + "'store = off' from that line, or add the line 'prices.eur: store = on' before it",
            Assert.Single(node.Log, line => line.Contains("cannot resume")));
    }

    [Fact]
    public async Task Message_is_retried_with_rising_attempt_numbers_and_then_dead_lettered()
    {
        await using var subscription = await Orders.SubscribeAsync(
            Handler(_ => throw new InvalidOperationException("broken")), Audit with { MaxAttempts = 3 });
        await Orders.PublishAsync("a");
        var dead = Assert.Single(await DeadLettersAsync(subscription, 1));
        Assert.Equal(("broken", 3), (dead.Reason, dead.Attempts));
        Assert.Equal(["a 1", "a 2", "a 3"], _calls.Take(3));
    }

    [Theory]
    [InlineData("orders"), InlineData("*")]
    public async Task Messages_that_a_handler_dead_letters_explicitly_can_be_retried_or_discarded(string topic)
    {
        var isBroken = true;
        await using var subscription = await _node.Flood.SubscribeAsync(
            topic, Handler(_ => isBroken ? throw new DeadLetterException("invalid") : Task.CompletedTask),
            Audit with { Backoff = Endless });
        var first = await Orders.PublishAsync("a");
        await Orders.PublishAsync("b");
        await DeadLettersAsync(subscription, 2);
        isBroken = false;
        Assert.Equal(0, await subscription.DeadLetters.RetryAsync(new MessageId(1, 2)));
        Assert.Equal(1, await subscription.DeadLetters.RetryAsync(first));
        await DeadLettersAsync(subscription, 1);
        Assert.Equal(1, await subscription.DeadLetters.DiscardAsync());
        await DeadLettersAsync(subscription, 0);
        Assert.Equal(["a", "b", "a"], _calls.Select(call => call[..1]));
    }

    [Fact]
    public async Task Handler_overrides_the_retry_backoff_by_throwing_RetryAfterException()
    {
        await using var subscription = await Orders.SubscribeAsync(
            Handler(
                context => context.Attempt == 1 ? throw new RetryAfterException(TimeSpan.Zero) : Task.CompletedTask),
            Audit with { Backoff = Endless });
        await Orders.PublishAsync("a");
        await AssertCallsAsync("a 1", "a 2");
    }

    [Fact]
    public async Task Timeout_counts_as_a_failed_attempt()
    {
        await using var subscription = await Orders.SubscribeAsync(
            context => Task.Delay(Timeout.Infinite, context.Cancellation),
            Audit with { MaxAttempts = 1, HandlerTimeout = TimeSpan.FromMilliseconds(10) });
        await Orders.PublishAsync("a");
        var dead = Assert.Single(await DeadLettersAsync(subscription, 1));
        Assert.Contains("HandlerTimeout", dead.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Message_whose_handler_is_cancelled_by_a_forced_stop_is_redelivered_and_not_dead_lettered()
    {
        var first = await Orders.SubscribeAsync(
            Handler(context => Task.Delay(Timeout.Infinite, context.Cancellation)), Audit with { MaxAttempts = 1 });
        await Orders.PublishAsync("a");
        await AssertCallsAsync("a 1");
        await first.StopAsync(new CancellationToken(canceled: true));
        await Eventually.HoldsAsync(
            async () => !(await _node.Flood.Store.ListSubscriptionsAsync()).Single().IsPresent, "the name is free");
        Assert.Empty(await first.DeadLetters.ListAsync());
        await using var second = await Orders.SubscribeAsync(Handler(_ => Task.CompletedTask), Audit);
        await AssertCallsAsync("a 1", "a 1");
    }

    [Fact]
    public async Task Removing_a_key_discards_its_dead_letter_even_if_the_subscription_filters_out_removals()
    {
        await using var subscription = await Orders.SubscribeAsync(
            Handler(context => context.Value == "bad" ? throw new InvalidOperationException() : Task.CompletedTask),
            Audit with { MaxAttempts = 1 });
        await Orders.AppendAsync("bad", "key");
        await DeadLettersAsync(subscription, 1);
        await Orders.RemoveKeyAsync("key");
        await DeadLettersAsync(subscription, 0);
        _calls.Clear();
        await Orders.PublishAsync("a");
        await Orders.PublishAsync("b");
        await AssertCallsAsync("a 1", "b 1");
    }

    [Fact]
    public async Task Actor_acknowledges_or_fails_by_replying()
    {
        var actor = _node.Create(Props.Create(() => new FirstAttemptFailingActor(_calls)));
        await using var subscription = await Orders.SubscribeAsync(actor, Audit);
        await Orders.PublishAsync("a");
        await Orders.PublishAsync("b");
        await AssertCallsAsync("a 1", "a 2", "b 1", "b 2");
    }

    [Fact]
    public async Task Store_rewinds_and_deletes_an_inactive_subscription()
    {
        await Orders.PublishAsync("a");
        var store = _node.Flood.Store;
        await store.SeekAsync("audit", "orders", 0);
        await using (await Orders.SubscribeAsync(Handler(_ => Task.CompletedTask), Audit)) await AssertCallsAsync(
            "a 1");
        Assert.True(await store.DeleteSubscriptionAsync("audit", "orders"));
        Assert.Empty(await store.ListSubscriptionsAsync());
    }

    private static async Task<IReadOnlyList<DeadLetteredMessage>> DeadLettersAsync(FloodSubscription of, int count)
    {
        IReadOnlyList<DeadLetteredMessage> listed = [];
        await Eventually.HoldsAsync(
            async () => (listed = await of.DeadLetters.ListAsync()).Count == count, $"there are {count} dead letters");
        return listed;
    }

    private Task Record(string call)
    {
        _calls.Enqueue(call);
        return Task.CompletedTask;
    }

    private Func<MessageContext<string>, Task> Handler(Func<MessageContext<string>, Task> then) => context =>
    {
        _calls.Enqueue($"{context.Value} {context.Attempt}");
        return then(context);
    };

    private async Task AssertCallsAsync(params string[] expected)
    {
        await Eventually.Holds(() => _calls.Count >= expected.Length, "the handler has been called");
        Assert.Equal(expected, _calls);
    }

    private sealed class FirstAttemptFailingActor : ReceiveActor
    {
        public FirstAttemptFailingActor(ConcurrentQueue<string> calls) => Receive<MessageContext<string>>(context =>
        {
            calls.Enqueue($"{context.Value} {context.Attempt}");
            Sender.Tell(context.Attempt == 1 ? new Status.Failure(new InvalidOperationException()) : "ack");
        });
    }
}
