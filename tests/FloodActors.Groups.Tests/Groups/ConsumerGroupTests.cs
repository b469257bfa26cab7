using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Text.Json;
using Akka.Event;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Consumer groups on real nodes with real stores.</summary>
public sealed class ConsumerGroupTests : InFolder
{
    private readonly ConcurrentQueue<int> _handled = new();

    [Fact]
    [Trait("Tier", "Integration")]
    public async Task New_member_with_an_empty_store_repeats_no_handled_message_and_inherits_the_dead_letters()
    {
        await using var producer = new DurableNode("producer", Folder).Start();
        await using (var old = new DurableNode("old", Folder, producer).Start())
        {
            await using var consumer = await old.Orders.ConsumeAsync("billing", RejectNegativeAsync);
            for (var number = -2; number < 300; number++) await producer.Orders.PublishAsync(new Order(number, ""));
            await Eventually.Holds(
                () => _handled.Count == 300 && consumer.Status.DeadLetters == 2,
                "all messages are handled or dead-lettered");
        }

        // The group now has no members. The producer node knows the group's progress and retains the messages that the
        // group has not handled.
        await producer.Orders.PublishAsync(new Order(300, ""));
        await Eventually.HoldsAsync(
            async () => Assert.Single(await producer.Flood.GetGroupsAsync())
                is { State: GroupState.NoMembers, Lag: 1, DeadLetters: 2, IsLocal: false },
            "the producer reports the group");
        await Eventually.HoldsAsync(
            async () => await producer.Flood.Store.ListSubscriptionsAsync()
                is [{ Name: "$group:billing", Behind: > 0 and < 10 }],
            "retention waits for the one open message");
        var deadLetters = producer.Flood.GroupDeadLetters("orders", "billing");
        var dead = (await deadLetters.ListAsync()).OrderBy(one => one.Message.Id.Low).ToList();
        Assert.Equal(["Order -2 is invalid.", "Order -1 is invalid."], dead.Select(one => one.Reason));
        Assert.Equal(1, await deadLetters.DiscardAsync(dead[0].Message.Id));

        // The new member joins before it has any link.
        await using var fresh = new DurableNode("fresh", Folder).Start();
        await using var successor = await fresh.Orders.ConsumeAsync("billing", HandleAsync);
        await Eventually.Holds(() => successor.Status.State == GroupState.Active, "the new member works");
        await fresh.Flood.ConnectAsync(producer.Address);
        await Eventually.Holds(
            () => _handled.Contains(300) && successor.Status.DeadLetters == 1, "the new member has caught up");
        Assert.Equal(dead[1].Message.AsText(),
            Assert.Single(await fresh.Flood.ReadDeadLettersAsync("billing", "orders")).Message.AsText());
        Assert.Equal(1, await deadLetters.RetryAsync());
        await Eventually.HoldsAsync(async () => (await deadLetters.ListAsync()).Count == 0, "the retry has succeeded");
        Assert.Equal(Enumerable.Range(-1, 302), _handled.Order());
    }

    [Fact]
    public async Task A_dead_letter_that_the_log_has_lost_is_retried_from_its_replicated_payload()
    {
        await using var old = new DurableNode("old", Folder).Start();
        await using var consumer = await old.Orders.ConsumeAsync("billing", RejectNegativeAsync);
        await using var fresh = new DurableNode("fresh", Folder).Start();
        await using var successor = await fresh.Orders.ConsumeAsync("billing", HandleAsync);
        var id = await old.Orders.PublishAsync(new Order(-1, "Ann"));
        var (from, to) =
            (old.Flood.Topic<JsonElement>("$flood.shared"), fresh.Flood.Topic<JsonElement>("$flood.shared"));
        await Eventually.HoldsAsync(
            async () => (await from.ListLatestAsync()).Any(value => value.Key![0] == 'd'),
            "the dead letter is replicated");

        // The nodes are not connected, and the test copies only the dead-letter record. The new node therefore lacks
        // the original message, as if retention had deleted it.
        var value = (await from.ListLatestAsync()).Single(one => one.Key![0] == 'd');
        await to.AppendAsync(value.Value, value.Key).OrThrow();
        await Eventually.Holds(() => successor.Status.DeadLetters == 1, "the new member lists the dead letter");
        var listed = Assert.Single(await successor.DeadLetters.ListAsync());
        Assert.Equal((id, "old", 1), (listed.Message.Id, listed.Message.Origin, listed.Attempts));
        Assert.Equal(1, await successor.DeadLetters.RetryAsync(id));
        await Eventually.Holds(
            () => _handled.Contains(-1) && successor.Status.DeadLetters == 0, "the retried order is handled");
    }

