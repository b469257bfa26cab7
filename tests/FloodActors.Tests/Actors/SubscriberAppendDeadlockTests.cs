using Akka.Actor;

namespace FloodActors.Tests.Actors;

/// <summary>
/// Subscribers that await their own appends must not deadlock on an overloaded node with <c>on-lag = wait</c>.
/// </summary>
public sealed class SubscriberAppendDeadlockTests : IAsyncLifetime
{
    private const int Questions = 1000;

    private readonly LocalOnlyActorSystem _local = new();
    private Flood _flood = null!;
    private long _skipped;

    private FloodTopic<string> Texts => _flood.Topic<string>("texts");

    private SubscriptionOptions CountingLosses =>
        new() { OnMessagesLost = loss => OnLag(null, ((SubscriberLagged)loss).Skipped) };

    public Task InitializeAsync()
    {
        _flood = Flood.Start(_local.System, configure: s => s with
        {
            OnLag = LagPolicy.Wait, Capacity = 10, MaxMessageSize = 4096, MaxLag = 16 << 10, ListenerBatch = 16,
            MessageId = MessageIdMode.Sequence,
        });
        return Task.CompletedTask;
    }

    public Task DisposeAsync() => _local.DisposeAsync().AsTask();

    [Fact]
    public async Task Two_callbacks_that_await_their_own_appends_do_not_deadlock()
    {
        var answers = new SuccessfulAppendCountdown(2 * Questions);
        for (var i = 0; i < 2; i++) await Subscribe(async () => answers.Add(await _flood.AppendAsync("answer")));
        await AskAll();
        await answers.All.Soon();
        Assert.Equal(0, _skipped);
    }

