using FloodActors.Links;
using FloodActors.Tests.Wire;
using FloodActors.Payloads;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Tests.Links;

/// <summary>
/// Tests the accepting end of a link against a peer that violates the protocol, while the node processes no batches.
/// </summary>
public sealed class LinkProtocolViolationTests : ILinkOutput
{
    private static readonly PayloadCodec Payloads = new(new PayloadOptions(ContentHash.XxHash128, 4 << 20, 64, []));

    private readonly FloodSettings _settings = new() { Window = LinkSamples.Node.Window };
    private readonly LinkState _link;
    private readonly List<ReceivedBatch> _unprocessed = [];
    private readonly List<LinkMessage> _sent = [];
    private (LinkEnd Cause, string Reason)? _ended;

    public LinkProtocolViolationTests()
    {
        var setup = new LinkSetup(
            _settings, LinkSamples.Session, LinkSamples.Node, Payloads.ContentId,
            new ReassemblyBudget(_settings.ReassemblyBytes))
        {
            Peer = LinkSamples.Node with { NodeName = "hostile", MaxFrame = 10_000 },
            PeerSession = 99,
        };
        _link = new LinkState(setup, this);
        _link.SendHandshake(1);
        _link.On(new Ping(LinkSamples.Session, default), 2);
        _link.Open(3);
        Assert.True(_link.IsUp);
    }

    [Fact]
    public void Peer_is_never_sent_a_record_type_that_it_does_not_support() =>
        Assert.Throws<InvalidOperationException>(
            () => _link.OnRecords([LinkSamples.Control((RecordType)31)], upTo: 1, now: 4));

    [Fact]
    public void Peer_that_exceeds_the_flow_control_window_is_disconnected_with_bounded_memory_use()
    {
        for (var seq = 1; _ended is null && seq < 1000; seq++) _link.On(Frame(seq, new byte[50_000]), 4);
        Assert.Equal(LinkEnd.ProtocolError, _ended?.Cause);
        Assert.Contains("flood.window", _ended?.Reason, StringComparison.Ordinal);
        Assert.InRange(_unprocessed.Sum(b => b.Size), _settings.Window, _settings.Window + _settings.MaxFrame);
    }

    [Fact]
    public void Live_peer_that_acknowledges_nothing_is_not_resent_the_whole_window()
    {
        FillWindow();
        var window = _sent.OfType<Frame>().Sum(frame => frame.Size);
        Assert.InRange(window, 100_000, _settings.Window);
        // The peer keeps pinging until the link ends.
        for (long now = 250; _ended is null && now < 120_000; now += 250)
        {
            _link.On(new Ping(LinkSamples.Session, default), now);
            _link.Tick(now);
        }
        Assert.Equal(LinkEnd.FrameLost, _ended?.Cause);
        Assert.InRange(_sent.OfType<Frame>().Sum(frame => frame.Size), window, window + (8 * _settings.MaxFrame));
    }

    [Fact]
    public void Number_of_retransmitted_frames_doubles_each_round_trip_after_the_peer_recovers()
    {
        FillWindow();
        var frames = _sent.OfType<Frame>().Count();
        _sent.Clear();
        _link.Tick(4 + _settings.ResendTimeoutMs);
        Assert.Equal(2, Assert.Single(_sent.OfType<Frame>()).Seq);
        List<int> rounds = [];
        for (var arrived = 2L; arrived < frames; arrived = _sent.OfType<Frame>().Last().Seq)
        {
            var before = _sent.Count;
            var acks = new AckNumbers(arrived, 0, 0);
            _link.On(new Ack(LinkSamples.Session, acks, AckReason.Due), 5 + _settings.ResendTimeoutMs);
            rounds.Add(_sent.Count - before);
        }
        Assert.Equal([1, 2, 4], rounds.Take(3));
        Assert.Equal(
            Enumerable.Range(2, frames - 1).Select(i => (long)i),
            _sent.OfType<Frame>().Select(frame => frame.Seq));
    }

    [Fact]
    public void Delayed_frames_are_not_retransmitted_once_they_are_acknowledged()
    {
        FillWindow();
        _sent.Clear();
        _link.On(new Ack(LinkSamples.Session, new AckNumbers(1, 0, 0), AckReason.Missing), 5);
        Assert.Equal([2], _sent.OfType<Frame>().Select(frame => frame.Seq));
        // The peer now acknowledges up to frame 4, which shows that frames 2 to 4 were delayed and not lost.
        _link.On(new Ack(LinkSamples.Session, new AckNumbers(4, 0, 0), AckReason.Due), 6);
        Assert.Equal([2], _sent.OfType<Frame>().Select(frame => frame.Seq));
    }

