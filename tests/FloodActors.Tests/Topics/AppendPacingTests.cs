using System.Buffers;
using System.Diagnostics;
using FloodActors.Actors;
using FloodActors.Nodes;
using FloodActors.Subscriptions;

namespace FloodActors.Tests.Topics;

public sealed class AppendPacingTests
{
    [Fact]
    public async Task Pause_delays_every_awaited_append_except_keyed_values_reserved_topics_and_rejections()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        var topic = flood.Topic<int>("t");
        using var cancellation = new CancellationTokenSource();
        flood.PacedGate.CloseFor(3_600_000);

        Task<AppendResult>[] paced =
        [
            flood.AppendAsync("plain"), flood.AppendAsync("token", cancellation.Token), topic.AppendAsync(1),
            topic.AppendAsync(2, new AppendOptions { Idempotent = true }),
        ];
        await topic.AppendAsync(4, "key").OrThrow().Soon();
        await topic.RemoveKeyAsync("key").Soon();
        await flood.Topic<int>("$flood.future").AppendAsync(5).OrThrow().Soon();
        Assert.True(topic.AppendAsync(6, DurabilityLevel.OnDisk).IsCompletedSuccessfully); // there is no store
        Assert.DoesNotContain(paced, append => append.IsCompleted);

        flood.PacedGate.CloseFor(0);
        Assert.All(await Task.WhenAll(paced).Soon(), result => Assert.IsType<Appended>(result));
    }

    [Fact]
    public async Task Overload_holds_a_bulk_publisher_but_neither_a_light_one_nor_the_reply_of_a_handler()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        var (bulk, light) = (flood.Topic<string>("bulk"), flood.Topic<string>("light"));
        var (reply, large) = (new TaskCompletionSource<bool>(), new string('x', 8000));
        await light.SubscribeAsync(_ => Task.FromResult(reply.TrySetResult(bulk.PublishAsync(large).IsCompleted)));
        var gate = flood.Throttle.GateOf(PublisherKind.Bulk);
        gate.CloseFor(3_600_000);

        // One large message uses up the topic's allowance for large messages.
        await bulk.PublishAsync(new string('x', 3 << 20)).Soon();
        var held = bulk.PublishAsync(large);
        Assert.True(bulk.PublishAsync("small").IsCompletedSuccessfully);
        Assert.True(light.PublishAsync("request").IsCompletedSuccessfully);
        Assert.False(held.IsCompleted);
        Assert.True(await reply.Task.Soon());

        gate.CloseFor(0);
        await held.Soon();
    }

    [Fact]
    public async Task Pause_with_a_limit_for_each_call_outlasts_the_calls_that_it_delays()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        var (topic, gate) = (flood.Topic<string>("t"), flood.Throttle.GateOf(PublisherKind.Bulk));
        gate.DelayCallsFor(3_600_000);

        // The first message uses up the topic's allowance. Without the limit, each further call would wait for 10 s.
        await topic.PublishAsync(new string('x', 3 << 20)).Soon();
        var loop = Task.Run(async () =>
        {
            for (var i = 0; i < 15; i++) await topic.PublishAsync(new string('x', 8000));
        });

        await loop.Soon();
        Assert.False(gate.Opened.IsCompleted);
        Assert.True(flood.Throttle.Waited >= TimeSpan.FromMilliseconds(FlowController.BriefPauseMs));
    }

    [Fact]
    public void Held_caller_is_released_when_the_pause_becomes_a_delay_but_not_when_it_is_extended()
    {
        var gate = new PublisherGate();
        gate.CloseFor(3_600_000);
        var held = gate.WaitAsync();
        gate.CloseFor(7_200_000);
        Assert.False(held.IsCompleted);

        gate.DelayCallsFor(3_600_000);
        var delay = gate.Opened;
        gate.DelayCallsFor(7_200_000);

        Assert.Equal((true, false), (held.IsCompleted, delay.IsCompleted));
    }

    [Fact]
    public async Task Adapter_waits_for_the_end_of_a_long_pause_but_not_for_the_extension_of_a_brief_one()
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Get(local.System);
        var gate = flood.Throttle.GateOf(PublisherKind.LinkBound);
        gate.CloseFor(3_600_000);
        var held = flood.LinkPause;
        Assert.Same(gate.Opened, held);

        gate.CloseFor(FlowController.BriefPauseMs);
        var delayed = flood.LinkPause;
        gate.CloseFor(3_600_000);
        await delayed.Soon();

        gate.CloseFor(0);
        await held.Soon();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Handler_time_counts_what_the_handler_awaits_but_not_decoding(bool isHandlerSlow)
    {
        const int count = 10, delayMs = 100;
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Start(local.System, configure: s => s with { ListenerBatch = 1 });
        var topic = flood.Topic("t", new DelayingCodec(isHandlerSlow ? 0 : delayMs));
        var last = new TaskCompletionSource<long>();
        await topic.SubscribeAsync(context =>
        {
            if (context.Value == count) last.SetResult(HandlerCall.SinkOfThread!.Batch.HandlerTime.ElapsedMs);
            return Task.Delay(isHandlerSlow ? delayMs : 0);
        });

        var total = Stopwatch.StartNew();
        for (byte i = 0; i <= count; i++) await topic.PublishAsync(i);

        var handlerMs = await last.Task.Soon();
        Assert.True((isHandlerSlow ? handlerMs : total.ElapsedMilliseconds - handlerMs) >= (count - 1) * delayMs);
    }

    private sealed class DelayingCodec(int delayMs) : IFloodCodec<byte>
    {
        public string Name => "delaying";

        public void Encode(byte value, IBufferWriter<byte> into) => into.Write([value]);

        public byte Decode(ReadOnlyMemory<byte> body)
        {
            Thread.Sleep(delayMs);
            return body.Span[0];
        }
    }
}
