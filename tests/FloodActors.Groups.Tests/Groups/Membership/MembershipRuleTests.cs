using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Joining, recovery and handover, under virtual time.</summary>
public sealed class MembershipRuleTests
{
    private static readonly Member Other = new(2, "node2");
    private static readonly int[] OneOwner = new int[PartitionSet.Capacity];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_idle_group_or_singleton_writes_nothing(bool isSingleton)
    {
        var node = new GroupMemberTestHarness(isSingleton: isSingleton, id: 3);
        node.AddResponsiveMember(2);
        node.Receive(Other, new View(new ViewId(1, 2), "", [Other], OneOwner, []));
        var (records, checkpoints) = (node.Run(20_000).Records.Count, node.CheckpointWrites);
        node.Run(600_000);

        Assert.Equal((records, checkpoints), (node.Records.Count, node.CheckpointWrites));
        Assert.True(node.Member.Status.IsHealthy);
    }

    [Fact]
    public void A_new_member_proposes_no_view_until_members_that_join_with_it_have_had_time_to_appear()
    {
        var node = new GroupMemberTestHarness();
        node.AddResponsiveMember(2);
        node.Run(100).Others.Clear(); // the group's last active member has gone

        Assert.Empty(node.Run(800).Records.OfType<View>());
        Assert.Single(node.Run(400).Records.OfType<View>());
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void The_first_view_waits_until_a_starting_member_appears_or_times_out(bool appears)
    {
        var node = new GroupMemberTestHarness();
        node.Receive(Other, new MemberStarting());
        node.Publish();

        Assert.Empty(node.Run(9_000).Calls);
        if (appears) node.AddResponsiveMember(2);
        var views = node.Run(appears ? 3_000 : 1_500).Records.OfType<View>();
        Assert.Equal(appears, Assert.Single(views).Contains(Other.Id));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void A_member_of_the_view_is_replaced_at_once_only_if_presence_has_shown_it(bool wasShown)
    {
        var node = new GroupMemberTestHarness(isSingleton: true);
        if (wasShown) node.Others.Add(new ReachableMember(Other, "", IsActive: false));
        node.Run(400).Receive(Other, new View(new ViewId(1, 2), "", [Other, node.Self], OneOwner, []));
        node.Others.Clear();

        Assert.Equal(wasShown, node.Run(3_000).Calls.Count > 0);
        Assert.Single(node.Run(9_000).Calls);
    }

    [Fact]
    public void The_first_view_waits_for_a_member_with_another_ordering_key_version()
    {
        var node = new GroupMemberTestHarness();
        node.Others.Add(new ReachableMember(Other, "2", IsActive: false)); // it may be proposing a view of its own
        node.Publish();

        Assert.Empty(node.Run(3_000).Calls);
        node.Receive(Other, new ViewAck(node.Member.View!.Id, "2", default, HasLeft: false));
        Assert.Single(node.Run(100).Calls);
    }

    [Fact]
    public void A_missing_majority_is_reported_once_with_the_missing_voters()
    {
        var node = new GroupMemberTestHarness(voters: ["node1", "nod2", "node3"]);
        node.AddResponsiveMember(2);
        node.Publish();
        node.Run(60_000);

        Assert.Empty(node.Calls);
        Assert.Contains("Missing voters: nod2, node3.", Assert.Single(node.Problems), StringComparison.Ordinal);
        var status = node.Member.Status;
        Assert.Equal((GroupState.NoQuorum, false, false), (status.State, status.IsHealthy, status.Quorum!.HasMajority));
    }

    [Theory]
    [InlineData(true, 3_000)]
    [InlineData(false, 33_000)]
    public void After_a_group_restart_a_member_waits_for_previous_members_but_not_for_its_own_old_process(
        bool isPredecessor, long startsWithinMs)
    {
        var (node, last) = (new GroupMemberTestHarness(), new Member(9, "a name that has changed"));
        node.Receive(last, new View(new ViewId(1, last.Id), "", [last], OneOwner, []), isPredecessor);
        node.Publish();

        Assert.Empty(node.Run(startsWithinMs - 3_000).Calls);
        Assert.Single(node.Run(3_000).Calls);
    }

    [Fact]
    public void A_consumer_does_not_join_its_group_while_its_node_is_still_syncing_old_messages()
    {
        var node = new GroupMemberTestHarness();
        for (var now = 0; now < 300_000; now += 250)
        {
            node.Member.Advance(now);
            node.Member.OnLogEnd(new PeerSyncSnapshot(IsCaughtUp: false, [], ["peer"]));
            node.Member.Tick();
        }

        Assert.False(node.Member.HasJoined);
        Assert.Contains("waiting for history", Assert.Single(node.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public void The_offset_and_dead_letters_of_an_earlier_release_become_the_checkpoint()
    {
        var node = new GroupMemberTestHarness(new() { MaxConcurrency = 8 });
        node.Member.Resume(predecessor: 9, resumePosition: 2, isCheckpointed: false);
        var (deadInLog, deadBeforeLog) = (new MessageId(7, 2), new MessageId(6, 1));
        node.Member.RestoreDeadLetterCopy(deadInLog, "failed", 3, position: 1, keyHash: 1);
        node.Member.RestoreDeadLetterCopy(deadBeforeLog, "failed", 3, position: null, keyHash: 1);
        var (finished, _, open) = (node.Publish(), node.Publish(), node.Publish());
        node.Run(5_000);

        Assert.Equal(open, Assert.Single(node.Calls).Item.Id);
        Assert.Equal([deadBeforeLog, deadInLog], node.Member.DeadLetterIds.OrderBy(id => id.High));
        var checkpoint = MessageIdRangeSet.Decode(node.LastCheckpoint);
        Assert.Equal([true, false, false], new[] { finished, deadInLog, open }.Select(checkpoint.Contains));
    }

    [Fact]
    public void The_partitions_of_a_dead_member_start_as_soon_as_the_handover_grace_has_passed()
    {
        var node = new GroupMemberTestHarness { Handler = _ => new HandlerCallResult(HandlerCallOutcome.Succeeded) };
        node.AddResponsiveMember(2);
        node.Run(5_000);
        for (var i = 0; i < 1_000; i++) node.Publish();
        Assert.InRange(node.Run(100).Calls.Count, 400, 600);

        node.Others.Clear();
        // The harness reports the death at its next presence update, 100 ms from now.
        Assert.Equal(1_000, node.Run(100 + new GroupTimeouts().HandoverGraceMs + 60).Calls.Count);
    }

    [Fact]
    public void Missing_heartbeats_remove_a_dead_member_when_presence_information_is_unavailable()
    {
        var node = new GroupMemberTestHarness { HasSilentNodes = true };
        node.AddResponsiveMember(2);
        for (var i = 0; i < 30; i++) node.Run(1_000).Member.OnHeartbeat(2);
        Assert.Equal(2, Assert.Single(node.Records.OfType<View>()).Members.Count);

        node.OnAppended = null;
        Assert.Equal([node.Self], node.Run(6_000).Member.View!.Members);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leaving_consumer_keeps_a_partition_with_a_running_handler_as_long_as_it_responds(bool responds)
    {
        var node = new GroupMemberTestHarness { HasSilentNodes = true };
        node.AddResponsiveMember(2);
        var key = KeyOwnedBy(node.Run(5_000).Member.View!, Other);
        var inFlight = PartitionSet.Of([PartitionSet.PartitionOf(key)]);
        node.Publish(key);
        node.OnAppended = record =>
        {
            if (record is View next && (responds || node.Now < 20_000))
                node.Receive(Other, new ViewAck(next.Id, "", inFlight, HasLeft: true));
        };
        node.Receive(Other, new ViewAck(node.Member.View!.Id, "", inFlight, HasLeft: true));

        Assert.Equal(responds ? 0 : 1, node.Run(120_000).Calls.Count);
    }

    [Fact]
    public void Member_with_a_new_key_version_takes_over_from_a_dead_member_that_still_appears_reachable()
    {
        var node = new GroupMemberTestHarness { HasSilentNodes = true };
        node.Others.Add(new ReachableMember(Other, "old", IsActive: true));
        var view = new View(new ViewId(1, Other.Id), "old", [Other], OneOwner, []);
        node.Receive(Other, view);
        node.Receive(Other, new ViewAck(view.Id, "old", default, HasLeft: false));
        node.Publish();

        Assert.Single(node.Run(60_000).Calls);
    }

    [Fact]
    public void Two_members_that_cannot_see_each_other_as_present_do_not_rebalance_endlessly()
    {
        GroupMemberTestHarness[] nodes = [new(id: 1), new(id: 2)];
        for (var i = 0; i < 2; i++)
        {
            var (from, to) = (nodes[i], nodes[1 - i]);
            from.OnAppended = record => to.Receive(from.Self, record);
        }
        for (var now = 0; now < 600_000; now += 100)
            foreach (var node in nodes) node.Run(100);

        Assert.InRange(nodes.Sum(node => node.Records.OfType<View>().Count()), 2, 100);
    }

    [Fact]
    public void Fencing_token_keeps_increasing_after_retention_deletes_the_latest_partition_assignment()
    {
        var node = new GroupMemberTestHarness();
        var missed = node.Run(3_000).Member.View!.Id.Number + (1L << 30);
        node.Member.OnCheckpoint(Other.Id, default, new MessageIdRangeSet(), missed, new(InFlight: 0));
        node.Publish();

        Assert.True(Assert.Single(node.Run(10_000).Calls).FencingToken > missed);
    }

    [Fact]
    public void Maximum_generation_number_is_rejected_but_a_very_large_one_can_still_be_incremented()
    {
        var node = new GroupMemberTestHarness().Run(3_000);
        Assert.Throws<InvalidDataException>(
            () => node.Receive(Other, new View(new ViewId(long.MaxValue, Other.Id), "", [Other], OneOwner, [])));
        node.Receive(Other, new View(new ViewId(1L << 62, Other.Id), "", [Other], OneOwner, []));
        node.Publish();

        Assert.True(Assert.Single(node.Run(5_000).Calls).FencingToken > 1L << 62);
    }

    private static ulong KeyOwnedBy(View view, Member member) => Enumerable.Range(1, 1_000).Select(key => (ulong)key)
        .First(key => view.OwnerOf(PartitionSet.PartitionOf(key)) == member);
}
