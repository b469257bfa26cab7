using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

public sealed class QuorumLeaseTests
{
    private const long Now = 100_000;

    private static readonly Member Self = new(1, "node1");
    private static readonly Member Other = new(2, "node2");
    private static readonly View First = ViewOf(1, Other);

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 2)]
    [InlineData(3, 2)]
    [InlineData(4, 3)]
    [InlineData(5, 3)]
    public void A_lease_needs_more_than_half_of_the_voters(int voters, int majority)
    {
        var lease = Following(First, voters);
        lease.Tick(wantsLease: true, Now);
        lease.OnVote(GrantOf(new Member(99, "not a voter")));
        for (var grants = 1; grants <= voters; grants++)
        {
            if (grants > 1) lease.OnVote(GrantOf(new Member((ulong)grants, $"node{grants}")));
            lease.Tick(wantsLease: true, Now);
            Assert.Equal(grants >= majority ? PartitionSet.All : default, lease.Startable(Now));
            Assert.Equal(grants >= majority, lease.MayContinue(Now));
            Assert.Equal(grants >= majority, lease.HasMajority(Enumerable.Range(1, grants).Select(i => $"node{i}")));
        }
    }

    [Fact]
    public void Lease_duration_starts_at_the_request_and_covers_only_partitions_that_a_majority_grants()
    {
        var lease = Following(First, voters: 3);
        lease.Tick(wantsLease: true, Now);
        lease.OnVote(GrantOf(Other) with { Blocked = PartitionSet.Of([5]) });
        lease.Tick(wantsLease: false, Now + 900);

        Assert.Equal(PartitionSet.All.Without(5), lease.Startable(Now + QuorumLease.StartWindowMs - 1));
        Assert.Equal(default, lease.Startable(Now + QuorumLease.StartWindowMs));
        Assert.True(lease.MayContinue(Now + QuorumLease.LeaseMs - 1));
        Assert.False(lease.MayContinue(Now + QuorumLease.LeaseMs));
    }

    [Fact]
    public void A_voter_cannot_extend_its_lease_by_granting_its_own_later_requests()
    {
        var lease = Following(First, voters: 3);
        lease.Tick(wantsLease: true, Now);
        lease.OnVote(GrantOf(Other));
        lease.Tick(wantsLease: true, Now + 2_000);

        Assert.True(lease.MayContinue(Now + QuorumLease.LeaseMs - 1));
        Assert.False(lease.MayContinue(Now + QuorumLease.LeaseMs));
    }

    [Fact]
    public void Lease_grant_for_another_group_generation_is_ignored()
    {
        var lease = Following(First, voters: 3);
        lease.Tick(wantsLease: true, Now);
        lease.OnVote(GrantOf(Other) with { View = new ViewId(2, 2) });
        lease.Tick(wantsLease: true, Now);

        Assert.False(lease.MayContinue(Now));
    }

    [Fact]
    public void Restarted_voter_grants_no_partition_until_the_leases_it_may_have_granted_have_expired()
    {
        var lease = Following(First, voters: 3, startedAt: Now);

        Assert.Equal(PartitionSet.All, lease.Tick(wantsLease: true, Now + QuorumLease.LeaseMs + 600)!.Blocked);
        Assert.Equal(default, lease.Tick(wantsLease: true, Now + QuorumLease.VoterWaitMs)!.Blocked);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void After_a_rebalance_a_voter_withholds_partitions_until_the_old_owner_releases_them_or_times_out(
        bool isAcknowledged)
    {
        var lease = Following(First, voters: 3);
        lease.OnVote(GrantOf(Other) with { Request = 1 });
        lease.Tick(wantsLease: false, Now);
        var second = ViewOf(2, Self);
        lease.Follow(second, Now);
        Assert.Null(lease.Tick(wantsLease: true, Now));
        lease.OnViewStored(second.Id);
        if (isAcknowledged) lease.OnAck(Other.Id, PartitionSet.Of([5]));

        var blocked = isAcknowledged ? PartitionSet.Of([5]) : PartitionSet.All;
        Assert.Equal(blocked, lease.Tick(wantsLease: true, Now + QuorumLease.LeaseMs + 600)!.Blocked);
        Assert.Equal(default, lease.Tick(wantsLease: true, Now + QuorumLease.VoterWaitMs)!.Blocked);
    }

    [Fact]
    public void Voter_withholds_the_partitions_of_a_member_that_is_cut_off_between_two_rebalances_until_its_lease_ends()
    {
        var lease = Following(First, voters: 3);
        lease.OnVote(GrantOf(Other) with { Request = 1 });
        lease.Tick(wantsLease: false, Now);
        // The owner keeps its partitions and acknowledges that, but is cut off before its next lease request.
        lease.Follow(ViewOf(2, Other), Now);
        lease.OnAck(Other.Id, inFlight: default);
        var third = ViewOf(3, Self);
        lease.Follow(third, Now);
        lease.OnViewStored(third.Id);

        Assert.Equal(PartitionSet.All, lease.Tick(wantsLease: true, Now + QuorumLease.LeaseMs)!.Blocked);
        Assert.Equal(default, lease.Tick(wantsLease: true, Now + QuorumLease.VoterWaitMs)!.Blocked);
    }

    private static View ViewOf(long number, Member owner) =>
        new(new ViewId(number, owner.Id), "", [owner], new int[PartitionSet.Capacity], []);

    private static LeaseVote GrantOf(Member voter) =>
        new(voter, First.Id, Request: 0, new Dictionary<ulong, long> { [Self.Id] = 1 }, Blocked: default);

    private static QuorumLease Following(View view, int voters, long startedAt = 0)
    {
        var lease = new QuorumLease(Self, [.. Enumerable.Range(1, voters).Select(i => $"node{i}")], startedAt);
        lease.Follow(view, Now);
        lease.OnViewStored(view.Id);
        return lease;
    }
}
