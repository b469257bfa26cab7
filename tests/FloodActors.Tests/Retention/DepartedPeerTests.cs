using FloodActors.Log;
using FloodActors.Retention;

namespace FloodActors.Tests.Retention;

/// <summary>Tests what a node stores about peers that have left their subscriber positions with it.</summary>
public sealed class DepartedPeerTests
{
    private const int PositionBytes = 10_000;

    [Fact]
    public void Ten_times_the_departed_peers_add_only_their_names_to_a_write()
    {
        var (few, many) = (Save(AfterDepartures(10)), Save(AfterDepartures(100)));

        Assert.InRange(many.Length, few.Length, few.Length * 1.1);
    }

    [Fact]
    public void Subscriber_positions_are_not_written_once_the_catch_up_window_has_passed_them()
    {
        var node = AfterDepartures(3);
        for (var i = 0; i < 3; i++) node.Append($"m{i}");
        Assert.True(Save(node).Length > 3 * PositionBytes);

        node.Advance(node.Settings.CatchUpWindow);
        node.Append("later");

        Assert.InRange(Save(node).Length, 1, PositionBytes / 10);
    }

    [Fact]
    public void Killed_node_returns_the_latest_positions_and_reports_a_loss_in_place_of_the_others()
    {
        var restored = Restore(Save(AfterDepartures(100)));

        Assert.True(restored.Take("pod-100") is { SubscriberPositions.Length: PositionBytes, Missed: 0 });
        Assert.True(restored.Take("pod-1") is { SubscriberPositions: null, Missed: 1 });
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Node_that_keeps_running_or_restarts_gracefully_returns_all_positions(bool restarts)
    {
        var node = AfterDepartures(100);
        var positions = node.State.PeerPositions;
        var stored = Save(node);
        if (restarts)
        {
            node.State.Subscribers.AdvanceNodePhase(ShutdownPhase.Leaving);
            positions = Restore(positions.HasUnsaved ? Save(node) : stored);
        }

        Assert.True(positions.Take("pod-1") is { SubscriberPositions.Length: PositionBytes, Missed: 0 });
    }

    private static NodeStateHarness AfterDepartures(int count)
    {
        var node = new NodeStateHarness(s => s with { Capacity = 1, CatchUpWindow = TimeSpan.FromMinutes(15) });
        for (var i = 1; i <= count; i++)
        {
            var peer = node.Connect($"pod-{i}", incarnation: 100 + (ulong)i);
            peer.Gaps.SubscriberPositions = new byte[PositionBytes];
            node.State.Disconnect(peer, keep: false, node.Time.Now, hasLeft: true);
        }
        return node;
    }

    private static byte[] Save(NodeStateHarness node)
    {
        var snapshot = node.State.PeerPositions.TakeSnapshot(node.Time.WallTicks);
        node.State.PeerPositions.OnSnapshotSaved();
        Assert.False(node.State.PeerPositions.HasUnsaved);
        return snapshot!;
    }

    private static PeerPositions Restore(byte[] snapshot)
    {
        var positions = AfterDepartures(0).State.PeerPositions;
        positions.Restore(snapshot);
        return positions;
    }
}
