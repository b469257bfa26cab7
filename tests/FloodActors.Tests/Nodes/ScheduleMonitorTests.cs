using System.Text;
using FloodActors.Keys;
using FloodActors.Nodes;
using FloodActors.Storage;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Nodes;

/// <summary>What a node reports about its schedule as other stores come and go.</summary>
public sealed class ScheduleMonitorTests
{
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(ScheduleMonitor.RestartGraceMs);

    private readonly ScriptedNodeHarness _node = new(stored: new RecoveredState(7, default, Next: 0));

    private ulong _number = 100;

    private ScheduleMonitor Monitor => _node.Node.ScheduleMonitor;

    [Fact]
    public void Only_store_has_no_unreplicated_messages_even_with_a_client()
    {
        Schedule();
        Link("client", hasStore: false);
        Assert.Equal((1, 0), (Monitor.Measure()!.Waiting, Monitor.Measure()!.Unreplicated));
        Assert.Empty(Monitor.DescribeStorageProblems());
    }

    [Theory]
    [InlineData(LinkEnd.Timeout, 1), InlineData(LinkEnd.Leaving, 0)]
    public void Only_messages_since_the_loss_of_a_store_are_unreplicated(LinkEnd cause, int unreplicated)
    {
        Schedule();
        Unlink(Link("other"), cause);
        Schedule();
        Assert.Equal(unreplicated, Monitor.Measure()!.Unreplicated);
        Assert.Empty(Monitor.DescribeStorageProblems());
        _node.Advance(Grace);
        Assert.Equal(unreplicated, Monitor.DescribeStorageProblems().Count);
    }

    [Fact]
    public void Overdue_message_names_the_clock()
    {
        Schedule(DateTimeOffset.UnixEpoch.AddSeconds(-1));
        Link("other");
        _node.Advance(TimeSpan.FromMinutes(1));
        Schedule(DateTimeOffset.MinValue);
        Assert.Equal(60, Monitor.Measure()!.Overdue.TotalSeconds, tolerance: 0.1);
        _node.Advance(TimeSpan.FromSeconds(61));
        Assert.Contains("clock", Monitor.DescribeMessageProblem(_node.At.WallTicks));
    }

    private void Schedule(DateTimeOffset? dueAt = null)
    {
        var id = Encoding.UTF8.GetBytes($"{++_number}");
        var message = new AppendRequest(PayloadKind.Text, default, default, null)
        {
            Header = MessageHeader.Create(default, TopicCodecAndKey.Of("t", "text")),
        };
        var change = _node.Node.State.Keys.IssueChange(
            ScheduleChange.CreateHeader("t"u8, id, removes: false),
            ScheduledMessage.Encode(id, dueAt ?? DateTimeOffset.MaxValue, message), _node.At);
        Assert.Null(_node.Node.State.Apply(change, _node.At));
    }

    /// <summary>Links a peer, which completes the initial sync and acknowledges everything.</summary>
    private ScriptedPeerLink Link(string name, bool hasStore = true)
    {
        var info = ScriptedNodeHarness.InfoOf(name, ++_number) with { Log = hasStore ? _number : 0 };
        Assert.Null(_node.Hello(info, session: _number));
        var link = _node.Links[^1];
        link.Ready(info);
        if (hasStore)
        {
            var place = new WireReplicationCheckpoint(0, 0, 1000).ToBytes(WireReplicationCheckpoint.Size);
            link.Receive(new LinkRecord(RecordType.Place, null, place));
        }
        link.Receive(LinkSamples.Control(RecordType.CaughtUp, 1));
        for (var round = 0; round < 3; round++) link.AckAll();
        return link;
    }

    private static void Unlink(ScriptedPeerLink link, LinkEnd cause)
    {
        link.CloseRemotely(cause);
        link.Terminate();
    }
}