    [Fact]
    public async Task Handler_receives_a_message_that_decodes_as_null()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var received = new TaskCompletionSource<Order?>();
        await using var consumer = await node.Flood.Topic<Order?>("orders").ConsumeAsync(
            "billing", order => Task.FromResult(received.TrySetResult(order.Value)));

        await node.Flood.Topic<JsonElement>("orders").PublishAsync(JsonElement.Parse("null"));

        Assert.Null(await received.Task.WaitAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public async Task Consumer_logs_and_counts_key_value_updates_and_undecodable_messages()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var log = LogOf(node);
        var group = $"group-{Guid.NewGuid():N}";
        await using var consumer = await node.Orders.ConsumeAsync(
            group, HandleAsync, new() { OrderingKey = order => order.Customer, MaxAttempts = 1 });
        await node.Orders.AppendAsync(new Order(1, "Ann"), key: "Ann");
        await node.Flood.Topic<string>("orders").PublishAsync("not an order");

        await Eventually.Holds(
            () => consumer.Status is { DeadLetters: 1, Lag: 0 }
                && log.Any(line => line.Contains("it is not a partition key", StringComparison.Ordinal))
                && log.Any(line => line.Contains("cannot decode", StringComparison.Ordinal)),
            "both messages are reported");
        Assert.Contains(
            "codec 'text'", Assert.Single(await consumer.DeadLetters.ListAsync()).Reason, StringComparison.Ordinal);
        var metrics = MetricsOf(group);
        Assert.InRange(metrics["flood.group.ignored_keyed_values"], 1, 2);
        Assert.Equal((1, 256, 0),
            (metrics["flood.group.dead_letters"], metrics["flood.group.partitions"], metrics["flood.group.lag"]));
    }

