using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the order of handler calls and what their outcomes mean, under virtual time.</summary>
public sealed class HandlerCallOutcomeTests
{
    private static readonly HandlerCallResult Success = new(HandlerCallOutcome.Succeeded);
    private static readonly HandlerCallResult Failure = new(HandlerCallOutcome.Failed);

    [Theory]
    [InlineData(true, 1), InlineData(false, 2)]
    public void Message_is_not_retried_if_its_timed_out_handler_call_succeeds_late(bool succeeds, int calls)
    {
        var backoff = new RetryBackoff { Initial = TimeSpan.FromSeconds(5) };
        var node = new GroupMemberTestHarness(new() { HandlerTimeoutMs = 1_000, Backoff = backoff });
        node.Publish();
        var call = Assert.Single(node.Run(9_000).Calls);
        Assert.True(call.IsAbandoned);
        node.End(call, succeeds ? HandlerCallOutcome.Succeeded : HandlerCallOutcome.Failed);

        Assert.Equal(calls, node.Run(5_000).Calls.Count);
    }

    [Fact]
    public void Failure_to_read_the_store_is_retried_after_a_delay_and_is_not_an_attempt()
    {
        var node = new GroupMemberTestHarness(new() { MaxAttempts = 1 });
        node.Publish();
        node.End(Assert.Single(node.Run(2_000).Calls), HandlerCallOutcome.StoreFailed);
        Assert.Single(node.Run(500).Calls);

        Assert.Equal([1, 1], node.Run(1_000).Calls.Select(call => call.Attempt));
    }

    [Fact]
    public void Withheld_message_blocks_its_key_and_causes_no_attempt_or_problem_until_it_is_obsolete()
    {
        var first = HandlerCallOutcome.Withheld;
        var node = new GroupMemberTestHarness(new() { MaxAttempts = 1 })
        {
            Handler = call => call.Item.Id.Low == 1 ? new(first) : Success,
        };
        node.Publish(keyHash: 1);
        node.Publish(keyHash: 1);
        Assert.InRange(node.Run(600_000).Calls.Count, 250, 301);
        Assert.All(node.Calls, call => Assert.Equal((1UL, 1), (call.Item.Id.Low, call.Attempt)));
        Assert.Empty(node.Member.Status.Problems);

        first = HandlerCallOutcome.Obsolete;
        node.Run(3_000);
        Assert.Equal((0, 1, 0), (node.Member.Status.Lag, node.Member.Handled, node.Member.Failed));
        Assert.Empty(node.Member.DeadLetterIds);
    }

    [Fact]
    public void Retry_that_is_due_runs_before_later_messages()
    {
        var node = new GroupMemberTestHarness { Handler = call => call.Item.Id.Low == 1 ? Failure : null };
        for (var i = 0; i < 3; i++) node.Publish();
        node.Run(10_000).Handler = _ => Success;
        node.End(node.Calls[1], HandlerCallOutcome.Succeeded);

        Assert.Equal([1UL, 2UL, 1UL, 3UL], node.Run(100).Calls.Select(call => call.Item.Id.Low));
    }

    [Fact]
    public void Message_waits_for_a_running_call_with_its_key_even_if_the_message_between_them_is_finished()
    {
        var queues = new PendingWorkQueues();
        queues.SetStartable(PartitionSet.All);
        var items = Enumerable.Range(1, 3).Select(i => new WorkItem(new MessageId(7, (ulong)i), i, 1)).ToArray();
        queues.Add(items[0]);
        queues.Add(items[1]);
        queues.MarkInFlight(items[0]);
        queues.Close(items[1]);
        queues.Add(items[2]);
        Assert.Null(queues.PeekFirstAttempt());

        queues.Release(items[0], retryAt: null);
        Assert.Same(items[0], queues.PeekFirstAttempt());
        queues.Close(items[0]);
        Assert.Equal((items[2], false), (queues.PeekFirstAttempt(), queues.WithWork.IsEmpty()));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Queued_handler_call_does_not_start_if_the_consumer_left_or_the_message_is_done(bool isFinished)
    {
        var node = new GroupMemberTestHarness();
        var id = node.Publish();
        var call = Assert.Single(node.Run(2_000).Calls);
        Assert.True(node.Member.ConfirmStart(call));
        if (isFinished) node.Receive(new Member(9, "node1"), new WorkCompleted([id]), isFromThisStore: true);
        else node.Member.Leave();

        Assert.False(node.Member.ConfirmStart(call));
    }

    [Fact]
    public void Leaving_consumer_waits_for_its_running_handler_and_checkpoints_only_finished_messages()
    {
        var node = new GroupMemberTestHarness();
        var (first, second) = (node.Publish(), node.Publish());
        node.Run(2_000).Member.Leave();
        Assert.False(node.Run(10_000).Member.IsStopped);

        node.End(Assert.Single(node.Calls), HandlerCallOutcome.Succeeded);
        Assert.Equal((true, 1), (node.Run(100).Member.IsStopped, node.Member.ResumePosition));
        var checkpoint = MessageIdRangeSet.Decode(node.LastCheckpoint);
        Assert.Equal((true, false), (checkpoint.Contains(first), checkpoint.Contains(second)));
    }

    [Fact]
    public void Shutdown_deadline_cancels_the_calls_and_abandons_them_after_a_grace_period()
    {
        var node = new GroupMemberTestHarness();
        node.Publish();
        node.Run(2_000).Member.CancelCalls();

        Assert.Equal((true, false), (Assert.Single(node.Calls).IsCancelled, node.Run(500).Member.IsStopped));
        Assert.True(node.Run(1_000).Member.IsStopped);
    }

    [Fact]
    public void Partition_owner_asked_about_overdue_messages_confirms_finished_and_dead_letters_missing_ones()
    {
        var node = new GroupMemberTestHarness { Handler = call => call.Item.Id.Low == 1 ? Success : null };
        var (finished, running, missing) = (node.Publish(), node.Publish(), new MessageId(6, 1));
        node.Run(2_000).Records.Clear();
        node.Receive(new Member(2, "node2"), new OverdueMessagesQuery(Owner: 3, [finished, running, missing]));
        Assert.Empty(node.Run(100).Records);

        node.Receive(new Member(2, "node2"), new OverdueMessagesQuery(node.Self.Id, [finished, running, missing]));
        Assert.Equal([finished], node.Run(100).Records.OfType<WorkCompleted>().SelectMany(record => record.Ids));
        Assert.Equal(missing, Assert.Single(node.Records.OfType<WorkDeadLettered>()).Id);
    }

    [Fact]
    public void Consumer_asks_another_partition_owner_about_messages_that_stay_unfinished_too_long()
    {
        var node = new GroupMemberTestHarness();
        var other = node.AddResponsiveMember(2);
        var view = node.Run(20_000).Member.View!;
        var ids = Enumerable.Range(0, 20).Select(_ => node.Publish()).ToList();
        Assert.Empty(node.Run(25_000).Records.OfType<OverdueMessagesQuery>());

        var query = Assert.Single(node.Run(20_000).Records.OfType<OverdueMessagesQuery>());
        Assert.Equal(other.Id, query.Owner);
        Assert.Equal(ids.Where(id => view.OwnerOf(PartitionSet.PartitionOf(id.Low)) == other), query.Ids);
    }
}
