using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FloodActors.Subscriptions;
using FloodActors.Topics;

namespace FloodActors.Tests.Topics;

/// <summary>Non-durable subscriptions. The store's tests cover durable subscriptions.</summary>
public sealed class SubscribeTests : IAsyncLifetime
{
    private readonly TestNode _node = TestNode.Start("node");

    private FloodTopic<string> Topic => _node.Flood.Topic<string>("topic");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _node.DisposeAsync().AsTask();

    [Fact]
    public async Task Failing_handler_is_counted_and_delivery_continues()
    {
        var received = new RecordingMessageHandler<string>();
        await using var subscription = await Topic.SubscribeAsync(
            context => context.Value == "bad" ? throw new InvalidOperationException() : received.HandleAsync(context));
        await Topic.PublishAsync("bad");
        await Topic.PublishAsync("good");
        Assert.Equal(["good"], await received.ValuesAsync(1));
        Assert.Equal(1, (await _node.Flood.StatsAsync()).CallbackFailures);
    }

    [Fact]
    public async Task Subscription_receives_old_messages_and_key_removals_only_when_its_options_ask_for_them()
    {
        await Topic.PublishAsync("old");
        var (now, oldest) = (new RecordingMessageHandler<string>(), new RecordingMessageHandler<string>());
        await using var first = await Topic.SubscribeAsync(now.HandleAsync);
        await using var second = await Topic.SubscribeAsync(
            oldest.HandleAsync, new() { Start = StartPosition.Oldest, IncludeRemovals = true });
        await Topic.RemoveKeyAsync("key");
        Assert.Single(await oldest.CallsAsync(2), call => call.Message.IsRemoval);
        await Topic.PublishAsync("new");
        await Topic.PublishAsync("last");
        Assert.Equal(["new", "last"], await now.ValuesAsync(2));
        Assert.Contains("old", await oldest.ValuesAsync(4));
    }

    [Theory]
    [InlineData(StartPosition.Live, -1, false), InlineData(StartPosition.Live, 1, true)]
    [InlineData(StartPosition.Now, -1, true)]
    public void Only_a_live_subscription_skips_messages_from_before_the_node_started(
        StartPosition start, long publishedAtMs, bool isAccepted)
    {
        var message = new FloodMessage(
            new MessageId(1, 2), PayloadKind.Text, "text"u8.ToArray(), new Origin(1, "author", ""), 0, 1, "peer", 1,
            decoder: null) { PublishedAtMs = publishedAtMs };
        var filter = new SubscriptionFilter(_node.Flood, "topic", new() { Start = start }, actor: null);
        Assert.Equal(isAccepted, filter.Accepts(message));
    }

    [Theory]
    [InlineData("prices.*", "prices.eur", true), InlineData("prices.*", "prices", false)]
    [InlineData("prices.*", "prices.eur.usd", false), InlineData("*.eur", "prices.eur", true)]
    [InlineData("prices.>", "prices.eur.usd", true), InlineData("prices.>", "prices", false)]
    [InlineData(">", "prices", true), InlineData(">", null, false), InlineData("*", null, false)]
    [InlineData(">.*", "a.b", false), InlineData("pri*.*", "prices.eur", false)]
    public void Wildcard_patterns_match_topic_names_segment_by_segment(string pattern, string? topic, bool matches)
    {
        Assert.True(TopicPattern.HasWildcard(pattern));
        Assert.Equal(matches, TopicPattern.Matches(pattern, topic));
    }

    [Fact]
    public async Task Wildcard_subscription_receives_only_matching_topics()
    {
        var (prices, all) = (new RecordingMessageHandler<string>(), new RecordingMessageHandler<string>());
        var undecodable = new ConcurrentQueue<string?>();
        await using var first = await _node.Flood.SubscribeAsync<string>(
            "prices.*", prices.HandleAsync, new() { OnUndecodable = e => undecodable.Enqueue(e.Message.Topic) });
        await using var second = await _node.Flood.SubscribeAsync<string>(">", all.HandleAsync);
        await _node.Flood.AppendAsync("no topic");
        await _node.Flood.Topic<int>("prices.number").PublishAsync(1);
        await _node.Flood.Topic<int>("other.number").PublishAsync(1);
        foreach (var name in new[] { "prices.eur", "$flood.own", "prices", "prices.usd" })
            await _node.Flood.Topic<string>(name).PublishAsync(name);
        Assert.Equal(["prices.eur", "prices.usd"], await prices.ValuesAsync(2));
        Assert.Equal(["prices.eur", "prices", "prices.usd"], await all.ValuesAsync(3));
        Assert.Equal(["prices.number"], undecodable);
    }

