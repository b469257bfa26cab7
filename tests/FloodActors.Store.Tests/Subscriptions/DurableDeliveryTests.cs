using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using FloodActors.Subscriptions;

namespace FloodActors.Store.Tests;

/// <summary>Tests the attempts of a durable subscription across crashes, and a full dead-letter queue.</summary>
public sealed class DurableDeliveryTests : StoreTestBase
{
    private static readonly AsyncLocal<string?> Tenant = new();

    private readonly ConcurrentQueue<string> _handled = new();

    [Theory, InlineData(3, 3), InlineData(1, 2)]
    public async Task Messages_whose_handler_is_running_at_each_node_crash_are_dead_lettered_after_max_attempts(
        int limit, int calls)
    {
        var (attempts, isFixed) = (new List<string>(), false);
        for (var run = 0; ; run++)
        {
            Assert.InRange(run, 0, 2 * calls);
            await using var node = Start();
            var jobs = node.Flood.Topic<string>("jobs");
            var ended = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
            var billing = await jobs.SubscribeAsync(Handle, new() { DurableName = "billing", MaxAttempts = limit });
            if (run == 0)
            {
                string[] all = ["good", "poison 1", "poison 2", "last"];
                await Task.WhenAll(all.Select(job => jobs.AppendAsync(job, DurabilityLevel.OnDisk)));
            }
            if (await ended.Task.WaitAsync(Eventually.DefaultTimeout) is { } poison)
            {
                // As in a crash, the node ends and the handler never returns.
                attempts.Add(poison);
                ((IInternalActorRef)node.Flood.Actor).Stop();
                await node.Flood.Actor.WatchAsync();
                continue;
            }
            Assert.Equal([.. Enumerable.Repeat("poison 1", calls), .. Enumerable.Repeat("poison 2", calls)], attempts);
            await Eventually.HoldsAsync(
                async () => (await billing.DeadLetters.ListAsync()).Count == 2, "both are dead-lettered");
            var deadLetters = await billing.DeadLetters.ListAsync();
            Assert.Equal(["poison 1", "poison 2"], deadLetters.Select(one => one.Message.AsText()));
            Assert.All(deadLetters, one => Assert.Contains($"process ended during attempt {calls}", one.Reason));

            isFixed = true;
            await billing.DeadLetters.RetryAsync();
            await Eventually.Holds(() => _handled.Count == 2, "a retry calls the handler again");
            return;

            Task Handle(MessageContext<string> job)
            {
                if (isFixed) return this.Handle(job.Value);
                if (job.Value == "last") ended.SetResult(null);
                if (!job.Value.StartsWith("poison", StringComparison.Ordinal)) return Task.CompletedTask;
                ended.SetResult(job.Value);
                return new TaskCompletionSource().Task;
            }
        }
    }

    [Fact]
    public async Task Subscription_pauses_while_undecodable_messages_fill_the_dead_letter_queue()
    {
        await using var node = Start();
        var billing = await node.Orders.SubscribeAsync(order => Handle(order.Value), new() { DurableName = "billing" });
        var other = node.Flood.Topic<int>("orders");
        foreach (var numbers in Enumerable.Range(0, DeadLetterQueues.MaxPerSubscription + 1000).Chunk(1000))
            await Task.WhenAll(numbers.Select(number => other.AppendAsync(number)));
        await node.Publish("readable");

        await Eventually.Holds(
            () => node.Events.OfType<SubscriberStuck>().Any(stuck => stuck.Reason!.Contains("queue is full")),
            "the full queue is reported");
        Assert.Empty(_handled);
        await billing.DeadLetters.DiscardAsync();
        await Eventually.Holds(() => _handled.Contains("readable"), "delivery resumes");
    }

    [Fact]
    public async Task Handler_inherits_no_AsyncLocal_value_or_Activity_from_the_subscriber_or_an_earlier_attempt()
    {
        Tenant.Value = "the request that subscribed";
        using var request = new Activity("request").Start();
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        await jobs.SubscribeAsync(async job =>
        {
            await Handle($"{Tenant.Value}{Activity.Current?.OperationName}");
            Tenant.Value = "an earlier attempt";
            await Task.Yield();
            if (_handled.Count == 1) throw new RetryAfterException(TimeSpan.Zero);
        }, new() { DurableName = "billing", MaxAttempts = 5 });
        await jobs.AppendAsync("first");
        await jobs.AppendAsync("second");
        await Eventually.Holds(() => _handled.Count == 3, "three calls have run");
        Assert.All(_handled, Assert.Empty);
    }

    [Fact]
    public async Task File_that_counts_delivery_attempts_is_deleted_at_shutdown_if_no_message_is_in_progress()
    {
        await using var node = Start();
        var subscription = await node.Orders.SubscribeAsync(
            order => Handle(order.Value), new() { DurableName = "billing", MaxAttempts = 2 });
        await node.Publish("job");
        await Eventually.Holds(() => !_handled.IsEmpty, "the message is handled");
        await subscription.DisposeAsync();
        Assert.True(System.IO.File.Exists($"{node.File}-attempts"));
        await node.Leave();
        Assert.False(System.IO.File.Exists($"{node.File}-attempts"));
    }

    private Task Handle(string text)
    {
        _handled.Enqueue(text);
        return Task.CompletedTask;
    }

    private RestartableNode Start()
    {
        var node = new RestartableNode("a", Folder);
        node.Start();
        return node;
    }
}
