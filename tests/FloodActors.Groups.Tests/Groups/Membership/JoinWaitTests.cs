using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests, under virtual time, the waits that keep a new member from working beside an unseen one.</summary>
public sealed class JoinWaitTests
{
    private static readonly Member Other = new(2, "node2");
    private static readonly GroupTimeouts Timeouts = new();

    private readonly GroupMemberTestHarness _node = new();

    [Fact]
    public void Process_pause_does_not_count_towards_the_wait_for_absent_peers()
    {
        _node.Pause(Timeouts.AbsentPeerMs);
        RunWithoutLinks(Timeouts.AbsentPeerMs);
        Assert.False(_node.Member.HasJoined);

        RunWithoutLinks(1_000);
        Assert.True(_node.Member.HasJoined);
    }

    [Fact]
    public void Member_that_was_paused_before_its_first_view_starts_nothing_until_its_links_can_have_reopened()
    {
        _node.Publish();
        Assert.Null(_node.Run(400).Member.View);
        _node.Pause(60_000);

        Assert.Empty(_node.Run(Timeouts.RelinkMs).Calls);
        Assert.Single(_node.Run(1_000).Calls);
    }

    [Fact]
    public void Member_waits_for_the_running_calls_of_one_that_acknowledges_its_view_before_presence_shows_it()
    {
        var view = _node.Run(2_000).Member.View!;
        _node.Receive(Other, new ViewAck(view.Id, view.Rule, PartitionSet.All, HasLeft: false));
        _node.Publish();

        Assert.Empty(_node.Run(Timeouts.AckTimeoutMs - 500).Calls);
        Assert.Single(_node.Run(1_000).Calls);
    }

    [Fact]
    public void Waits_for_peers_and_for_the_last_owner_add_up_to_one_reported_stall()
    {
        _node.Receive(Other, new View(new ViewId(1, Other.Id), "", [Other], new int[PartitionSet.Capacity], []));
        _node.Publish();
        RunWithoutLinks(Timeouts.StallMs - 10_000);

        Assert.Empty(_node.Run(9_000).Problems);
        Assert.Contains("cannot start work", Assert.Single(_node.Run(3_000).Problems), StringComparison.Ordinal);
    }

    private void RunWithoutLinks(long durationMs)
    {
        for (var end = _node.Now + durationMs; _node.Now < end; _node.Pause(200))
        {
            _node.Member.Advance(_node.Now);
            _node.Member.OnLogEnd(new PeerSyncSnapshot(IsCaughtUp: false, [], []));
            _node.Member.Tick();
        }
    }
}