    [Fact]
    public async Task One_actor_can_subscribe_to_several_patterns()
    {
        var (actor, inbox) = StartActor();
        await _node.Flood.Topic<string>("a.*").SubscribeAsync(actor, new SubscriptionOptions());
        await _node.Flood.Topic<string>("b.*").SubscribeAsync(actor, new SubscriptionOptions());
        foreach (var name in new[] { "c.1", "a.1", "b.1" }) await _node.Flood.Topic<string>(name).PublishAsync(name);
        await Eventually.Holds(() => inbox.Count == 2, "both messages have arrived");
        Assert.Equal(["a.1", "b.1"], inbox.Cast<TopicMessage<string>>().Select(message => message.Value).Order());
    }

    /// <summary>Earlier releases have this overload, and their programs may use such a name for a topic.</summary>
    [Fact]
    public async Task Actor_that_subscribes_without_options_treats_a_pattern_as_a_literal_topic_name()
    {
        var (actor, inbox) = StartActor();
        await _node.Flood.Topic<string>("prices.*").SubscribeAsync(actor);
        foreach (var name in new[] { "prices.eur", "prices.*" })
            await _node.Flood.Topic<string>(name).AppendAsync(name);
        await Eventually.Holds(() => !inbox.IsEmpty, "a message has arrived");
        Assert.Equal("prices.*", Assert.IsType<TopicMessage<string>>(inbox.First()).Value);
    }

    [Fact]
    public async Task Loop_treats_a_wildcard_pattern_as_a_literal_topic_name_and_logs_a_warning()
    {
        var (actor, warnings) = StartActor();
        _node.System.EventStream.Subscribe(actor, typeof(Warning));
        var topic = _node.Flood.Topic<string>("prices.*");
        var first = topic.MessagesAsync().FirstAsync().AsTask();
        await _node.Flood.Topic<string>("prices.eur").PublishAsync("other");
        await topic.AppendAsync("literal");
        Assert.Equal("literal", (await first.Soon()).Value);
        await Eventually.Holds(
            () => warnings.Any(line => $"{line}".Contains("literal topic name", StringComparison.Ordinal)),
            "the warning arrives");
    }

    [Fact]
    public async Task Handler_timeout_cancels_the_token_and_abandons_a_handler_that_ignores_it()
    {
        var received = new RecordingMessageHandler<string>();
        await using var subscription = await Topic.SubscribeAsync(
            context => Task.WhenAll(
                received.HandleAsync(context),
                context.Value == "hangs" ? new TaskCompletionSource().Task : Task.CompletedTask),
            new() { HandlerTimeout = TimeSpan.FromMilliseconds(20) });
        await Topic.PublishAsync("hangs");
        await Topic.PublishAsync("next");
        var calls = await received.CallsAsync(2);
        Assert.True(calls[0].Cancellation.IsCancellationRequested);
        Assert.NotEqual(calls[0].Cancellation, calls[1].Cancellation);
        Assert.Equal(1, (await _node.Flood.StatsAsync()).CallbackFailures);
    }

    [Fact]
    public async Task Stop_waits_for_the_handler_and_cancels_it_at_the_deadline()
    {
        var (subscription, token) = await StartBlockedHandlerAsync();
        using var deadline = new CancellationTokenSource();
        var stop = subscription.StopAsync(deadline.Token);
        await _node.Flood.StatsAsync();
        Assert.False(stop.IsCompleted || token.IsCancellationRequested);
        await deadline.CancelAsync();
        await stop.WaitAsync(Eventually.DefaultTimeout);
        Assert.True(token.IsCancellationRequested);
        Assert.Equal(0, (await _node.Flood.StatsAsync()).CallbackFailures);
    }

