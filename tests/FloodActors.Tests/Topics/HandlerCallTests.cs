using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Event;
using FloodActors.Diagnostics;

namespace FloodActors.Tests.Topics;

/// <summary>What every handler call has in common: its trace, its timeout and the log of its failure.</summary>
[Collection("listeners of the whole process")]
public sealed class HandlerCallTests : IAsyncLifetime
{
    private readonly TestNode _node = TestNode.Start("node", "akka.loglevel = WARNING", s => s with { Trace = true });
    private readonly AkkaLogCollector _log = new();

    private FloodTopic<int> Orders => _node.Flood.Topic<int>("orders");

    public Task InitializeAsync()
    {
        _log.Subscribe(_node.System, typeof(Warning), typeof(Error));
        return Task.CompletedTask;
    }

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Fact]
    public async Task Handlers_run_in_the_trace_of_the_publisher()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == FloodDiagnostics.ActivitySourceName,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
        };
        ActivitySource.AddActivityListener(listener);
        var spans = new ConcurrentQueue<Activity?>();
        await Orders.OnEachAsync(_ => spans.Enqueue(Activity.Current));
        await Orders.SubscribeAsync(async _ =>
        {
            await Task.Yield();
            spans.Enqueue(Activity.Current);
        });
        using var request = new Activity("request").Start();
        await Orders.PublishAsync(1);

        await Eventually.Holds(() => spans.Count == 2, "both handlers have run");
        Assert.All(
            spans, span => Assert.Equal(("flood process", request.TraceId), (span?.OperationName, span?.TraceId)));
    }

    [Fact]
    public async Task Failure_log_names_the_topic_handler_and_message_and_is_rate_limited()
    {
        await Orders.SubscribeAsync(Refuse);
        var ids = await Task.WhenAll(Enumerable.Range(0, 1000).Select(i => Orders.PublishAsync(i)));
        await Eventually.HoldsAsync(
            async () => (await _node.Flood.StatsAsync()).CallbackFailures == 1000, "every failure is counted");
        _node.System.Log.Warning("end of the log");
        await Eventually.Holds(() => _log.Messages.Contains("end of the log"), "the log is complete");

        var failures =
            _log.Messages.Where(line => line.StartsWith("A callback threw", StringComparison.Ordinal)).ToList();
        Assert.EndsWith($"Handler: HandlerCallTests.Refuse, topic: orders, message: {ids[0]}", failures[0]);
        // A slow machine may reach the next minute.
        Assert.InRange(failures.Count, 10, 20);
        Assert.Contains("only counted", failures[9]);
    }

    [Fact]
    public async Task Timeout_cancels_a_handler_that_blocks_after_earlier_calls_have_completed()
    {
        var cancelled = new ConcurrentQueue<int>();
        await Orders.SubscribeAsync(
            context =>
            {
                if (context.Value >= 0 && context.Cancellation.WaitHandle.WaitOne(Eventually.DefaultTimeout))
                    cancelled.Enqueue(context.Value);
                return Task.CompletedTask;
            },
            new() { HandlerTimeout = TimeSpan.FromMilliseconds(20) });
        foreach (var value in new[] { -1, 1, -2, -3, 2 }) await Orders.PublishAsync(value);
        await Eventually.Holds(() => cancelled.SequenceEqual([1, 2]), "both blocking calls are cancelled");
    }

    [Theory]
    [InlineData("orders*", true), InlineData("orders.#", true), InlineData("orders/+/new", true)]
    [InlineData("orders>", true), InlineData(">.orders", true), InlineData("orders.*", false)]
    [InlineData("orders.>", false), InlineData("c#.c++", false), InlineData("List<Order>", false)]
    public async Task Subscription_warns_about_the_wildcards_of_other_systems(string topic, bool warns)
    {
        await _node.Flood.SubscribeAsync<int>(topic, _ => Task.CompletedTask);
        _node.System.Log.Warning("end of the log");
        await Eventually.Holds(() => _log.Messages.Contains("end of the log"), "the log is complete");
        Assert.Equal(warns, _log.Messages.Any(line => line.Contains($"'{topic}' takes", StringComparison.Ordinal)));
    }

    private static Task Refuse(MessageContext<int> context) => throw new InvalidOperationException();
}
