using System.Buffers;
using FloodActors.Actors;

namespace FloodActors.Tests.Topics;

/// <summary>
/// With default settings, <c>PublishAsync</c> completes before the node has processed the message. Most tests block the
/// node's actor, and check that no caller can observe a difference.
/// </summary>
public sealed class PublishAcceptanceTests : IAsyncLifetime
{
    private readonly LocalOnlyActorSystem _local = new();
    private readonly TaskCompletionSource _release = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _release.TrySetResult();
        await _local.DisposeAsync();
    }

    [Fact]
    public async Task Publish_completes_without_the_node_and_returns_the_ids_of_the_log_in_order()
    {
        var topic = await BlockAsync(Flood.Get(_local.System));
        var publishes = Enumerable.Range(0, 50).Select(_ => topic.PublishAsync("equal")).ToList();
        Assert.All(publishes, publish => Assert.True(publish.IsCompletedSuccessfully));

        _release.SetResult();
        var log = await topic.Flood.ReadAsync().Select(message => message.Id).ToListAsync();
        Assert.Equal(await Task.WhenAll(publishes), log);
    }

    [Fact]
    public async Task Accepted_and_waiting_publishes_and_appends_keep_their_order()
    {
        var topic = await BlockAsync(Flood.Get(_local.System));
        string[] values = ["accepted", "appended", "accepted too", new('x', 300_000), "last"];
        var calls = values
            .Select(value => value == "appended" ? (Task)topic.AppendAsync(value) : topic.PublishAsync(value)).ToList();
        Assert.Equal([true, false, true, false, true], calls.Select(call => call.IsCompleted));

        _release.SetResult();
        await Task.WhenAll(calls).Soon();
        Assert.Equal(values, await topic.Flood.ReadAsync().Select(message => message.AsText()).ToListAsync());
    }

    [Fact]
    public async Task Publish_waits_for_a_busy_node_after_a_bounded_amount_and_is_then_rejected_at_the_usual_limit()
    {
        var topic = await BlockAsync(Flood.Start(_local.System, configure: s => s with { AppendQueue = 2 }));
        var value = new string('x', 10_000);
        var publishes = Enumerable.Range(0, 30).Select(_ => topic.PublishAsync(value)).ToList();

        Assert.All(publishes[..25], publish => Assert.True(publish.IsCompletedSuccessfully));
        Assert.All(publishes[25..29], publish => Assert.False(publish.IsCompleted));
        var busy = await Assert.ThrowsAsync<FloodRejectedException>(() => publishes[29]);
        Assert.Equal(RejectReason.Busy, busy.Rejection.Reason);
        _release.SetResult();
        await Task.WhenAll(publishes[..29]).Soon();
        Assert.Equal(29, (await topic.Flood.StatsAsync()).Appended);
    }

    [Theory]
    [InlineData("validator"), InlineData("backpressure"), InlineData("sequence ids"), InlineData("reserved topic")]
    public async Task Publish_waits_for_the_node_if_the_node_decides_the_result(string cause)
    {
        var flood = Flood.Start(_local.System, configure: s => cause switch
        {
            "validator" => s with { Validator = new AcceptingValidator() },
            "backpressure" => s with { OnLag = LagPolicy.Wait },
            "sequence ids" => s with { MessageId = MessageIdMode.Sequence },
            _ => s,
        });
        await BlockAsync(flood);
        var publish = flood.Topic<string>(cause == "reserved topic" ? "$flood.future" : "t").PublishAsync("value");
        Assert.False(publish.IsCompleted);

        _release.SetResult();
        Assert.Equal(await publish.Soon(), await flood.Inspect(node => node.State.Log[0].Id));
    }

    [Fact]
    public async Task Call_sees_an_accepted_message_even_if_it_overtakes_the_notification_of_the_node()
    {
        var flood = Flood.Get(_local.System);
        var shared = await Akka.Actor.Futures.Ask<FloodFacadeState>(flood.Actor, new FloodCommand.GetSharedState());
        // This stands for a thread that must notify the node, and is descheduled before it does.
        Assert.True(shared.Queue.TryAccept(new(PayloadKind.Text, "1"u8.ToArray(), new(1, 1), null), out var mustWake));
        Assert.True(mustWake);

        await flood.Topic<string>("t").PublishAsync("2");
        Assert.Equal(2, (await flood.StatsAsync()).Appended);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Flush_and_leave_cover_accepted_messages(bool leaves)
    {
        await using var publisher = TestNode.Start("publisher");
        await using var peer = TestNode.Start("peer");
        await publisher.Flood.ConnectAsync(peer.Address);
        var topic = await BlockAsync(publisher.Flood);
        for (var i = 0; i < 500; i++) await topic.PublishAsync($"{i}").Soon();

        var result = leaves ? publisher.Flood.LeaveAsync() : publisher.Flood.FlushAsync();
        _release.SetResult();
        Assert.True((await result.Soon()).IsComplete);
        Assert.Equal(500, await peer.Flood.Inspect(node => node.State.Log.Next));
    }

    [Fact]
    public async Task Publish_after_a_leave_throws()
    {
        var topic = Flood.Get(_local.System).Topic<string>("t");
        await topic.PublishAsync("before");
        await topic.Flood.LeaveAsync();
        var rejected = await Assert.ThrowsAsync<FloodRejectedException>(() => topic.PublishAsync("after"));
        Assert.Equal(RejectReason.Leaving, rejected.Rejection.Reason);
    }

    [Fact]
    public async Task Subscriptions_start_after_the_accepted_messages()
    {
        var topic = await BlockAsync(Flood.Get(_local.System));
        await topic.PublishAsync("before").Soon();
        var messages = topic.MessagesAsync();
        await topic.PublishAsync("between").Soon();
        var handler = new RecordingMessageHandler<string>();
        var subscribing = topic.SubscribeAsync(handler.HandleAsync);

        _release.SetResult();
        await using var subscription = await subscribing.Soon();
        await topic.PublishAsync("after");
        Assert.Equal(["after"], await handler.ValuesAsync(1));
        Assert.Equal(["between", "after"], await messages.Select(m => m.Value).Take(2).ToListAsync().AsTask().Soon());
    }

    [Fact]
    public async Task Errors_fault_the_task_and_are_counted()
    {
        var flood = Flood.Start(_local.System, configure: s => s with { MaxMessageSize = 1024 });
        var topic = flood.Topic<string>("t");
        var (missing, large) = (topic.PublishAsync(null!), topic.PublishAsync(new string('x', 1025)));
        var malformed = topic.PublishAsync("\ud800");

        await Assert.ThrowsAsync<ArgumentNullException>(() => missing);
        Assert.Contains("1025 bytes", (await Assert.ThrowsAsync<FloodRejectedException>(() => large)).Message);
        await Assert.ThrowsAsync<FloodRejectedException>(() => malformed);
        var counts = await flood.Inspect(node => node.AppendProcessor.Refused);
        Assert.Equal((1, 1), (counts[RejectReason.TooLarge], counts[RejectReason.NotSerializable]));
    }

    [Fact]
    public async Task Endless_codec_is_stopped_at_the_size_limit_even_if_it_wraps_the_exception()
    {
        var topic = Flood.Get(_local.System).Topic("t", new DelegateCodec((_, into) =>
        {
            try
            {
                while (true) into.Write(new byte[1000]);
            }
            catch (FloodRejectedException e)
            {
                throw new IOException("wrapped", e);
            }
        }));
        var published = await Assert.ThrowsAsync<FloodRejectedException>(() => topic.PublishAsync(1));
        Assert.Equal(RejectReason.TooLarge, published.Rejection.Reason);
        Assert.Equal(RejectReason.TooLarge, Assert.IsType<Rejected>(await topic.AppendAsync(1)).Rejection.Reason);
    }

    [Fact]
    public async Task Codec_can_publish_while_it_encodes()
    {
        var flood = Flood.Get(_local.System);
        await flood.Topic<string>("t").PublishAsync("allocates the thread's buffer");
        await flood.Topic("t", new DelegateCodec((value, into) =>
        {
            into.Write([value]);
            _ = flood.Topic<byte[]>("t").PublishAsync([9, 9, 9]);
            into.Write([value]);
        })).PublishAsync(1);

        var bodies = await flood.ReadAsync().Select(message => Convert.ToHexString(message.Body.Span)).ToListAsync();
        Assert.Equal(["090909", "0101"], bodies[1..]);
    }

    [Fact]
    public async Task Publish_allocates_only_the_body_and_the_task()
    {
        var topic = await BlockAsync(Flood.Get(_local.System));
        // The first round grows the queue's list.
        for (var i = 0; i < 300; i++) await topic.PublishAsync("12345678").Soon();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 200; i++) _ = topic.PublishAsync("12345678");
        // A debug build also allocates the state machine of the async method.
        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / 200, 1, 450);
    }

    /// <summary>Blocks the node's actor until the test sets <see cref="_release"/>, and returns a topic.</summary>
    private async Task<FloodTopic<string>> BlockAsync(Flood flood)
    {
        var isBlocked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = flood.Inspect(_ => isBlocked.TrySetResult() && _release.Task.Wait(Eventually.DefaultTimeout));
        await isBlocked.Task.Soon();
        return flood.Topic<string>("t");
    }

    private sealed class AcceptingValidator : IFloodValidator
    {
        public FloodVerdict Check(in FloodCandidate candidate) => FloodVerdict.Accept;
    }

    private sealed class DelegateCodec(Action<byte, IBufferWriter<byte>> encode) : IFloodCodec<byte>
    {
        public string Name => "delegate";

        public void Encode(byte value, IBufferWriter<byte> into) => encode(value, into);

        public byte Decode(ReadOnlyMemory<byte> body) => body.Span[0];
    }
}