    [Fact]
    public async Task Callback_that_appends_more_than_the_extra_retention_gets_a_loss_notice_instead_of_a_deadlock()
    {
        var blocked = WhenAppendsAreBlocked();
        await Subscribe(async () =>
        {
            await blocked;
            for (var i = 0; i < 10; i++) Assert.IsType<Appended>(await _flood.AppendAsync(new string('.', 2000)));
        });

        await AskAll();

        await Eventually.Holds(() => Interlocked.Read(ref _skipped) > 0, "the subscriber has a loss notice");
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Callback_that_blocks_on_its_own_append_does_not_deadlock()
    {
        var answers = new SuccessfulAppendCountdown(Questions);
        await Texts.OnEachAsync(
            text =>
            {
                if (IsQuestion(text.Message)) answers.Add(_flood.AppendAsync("answer").GetAwaiter().GetResult());
            },
            CountingLosses);
        await AskAll();
        await answers.All.Soon();
        Assert.Equal(0, _skipped);
    }

    [Fact]
    public async Task Callback_that_waits_for_another_callbacks_append_does_not_deadlock()
    {
        var answers = new SuccessfulAppendCountdown(Questions);
        var turn = new SemaphoreSlim(0);
        await Subscribe(() => turn.WaitAsync());
        await Subscribe(async () =>
        {
            answers.Add(await _flood.AppendAsync("answer"));
            turn.Release();
        });
        await AskAll();
        await answers.All.Soon();
        Assert.Equal(0, _skipped);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Actor_that_appends_directly_or_through_another_actor_does_not_deadlock(bool asks)
    {
        var answers = new SuccessfulAppendCountdown(Questions);
        var appender = _local.System.ActorOf(Props.Create(() => new AppendOnRequestActor(_flood)));
        await _flood.SubscribeAsync(_local.System.ActorOf(Props.Create(() =>
            new ReplyAppendingSubscriberActor(_flood, asks ? appender : null, answers, OnLag))));
        await AskAll();
        await answers.All.Soon();
        Assert.Equal(0, _skipped);
    }

    public enum LoopKind
    {
        Direct,
        BehindOperator,
        BehindOperatorAfterCreatingAnotherEnumerable,
        BehindOperatorOnSecondEnumeration,
    }

    [Theory, InlineData(LoopKind.Direct), InlineData(LoopKind.BehindOperator)]
    [InlineData(LoopKind.BehindOperatorAfterCreatingAnotherEnumerable)]
    [InlineData(LoopKind.BehindOperatorOnSecondEnumeration)]
    public async Task Await_foreach_over_EventsAsync_that_awaits_its_own_appends_does_not_deadlock(LoopKind kind)
    {
        var answers = new SuccessfulAppendCountdown(Questions);
        var blocked = WhenAppendsAreBlocked();
        var loop = LoopAsync();
        await Eventually.HoldsAsync(
            () => _flood.Inspect(node => node.State.Subscribers.Needs.Any()), "the loop has subscribed");
        await AskAll();
        await answers.All.Soon();
        await loop.Soon();
        Assert.Equal(0, _skipped);

        async Task LoopAsync()
        {
            var (events, count) = (_flood.EventsAsync(), 0);
            if (kind == LoopKind.BehindOperatorAfterCreatingAnotherEnumerable) _ = _flood.EventsAsync();
            if (kind == LoopKind.BehindOperatorOnSecondEnumeration) await events.GetAsyncEnumerator().DisposeAsync();
            if (kind != LoopKind.Direct)
                events = events.Where(floodEvent => floodEvent is MessageAppended or SubscriberLagged);
            await foreach (var floodEvent in events)
            {
                if (floodEvent is SubscriberLagged lagged) OnLag(null, lagged.Skipped);
                if (floodEvent is not MessageAppended { Message: var message } || !IsQuestion(message)) continue;
                await blocked;
                answers.Add(await _flood.AppendAsync("answer"));
                if (++count == Questions) return;
            }
        }
    }

    [Fact]
    public async Task Backpressure_from_an_EventsAsync_loop_also_blocks_the_producer_that_started_it()
    {
        var events = _flood.EventsAsync();
        var blocked = WhenAppendsAreBlocked();
        var loop = LoopAsync();
        await AskAll();
        await loop.Soon();

        async Task LoopAsync()
        {
            var count = 0;
            await foreach (var floodEvent in events)
            {
                await blocked;
                Assert.IsNotType<SubscriberLagged>(floodEvent);
                if (floodEvent is MessageAppended && ++count == Questions) return;
            }
        }
    }

    private Task WhenAppendsAreBlocked() =>
        Eventually.HoldsAsync(() => _flood.Inspect(node => node.AppendProcessor.AreHeld), "appends are blocked");

    private async Task AskAll()
    {
        for (var i = 0; i < Questions; i++)
            Assert.IsType<Appended>(await Texts.AppendAsync("question " + new string('.', 100)).Soon());
    }

    private Task Subscribe(Func<Task> answer) =>
        Texts.SubscribeAsync(text => IsQuestion(text.Message) ? answer() : Task.CompletedTask, CountingLosses);

    private void OnLag(string? peer, long skipped) => Interlocked.Add(ref _skipped, skipped);

    private static bool IsQuestion(FloodMessage message) =>
        message.AsText()!.StartsWith("question", StringComparison.Ordinal);

    /// <summary>Completes when the expected number of appends has succeeded.</summary>
    private sealed class SuccessfulAppendCountdown(int expected)
    {
        private readonly TaskCompletionSource _all = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private int _count;

        public Task All => _all.Task;

        public void Add(AppendResult result)
        {
            if (result is not Appended) _all.TrySetException(new InvalidOperationException(result.ToString()));
            if (Interlocked.Increment(ref _count) == expected) _all.TrySetResult();
        }
    }

    private sealed class ReplyAppendingSubscriberActor : ReceiveActor
    {
        public ReplyAppendingSubscriberActor(
            Flood flood, IActorRef? appender, SuccessfulAppendCountdown answers, Action<string?, long> onLag)
        {
            ReceiveAsync<MessageAppended>(
                floodEvent => IsQuestion(floodEvent.Message),
                async _ => answers.Add(
                    appender is null ? await flood.AppendAsync("answer") : await appender.Ask<AppendResult>("answer")));
            Receive<SubscriberLagged>(lagged => onLag(null, lagged.Skipped));
            ReceiveAny(_ => { });
        }
    }

    private sealed class AppendOnRequestActor : ReceiveActor
    {
        public AppendOnRequestActor(Flood flood) =>
            Receive<string>(text => flood.AppendAsync(text).PipeTo(Sender));
    }
}
