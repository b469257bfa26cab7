using System.Buffers.Binary;
using FloodActors.Nodes;
using FloodActors.Wire;

namespace FloodActors.Tests.Nodes;

/// <summary>Tests the bounds of an overload's pauses. The simulator tests their effect.</summary>
public sealed class OverloadControllerTests
{
    private readonly NodeHarness _node = new(_ => new FloodSettings());
    private int _count;

    private bool IsWaiting => _node.PauseOf(PublisherKind.Bulk) > 1000;

    [Theory]
    [InlineData(1, false), InlineData(2, true)]
    public void Publisher_waits_for_a_quorum_of_silent_peers_until_they_count_as_frozen(int silent, bool waits)
    {
        for (var i = 0; i < 3; i++) _node.Link($"peer {i}", 2 + (ulong)i).IsStuck = i < silent;
        Publish(mebibytes: 8);
        Advance(500);
        Publish(mebibytes: 1);
        Assert.Equal(waits, IsWaiting);

        Advance(OverloadController.FrozenAfterMs);
        Assert.False(IsWaiting);
        Assert.True(_node.Node.Flow.Overload.IsIdle);
    }

    [Theory, InlineData(1, FlowController.BriefPauseMs), InlineData(2, 0)]
    public void Single_publisher_waits_briefly_for_its_only_peer_until_that_counts_as_frozen(int peers, long pauseMs)
    {
        for (var i = 0; i < peers; i++) _node.Link($"peer {i}", 2 + (ulong)i).IsStuck = i == 0;
        Publish(mebibytes: 10);
        Advance(500);
        Publish(mebibytes: 1);
        Assert.Equal(pauseMs, _node.PauseOf(PublisherKind.Bulk));

        Advance(OverloadController.FrozenAfterMs);
        Assert.Equal(0, _node.PauseOf(PublisherKind.Bulk));
    }

    [Theory]
    [InlineData("withdrawn"), InlineData("one node left"), InlineData("expired"), InlineData("node ended")]
    public void Wait_for_reported_nodes_ends(string how)
    {
        var peer = _node.Link("peer", 2, isNode: true);
        peer.Receive(Report(100, 101));
        Publish(mebibytes: 2);
        Assert.True(IsWaiting);

        if (how == "withdrawn") peer.Receive(Report());
        else if (how == "one node left") peer.Receive(Report(100));
        else if (how == "expired") Advance(StarvedNodes.MemoryMs);
        else _node.Node.Fail("A test ended the node.");
        Assert.False(IsWaiting);
    }

    [Fact]
    public void Peer_that_finds_all_other_peers_starved_causes_no_wait()
    {
        var peers = Enumerable.Range(2, 3).Select(i => _node.Link($"peer {i}", (ulong)i)).ToList();
        peers[0].Receive(Report(_node.Node.State.Self.Incarnation, 3, 4));
        Publish(mebibytes: 2);
        Assert.False(IsWaiting);
    }

    [Theory, InlineData(0, false), InlineData(3, true)]
    public void Publishers_share_the_floor_before_their_backlogs_add_up_to_a_lagging_reader(int others, bool shares)
    {
        var overload = _node.Node.Flow.Overload;
        _node.Link("peer", 2).IsStuck = true;
        for (var route = 1; route <= others; route++) overload.Rates.Add(100 + route, cost: 3 << 20, _node.Time.Now);

        Publish(mebibytes: 3);

        Assert.Equal(shares ? PacingReason.SharedFloor : PacingReason.None, overload.Reason);
    }

    [Theory, InlineData(1, false), InlineData(3, true)]
    public void Small_lag_makes_many_publishers_share_the_floor_but_delays_no_adapter(int mebibytes, bool delays)
    {
        var overload = _node.Node.Flow.Overload;
        _node.Link("peer", 2).IsStuck = true;
        for (var route = 100; route < 120; route++) overload.Rates.Add(route, cost: 3 << 20, _node.Time.Now);

        Publish(mebibytes);

        Assert.Equal((PacingReason.SharedFloor, delays), (overload.Reason, _node.PauseOf(PublisherKind.LinkBound) > 0));
    }

    [Theory, InlineData(3, 0), InlineData(11, FlowController.BriefPauseMs)]
    public void Small_backlog_pauses_calls_briefly_if_all_nodes_together_could_cause_a_loss(int peers, long pauseMs)
    {
        for (var i = 0; i < peers; i++) _node.Link($"peer {i}", 2 + (ulong)i).IsStuck = true;
        Publish(mebibytes: 2);
        Advance(500);
        Publish(mebibytes: 1);

        Assert.Equal(pauseMs, _node.PauseOf(PublisherKind.Bulk));
    }

