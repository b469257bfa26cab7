using System.Numerics;
using FloodActors.Wire;

namespace FloodActors.Tests.Links;

/// <summary>A node that lacks a required link feature is refused in the handshake, whichever node dials.</summary>
public sealed class OldNodeRefusalTests
{
    private const string Reason = "the FloodActors version of old is too old for this link: first upgrade that node to "
        + "the build 7638116e, or replace it";

    private const ulong FeaturesOf7638116e = 0x7FD1_1DFF;

    private readonly ScriptedNodeHarness _node = new();
    private readonly List<FloodEvent> _events = [];

    public OldNodeRefusalTests() => _node.Node.State.Events.Observer = _events.Add;

    /// <summary>No features, as in 0.1.0, and all required features but one.</summary>
    public static TheoryData<ulong> OldFeatures =>
    [
        0,
        .. Enumerable.Range(0, 64).Select(bit => FeaturesOf7638116e & ~(1UL << bit))
            .Where(features => features != FeaturesOf7638116e),
    ];

    [Theory, MemberData(nameof(OldFeatures))]
    public void Old_node_that_keeps_dialling_is_told_why_each_time_and_reported_once(ulong features)
    {
        for (var session = 1UL; session <= 20; session++)
        {
            var refusal = _node.Hello(Old(features), session);
            Assert.Equal((LinkEnd.Version, Reason), (refusal?.Cause, refusal?.Reason));
            _node.Advance(TimeSpan.FromSeconds(5));
        }

        Assert.Empty(_node.Links);
        Assert.Equal([new PeerRefused("old", Reason, LinkEnd.Version)], _events);
    }

    [Theory, MemberData(nameof(OldFeatures))]
    public void Dialled_old_node_is_reported_once_and_linked_after_its_upgrade(ulong features)
    {
        var connect = _node.Connect("old");
        for (var attempt = 1; attempt <= 5; attempt++)
        {
            var link = _node.Links[^1];
            link.Ready(Old(features));
            Assert.Equal((false, LinkEnd.Version, Reason), (link.IsOpen, link.Link.End.Cause, link.Link.End.Reason));
            link.Terminate();
            _node.Advance(_node.Settings.RedialMax * 2);
        }

        Assert.Equal(new ConnectRefused(LinkEnd.Version, Reason), connect.Outcome);
        Assert.Equal(Reason, Assert.Single(_events.OfType<PeerRefused>()).Reason);
        _node.Links[^1].Ready(Old(FeaturesOf7638116e));
        Assert.True(_node.Links[^1].IsOpen);
    }

    [Fact]
    public void Required_features_are_the_23_of_the_upgrade_build()
    {
        Assert.Equal(FeaturesOf7638116e, (ulong)ProtocolCapabilities.Required);
        Assert.Equal(23, BitOperations.PopCount(FeaturesOf7638116e));
        Assert.True(ProtocolCapabilities.Own.Has(ProtocolCapabilities.Required));
    }

    [Theory, InlineData(0, null), InlineData(7, LinkEnd.Version)]
    public void Probe_is_admitted_unless_it_claims_a_store(ulong log, LinkEnd? refusal)
    {
        var probe = ScriptedNodeHarness.InfoOf("probe", 9, ProtocolCapabilities.Probe) with { Log = log };
        Assert.Equal(refusal, _node.Hello(probe, session: 1)?.Cause);
    }

    private static NodeHandshakeInfo Old(ulong features) =>
        ScriptedNodeHarness.InfoOf("old", 9, new(LinkMessage.Version, (LinkFeatures)features));
}
