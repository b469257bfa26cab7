using FloodActors.Nodes;
using FloodActors.Wire;

namespace FloodActors.Tests.Nodes;

public sealed class LogDelayDetectorTests
{
    private readonly NodeHarness _node = new(_ => new FloodSettings());

    [Theory, InlineData(1000, false), InlineData(3000, true)]
    public void Late_acknowledgement_shows_a_backlog_but_a_missing_one_does_not(int delayMs, bool hasBacklog)
    {
        var peer = _node.Link("peer", 2);
        peer.IsStuck = true;
        _node.Append("message");
        _node.Advance(TimeSpan.FromMilliseconds(delayMs));
        Assert.False(_node.Node.Flow.HasBacklog);

        peer.IsStuck = false;
        _node.Serve();
        peer.AckAll();
        Assert.Equal(hasBacklog, _node.Node.Flow.HasBacklog);
    }

    [Theory, InlineData(1000, false), InlineData(3000, true)]
    public void Late_message_shows_a_backlog_for_a_while(int ageMs, bool hasBacklog)
    {
        var record = new ReceivedRecord(
            RecordType.Message, NodeStateHarness.IdOf("late"), PayloadKind.Text, 1, "late"u8.ToArray());
        record.SetAge(ageMs);
        _node.Link("peer", 2).Receive(record);
        Assert.Equal(hasBacklog, _node.Node.Flow.HasBacklog);

        _node.Advance(TimeSpan.FromMilliseconds(LogDelayDetector.DelayMs));
        Assert.False(_node.Node.Flow.HasBacklog);
    }
}
