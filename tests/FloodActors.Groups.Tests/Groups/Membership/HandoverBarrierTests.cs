using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests how long another member can keep a partition from being taken over.</summary>
public sealed class HandoverBarrierTests
{
    private const long Now = 100_000;

    private static readonly Member Other = new(2, "node2");
    private static readonly GroupTimeouts Timeouts = new();
    private static readonly View Current =
        new(new ViewId(10, 1), "", [new Member(1, "node1")], new int[PartitionSet.Capacity], []);

    private readonly HandoverBarrier _barrier = new(self: 1, Timeouts);

    public HandoverBarrierTests() => _barrier.Add(Other, Now);

    [Theory]
    [InlineData("", PartitionSet.Capacity - 1), InlineData("other", 0)]
    public void Running_handler_blocks_takeover_of_its_partition_or_of_all_if_keys_differ(string rule, int acquired)
    {
        _barrier.OnAck(Other.Id, new ViewAck(Current.Id, rule, PartitionSet.Of([5]), HasLeft: false));

        Assert.Equal(acquired, Acquire(Now).Count());
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Member_that_returns_after_its_partitions_were_taken_is_reported_once(bool isByPresence)
    {
        Assert.True(Acquire(Now + Timeouts.HandoverGraceMs - 1).IsEmpty());
        Assert.Equal(PartitionSet.All, Acquire(Now + Timeouts.HandoverGraceMs));

        Assert.Equal([true, false], [Return(), Return()]);

        bool Return() => isByPresence ? MakeReachable() : _barrier.OnRecord(Other, Now + 2_000);
    }

    [Theory]
    [InlineData(0), InlineData(60_000)]
    public void Silent_consumer_is_marked_unresponsive_after_a_timeout_that_excludes_local_pauses(long pauseMs)
    {
        _barrier.AwaitAcks(previous: null, Now);
        _barrier.RestartTimeouts(Now + pauseMs);
        var deadline = Now + pauseMs + Timeouts.AckTimeoutMs;

        Assert.False(_barrier.MarkUnresponsive(Current, deadline - 1));
        Assert.True(_barrier.MarkUnresponsive(Current, deadline));
        Assert.False(_barrier.MarkUnresponsive(Current, deadline));
    }

    [Theory]
    [InlineData(0, 11_000), InlineData(80, 1_000)]
    public void Many_late_members_of_a_large_group_are_taken_for_an_overload(int acknowledged, long silenceMs)
    {
        var members = Enumerable.Range(2, 100).Select(id => new Member((ulong)id, $"node{id}")).ToList();
        members.ForEach(member => _barrier.Add(member, Now));
        _barrier.OnPresence(members.ToDictionary(one => one.Id, one => new ReachableMember(one, "", true)), Now);
        _barrier.AwaitAcks(previous: null, Now);
        foreach (var member in members.Take(acknowledged))
            _barrier.OnAck(member.Id, new ViewAck(Current.Id, "", default, HasLeft: false));
        _barrier.LastProgressAt = Now + 15_000 - silenceMs;

        Assert.False(_barrier.MarkUnresponsive(Current, Now + 15_000));
        Assert.True(_barrier.MarkUnresponsive(Current, Now + 120_000));
    }

    [Fact]
    public void Member_that_has_left_is_remembered_for_as_long_as_it_appears_reachable()
    {
        MakeReachable();
        _barrier.OnAck(Other.Id, new ViewAck(Current.Id, "", default, HasLeft: true));
        _barrier.Prune(Current, Current, Now, Now);
        Assert.True(_barrier.HasLeft(Other.Id));

        _barrier.OnPresence(new Dictionary<ulong, ReachableMember>(), Now);
        _barrier.Prune(Current, Current, Now, Now);
        Assert.False(_barrier.HasLeft(Other.Id));
    }

    private PartitionSet Acquire(long now) => _barrier.Acquire(PartitionSet.All, Current, viewAt: Now, now);

    private bool MakeReachable() =>
        _barrier.OnPresence(new Dictionary<ulong, ReachableMember> { [Other.Id] = new(Other, "", true) }, Now);
}
