using FloodActors.Wire;

namespace FloodActors.Tests.Nodes;

/// <summary>Tests when a node dials and redials.</summary>
public sealed class DialerTests
{
    [Fact]
    public void Redial_after_a_temporary_refusal_uses_a_new_session()
    {
        var node = new ScriptedNodeHarness();
        node.Connect("there");
        for (var refused = 1; refused <= 3; refused++)
        {
            node.Links[^1].CloseRemotely(LinkEnd.TooManyPeers);
            node.Links[^1].Terminate();
            node.Advance(TimeSpan.FromSeconds(3));
            Assert.Equal(refused + 1, node.Links.Select(link => link.Setup.Session).Distinct().Count());
        }
        node.Links[^1].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        Assert.True(node.Links[^1].IsOpen);
    }

    [Fact]
    public void Refused_handshake_is_refused_again_unless_it_is_retried_with_a_new_session_id()
    {
        var node = new ScriptedNodeHarness(new FloodSettings { MaxPendingLinks = 1 });
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("a", 11), 1));
        Assert.Equal(LinkEnd.TooManyPeers, node.Hello(ScriptedNodeHarness.InfoOf("a", 12), 2)?.Cause);
        node.Links[0].CloseRemotely(LinkEnd.Leaving);
        node.Links[0].Terminate();
        Assert.Equal(LinkEnd.TooManyPeers, node.Hello(ScriptedNodeHarness.InfoOf("a", 12), 2)?.Cause);
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("a", 12), 3));
    }

    [Fact]
    public void Handshake_deferred_at_the_pending_link_limit_is_admitted_on_retry()
    {
        var node = new ScriptedNodeHarness(new FloodSettings { MaxPendingLinks = 1 });
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("a", 11), 1));
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("b", 12), 2));
        var first = Assert.Single(node.Links);
        first.Ready(ScriptedNodeHarness.InfoOf("a", 11));
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("b", 12), 2));
        Assert.Equal(2, node.Links.Count);
        Assert.DoesNotContain(node.Events, told => told is PeerRefused);
    }

    [Fact]
    public void Connect_that_races_with_a_remote_disconnect_redials()
    {
        var node = new ScriptedNodeHarness();
        node.Connect("there");
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        node.Links[0].AckAll();
        // The peer's disconnect message is already in flight.
        var wanted = node.Connect("there");
        node.Links[0].CloseRemotely(LinkEnd.Disconnected);
        node.Links[0].Terminate();
        node.Advance(TimeSpan.FromSeconds(3));
        Assert.Null(wanted.Outcome);
        node.Links[1].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        Assert.IsType<Connected>(wanted.Outcome);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Disconnect_also_closes_a_pending_dial(bool byPeer)
    {
        var node = new ScriptedNodeHarness();
        var wanted = node.Connect("there");
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("there", 9), 1));
        node.Links[1].Ready(node.Links[1].Setup.Peer!);
        Assert.IsType<Connected>(wanted.Outcome);
        if (byPeer) node.Links[1].CloseRemotely(LinkEnd.Disconnected);
        else Assert.True(node.Node.Disconnect("there", "the test wants it", node.At));
        Assert.Equal(LinkEnd.Disconnected, node.Links[0].Closed?.Cause);
    }

    [Fact]
    public void Node_does_not_redial_when_the_peer_disconnects_after_Connect_has_completed()
    {
        var node = new ScriptedNodeHarness();
        node.Connect("there");
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        node.Links[0].AckAll();
        var wanted = node.Connect("there");
        node.Links[0].AckAll();
        node.Links[0].AckAll(); // acknowledges the probe
        Assert.IsType<Connected>(wanted.Outcome);
        node.Links[0].CloseRemotely(LinkEnd.Disconnected);
        node.Links[0].Terminate();
        node.Advance(TimeSpan.FromSeconds(3));
        Assert.Single(node.Links);
    }

    [Fact]
    public void Peer_with_an_inbound_link_is_not_reported_as_unreachable()
    {
        var node = new ScriptedNodeHarness();
        node.Connect("there");
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("there", 9), 1));
        node.Links[1].Ready(node.Links[1].Setup.Peer!);
        node.Links[0].ReportUnanswered();
        Assert.DoesNotContain(node.Events, e => e is PeerUnreachable);
        node.Links[1].CloseRemotely(LinkEnd.Timeout);
        node.Links[1].Terminate();
        node.Links[0].ReportUnanswered();
        Assert.Single(node.Events.OfType<PeerUnreachable>());
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Peer_that_left_gracefully_is_reported_unreachable_only_after_a_grace_period(bool isDialled)
    {
        var node = new ScriptedNodeHarness();
        node.Connect("there");
        LinkThenLose(node, isDialled, LinkEnd.Leaving);
        Assert.DoesNotContain(node.Events, e => e is PeerUnreachable);
        node.Advance(node.Settings.PeerGrace);
        Assert.Single(node.Events.OfType<PeerUnreachable>());
    }

    [Fact]
    public void Peer_that_has_not_started_causes_a_warning_only_after_a_long_wait()
    {
        var node = new ScriptedNodeHarness { Hint = ("refused", false) };
        node.Connect("there");
        node.Links[0].ReportUnanswered();
        Assert.True(Assert.Single(node.Events.OfType<PeerUnreachable>()).MayBeStarting);
        node.Advance(TimeSpan.FromMinutes(2));
        Assert.Empty(node.Warnings);
        node.Advance(TimeSpan.FromMinutes(10));
        Assert.EndsWith("refused", Assert.Single(node.Warnings), StringComparison.Ordinal);
        Assert.Single(node.Events.OfType<PeerUnreachable>());
    }

    [Fact]
    public void Permanent_dial_error_is_reported_as_soon_as_it_is_detected()
    {
        var node = new ScriptedNodeHarness();
        node.Connect("early");
        node.Links[0].ReportUnanswered();
        node.Hint = ("write that", true);
        node.Connect("late");
        node.Links[1].ReportUnanswered();
        Assert.Equal([true, false], node.Events.OfType<PeerUnreachable>().Select(e => e.MayBeStarting));
        node.Advance(TimeSpan.FromSeconds(1));
        Assert.Contains("early", Assert.Single(node.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Peer_that_was_connected_once_is_reported_as_unreachable_without_a_startup_grace_period(bool isDialled)
    {
        var node = new ScriptedNodeHarness();
        node.Connect("there");
        node.Links[0].ReportUnanswered();
        LinkThenLose(node, isDialled, LinkEnd.Timeout);
        Assert.Equal([true, false], node.Events.OfType<PeerUnreachable>().Select(e => e.MayBeStarting));
        node.Advance(TimeSpan.FromMinutes(10));
        Assert.Empty(node.Warnings);
    }

    [Fact]
    public void Timed_out_inbound_handshake_is_reported_only_if_the_peer_repeats_it()
    {
        var node = new ScriptedNodeHarness();
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("there", 9), 1));
        node.Links[0].CloseRemotely(LinkEnd.Timeout);
        node.Links[0].Terminate();
        Assert.Empty(node.Events);
        node.Hello(ScriptedNodeHarness.InfoOf("there", 9), 1);
        Assert.Equal(LinkEnd.Timeout, Assert.Single(node.Events.OfType<PeerRefused>()).Cause);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Disconnect_event_identifies_which_side_left(bool isPeer)
    {
        var node = new ScriptedNodeHarness();
        node.Connect("there");
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9));
        if (isPeer) node.Links[0].CloseRemotely(LinkEnd.Leaving);
        else node.Node.Leave(new CallResultRecorder<FlushResult>(), node.At);
        for (var i = 0; i < 9 && !isPeer; i++) node.Links[0].AckAll();
        node.Links[0].Terminate();
        var goodbye = Assert.Single(node.Events.OfType<PeerDisconnected>());
        Assert.Equal((LinkEnd.Leaving, isPeer), (goodbye.Cause, goodbye.HasLeft));
    }

    [Fact]
    public void Link_uses_the_capabilities_common_to_both_ends()
    {
        var (own, node) = (ProtocolCapabilities.Own, new ScriptedNodeHarness());
        node.Connect("probe");
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("probe", 9, ProtocolCapabilities.Probe));
        var later = new ProtocolCapabilities(6, own.Features | (LinkFeatures)(1UL << 63));
        Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("later", 10, later), 1));
        node.Links[1].Ready(node.Links[1].Setup.Peer!);
        Assert.Equal(own, node.Links[0].Setup.Self.Capabilities);
        Assert.Equal(ProtocolCapabilities.Probe, node.Links[0].Link.Peer?.Capabilities);
        Assert.Equal(own, node.Links[1].Link.Peer?.Capabilities);
    }

    /// <summary>
    /// Establishes a link to a dialled peer from either side, closes it, and leaves the redial unanswered.
    /// </summary>
    private static void LinkThenLose(ScriptedNodeHarness node, bool isDialled, LinkEnd cause)
    {
        var link = node.Links[0];
        if (!isDialled)
        {
            Assert.Null(node.Hello(ScriptedNodeHarness.InfoOf("there", 9), 1));
            link = node.Links[1];
        }
        link.Ready(ScriptedNodeHarness.InfoOf("there", 9));
        link.CloseRemotely(cause);
        link.Terminate();
        node.Advance(TimeSpan.FromSeconds(3));
        node.Links[isDialled ? ^1 : 0].ReportUnanswered();
    }
}
