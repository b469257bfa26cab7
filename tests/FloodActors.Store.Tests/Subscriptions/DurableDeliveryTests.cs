using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using FloodActors.Subscriptions;

namespace FloodActors.Store.Tests;

/// <summary>
/// Tests where a durable subscription starts, and that neither a crash nor a full dead-letter queue stops delivery.
/// </summary>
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
            await jobs.ListenAsync("billing", Handle, new SubscriberOptions { Attempts = limit });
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
                async () => (await node.Flood.SetAsideAsync("billing", "jobs")).Count == 2, "both are dead-lettered");
            var deadLetters = await node.Flood.SetAsideAsync("billing", "jobs");
            Assert.Equal(["poison 1", "poison 2"], deadLetters.Select(one => one.Message.AsText()));
            Assert.All(deadLetters, one => Assert.Contains($"process ended during attempt {calls}", one.Reason));

            isFixed = true;
            await node.Flood.RetryAsync("billing", "jobs");
            await Eventually.Holds(() => _handled.Count == 2, "a retry calls the handler again");
            return;

            Task Handle(TopicMessage<string> job)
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
    public async Task Subscribers_without_options_keep_running_when_undecodable_messages_fill_the_dead_letter_queue()
    {
        const int Unreadable = DeadLetterQueues.MaxPerSubscription + 1000;
        await using var node = Start();
        var (orders, other) = (node.Flood.Topic<string>("orders"), node.Flood.Topic<int>("orders"));
        var reported = 0;
        await orders.Listen("callback", _ => Handle("callback"), onEvent: _ => Interlocked.Increment(ref reported));
        var loop = orders.MessagesAsync("loop").FirstAsync().AsTask();
        await orders.SubscribeAsync("actor", node.Create(Props.Create(() => new DeliveryRecordingActor(_handled))));
        for (var i = 0; i < Unreadable; i += 1000)
            await Task.WhenAll(Enumerable.Range(i, 1000).Select(number => other.AppendAsync(number)));
        await orders.AppendAsync("readable");

        await loop.WaitAsync(Eventually.DefaultTimeout);
        await Eventually.Holds(() => _handled.Count == 2, "the readable message is handled");
        Assert.Equal(Unreadable, reported);
        await Eventually.Holds(
            () => node.Log.Count(line => line.Contains("skipped (1 so far)", StringComparison.Ordinal)) == 3,
            "each subscriber is named in a warning");
        Assert.All(
            await node.Flood.SubscribersAsync(),
            one => Assert.Equal(DeadLetterQueues.MaxPerSubscription, one.SetAside));
    }

    [Fact]
    public async Task New_durable_enumeration_starts_when_it_is_created_and_an_existing_one_resumes_at_its_offset()
    {
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        await jobs.AppendAsync("before");
        var messages = jobs.MessagesAsync("billing");
        await jobs.AppendAsync("between");
        Assert.Equal("between", await FirstAsync(messages));
        // The loop did not ask for another message, so the first one is not acknowledged.
        Assert.Equal("between", await FirstAsync(jobs.MessagesAsync("billing")));
    }

    [Fact]
    public async Task Handler_inherits_no_AsyncLocal_value_or_Activity_from_the_subscriber_or_an_earlier_attempt()
    {
        Tenant.Value = "the request that subscribed";
        using var request = new Activity("request").Start();
        await using var node = Start();
        var jobs = node.Flood.Topic<string>("jobs");
        await jobs.ListenAsync("billing", async job =>
        {
            await Handle($"{Tenant.Value}{Activity.Current?.OperationName}");
            Tenant.Value = "an earlier attempt";
            await Task.Yield();
            if (_handled.Count == 1) throw new RetryAfterException(TimeSpan.Zero);
        }, new SubscriberOptions { Attempts = 5 });
        await jobs.AppendAsync("first");
        await jobs.AppendAsync("second");
        await Eventually.Holds(() => _handled.Count == 3, "three calls have run");
        Assert.All(_handled, Assert.Empty);
    }

    [Fact]
    public async Task File_that_counts_delivery_attempts_is_deleted_at_shutdown_if_no_message_is_in_progress()
    {
        await using var node = Start();
        var subscription = await node.Flood.ListenAsync(
            "billing", message => Handle(message.AsText()), new SubscriberOptions { Attempts = 2 });
        await node.Append("job");
        await Eventually.Holds(() => !_handled.IsEmpty, "the message is handled");
        await subscription.DisposeAsync();
        Assert.True(System.IO.File.Exists($"{node.File}-attempts"));
        await node.Leave();
        Assert.False(System.IO.File.Exists($"{node.File}-attempts"));
    }

    private static async Task<string> FirstAsync(IAsyncEnumerable<TopicMessage<string>> messages) =>
        (await messages.FirstAsync().AsTask().WaitAsync(Eventually.DefaultTimeout)).Value;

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

    private sealed class DeliveryRecordingActor : ReceiveActor
    {
        public DeliveryRecordingActor(ConcurrentQueue<string> handled)
        {
            Receive<TopicMessage<string>>(_ => handled.Enqueue("actor"));
            ReceiveAny(_ => { });
        }
    }
}
