using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;

namespace FloodActors.Store.Tests;

/// <summary>The retry delays, attempt limits and dead letters of a durable subscription.</summary>
public sealed class DurableRetryTests : StoreTestBase
{
    private readonly ConcurrentQueue<string> _calls = new();

    [Theory]
    [InlineData("leave", 3), InlineData("leave", null), InlineData("crash", 3), InlineData("resubscribe", 3)]
    public async Task Retry_delay_survives_a_restart(string restart, int? maxAttempts)
    {
        await using var node = new RestartableNode("node", Folder);
        node.Start();
        var options = new SubscriptionOptions { DurableName = "billing", MaxAttempts = maxAttempts };
        var subscription = await SubscribeAsync(node, options, new RetryAfterException(TimeSpan.FromHours(1)));
        await node.Flood.Topic<string>("jobs").PublishAsync("bad", new() { Durability = DurabilityLevel.OnDisk });
        await Eventually.Holds(() => node.Log.Any(line => line.Contains("threw")), "the first attempt has failed");

        for (var run = 0; run < 2; run++)
        {
            if (restart == "resubscribe") await subscription.DisposeAsync();
            else await RestartAsync(node, isCrash: restart == "crash");
            subscription = await SubscribeAsync(node, options, new InvalidOperationException());
            await Eventually.HoldsAsync(
                async () => await node.Flood.Store.ListSubscriptionsAsync() is [{ Running.TotalMilliseconds: > 100 }],
                "the subscription is holding the message");
        }
        await subscription.DisposeAsync();
        Assert.Equal(["bad 1"], _calls);
    }

    [Fact]
    public async Task Attempts_continue_after_a_restart_when_the_delay_has_passed()
    {
        await using var node = new RestartableNode("node", Folder);
        node.Start();
        var options = new SubscriptionOptions { DurableName = "billing" };
        var first = await node.Flood.SubscribeAsync<string>(
            "jobs",
            context => Record(context) == 1 ? throw new IOException() : Task.Delay(-1, context.Cancellation), options);
        await node.Flood.Topic<string>("jobs").PublishAsync("job");
        await Eventually.Holds(() => _calls.Count == 2, "the second attempt is running");
        await first.StopAsync(new CancellationToken(canceled: true));
        await RestartAsync(node, isCrash: false);

        await SubscribeAsync(node, options, new InvalidOperationException());
        await Eventually.Holds(() => _calls.Count == 3, "the interrupted attempt is repeated");
        Assert.Equal(["job 1", "job 2", "job 2"], _calls);
    }

    [Theory, InlineData(true, 4), InlineData(false, 3)]
    public async Task Dead_letter_gets_a_further_attempt_only_by_option_and_keeps_its_exception(bool retries, int calls)
    {
        await using var node = new RestartableNode("node", Folder);
        node.Start();
        var options = new SubscriptionOptions
        {
            DurableName = "billing", MaxAttempts = 3, RetryDeadLettersAfterSuccess = retries,
            Backoff = new RetryBackoff { Initial = TimeSpan.FromMilliseconds(1) },
        };
        await using var subscription = await SubscribeAsync(node, options, new IOException("The database is down."));
        foreach (var job in new[] { "bad", "good", "last" }) await node.Flood.Topic<string>("jobs").PublishAsync(job);
        await Eventually.Holds(() => _calls.Contains("last 1"), "the last message is handled");
        Assert.Equal(calls, _calls.Count(call => call.StartsWith("bad", StringComparison.Ordinal)));

        await Eventually.HoldsAsync(
            async () => await subscription.DeadLetters.ListAsync() is [var one] && one.Attempts == calls,
            "the dead letter is stored");
        var letter = Assert.Single(await subscription.DeadLetters.ListAsync());
        Assert.Equal("The database is down.", letter.Reason);
        Assert.StartsWith("System.IO.IOException: The database is down.", letter.ExceptionDetails);
        Assert.Contains(nameof(DurableRetryTests), letter.ExceptionDetails);
    }

    [Fact]
    public async Task Postponing_spends_no_attempt_is_counted_and_survives_a_restart()
    {
        await using var node = new RestartableNode("node", Folder);
        node.Start();
        var options = new SubscriptionOptions { DurableName = "postponing", MaxAttempts = 1 };
        await node.Flood.SubscribeAsync<string>("jobs", Postpone, options);
        await node.Flood.Topic<string>("jobs").PublishAsync("job");
        await Eventually.Holds(() => PostponedCallsOf(options.DurableName) == 3, "the postponements are counted");
        Assert.DoesNotContain(node.Log, line => line.Contains("threw"));

        await RestartAsync(node, isCrash: false);
        await node.Flood.SubscribeAsync<string>("jobs", Postpone, options);
        await Eventually.HoldsAsync(
            async () => await node.Flood.Store.ListSubscriptionsAsync() is [{ Running.TotalMilliseconds: > 100 }],
            "the subscription is holding the message");
        Assert.Equal(["job 1", "job 1", "job 1"], _calls);

        Task Postpone(MessageContext<string> context)
        {
            Record(context);
            throw new RetryAfterException(TimeSpan.FromHours(_calls.Count < 3 ? 0 : 1)) { CountsAsAttempt = false };
        }
    }

    private static long PostponedCallsOf(string subscription)
    {
        var total = 0L;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == "flood.subscriber.postponed") self.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>(
            (_, value, tags, _) => total += tags.ToArray().Any(tag => subscription.Equals(tag.Value)) ? value : 0);
        listener.Start();
        listener.RecordObservableInstruments();
        return total;
    }

    private static async Task RestartAsync(RestartableNode node, bool isCrash)
    {
        if (isCrash)
        {
            ((IInternalActorRef)node.Flood.Actor).Stop();
            await node.Flood.Actor.WatchAsync();
            await node.DisposeAsync();
        }
        else
        {
            await node.Leave();
        }
        node.Start();
    }

    private Task<FloodSubscription> SubscribeAsync(
        RestartableNode node, SubscriptionOptions options, Exception error)
    {
        return node.Flood.SubscribeAsync<string>("jobs", Handle, options);

        Task Handle(MessageContext<string> context)
        {
            Record(context);
            return context.Value == "bad" ? throw error : Task.CompletedTask;
        }
    }

    private int Record(MessageContext<string> context)
    {
        _calls.Enqueue($"{context.Value} {context.Attempt}");
        return context.Attempt;
    }
}
