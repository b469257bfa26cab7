using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests, under virtual time, when a consumer group member may start handler calls and when it must cancel them.
/// </summary>
public sealed class OwnershipRuleTests
{
    private static readonly Member Other = new(2, "node2");
    private static readonly int[] FirstOwnsAll = new int[PartitionSet.Capacity];

    [Fact]
    public void A_newly_started_quorum_voter_handles_no_message_until_earlier_leases_have_expired()
    {
        var node = new GroupMemberTestHarness(voters: ["node1"]);
        node.Publish();

        Assert.Empty(node.Run(QuorumLease.VoterWaitMs).Calls);
        Assert.Single(node.Run(500).Calls);
    }

    [Fact]
    public void A_consumer_whose_lease_is_not_renewed_cancels_its_handlers_by_the_time_the_lease_expires()
    {
        var node = new GroupMemberTestHarness(voters: ["node1", "node2", "node3"]);
        node.AddResponsiveMember(2);
        for (var i = 0; i < 20; i++) node.Publish();
        for (var i = 0; i < 100; i++)
        {
            if (node.Run(100).LastVote is not { } vote) continue;
            var granted = new Dictionary<ulong, long> { [node.Self.Id] = vote.Request };
            node.Member.OnVote(new LeaseVote(Other, vote.View, Request: 0, granted, Blocked: default));
        }

        Assert.False(Assert.Single(node.Run(2_000).Calls.DistinctBy(call => call.IsCancelled)).IsCancelled);
        Assert.All(node.Run(QuorumLease.LeaseMs - 2_000).Calls, call => Assert.True(call.IsCancelled));
    }

    [Fact]
    public void A_consumer_excluded_by_a_rebalance_cancels_its_running_handlers()
    {
        var (node, call) = WithRunningCall();
        node.Receive(Other, NextView(node, Other));
        node.Run(20);

        Assert.True(call.IsCancelled);
    }

    [Fact]
    public void A_queued_handler_call_does_not_start_after_its_partition_is_reassigned()
    {
        var (node, call) = WithRunningCall();
        Assert.True(node.Member.ConfirmStart(call));
        node.Receive(Other, NextView(node, Other, node.Self));

        Assert.False(node.Member.ConfirmStart(call));
    }

    private static (GroupMemberTestHarness Node, MessageHandlerInvocation Call) WithRunningCall()
    {
        var node = new GroupMemberTestHarness();
        node.Publish();
        return (node, Assert.Single(node.Run(3_000).Calls));
    }

    private static View NextView(GroupMemberTestHarness node, params Member[] members) =>
        new(new ViewId(node.Member.View!.Id.Number + 1, Other.Id), "", members, FirstOwnsAll, []);
}