    [Fact]
    public async Task Dead_letter_is_logged_where_it_fails_and_not_by_a_new_member_that_copies_it()
    {
        await using var one = new DurableNode("one", Folder) { LogLevel = "WARNING" }.Start();
        var oldLog = LogOf(one);
        await using var first = await one.Orders.ConsumeAsync("billing", RejectNegativeAsync);
        await one.Orders.PublishAsync(new Order(-1, ""));
        await Eventually.Holds(() => oldLog.Any(IsAboutDeadLetter), "the first member warns");

        await using var two = new DurableNode("two", Folder, one) { LogLevel = "WARNING" }.Start();
        var newLog = LogOf(two);
        await using var second = await two.Orders.ConsumeAsync("billing", RejectNegativeAsync);
        await Eventually.HoldsAsync(
            async () => (await two.Flood.DeadLetterPositionsAsync("billing", "orders")).Count == 1, "it is copied");
        two.System.EventStream.Publish(new Warning("test", GetType(), "end"));
        await Eventually.Holds(() => newLog.Contains("end"), "the earlier lines have arrived");
        Assert.DoesNotContain(newLog, IsAboutDeadLetter);

        static bool IsAboutDeadLetter(string line) => line.Contains("dead-letter queue", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Warning_omits_the_position_of_a_message_that_was_never_in_the_log()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await node.Orders.PublishAsync(new Order(1, ""));
        var own = Assert.Single((await node.Flood.DataAsync()).Messages);
        var copy = Groups.MessageCopyStore.Import(node.Flood, own.Id, MessageCopyCodec.Encode(own));

        Assert.Equal($"the message {own.Id} at position {own.Position}", Subscriptions.DeadLetterQueues.Describe(own));
        Assert.Equal($"the message {own.Id}", Subscriptions.DeadLetterQueues.Describe(copy));
    }

    [Fact]
    public async Task A_handler_inherits_no_AsyncLocal_values_and_its_trace_span_links_to_the_publisher()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == Diagnostics.FloodDiagnostics.ActivitySourceName,
            Sample = (ref _) => ActivitySamplingResult.AllData,
        };
        ActivitySource.AddActivityListener(listener);
        await using var node = new DurableNode("one", Folder) { IsTraced = true }.Start();
        var local = new AsyncLocal<string> { Value = "the subscribing request" };
        var seen = new TaskCompletionSource<(string? Local, Activity? Span, bool IsPooled)>();
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", _ => Task.FromResult(
                seen.TrySetResult((local.Value, Activity.Current, Thread.CurrentThread.IsThreadPoolThread))));
        using var publishing = new Activity("publish").Start();
        await node.Orders.PublishAsync(new Order(1, ""));

        var (value, span, isPooled) = await seen.Task.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal((null, false, "flood process"), (value, isPooled, span!.OperationName));
        Assert.Equal(publishing.TraceId, Assert.Single(span.Links).Context.TraceId);
        string[] attributes = ["system", "operation.type", "destination.name", "consumer.group.name"];
        Assert.Equal(
            ["floodactors", "process", "orders", "billing"],
            attributes.Select(name => span.GetTagItem($"messaging.{name}")));
    }

    [Fact]
    public async Task Handlers_that_block_their_threads_all_run_at_once_and_only_once()
    {
        const int Concurrency = 64;
        await using var node = new DurableNode("one", Folder).Start();
        using var barrier = new CountdownEvent(Concurrency);
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing",
            order =>
            {
                barrier.Signal();
                Assert.True(barrier.Wait(Eventually.DefaultTimeout));
                return HandleAsync(order);
            },
            new() { MaxConcurrency = Concurrency });
        for (var number = 0; number < Concurrency; number++) await node.Orders.PublishAsync(new Order(number, ""));

        await Eventually.Holds(
            () => _handled.Count == Concurrency && consumer.Status.Lag == 0, "all messages are handled");
    }

    [Fact]
    public async Task StopAsync_waits_for_running_handlers_and_cancels_them_when_its_token_is_cancelled()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var started = new TaskCompletionSource<CancellationToken>();
        var consumer = await node.Orders.ConsumeAsync("billing", order =>
        {
            started.SetResult(order.Cancellation);
            return Task.Delay(Timeout.Infinite, order.Cancellation);
        });
        await node.Orders.PublishAsync(new Order(1, ""));
        var cancellation = await started.Task.WaitAsync(Eventually.DefaultTimeout);

        using var deadline = new CancellationTokenSource();
        var stopping = consumer.StopAsync(deadline.Token);
        Assert.Equal((GroupState.Leaving, false), (consumer.Status.State, cancellation.IsCancellationRequested));
        await deadline.CancelAsync();
        await stopping.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal((GroupState.Stopped, 1, true),
            (consumer.Status.State, consumer.Status.Lag, cancellation.IsCancellationRequested));
    }

    [Fact]
    public async Task Disposing_inside_the_handler_returns_and_the_message_is_finished()
    {
        await using var node = new DurableNode("one", Folder).Start();
        GroupConsumer? consumer = null;
        consumer = await node.Orders.ConsumeAsync("billing", async _ => await consumer!.DisposeAsync());
        await node.Orders.PublishAsync(new Order(1, ""));

        await Eventually.Holds(() => consumer.Status is { State: GroupState.Stopped, Lag: 0 }, "the member has left");
    }

    [Fact]
    public async Task Messages_before_StartFrom_are_skipped_and_do_not_count_as_lag()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await node.Orders.PublishAsync(new Order(1, ""));
        var startFrom = (await node.Orders.ReadAsync().SingleAsync()).Message.Appended!.Value.AddTicks(1);
        await using (await node.Orders.ConsumeAsync("billing", HandleAsync, new() { StartFrom = startFrom }))
        {
            await node.Orders.PublishAsync(new Order(2, ""));
            await Eventually.Holds(() => !_handled.IsEmpty, "an order is handled");
        }

        Assert.Equal([2], _handled);
        Assert.Equal(0, Assert.Single(await node.Flood.GetGroupsAsync()).Lag);
    }

    [Fact]
    public async Task Joining_can_be_cancelled_while_peers_are_absent()
    {
        await using var node = new DurableNode("one", Folder).Start();
        node.Flood.ExpectPeers(true);
        using var cancellation = new CancellationTokenSource();
        await Eventually.HoldsAsync(
            async () => !(await node.Flood.StatsAsync()).IsCaughtUp, "the node waits for peers");
        var joining = node.Orders.ConsumeAsync("billing", HandleAsync, cancellation: cancellation.Token);
        await Eventually.Holds(
            () => node.Flood.GetLocalGroups() is [{ State: GroupState.Joining }], "the member waits");
        await cancellation.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joining);
        Assert.Empty(node.Flood.GetLocalGroups());
    }

    internal static Dictionary<string, long> MetricsOf(string group, string? outcome = null)
    {
        var values = new Dictionary<string, long>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name.StartsWith("flood.", StringComparison.Ordinal))
                self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
        {
            if (outcome is not null && !tags.ToArray().Any(tag => outcome.Equals(tag.Value))) return;
            if (tags.ToArray().Any(tag => group.Equals(tag.Value))) values[instrument.Name] = value;
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }

    private static IEnumerable<string> LogOf(DurableNode node)
    {
        node.System.EventStream.SetLogLevel(LogLevel.WarningLevel);
        return AkkaLogCollector.Of(node.System, typeof(LogEvent)).Messages;
    }

    private Task HandleAsync(MessageContext<Order> order)
    {
        _handled.Enqueue(order.Value.Number);
        return Task.CompletedTask;
    }

    private Task RejectNegativeAsync(MessageContext<Order> order) => order.Value.Number < 0
        ? throw new DeadLetterException($"Order {order.Value.Number} is invalid.") : HandleAsync(order);
}
