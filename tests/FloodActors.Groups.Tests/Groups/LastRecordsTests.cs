namespace FloodActors.Groups.Tests;

/// <summary>Tests that a stopping member saves its results although its node accepts no appends.</summary>
[Trait("Tier", "Integration")]
public sealed class LastRecordsTests : InFolder
{
    private readonly TaskCompletionSource _hasStarted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _mayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _mayContinue = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _ticks;

    [Theory]
    [InlineData(MessageIdMode.Content), InlineData(MessageIdMode.Sequence)]
    public async Task Job_that_succeeds_while_its_node_is_leaving_is_not_repeated(MessageIdMode idMode)
    {
        await using (var node = new DurableNode("one", Folder)
        {
            IdMode = idMode, Configure = settings => settings with { LeaveTimeout = Eventually.DefaultTimeout * 2 },
        }.Start())
        {
            var consumer = await StartJobAsync(node);
            // The running call of a durable subscription delays the end of the leave.
            var ticks = node.Flood.Topic("ticks", FloodCodec.Text);
            await ticks.SubscribeAsync(BlockAsync, new() { DurableName = "slow" });
            await ticks.PublishAsync("tick");
            await Eventually.Holds(() => Volatile.Read(ref _ticks) > 0, "the subscription is busy");
            var leaving = node.Flood.LeaveAsync();
            await Eventually.HoldsAsync(async () => await ticks.AppendAsync("tick") is Rejected, "the node is leaving");

            _mayEnd.SetResult();
            await consumer.DisposeAsync();
            _mayContinue.SetResult();
            await leaving;
        }

        Assert.Equal(2, await FirstOrderAfterRestartAsync(idMode));
    }

    [Fact]
    public async Task Stop_saves_a_completion_that_backpressure_holds_back_and_the_slow_subscriber_skips_nothing()
    {
        const int Count = 100;
        await using var node = new DurableNode("one", Folder)
        {
            MaxMessageSize = 4_096,
            Configure = settings => settings with
            {
                OnLag = LagPolicy.Wait, Capacity = 1, MaxLag = 64 << 10, ListenerBatch = 1,
            },
        }.Start();
        var consumer = await StartJobAsync(node);
        var ticks = node.Flood.Topic("ticks", FloodCodec.Text);
        await ticks.SubscribeAsync(BlockAsync);
        var appending = Task.WhenAll(Enumerable.Range(0, Count).Select(_ => ticks.AppendAsync(new string('.', 2_000))));
        await Eventually.HoldsAsync(() => node.Flood.Invoke(one => one.AppendProcessor.AreHeld), "appends wait");

        _mayEnd.SetResult();
        await consumer.DisposeAsync();

        var wereHeld = !appending.IsCompleted;
        var isSaved = await node.Flood.ReadAsync(new FloodRange { Topic = "$flood.shared" })
            .AnyAsync(record => record.Body.Span.IndexOf("\"done\":"u8) >= 0);
        _mayContinue.SetResult();
        Assert.Equal((true, true), (wereHeld, isSaved));
        await Eventually.Holds(() => Volatile.Read(ref _ticks) == Count, "the subscriber has every message");
    }

    /// <summary>Starts a consumer, and returns when its call for order 1 waits for <c>_mayEnd</c>.</summary>
    private async Task<IAsyncDisposable> StartJobAsync(DurableNode node)
    {
        var consumer = await node.Orders.ConsumeAsync(
            "billing",
            _ =>
            {
                _hasStarted.TrySetResult();
                return _mayEnd.Task;
            },
            new() { OrderingKey = order => order.Customer });
        await node.Orders.PublishAsync(new Order(1, "Ann"));
        await _hasStarted.Task.WaitAsync(Eventually.DefaultTimeout);
        return consumer;
    }

    private Task BlockAsync(MessageContext<string> _)
    {
        Interlocked.Increment(ref _ticks);
        return _mayContinue.Task;
    }

    /// <summary>Restarts the node, and publishes order 2, which must wait for order 1 if that is unfinished.</summary>
    private async Task<int> FirstOrderAfterRestartAsync(MessageIdMode idMode)
    {
        var first = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var node = new DurableNode("one", Folder) { IdMode = idMode }.Start();
        await node.Orders.PublishAsync(new Order(2, "Ann"));
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing", call => Task.FromResult(first.TrySetResult(call.Value.Number)),
            new() { OrderingKey = order => order.Customer });
        return await first.Task.WaitAsync(Eventually.DefaultTimeout);
    }
}