    [Fact]
    public void Frame_discarded_for_lack_of_memory_is_resent_promptly_even_if_the_peer_is_busy()
    {
        _link.OnRecords([new LinkRecord(LinkSamples.Message(new byte[5000]))], 1, 4);
        _link.On(new Ack(LinkSamples.Session, default, AckReason.NoRoom), 5);
        _sent.Clear();
        for (var i = 1; i <= 8; i++)
        {
            _link.On(Frame(i, new byte[50_000]), i * 250);
            _link.Tick(i * 250);
        }
        Assert.Equal(1, Assert.Single(_sent.OfType<Frame>()).Seq);
    }

    [Theory]
    [InlineData(0, 100), InlineData(105, 105), InlineData(long.MaxValue, 110)]
    public void Evicted_message_count_echoed_by_the_peer_is_clamped_to_the_values_sent_in_the_handshake(
        long claimed, long believed)
    {
        var dropped = 100L;
        var setup = new LinkSetup(
            _settings, 5, LinkSamples.Node, Payloads.ContentId, new ReassemblyBudget(_settings.ReassemblyBytes))
        {
            GetRemovedCounts = () => (dropped, 0),
        };
        var link = new LinkState(setup, this);
        link.SendHandshake(1);
        dropped = 110;
        link.SendHandshake(1000);
        link.On(new Welcome(5, 6, LinkSamples.Node with { DroppedEcho = claimed }), 1001);
        Assert.Equal(believed, link.Peer?.DroppedEcho);
    }

    [Fact]
    public void Messages_that_the_store_deletes_between_two_hellos_do_not_count_as_reported_to_the_peer()
    {
        var deleted = 2L;
        var setup = new LinkSetup(
            _settings, 5, LinkSamples.Node, Payloads.ContentId, new ReassemblyBudget(_settings.ReassemblyBytes))
        {
            GetRemovedCounts = () => (100, deleted),
        };
        var link = new LinkState(setup, this);
        link.SendHandshake(1);
        deleted = 3;
        link.SendHandshake(1000);
        link.On(new Welcome(5, 6, LinkSamples.Node with { DroppedEcho = 100 }), 1001);
        Assert.Equal(2, link.Peer?.DeletedEcho);
    }

    [Fact]
    public void Receiver_buffers_a_limited_number_of_tiny_records_and_accepts_more_after_processing_them()
    {
        // The first record introduces a publisher, so that each later record is an empty message of only four bytes.
        byte[] first = [(byte)PayloadKind.Bytes, 1, 0, 0, 0, 0, 0, 0, 0, 0, 9, 1, (byte)'x', 0, 0];
        byte[] tiny = [(byte)PayloadKind.Bytes, 1, 1, 0];
        var records = Enumerable.Repeat(tiny, 12_000).SelectMany(record => record).ToArray();
        _link.On(Raw(1, first), 4);
        for (var seq = 2; seq <= 9; seq++) _link.On(Raw(seq, records), 4);
        Assert.Null(_ended);
        Assert.InRange(
            _unprocessed.Sum(batch => batch.Count),
            LinkReceiver.MaxUnprocessedRecords, LinkReceiver.MaxUnprocessedRecords + 12_000);

        var arrived = _unprocessed.Count;
        foreach (var batch in _unprocessed.ToList()) _link.OnProcessed(batch, 5);
        var again = Assert.Single(_sent.OfType<Ack>(), ack => ack.Reason == AckReason.Missing);
        Assert.Equal(arrived, again.Acks.Received);
        _unprocessed.Clear();
        for (var seq = arrived + 1; seq <= 9; seq++)
        {
            _link.On(Raw(seq, records), 6);
            var batch = Assert.Single(_unprocessed);
            Assert.Equal(12_000, batch.Count);
            _unprocessed.Clear();
            _link.OnProcessed(batch, 6);
        }
    }

    [Fact]
    public void Endless_stream_of_empty_frames_closes_the_link_with_a_protocol_error()
    {
        for (var seq = 1; _ended is null && seq < 100_000; seq++)
            _link.On(
                LinkCodec.DecodeFrame(
                    LinkCodec.EncodeFrame([], LinkSamples.Session, seq, default, push: true, opens: 0).Bytes!),
                4);
        Assert.Equal(LinkEnd.ProtocolError, _ended?.Cause);
        Assert.Equal(SendWindow.MaxFrames, _unprocessed.Count);
    }

