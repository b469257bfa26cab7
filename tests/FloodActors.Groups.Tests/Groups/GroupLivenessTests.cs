using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that a ready message does not wait beside an idle handler, and that a delayed one does.</summary>
public sealed class GroupLivenessTests
{
    private const long TenMinutesMs = 600_000;

    private static readonly HandlerCallResult Success = new(HandlerCallOutcome.Succeeded);
    private static readonly DeliveryPolicy Defaults =
        new() { MaxConcurrency = 8, MaxAttempts = 10, HandlerTimeoutMs = 300_000 };

    [Fact]
    public void Other_keys_start_behind_a_hot_key_whose_messages_fill_the_window()
    {
        var node = new GroupMemberTestHarness(Defaults) { Handler = call => call.Item.KeyHash == 1 ? null : Success };
        node.Run(2_000);
        for (var i = 0; i < 30_000; i++) node.Publish(keyHash: 1);
        var others = Enumerable.Range(2, 100).Select(key => node.Publish((ulong)key)).ToHashSet();
        for (var i = 0; i < 25; i++)
            node.Run(40).End(node.Calls.FindLast(call => call.Item.KeyHash == 1)!, HandlerCallOutcome.Succeeded);

        Assert.Subset(node.Calls.Select(call => call.Item.Id).ToHashSet(), others);
    }

    [Fact]
    public void Member_reports_that_messages_wait_for_a_suspected_poison_message()
    {
        var node = new GroupMemberTestHarness(Defaults);
        node.Publish(keyHash: 1);
        var suspect = node.Run(2_000).Publish(keyHash: 2);
        node.Receive(new Member(2, "node2"), new AttemptsRecorded([new(suspect, 1, AttemptState.Started, 0)]));
        node.Publish(keyHash: 3);

        Assert.Contains($"{suspect} has run alone", Assert.Single(node.Run(40_000).Problems), StringComparison.Ordinal);

        node.Handler = _ => Success;
        node.End(Assert.Single(node.Calls), HandlerCallOutcome.Succeeded);
        Assert.Equal((3, true), (node.Run(2_000).Calls.Count, node.Member.Status.IsHealthy));
    }

    [Fact]
    public void Window_stops_growing_at_its_limit_and_the_member_reports_it()
    {
        var node = new GroupMemberTestHarness(
            Defaults, timeouts: new() { WindowSize = 10, ReadAheadBytes = 500 * WorkItem.AccountedSize });
        for (var i = 0; i < 2_000; i++) node.Publish(keyHash: 1);

        Assert.Equal(500, node.Run(5_000).LoadedCount);
        Assert.Contains("No further messages are read", Assert.Single(node.Problems), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Draining_member_blocks_only_the_ordering_key_that_it_is_running(bool hasQuorum)
    {
        var group = new GroupTestCluster(Defaults, hasQuorum ? ["node1", "node2", "node3"] : null).Add(3).Run(6_000);
        var keys = KeysOfOnePartition(count: 5);
        group.Publish(keys[0]);
        group.Run(1_000);
        var leaving = Assert.Single(group.Nodes, node => node.Calls.Count > 0);
        leaving.Member.Leave();
        var published = keys.ConvertAll(group.Publish);
        group.Run(3_000);
        Assert.Equal(published[1..], StartedByOthers());

        leaving.End(Assert.Single(leaving.Calls), HandlerCallOutcome.Succeeded);
        group.Run(1_000);
        Assert.Equal([.. published[1..], published[0]], StartedByOthers());

        List<MessageId> StartedByOthers() =>
            [.. group.Nodes.Where(node => node != leaving).SelectMany(node => node.Calls).Select(call => call.Item.Id)];
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Long_calls_within_the_handler_timeout_are_not_a_problem(bool followsFailure)
    {
        var node = new GroupMemberTestHarness(Defaults);
        node.AddResponsiveMember(2);
        for (var i = 0; i < 100; i++) node.Publish();
        node.Run(3_000);
        if (followsFailure) node.End(node.Calls[0], HandlerCallOutcome.Failed);
        node.Run(290_000);

        Assert.Empty(node.Problems);
        Assert.Equal(GroupState.Active, node.Member.Status.State);
    }

    [Fact]
    public void Live_messages_of_a_producer_whose_clock_is_behind_wait_only_during_the_first_second()
    {
        var node = new GroupMemberTestHarness(Defaults) { Handler = _ => Success }.Run(2_000);
        for (var published = 1; published <= 100; published++)
        {
            node.Publish(ageMs: 5_000 + (published % 7 * 20));
            node.Run(100);
            if (published > 10) Assert.Equal(published, node.Calls.Count);
        }
    }

    [Theory]
    [InlineData(0, TenMinutesMs - 100_000), InlineData(-3_600_000, TenMinutesMs)]
    public void Restarted_member_waits_for_the_rest_of_a_retry_delay_and_never_for_more_than_all_of_it(
        long clockJumpMs, long waitMs)
    {
        var first = new GroupMemberTestHarness(Defaults)
        {
            Handler = _ => new HandlerCallResult(HandlerCallOutcome.Postponed, RetryAfterMs: TenMinutesMs),
        };
        first.Publish();
        first.Run(3_000).Member.Leave();
        first.Run(100);
        var failedAt = Assert.Single(first.Calls).StartedAt;

        var second = new GroupMemberTestHarness(Defaults, id: 2) { ClockSkewMs = failedAt + 100_000 + clockJumpMs };
        second.Publish();
        foreach (var record in first.Records) second.Receive(first.Self, record, isFromThisStore: true);

        var retry = Assert.Single(second.Run(TenMinutesMs + 1_000).Calls);
        Assert.Equal((2, waitMs), (retry.Attempt, retry.StartedAt));
    }

    [Fact]
    public void Stall_before_a_member_reads_the_record_of_a_delay_does_not_shorten_the_delay()
    {
        var member = new GroupMemberTestHarness(Defaults);
        var record = new AttemptRecord(member.Publish(), 1, AttemptState.Ended, 0)
        {
            DelayMs = TenMinutesMs, RetryAtUnixMs = member.UnixTimeMs + TenMinutesMs,
        };
        member.Member.Advance(member.Now);

        member.Pause(400);
        member.Receive(new Member(2, "node2"), new AttemptsRecorded([record]), isFromThisStore: true);

        Assert.Equal(TenMinutesMs, Assert.Single(member.Run(TenMinutesMs + 1_000).Calls).StartedAt);
    }

    [Fact]
    public void Retried_dead_letters_do_not_overlap_with_each_other_or_with_a_later_message_of_their_key()
    {
        var node = new GroupMemberTestHarness(Defaults) { Handler = _ => new(HandlerCallOutcome.Rejected) };
        MessageId[] dead = [node.Publish(keyHash: 1), node.Publish(keyHash: 1)];
        node.Run(3_000).Handler = _ => null;
        node.Calls.Clear();
        var later = node.Publish(keyHash: 1);
        node.Run(100).Member.RetryDeadLetters(dead);

        foreach (var id in dead.Prepend(later))
        {
            var call = Assert.Single(node.Run(1_000).Calls);
            Assert.Equal(id, call.Item.Id);
            node.Calls.Clear();
            node.End(call, HandlerCallOutcome.Succeeded);
        }
    }

    private static List<ulong> KeysOfOnePartition(int count) =>
    [
        .. Enumerable.Range(1, 100_000).Select(key => (ulong)key).Where(key => PartitionSet.PartitionOf(key) == 0)
            .Take(count),
    ];
}