    [Theory, InlineData(10, false), InlineData(18, true)]
    public void Lighter_publisher_waits_too_once_a_reader_has_used_half_of_its_room(int mebibytes, bool waits)
    {
        _node.Link("peer", 2).IsStuck = true;
        _node.Node.Flow.Overload.Rates.Add(route: 100, cost: 60 << 20, _node.Time.Now);
        Publish(mebibytes);
        Advance(500);

        Assert.Equal(waits ? PacingReason.StarvedReader : PacingReason.Overload, _node.Node.Flow.Overload.Reason);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void New_peers_outvote_the_starved_ones_only_once_they_have_read_the_history(bool hasRead)
    {
        for (var i = 0; i < 2; i++) _node.Link($"peer {i}", 2 + (ulong)i).IsStuck = true;
        Publish(mebibytes: 8);
        for (var i = 2; i < 8; i++) _node.Link($"peer {i}", 2 + (ulong)i).IsStuck = !hasRead;
        Advance(500);
        Publish(mebibytes: 1);

        Assert.Equal(!hasRead, IsWaiting);
    }

    [Theory, InlineData(0, true), InlineData(1, false)]
    public void Growing_backlog_holds_publishers_unless_the_peers_still_read_the_history(int historyMiB, bool waits)
    {
        Publish(historyMiB);
        for (var i = 0; i < 2; i++) _node.Link($"peer {i}", 2 + (ulong)i).IsStuck = true;
        Publish(mebibytes: 10);
        Advance(500);
        Publish(mebibytes: 1);

        Assert.Equal(waits, IsWaiting);
    }

    [Fact]
    public void Wait_for_a_reader_at_risk_starts_before_the_next_publish()
    {
        for (var i = 0; i < 2; i++) _node.Link($"peer {i}", 2 + (ulong)i).IsStuck = true;
        Publish(mebibytes: 10);
        Assert.Equal(0, _node.PauseOf(PublisherKind.Bulk));

        Advance(500);

        Assert.NotEqual(0, _node.PauseOf(PublisherKind.Bulk));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Silent_publisher_still_counts_while_a_peer_with_a_small_backlog_is_starved(bool isStarved)
    {
        var (overload, peer) = (_node.Node.Flow.Overload, _node.Link("peer", 2));
        peer.IsStuck = isStarved;
        overload.Rates.Add(route: 100, cost: 1 << 20, _node.Time.Now);

        for (var second = 0; second < 6; second++)
        {
            Publish(mebibytes: 1);
            peer.Link.ArrivedFrames.Value++;
            Advance(1000);
        }

        Assert.Equal((false, isStarved), (overload.Rates.IsShared, overload.Rates.HasSeveralPublishers));
    }

    [Fact]
    public void Node_whose_peers_are_all_far_behind_waits_although_another_node_publishes_more()
    {
        for (var i = 0; i < 3; i++) _node.Link($"peer {i}", 2 + (ulong)i).IsStuck = true;
        _node.Node.Flow.Overload.Rates.Add(route: 100, cost: 100 << 20, _node.Time.Now);
        Publish(mebibytes: 26);
        Advance(500);
        Publish(mebibytes: 1);

        Assert.Equal(PacingReason.StarvedReader, _node.Node.Flow.Overload.Reason);
    }

    [Fact]
    public void Paced_publisher_logs_its_slow_reader_once_a_minute()
    {
        var lines = _node.Information;
        var peer = _node.Link("slow", 2);
        for (var burst = 0; burst < 3; burst++)
        {
            peer.Receive(new LinkRecord(RecordType.Pause, null, new byte[] { 1 }));
            Publish(mebibytes: 3);
            Advance(FlowController.PauseLogIntervalMs / 2);
        }

        Assert.Equal(2, lines.Count);
        Assert.All(lines, line => Assert.Contains("the peer slow", line));
    }

    private static LinkRecord Report(params ulong[] nodes)
    {
        var body = new byte[nodes.Length * LinkRecord.StarvedNodeSize];
        Array.Fill(body, (byte)1);
        foreach (var (index, node) in nodes.Index())
            BinaryPrimitives.WriteUInt64BigEndian(body.AsSpan(index * LinkRecord.StarvedNodeSize), node);
        return new LinkRecord(RecordType.Starved, null, body);
    }

    private void Advance(long milliseconds) => _node.Advance(TimeSpan.FromMilliseconds(milliseconds));

    private void Publish(int mebibytes)
    {
        for (var i = 0; i < 16 * mebibytes; i++) _node.Append($"{_count++}".PadRight(64 << 10));
    }
}
