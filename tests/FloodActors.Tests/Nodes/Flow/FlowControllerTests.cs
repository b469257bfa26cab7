using System.Text;
using FloodActors.Nodes;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Tests.Nodes;

/// <summary>Tests when a node with the default <c>max-lag</c> of 32 MiB pauses its publishers.</summary>
public sealed class FlowControllerTests
{
    private const int MessageBytes = 64 * 1024;
    private const int MessagesPerMiB = 16;

    private readonly NodeHarness _node = new(_ => new FloodSettings());
    private int _count;

    private bool IsPaced => _node.PauseOf(PublisherKind.Paced) > 0;

    private bool IsLinkBound => _node.PauseOf(PublisherKind.LinkBound) > 0;

    [Fact]
    public void Publisher_is_not_paused_while_its_readers_keep_up()
    {
        _node.Link("peer", 2);
        Publish(mebibytes: 8);
        Assert.False(IsPaced || IsLinkBound);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Fast_publisher_is_paused_while_a_reader_falls_behind_but_not_once_it_is_far_behind(bool isPeer)
    {
        if (isPeer) _node.Link("peer", 2).IsStuck = true;
        else AddStalledSubscriber();
        Publish(mebibytes: 3);
        Assert.False(IsPaced);

        Publish(mebibytes: 19);
        Assert.InRange(_node.PauseOf(PublisherKind.Paced), 1, 110);
        Assert.Equal(isPeer, IsLinkBound);

        Publish(mebibytes: 3);
        Assert.False(IsPaced || IsLinkBound);
    }

    [Fact]
    public void Pause_ends_with_the_backlog()
    {
        var peer = _node.Link("peer", 2);
        peer.IsStuck = true;
        Publish(mebibytes: 8);
        Assert.True(IsPaced && IsLinkBound);

        peer.IsStuck = false;
        _node.Serve();
        Assert.False(IsPaced || IsLinkBound);
    }

    [Fact]
    public void Reader_is_ignored_while_it_stalls_or_catches_up_and_is_protected_when_it_falls_behind_again()
    {
        var peer = _node.Link("peer", 2);
        peer.IsStuck = true;
        Publish(mebibytes: 8);
        Advance(FlowController.PacingTimeoutMs);
        Publish(mebibytes: 4);
        Assert.Equal((false, true), (IsPaced, IsLinkBound));
        Advance(ReaderProgress.StallTimeoutMs - FlowController.PacingTimeoutMs);
        Assert.False(IsLinkBound);

        peer.Link.ArrivedFrames.Value++;
        Publish(mebibytes: 3);
        Assert.False(IsPaced || IsLinkBound);
        Publish(mebibytes: 5);
        Assert.True(IsPaced && IsLinkBound);
    }

    [Fact]
    public void Publisher_at_twice_the_floor_is_never_paused_for_a_peer_that_freezes_for_three_seconds()
    {
        var peer = _node.Link("peer", 2);
        for (var ms = 0; ms < 3200; ms++)
        {
            // After the freeze, the peer takes one window in every four milliseconds.
            peer.IsStuck = ms < 3000 || ms % 4 != 0;
            peer.AckAll();
            peer.IsStuck = true;
            for (var i = 0; i < 20; i++) _node.Append($"{_count++}".PadRight(186));
            Assert.False(IsPaced);
            Advance(1);
        }
    }

    [Fact]
    public void Publisher_at_twice_the_floor_is_not_paused_by_a_request_that_lasts_a_third_of_a_second()
    {
        _node.Link("peer", 2).Receive(PauseRequest(1));
        for (var ms = 0; ms < 333; ms++)
        {
            for (var i = 0; i < 20; i++) _node.Append($"{_count++}".PadRight(186));
            Assert.False(IsPaced);
            Advance(1);
        }
    }

    [Fact]
    public void Adapters_wait_for_a_trickling_link_only_until_the_timeout()
    {
        var peer = _node.Link("peer", 2);
        peer.IsStuck = true;
        Publish(mebibytes: 6);
        for (var waited = 0; waited < FlowController.LinkTimeoutMs; waited += 250)
        {
            Assert.True(IsLinkBound);
            peer.Link.ArrivedFrames.Value++;
            Advance(250);
        }
        Assert.False(IsLinkBound);
    }

    [Theory]
    [InlineData(1, 10_000), InlineData(MessageBytes, 200), InlineData(1_310_000, 10)]
    public void Publisher_is_paced_to_the_floor(int size, int perSecond)
    {
        var peer = _node.Link("peer", 2);
        peer.Receive(PauseRequest(1));
        Publish(mebibytes: 2); // empties the token bucket
        var start = _node.Time.Now;
        for (var i = 0; i < perSecond; i++)
        {
            peer.Receive(PauseRequest(1));
            _node.Append($"{_count++}".PadRight(size));
            Advance(_node.PauseOf(PublisherKind.Paced));
        }
        Assert.InRange(_node.Time.Now - start, 990, 1010);
    }

    [Fact]
    public void Node_asks_the_sender_to_pause_until_its_subscriber_is_ignored()
    {
        var sender = _node.Link("sender", 2, isNode: true);
        AddStalledSubscriber();
        Receive(sender, mebibytes: 3, hops: 2);
        Assert.Empty(RequestsTo(sender));

        Receive(sender, mebibytes: 2, hops: 2);
        Advance(FlowController.PacingTimeoutMs);
        Assert.Equal([2, 0], RequestsTo(sender));
    }

    [Fact]
    public void Probe_is_not_asked_to_pause()
    {
        var sender = _node.Link("sender", 2);
        AddStalledSubscriber();
        Receive(sender, mebibytes: 5, hops: 1);
        Assert.Empty(RequestsTo(sender));
    }

    [Theory]
    [InlineData(1, 5, new int[0]), InlineData(3, 5, new[] { 2, 0 }), InlineData(3, 1, new[] { 1, 0 })]
    public void Relay_forwards_a_request_with_fewer_hops_and_then_its_withdrawal(byte asked, int hops, int[] expected)
    {
        var (sender, reader) = (_node.Link("sender", 2, isNode: true), _node.Link("reader", 3));
        reader.Receive(PauseRequest(asked));
        Receive(sender, mebibytes: 1, hops);
        reader.Receive(PauseRequest(0));
        Assert.Equal(expected, RequestsTo(sender));
    }

    [Fact]
    public void Request_of_a_peer_pauses_a_fast_publisher_until_it_expires()
    {
        _node.Link("peer", 2).Receive(PauseRequest(1));
        Publish(mebibytes: 3);
        Assert.True(IsPaced);

        Advance(PauseRequests.LeaseMs);
        Publish(mebibytes: 3);
        Assert.False(IsPaced);
    }

    [Theory]
    [InlineData(MessageIdMode.Content, false), InlineData(MessageIdMode.Sequence, false)]
    [InlineData(MessageIdMode.Content, true)]
    public async Task Pause_delays_PublishAsync_but_neither_its_message_nor_a_map(MessageIdMode ids, bool isHyperion)
    {
        await using var local = new LocalOnlyActorSystem();
        var flood = Flood.Start(local.System, configure: s => s with { MessageId = ids });
        flood.PacedGate.CloseFor(3_600_000);

        var publish = flood.Topic("t", isHyperion ? FloodCodec.Objects<string>() : FloodCodec.Text).PublishAsync("v");
        Assert.Equal(1, (await flood.StatsAsync()).Appended);
        await flood.Topic<int>("map").WriteAsync(1, new AppendOptions { Key = "k" }, default).Soon();
        Assert.False(publish.IsCompleted);

        flood.PacedGate.CloseFor(1);
        await publish.Soon();
    }

    [Fact]
    public async Task Publish_waits_neither_for_an_extension_of_its_pause_nor_beyond_its_cancellation()
    {
        await using var local = new LocalOnlyActorSystem();
        var topic = Flood.Get(local.System).Topic<string>("t");
        await topic.PublishAsync("starts the node");
        topic.Flood.PacedGate.CloseFor(200);
        var first = topic.PublishAsync("first");
        topic.Flood.PacedGate.CloseFor(3_600_000);
        await first.Soon();

        using var cancellation = new CancellationTokenSource();
        var second = topic.PublishAsync("second", cancellation.Token);
        await cancellation.CancelAsync();
        await second.Soon();
    }

    private static LinkRecord PauseRequest(byte hops) => new(RecordType.Pause, null, new[] { hops });

    private static IEnumerable<int> RequestsTo(FakeRemotePeer peer) =>
        peer.Records.Where(record => record.Type == RecordType.Pause).Select(record => (int)record.Control.Span[0]);

    private void Advance(long milliseconds) => _node.Advance(TimeSpan.FromMilliseconds(milliseconds));

    private IEnumerable<string> Texts(int mebibytes) =>
        Enumerable.Range(0, mebibytes * MessagesPerMiB).Select(_ => $"{_count++}".PadRight(MessageBytes));

    private void Publish(int mebibytes)
    {
        foreach (var text in Texts(mebibytes)) Assert.IsType<Appended>(_node.Append(text).Outcome);
    }

    private void Receive(FakeRemotePeer sender, int mebibytes, int hops)
    {
        foreach (var text in Texts(mebibytes))
        {
            sender.Receive(new ReceivedRecord(
                RecordType.Message, NodeStateHarness.IdOf(text), PayloadKind.Text, hops, Encoding.UTF8.GetBytes(text)));
        }
    }

    private void AddStalledSubscriber() => _node.Node.Subscribe(new StalledSubscriber(), false, replay: false);

    private sealed class StalledSubscriber : ISubscriberDriver
    {
        public void Deliver(SubscriberBatchDemand demand) => Assert.Fail("The subscriber has requested nothing.");
    }
}
