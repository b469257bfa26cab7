using FloodActors.Storage;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Tests.Subscriptions.Restarts;

/// <summary>Tests the records in which a store or a peer keeps the positions.</summary>
public sealed class PositionRecordTests
{
    [Fact]
    public void Positions_are_sent_again_if_the_first_link_of_the_next_run_is_forgotten()
    {
        var (node, session) = (new NodeHarness(_ => new FloodSettings()), 0UL);
        byte[] positions = [1, 2, 3];
        var leaving = Link(incarnation: 2);
        leaving.Receive(new LinkRecord(RecordType.SubscriberPositions, null, positions));
        Forget(leaving);
        Forget(Link(incarnation: 3));

        var returned = Link(incarnation: 3).Records.Where(record => record.Type == RecordType.PreviousPositions);

        Assert.Equal(positions, Assert.Single(returned).Control.ToArray());

        FakeRemotePeer Link(ulong incarnation)
        {
            var peer = node.Link("peer", incarnation, isNode: true, ++session);
            node.Serve();
            return peer;
        }

        void Forget(FakeRemotePeer peer)
        {
            peer.IsStuck = true;
            node.Node.OnEnded(peer.Link, LinkEnd.Disconnected, "the peer has closed the link", node.Time);
            node.Node.OnGone(peer.Link, node.Time);
            Assert.Empty(node.Node.State.Peers);
        }
    }

    [Fact]
    public void Stored_points_by_topic_are_read_and_written_for_earlier_releases()
    {
        var run = new NodeRun(stored: new RecoveredState(Log: 9, new StoreExtentAndSize(), Next: 0)
        {
            ResumePoints = ResumePoint.Encode([("numbers", new ResumePoint(ResumePoint.NoBacklog, 0))], logEnd: 0),
        });
        run.Receive(1, 2, 3);

        Assert.Equal([1L], run.Pull(run.Subscribe(), count: 1));
        run.State.Subscribers.BeginShutdown(hasStartFailed: false);
        Assert.Equal(1, ResumePoint.Decode(run.State.Subscribers.EncodeResumePoints()!, 3)!["numbers"].Position);
    }

    [Fact]
    public void Damaged_positions_are_rejected_with_a_warning()
    {
        var first = new NodeRun();
        first.Subscribe();
        var (bytes, second) = (first.Stop(), new NodeRun());

        for (var i = 0; i < bytes.Length / 2; i++)
        {
            second.State.Subscribers.OnPreviousPositions(bytes[..i]);
            second.State.Subscribers.OnPreviousPositions([.. bytes[..i], (byte)~bytes[i], .. bytes[(i + 1)..]]);
            Assert.Equal(2 * (i + 1), second.Warnings.Count);
        }
    }
}