    [Fact]
    public async Task Stopping_the_node_cancels_the_token_of_a_running_handler()
    {
        var (_, token) = await StartBlockedHandlerAsync();
        _node.System.Stop(_node.Flood.Actor);
        await Eventually.Holds(() => token.IsCancellationRequested, "the handler is cancelled");
    }

    [Fact]
    public async Task Slow_subscription_is_notified_of_lost_messages()
    {
        await using var node = TestNode.Start(
            "small", "flood { capacity = 1, max-lag = 1 KiB, max-message-size = 1 KiB, listener.batch = 1 }");
        var (gate, lost) = (new TaskCompletionSource(), new TaskCompletionSource<FloodEvent>());
        var topic = node.Flood.Topic<int>("numbers");
        await using var subscription = await topic.SubscribeAsync(
            _ => gate.Task, new() { OnMessagesLost = loss => lost.TrySetResult(loss) });
        for (var i = 0; i < 100; i++) await topic.PublishAsync(i);
        gate.SetResult();
        Assert.IsType<SubscriberLagged>(await lost.Task.WaitAsync(Eventually.DefaultTimeout));
    }

    [Fact]
    public void OnMessagesLost_is_called_for_missed_messages_but_not_for_conflated_values()
    {
        var losses = new List<FloodEvent>();
        var filter = new SubscriptionFilter(_node.Flood, "topic", new() { OnMessagesLost = losses.Add }, actor: null);
        filter.OnEvent(new ValuesSpared(1));
        filter.OnEvent(new MessagesMissed(2));
        Assert.Equal([new MessagesMissed(2)], losses);
    }

    [Fact]
    public async Task Invalid_subscription_options_throw_an_error_that_says_how_to_fix_them()
    {
        var handler = new RecordingMessageHandler<string>().HandleAsync;
        var retries = await Assert.ThrowsAsync<ArgumentException>(
            () => Topic.SubscribeAsync(handler, new() { MaxAttempts = 3 }));
        Assert.Contains("set DurableName", retries.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ArgumentException>(
            () => Topic.SubscribeAsync(handler, new() { DurableName = "audit", Start = StartPosition.Live }));
        var store = await Assert.ThrowsAsync<InvalidOperationException>(
            () => Topic.SubscribeAsync(handler, new() { DurableName = "audit" }));
        Assert.Contains("flood.store.path", store.Message, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => Topic.SubscribeAsync(handler, cancellation: new CancellationToken(canceled: true)));
    }

    /// <summary>The declared types are the assertion: this test does not compile if a call binds differently.</summary>
    [Fact]
    public async Task Calls_written_for_earlier_releases_still_bind_to_the_same_overloads()
    {
        var (actor, _) = StartActor();
        Task<IAsyncDisposable>[] subscriptions =
        [
            Topic.SubscribeAsync(actor), Topic.SubscribeAsync(actor, default), Topic.SubscribeAsync(actor, new()),
            _node.Flood.SubscribeAsync(actor, default),
        ];
        var stats = _node.Flood.StatsAsync;
        await Task.WhenAll(subscriptions);
        Assert.Equal(0, (await stats()).LogCount);
    }

    private async Task<(FloodSubscription, CancellationToken)> StartBlockedHandlerAsync()
    {
        var started = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        var subscription = await Topic.SubscribeAsync(context =>
        {
            started.SetResult(context.Cancellation);
            return Task.Delay(Timeout.Infinite, context.Cancellation);
        });
        await Topic.PublishAsync("blocks");
        return (subscription, await started.Task.WaitAsync(Eventually.DefaultTimeout));
    }

    private (IActorRef, ConcurrentQueue<object>) StartActor()
    {
        var inbox = new ConcurrentQueue<object>();
        return (_node.System.ActorOf(Props.Create(() => new MessageCollectorActor(inbox))), inbox);
    }

    private sealed class MessageCollectorActor(ConcurrentQueue<object> inbox) : UntypedActor
    {
        protected override void OnReceive(object message) => inbox.Enqueue(message);
    }
}
