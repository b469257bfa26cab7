using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Nodes;

/// <summary>
/// A node normally reports ready ("caught up") only after it has synced with its peers. With the isolation timeout
/// <c>alone-after</c>, it also does so once no peer has been reachable for that long.
/// </summary>
public sealed class IsolatedNodeReadinessTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Node_that_reaches_no_peer_reports_ready_only_after_the_isolation_timeout()
    {
        var patient = new ScriptedNodeHarness();
        var alone = new ScriptedNodeHarness(new FloodSettings { AloneAfter = 10 * Second });
        foreach (var node in new[] { patient, alone }) node.Connect("other");
        var waits = new CallResultRecorder<bool>();
        alone.Node.WhenCaughtUp(waits, alone.At);
        foreach (var node in new[] { patient, alone }) node.Advance(9 * Second);
        Assert.False(waits.Outcome || alone.Node.HasCaughtUp);

        alone.Advance(2 * Second);
        patient.Advance(TimeSpan.FromHours(1));
        Assert.True(waits.Outcome && alone.Node.Stats().IsCaughtUp);
        Assert.False(patient.Node.HasCaughtUp);
    }

    [Fact]
    public void Isolation_timeout_restarts_when_a_standalone_node_is_told_to_expect_peers()
    {
        var node = new ScriptedNodeHarness(new FloodSettings { AloneAfter = 10 * Second });
        node.Advance(60 * Second);
        Assert.True(node.Node.HasCaughtUp);
        node.Node.ExpectPeers(true, node.At);
        Assert.False(node.Node.HasCaughtUp);
        node.Advance(11 * Second);
        Assert.True(node.Node.HasCaughtUp);
    }

    [Fact]
    public void Isolation_timeout_restarts_when_a_peer_address_is_added()
    {
        var node = new ScriptedNodeHarness(new FloodSettings { AloneAfter = 10 * Second });
        node.Connect("one");
        node.Advance(9 * Second);
        node.Connect("other");
        node.Advance(9 * Second);
        Assert.False(node.Node.HasCaughtUp);
        node.Advance(2 * Second);
        Assert.True(node.Node.HasCaughtUp);
    }

    [Theory]
    [InlineData(0, false), InlineData(10, true)]
    public void Last_remaining_node_stays_ready_only_if_an_isolation_timeout_is_set(int seconds, bool isReady)
    {
        var node = new ScriptedNodeHarness(new FloodSettings { AloneAfter = seconds * Second });
        node.Connect("other");
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("other", 9));
        node.Links[0].Receive(LinkSamples.Control(RecordType.CaughtUp, 1));
        Assert.True(node.Node.HasCaughtUp);
        node.Links[0].CloseRemotely(LinkEnd.Leaving);
        node.Links[0].Terminate();
        Assert.Equal(isReady, node.Node.HasCaughtUp);
    }
}
