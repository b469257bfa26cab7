using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Replication;

/// <summary>Tests when a node's initial sync is complete.</summary>
public sealed class InitialSyncTests
{
    private static readonly LinkRecord CaughtUpComplete = LinkSamples.Control(RecordType.CaughtUp, 1);
    private static readonly LinkRecord CaughtUpPartial = LinkSamples.Control(RecordType.CaughtUp, 0);

    [Fact]
    public void Node_is_caught_up_without_peers_but_not_while_its_peers_are_unreachable()
    {
        Assert.True(new ScriptedNodeHarness().Node.HasCaughtUp);
        var node = new ScriptedNodeHarness(WithPeers("there"));
        var waiting = WhenCaughtUp(node);
        node.Advance(TimeSpan.FromMinutes(10));
        Assert.False(node.Node.Stats().IsCaughtUp);
        Assert.False(waiting.Outcome);
        node.Node.Disconnect(ScriptedNodeHarness.AddressOf("there").Text, "the test wants it", node.At);
        node.Links[0].Terminate();
        Assert.True(waiting.Outcome);
    }

    [Fact]
    public void Node_is_caught_up_when_every_peer_has_completed_its_initial_sync()
    {
        var node = new ScriptedNodeHarness(WithPeers("one", "two"));
        var waiting = WhenCaughtUp(node);
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("one", 9));
        node.Links[1].Ready(ScriptedNodeHarness.InfoOf("two", 10));
        node.Links[0].Receive(CaughtUpComplete);
        Assert.Equal([true, false], node.Node.Peers().Select(peer => peer.IsCaughtUp));
        Assert.False(waiting.Outcome);
        node.Links[1].Receive(CaughtUpComplete);
        Assert.True(waiting.Outcome);
        Assert.Equal(["one", "two"], CaughtUpPeers(node));
    }

    [Fact]
    public void Initial_sync_is_incomplete_until_every_message_announced_by_the_peer_has_arrived()
    {
        var node = new ScriptedNodeHarness(WithPeers("there"));
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        var missing = LinkSamples.Message("x"u8.ToArray(), new MessageId(77, 1));
        var id = new byte[LinkRecord.AnnouncementSize];
        missing.Id.WriteTo(id);
        node.Links[0].Receive(LinkSamples.Control(RecordType.Offer, id), CaughtUpComplete);
        Assert.False(node.Node.HasCaughtUp);
        node.Links[0].Receive(new LinkRecord(missing, RecordType.Answer));
        Assert.True(node.Node.HasCaughtUp);
        Assert.Equal(["there"], CaughtUpPeers(node));
    }

    /// <summary>
    /// A node that is caught up does not wait for the sync of a peer that joins later. Otherwise every join would make
    /// the cluster's nodes unready.
    /// </summary>
    [Fact]
    public void Node_stays_caught_up_while_others_join_but_not_when_isolated()
    {
        var node = new ScriptedNodeHarness(WithPeers("there"));
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        node.Links[0].Receive(CaughtUpComplete);
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("joiner", 10), 1));
        node.Links[1].Ready(node.Links[1].Setup.Peer!);
        Assert.True(node.Node.HasCaughtUp);
        var waiting = WhenCaughtUp(node);
        Assert.False(waiting.Outcome); // the wait includes the joiner
        node.Links[1].Receive(CaughtUpPartial);
        Assert.True(waiting.Outcome);
        foreach (var link in node.Links.Take(2))
        {
            link.CloseRemotely(LinkEnd.Timeout);
            link.Terminate();
        }
        Assert.False(node.Node.HasCaughtUp);
    }

    [Fact]
    public void CaughtUp_record_is_sent_after_the_backlog_and_again_when_the_sender_finishes_its_own_sync()
    {
        var node = new ScriptedNodeHarness(WithPeers("source"));
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("there", 10), 1));
        node.Links[1].Ready(node.Links[1].Setup.Peer!);
        node.Links[1].AckAll();
        var first = Assert.Single(node.Links[1].Sent[^1], record => record.Type == RecordType.CaughtUp);
        Assert.Equal(CaughtUpPartial.Control.Span[0], first.Control.Span[0]);
        node.Links[1].AckAll();
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("source", 9));
        var message = LinkSamples.Message("x"u8.ToArray(), new MessageId(77, 1));
        node.Links[0].Receive(new LinkRecord(message), CaughtUpComplete);
        node.Links[1].AckAll();
        node.Links[1].Receive(CaughtUpPartial);
        node.Links[1].AckAll();
        var given = node.Links[1].Sent.SelectMany(records => records).Select(record => record.Type)
            .Where(type => type is not (RecordType.Prune or RecordType.CatchUpRequest));
        Assert.Equal([RecordType.CaughtUp, RecordType.Message, RecordType.CaughtUp], given);
        Assert.Equal(CaughtUpComplete.Control.Span[0], node.Links[1].Sent[^1][^1].Control.Span[0]);
    }

    [Fact]
    public void Nodes_that_start_together_are_caught_up_after_a_quiet_period()
    {
        var node = new ScriptedNodeHarness(WithPeers("there"));
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        node.Links[0].Receive(CaughtUpPartial);
        Assert.Equal(["there"], CaughtUpPeers(node));
        node.Advance(TimeSpan.FromMilliseconds(750));
        node.Links[0].Receive(new LinkRecord(LinkSamples.Message("x"u8.ToArray(), new MessageId(77, 1))));
        node.Advance(TimeSpan.FromMilliseconds(750));
        Assert.False(node.Node.HasCaughtUp);
        node.Advance(TimeSpan.FromMilliseconds(750));
        Assert.True(node.Node.HasCaughtUp);
    }

    /// <summary>
    /// Newly published messages do not restart the quiet period that ends the initial sync. Otherwise nodes that start
    /// together under load would be unready for half a minute.
    /// </summary>
    [Theory]
    [InlineData(true), InlineData(false)]
    public void Nodes_that_start_together_catch_up_while_new_messages_flow(bool isOfPeer)
    {
        var node = new ScriptedNodeHarness(WithPeers("there"));
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        node.Links[0].Receive(CaughtUpPartial);
        for (var number = 1UL; number <= 4; number++)
        {
            Assert.False(node.Node.HasCaughtUp);
            node.Advance(TimeSpan.FromMilliseconds(250));
            node.Links[0].Receive(new LinkRecord(New(new MessageId(isOfPeer ? 9UL : 77UL, number))));
        }
        Assert.True(node.Node.HasCaughtUp);

        FloodMessage New(MessageId id)
        {
            var message = LinkSamples.Message("x"u8.ToArray(), id);
            if (isOfPeer) return message;
            var header = MessageHeader.Create(default, null);
            MessageHeader.Stamp(header, node.At.WallTicks);
            return new FloodMessage(id, message.Kind, message.Body, message.Author, 0, 0, null, 1, null)
            {
                Header = header,
            };
        }
    }

    [Fact]
    public void Sync_with_a_probe_ends_after_a_quiet_period_instead_of_a_CaughtUp_record()
    {
        var node = new ScriptedNodeHarness(WithPeers("there"));
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9, ProtocolCapabilities.Probe));
        node.Links[0].AckAll();
        Assert.Empty(node.Links[0].Sent);
        Assert.Empty(CaughtUpPeers(node));
        node.Advance(TimeSpan.FromMilliseconds(1250));
        Assert.True(node.Node.HasCaughtUp);
        Assert.Equal(["there"], CaughtUpPeers(node));
    }

    /// <summary>Service discovery can know that peers exist before the node has their addresses.</summary>
    [Fact]
    public void Node_is_not_caught_up_while_discovery_says_that_peers_exist()
    {
        var node = new ScriptedNodeHarness();
        node.Node.ExpectPeers(true, node.At);
        var waiting = WhenCaughtUp(node);
        Assert.False(waiting.Outcome);
        node.Node.ExpectPeers(false, node.At);
        Assert.True(waiting.Outcome);
    }

    private static FloodSettings WithPeers(params string[] hosts) => new()
    {
        Peers = [.. hosts.Select(host => ScriptedNodeHarness.AddressOf(host).Text)],
    };

    private static CallResultRecorder<bool> WhenCaughtUp(ScriptedNodeHarness node)
    {
        var answer = new CallResultRecorder<bool>();
        node.Node.WhenCaughtUp(answer, node.At);
        return answer;
    }

    private static IEnumerable<string> CaughtUpPeers(ScriptedNodeHarness node)
    {
        var events = node.Node.State.Events;
        for (var i = events.First; i < events.Next; i++)
            if (events[i] is PeerCaughtUp told) yield return told.Peer;
    }
}
