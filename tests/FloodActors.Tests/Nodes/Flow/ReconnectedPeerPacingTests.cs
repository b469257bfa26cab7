using FloodActors.Nodes;

namespace FloodActors.Tests.Nodes;

public sealed class ReconnectedPeerPacingTests
{
    private readonly NodeHarness _node = new(_ => new FloodSettings());
    private int _count;

    [Theory, InlineData(2, false), InlineData(10, true)]
    public void Only_the_growth_of_the_backlog_since_the_reconnection_holds_publishers(int mebibytes, bool holds)
    {
        LinkStuckPeers(firstSession: 10);
        Publish(mebibytes: 18);
        LinkStuckPeers(firstSession: 20);
        Publish(mebibytes);
        _node.Advance(TimeSpan.FromMilliseconds(500));
        Publish(mebibytes: 1);

        Assert.Equal(holds, _node.PauseOf(PublisherKind.Bulk) > FlowController.BriefPauseMs);
    }

    private void LinkStuckPeers(ulong firstSession)
    {
        for (var i = 0u; i < 2; i++) _node.Link($"peer {i}", 2 + i, session: firstSession + i).IsStuck = true;
    }

    private void Publish(int mebibytes)
    {
        for (var i = 0; i < 16 * mebibytes; i++) _node.Append($"{_count++}".PadRight(64 << 10));
    }
}
