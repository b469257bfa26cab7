using FloodActors.Nodes;

namespace FloodActors.Tests.Nodes;

public sealed class StalledLinkPauseTests
{
    private readonly NodeHarness _node = new(_ => new FloodSettings { MaxLag = 4 << 20, Capacity = 1 });
    private int _count;

    private bool IsPaused => _node.PauseOf(PublisherKind.LinkBound) > 0;

    [Fact]
    public void Adapter_waits_for_a_stalled_link_again_when_the_backlog_is_nearly_full_but_only_until_the_timeout()
    {
        _node.Link("peer", 2).IsStuck = true;
        Publish(16);
        _node.Advance(TimeSpan.FromMilliseconds(ReaderProgress.StallTimeoutMs));
        while (!IsPaused && _count < 100) Publish(1);
        Assert.InRange(_count, 56, 80);
        Assert.Equal(0, _node.Node.State.Counters.Skipped);

        for (var waited = 0; waited < FlowController.LinkTimeoutMs; waited += 250)
        {
            Assert.True(IsPaused);
            _node.Advance(TimeSpan.FromMilliseconds(250));
        }
        // Skipped messages are no progress, and must not start another wait.
        for (var i = 0; i < 64; i++)
        {
            Publish(1);
            Assert.False(IsPaused);
        }
        Assert.NotEqual(0, _node.Node.State.Counters.Skipped);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Adapter_stops_waiting_for_a_trickling_link_only_if_other_publishers_overrun_it(bool isOverrun)
    {
        var peer = _node.Link("peer", 2);
        peer.IsStuck = true;
        Publish(60);

        for (var waited = 0; waited < 2 * FlowController.LinkTimeoutMs; waited += 250)
        {
            peer.Link.ArrivedFrames.Value++;
            if (isOverrun) Publish(1);
            _node.Advance(TimeSpan.FromMilliseconds(250));
        }

        Assert.Equal((isOverrun, !isOverrun), (_node.Node.State.Counters.Skipped > 0, IsPaused));
    }

    private void Publish(int count)
    {
        for (var i = 0; i < count; i++) _node.Append($"{_count++}".PadRight(64 << 10));
    }
}
