using FloodActors.Wire;

namespace FloodActors.Tests.Nodes;

/// <summary>The <c>flood.label</c> setting names a cluster. Nodes with different labels refuse to connect.</summary>
public sealed class ClusterLabelIsolationTests
{
    private static readonly FloodSettings Production = new() { Label = "production" };

    [Fact]
    public void Node_with_a_different_cluster_label_is_refused_and_the_event_names_both_labels()
    {
        var node = new ScriptedNodeHarness(Production);
        var refused = node.Hello(InfoOf("there", "staging"), 1);
        Assert.Equal(LinkEnd.OtherFlood, refused?.Cause);
        foreach (var reason in new[] { refused!.Reason, Assert.Single(node.Events.OfType<PeerRefused>()).Reason })
        {
            Assert.Contains("here belongs to the flood 'production'", reason, StringComparison.Ordinal);
            Assert.Contains("there to the flood 'staging'", reason, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Dialling_node_closes_the_link_when_the_peer_has_a_different_cluster_label()
    {
        var node = new ScriptedNodeHarness(Production);
        node.Connect("there");
        node.Links[0].Ready(InfoOf("there", "staging"));
        Assert.Equal(LinkEnd.OtherFlood, node.Links[0].Closed?.Cause);
    }

    [Theory]
    [InlineData("production", "production"), InlineData("production", ""), InlineData("", "staging")]
    public void Nodes_connect_if_their_labels_match_or_either_has_no_label(string label, string other)
    {
        var node = new ScriptedNodeHarness(new FloodSettings { Label = label });
        Assert.Null(node.Hello(InfoOf("there", other), 1));
        node.Links[0].Ready(node.Links[0].Setup.Peer!);
        Assert.True(node.Links[0].IsOpen);
    }

    [Fact]
    public void Labelled_node_connects_to_a_probe_which_cannot_send_a_label()
    {
        var node = new ScriptedNodeHarness(Production);
        node.Connect("there");
        node.Links[0].Ready(ScriptedNodeHarness.InfoOf("there", 9, ProtocolCapabilities.Probe));
        Assert.True(node.Links[0].IsOpen);
    }

    private static NodeHandshakeInfo InfoOf(string host, string label) =>
        ScriptedNodeHarness.InfoOf(host, 9) with { Label = label };
}