    [Fact]
    public void Burst_of_out_of_order_frames_is_discarded_and_answered_with_a_single_negative_ack()
    {
        for (var seq = 2; seq < 10_000; seq++) _link.On(Frame(seq, new byte[100]), 4);
        Assert.Null(_ended);
        Assert.Empty(_unprocessed);
        Assert.Equal(AckReason.Missing, Assert.Single(_sent.OfType<Ack>()).Reason);
    }

    [Fact]
    public void Duplicate_frame_is_acknowledged_but_not_delivered_again()
    {
        for (var i = 0; i < 10; i++) _link.On(Frame(1, new byte[100]), 4);
        Assert.Single(_unprocessed);
        Assert.Equal(9, _sent.OfType<Ack>().Count(ack => ack.Acks.Received == 1));
    }

    [Theory]
    [InlineData(1, 0), InlineData(long.MaxValue, 0), InlineData(0, 1), InlineData(long.MaxValue, long.MaxValue)]
    public void Acknowledging_an_unsent_frame_in_any_message_type_ends_the_link(long received, long taken)
    {
        foreach (var message in new LinkMessage[]
        {
            new Ack(LinkSamples.Session, new AckNumbers(received, taken, taken), AckReason.Missing),
            new Ping(LinkSamples.Session, new AckNumbers(received, taken, taken)),
            LinkCodec.DecodeFrame(
                LinkCodec.EncodeFrame(
                    [], LinkSamples.Session, 1, new AckNumbers(received, taken, taken),
                    push: true, opens: 0).Bytes!),
        })
        {
            var test = new LinkProtocolViolationTests();
            test._link.On(message, 4);
            Assert.Equal(LinkEnd.ProtocolError, test._ended?.Cause);
            Assert.Equal(LinkEnd.ProtocolError, Assert.Single(test._sent.OfType<Bye>()).Cause);
        }
    }

    [Fact]
    public void Repeated_negative_acks_do_not_cause_repeated_retransmissions()
    {
        _link.OnRecords([new LinkRecord(LinkSamples.Message(new byte[3000]))], 1, 4);
        for (var i = 0; i < 1000; i++) _link.On(new Ack(LinkSamples.Session, default, AckReason.Missing), 5);
        Assert.InRange(_sent.OfType<Frame>().Count(), 1, 2);
    }

    /// <summary>
    /// Fills the send window with unacknowledged frames. Only the first frame is acknowledged, immediately, so that the
    /// link measures a fast network and opens its window.
    /// </summary>
    private void FillWindow()
    {
        var records = Enumerable.Range(0, 200)
            .Select(i => new LinkRecord(LinkSamples.Message(new byte[5000], new MessageId(7, (ulong)i)))).ToArray();
        _link.OnRecords(records, records.Length, 4);
        _link.On(new Ack(LinkSamples.Session, new AckNumbers(1, 1, 1), AckReason.Due), 4);
    }

    private static LinkMessage Raw(long seq, byte[] records) => LinkCodec.DecodeFrame(
        LinkCodec.EncodeFrame(records, LinkSamples.Session, seq, default, push: true, opens: 0).Bytes!);

    private static LinkMessage Frame(long seq, byte[] body) => LinkCodec.DecodeFrame(
        LinkCodec.EncodeFrame(
            new RecordWriter(sequenceIds: false).Frames([new LinkRecord(LinkSamples.Message(body))]).Single()
                .Records().Span,
            LinkSamples.Session, seq, default, push: true, opens: 0).Bytes!);

    void ILinkOutput.Send(LinkMessage message) => _sent.Add(message);

    void ILinkOutput.Admit(NodeHandshakeInfo peer)
    {
    }

    void ILinkOutput.Deliver(ReceivedBatch batch) => _unprocessed.Add(batch);

    void ILinkOutput.RequestRecords(int room, long acked)
    {
    }

    void ILinkOutput.Acked(long acked)
    {
    }

    void ILinkOutput.ReportUnreachable()
    {
    }

    void ILinkOutput.WakeAt(long time)
    {
    }

    ulong ILinkOutput.Random() => 0;

    ReceivedBatch ILinkOutput.CreateBatch() => new();

    void ILinkOutput.Ended(LinkEnd cause, string reason) => _ended = (cause, reason);
}
