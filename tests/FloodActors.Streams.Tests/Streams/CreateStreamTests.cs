using System.Collections.Concurrent;
using System.Text.Json;
using Akka;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace FloodActors.Streams.Tests.Streams;

public sealed class CreateStreamTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData(" ")]
    public async Task Stream_without_an_id_is_rejected_with_an_explanation(string? id)
    {
        await using var node = RecordingNode.Start();
        Assert.Contains("OnConnect", Assert.Throws<ArgumentException>(() => node.Flood.CreateStream(id!)).Message);
    }

    [Fact]
    public async Task Stream_that_fails_before_its_link_is_open_is_reported_with_its_own_reason()
    {
        await using var node = RecordingNode.Start();
        Source.Failed<string>(new IOException("connection reset")).Via(node.Flood.CreateTextStream("x"))
            .To(Sink.Ignore<string>()).Run(node.Materializer);
        Assert.Equal("connection reset", (await node.Event<PeerDisconnected>()).Reason);
    }

    [Fact]
    public async Task Duplicate_id_fails_the_new_stream_and_keeps_the_existing_stream()
    {
        await using var node = RecordingNode.Start();
        var (first, into) = Open(node, "x");
        await first.Connected;

        var (input, second, output) = OpenAll(node, "x");
        var refused = await Assert.ThrowsAsync<FloodStreamException>(() => second.Connected);
        Assert.Equal(("x", LinkEnd.IdTaken), (refused.Peer, refused.Cause));
        Assert.Contains("'x' is taken", refused.Message);
        Assert.Same(refused.GetType(), (await Assert.ThrowsAsync<FloodStreamException>(() => output)).GetType());
        Assert.Equal(LinkEnd.IdTaken, (await node.Event<PeerRefused>()).Cause);

        await into.OfferAsync("still here");
        await Eventually.Holds(() => node.Received.Contains("still here"), "the first stream still delivers");
        input.Complete();
    }

    [Fact]
    public async Task Stream_connects_on_materialization_and_disconnects_after_all_values_are_appended()
    {
        await using var node = RecordingNode.Start();
        var texts = Enumerable.Range(0, 5000).Select(i => $"m{i}").ToList();
        var stream = Source.From(texts).ViaMaterialized(node.Flood.CreateTextStream("x"), Keep.Right)
            .To(Sink.Ignore<string>().MapMaterializedValue(_ => NotUsed.Instance)).Run(node.Materializer);
        var ended = await stream.Ended;
        Assert.Equal(LinkEnd.Completed, ended.Cause);
        await node.Event<PeerDisconnected>(e => e == ended);
        Assert.Equal(texts, node.Received);
        Assert.Equal("x", (await node.Event<PeerConnected>()).Peer);
        Assert.Empty(await node.Flood.PeersAsync());
    }

    [Fact]
    public async Task Completion_or_failure_of_either_side_disconnects_with_its_reason()
    {
        await using var node = RecordingNode.Start();
        var (cancelled, _) = Open(node, "cancelled", output: Sink.Cancelled<string>());
        Assert.Equal((LinkEnd.Completed, "the stream's other side stopped reading"), Of(await cancelled.Ended));

        var (input, failed, _) = OpenAll(node, "failed");
        await failed.Connected;
        input.Fail(new InvalidOperationException("the moon is full"));
        Assert.Equal((LinkEnd.Failure, "the moon is full"), Of(await failed.Ended));

        var (into, requested, output) = OpenAll(node, "requested");
        await requested.Connected;
        Assert.True(await node.Flood.DisconnectAsync("requested"));
        Assert.Equal((LinkEnd.Disconnected, "disconnected on request"), Of(await requested.Ended));
        await output;
        into.Complete();

        foreach (var peer in new[] { "cancelled", "failed", "requested" })
            await node.Event<PeerDisconnected>(e => e.Peer == peer);
        await Eventually.Holds(
            () => node.Flood.PeersAsync().Result.Count == 0, "all ended streams are removed from the peer list");

        static (LinkEnd, string) Of(PeerDisconnected ended) => (ended.Cause, ended.Reason);
    }

    [Fact]
    public async Task Leaving_node_drains_its_messages_to_the_stream_and_completes_it()
    {
        await using var node = RecordingNode.Start();
        var (_, stream, output) = OpenAll(node, "x");
        await stream.Connected;
        for (var i = 0; i < 1000; i++) _ = node.Flood.AppendAsync($"m{i}");
        await node.Flood.LeaveAsync();
        Assert.Equal(LinkEnd.Leaving, (await stream.Ended).Cause);
        Assert.Equal(1000, (await output).Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Stream_receives_earlier_messages_only_if_catch_up_is_on(bool catchUp)
    {
        await using var node = RecordingNode.Start();
        for (var i = 0; i < 10; i++) await node.Flood.AppendAsync($"old {i}");
        var (_, stream, output) = OpenAll(node, "x", new FloodStreamOptions { CatchUp = catchUp });
        await stream.Connected;
        await node.Flood.AppendAsync("new");
        await node.Flood.FlushAsync();
        await node.Flood.DisconnectAsync("x");
        Assert.Equal([.. catchUp ? Enumerable.Range(0, 10).Select(i => $"old {i}") : [], "new"], await output);
    }

    [Fact]
    public async Task Reconnecting_stream_with_Remember_set_receives_messages_evicted_from_the_log_meanwhile()
    {
        await using var node = RecordingNode.Start(configure: s => s with { Capacity = 5 });
        var options = new FloodStreamOptions { Remember = true };
        var (input, first, _) = OpenAll(node, "x", options);
        await first.Connected;
        await node.Flood.AppendAsync("before");
        await node.Flood.FlushAsync();
        input.Fail(new IOException("connection reset"));
        await node.Event<PeerDisconnected>();
        for (var i = 0; i < 50; i++) await node.Flood.AppendAsync($"m{i}");
        var (_, second, output) = OpenAll(node, "x", options);
        await second.Connected;
        await node.Flood.FlushAsync();
        await node.Flood.DisconnectAsync("x");
        Assert.Equal(Enumerable.Range(0, 50).Select(i => $"m{i}"), (await output).TakeLast(50));
    }

    [Fact]
    public async Task Value_is_not_echoed_to_its_source_stream()
    {
        await using var node = RecordingNode.Start();
        var (a, streamA, outA) = OpenAll(node, "a");
        var (_, streamB, outB) = OpenAll(node, "b");
        await Task.WhenAll(streamA.Connected, streamB.Connected);
        await a.OfferAsync("hello");
        await node.Event<MessageReceived>();
        await node.Flood.AppendAsync("from here");
        await node.Flood.FlushAsync();
        await node.Flood.DisconnectAsync("a");
        await node.Flood.DisconnectAsync("b");
        Assert.Equal(["from here"], await outA);
        Assert.Equal(["hello", "from here"], await outB);
        Assert.Equal("a", node.Events.OfType<MessageReceived>().Single().Message.From);
    }

    [Fact]
    public async Task Stream_without_demand_is_reported_as_lagging_and_does_not_block_others()
    {
        await using var node = RecordingNode.Start(configure: s =>
            s with { MaxMessageSize = 100_000, MaxLag = 1_000_000, CapacityBytes = 1_000_000 });
        var probe = new TaskCompletionSource();
        var stream = Source.Maybe<string>().ViaMaterialized(node.Flood.CreateTextStream("stuck"), Keep.Right)
            .To(Sink.ForEachAsync<string>(1, _ => probe.Task).MapMaterializedValue(_ => NotUsed.Instance))
            .Run(node.Materializer);
        var (_, other, output) = OpenAll(node, "other");
        await Task.WhenAll(stream.Connected, other.Connected);
        for (var i = 1; i <= 500; i++)
        {
            await node.Flood.AppendAsync($"{i} {new string('x', 10_000)}");
            // Let the healthy stream catch up every 50 messages (half of max-lag), so that it is never reported as
            // slow.
            if (i % 50 == 0)
                await Eventually.HoldsAsync(
                    async () => (await node.Flood.PeersAsync()).Single(p => p.Id == "other").Behind == 0,
                    "the healthy stream has caught up");
        }
        Assert.Equal("stuck", (await node.Event<PeerLagged>()).Peer);
        Assert.InRange((await node.Flood.StatsAsync()).RetainedBytes, 0, 1_000_000);
        await node.Flood.DisconnectAsync("other");
        Assert.Equal(500, (await output).Count);
        await node.Flood.DisconnectAsync("stuck");
        Assert.Equal(LinkEnd.Disconnected, (await stream.Ended).Cause);
        probe.SetResult();
    }

    [Fact]
    public async Task Stream_without_demand_is_disconnected_when_on_lag_is_disconnect()
    {
        await using var node = RecordingNode.Start(configure: s =>
            s with
            {
                MaxMessageSize = 100_000,
                MaxLag = 1_000_000,
                CapacityBytes = 1_000_000,
                OnLag = LagPolicy.Disconnect,
            });
        var never = new TaskCompletionSource();
        var stream = Source.Maybe<string>().ViaMaterialized(node.Flood.CreateTextStream("stuck"), Keep.Right)
            .To(Sink.ForEachAsync<string>(1, _ => never.Task).MapMaterializedValue(_ => NotUsed.Instance))
            .Run(node.Materializer);
        await stream.Connected;
        for (var i = 0; i < 500; i++) await node.Flood.AppendAsync($"{i} {new string('x', 10_000)}");
        var ended = await stream.Ended.WaitAsync(Eventually.DefaultTimeout);
        Assert.Equal(LinkEnd.Lagged, ended.Cause);
        Assert.Contains("flood.max-lag", ended.Reason);
        never.SetResult();
    }

    [Fact]
    public async Task Streams_are_refused_when_message_id_is_sequence()
    {
        await using var node = RecordingNode.Start(configure: s => s with { MessageId = MessageIdMode.Sequence });
        var (stream, _) = Open(node, "x");
        Assert.Contains(
            "flood.message-id = content",
            (await Assert.ThrowsAsync<FloodStreamException>(() => stream.Connected)).Message);
    }

    [Fact]
    public async Task Stream_is_refused_at_max_peers()
    {
        await using var node = RecordingNode.Start(configure: s => s with { MaxPeers = 1 });
        var (first, _) = Open(node, "1");
        await first.Connected;
        var (second, _) = Open(node, "2");
        Assert.Equal(
            LinkEnd.TooManyPeers, (await Assert.ThrowsAsync<FloodStreamException>(() => second.Connected)).Cause);
    }

    [Fact]
    public async Task Messages_do_not_loop_in_a_ring_of_JSON_streams()
    {
        await using var a = RecordingNode.Start("a");
        await using var b = RecordingNode.Start("b");
        await using var c = RecordingNode.Start("c");
        var streams = new[] { (a, b), (b, c), (c, a) }.Select(pair =>
            pair.Item1.Flood.CreateJsonStream($"to {pair.Item2.Flood.Settings.NodeName}")
                .JoinMaterialized(
                    pair.Item2.Flood.CreateJsonStream($"to {pair.Item1.Flood.Settings.NodeName}"), Keep.Both)
                .Run(a.Materializer)).ToList();
        foreach (var (left, right) in streams) await Task.WhenAll(left.Connected, right.Connected);
        for (var i = 0; i < 1000; i++) await a.Flood.AppendAsync(FloodPayload.Json($"{{\"b\":{i},\"a\":[1.0]}}"));
        foreach (var node in new[] { b, c })
            await Eventually.Holds(() => node.Received.Count() >= 1000, "the node has all messages");
        var forwarded = 0L;
        foreach (var node in new[] { a, b, c })
        {
            await node.Flood.FlushAsync();
            var stats = await node.Flood.StatsAsync();
            forwarded += stats.Forwarded;
            Assert.Equal(node == a ? 0 : 1000, stats.Delivered);
        }
        Assert.InRange(forwarded, 2000, 4000);
    }

    private static (FloodStream Stream, ISourceQueueWithComplete<string> Input) Open(
        RecordingNode node, string id, Sink<string, NotUsed>? output = null)
    {
        var (input, stream) = Source.Queue<string>(10, OverflowStrategy.Backpressure)
            .ViaMaterialized(node.Flood.CreateTextStream(id), Keep.Both)
            .To(output ?? Sink.Ignore<string>().MapMaterializedValue(_ => NotUsed.Instance)).Run(node.Materializer);
        return (stream, input);
    }

    private static (
        ISourceQueueWithComplete<string> Input, FloodStream Stream,
        Task<IReadOnlyList<string>> Output) OpenAll(RecordingNode node, string id, FloodStreamOptions? options = null)
    {
        var received = new ConcurrentQueue<string>();
        var ((input, stream), done) = Source.Queue<string>(10, OverflowStrategy.Backpressure)
            .ViaMaterialized(node.Flood.CreateTextStream(id, options), Keep.Both)
            .ToMaterialized(Sink.ForEach<string>(received.Enqueue), Keep.Both).Run(node.Materializer);
        return (input, stream, Collected());

        async Task<IReadOnlyList<string>> Collected()
        {
            await done;
            return received.ToArray();
        }
    }
}
