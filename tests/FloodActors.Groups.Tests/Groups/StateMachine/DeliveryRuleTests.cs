using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups.Tests;

/// <summary>Time-outs, retries and dead-lettering, under virtual time.</summary>
public sealed class DeliveryRuleTests
{
    private static readonly HandlerCallResult Success = new(HandlerCallOutcome.Succeeded);
    private static readonly HandlerCallResult Failure =
        new(HandlerCallOutcome.Failed, new IOException("The database is down."));

    [Fact]
    public void Failing_message_is_dead_lettered_after_exactly_MaxAttempts_even_without_other_traffic()
    {
        var node = new GroupMemberTestHarness(new() { MaxAttempts = 3 }) { Handler = _ => Failure };
        var id = node.Publish();
        node.Run(60_000);

        Assert.Equal([1, 2, 3], node.Calls.Select(call => call.Attempt));
        var record = Assert.Single(node.Records.OfType<WorkDeadLettered>());
        var (reason, exception) = DeadLetterReason.Split(record.Reason);
        Assert.Equal((id, "The database is down.", 3), (record.Id, reason, record.Attempts));
        Assert.StartsWith("System.IO.IOException", exception, StringComparison.Ordinal);
        Assert.Equal((0, 1), (node.Member.Status.Lag, node.Member.Status.DeadLetters));
    }

    [Fact]
    public void A_rejected_message_is_dead_lettered_without_another_attempt()
    {
        var node = new GroupMemberTestHarness(new() { MaxAttempts = 3 })
        {
            Handler = _ => new(HandlerCallOutcome.Rejected)
        };
        node.Publish();

        Assert.Equal((1, 1), (node.Run(10_000).Calls.Count, node.Member.Status.DeadLetters));
    }

    [Fact]
    public void A_message_whose_attempts_another_member_used_up_is_dead_lettered_without_a_call()
    {
        var node = new GroupMemberTestHarness(new() { MaxAttempts = 3 });
        var record = new AttemptsRecorded([new(node.Publish(), 3, AttemptState.Failed, 0)]);
        node.Receive(new Member(9, "node1"), record, isFromThisStore: true);

        Assert.Equal((0, 1), (node.Run(5_000).Calls.Count, node.Member.Status.DeadLetters));
    }

    [Fact]
    public void A_dead_lettered_message_is_protected_from_retention_until_its_dead_letter_is_replicated()
    {
        var node = new GroupMemberTestHarness(new() { MaxAttempts = 1 })
        {
            Handler = _ => Failure, HasRoomForDeadLetterValues = false,
        };
        node.Publish();
        Assert.Equal((1, 0), (node.Run(20_000).Member.Status.DeadLetters, node.Member.ResumePosition));

        node.HasRoomForDeadLetterValues = true;
        Assert.NotEqual(0, node.Run(20_000).Member.ResumePosition);
    }

    [Fact]
    public void A_message_already_dead_lettered_by_another_node_is_not_delivered_when_it_arrives()
    {
        var node = new GroupMemberTestHarness();
        node.Member.OnDeadLetterValue(new(new(7, 1), new(7, 1)), "failed", attempts: 3, payload: 1UL);
        var id = node.Run(3_000).Publish();

        Assert.Empty(node.Run(3_000).Calls);
        Assert.Equal([id], node.Member.DeadLetterIds);
    }

    [Fact]
    public void Retries_follow_the_backoff_and_a_requested_delay()
    {
        var backoff = new RetryBackoff { Initial = TimeSpan.FromSeconds(1), Multiplier = 3 };
        var node = new GroupMemberTestHarness(new() { Backoff = backoff })
        {
            Handler = call => call.Attempt switch
            {
                < 3 => Failure,
                3 => new HandlerCallResult(HandlerCallOutcome.Postponed, RetryAfterMs: 60_000),
                _ => Success,
            },
        };
        node.Publish();
        node.Run(70_000);

        Assert.Equal([1_000, 3_000, 60_000], node.Calls.Zip(node.Calls.Skip(1), (a, b) => b.StartedAt - a.StartedAt));
    }

    [Fact]
    public void Delivery_pauses_with_a_warning_and_dead_letters_nothing_while_every_handler_call_fails()
    {
        var node = new GroupMemberTestHarness(new() { MaxAttempts = 3, MaxConcurrency = 8, PauseAfterFailures = 16 })
        {
            Handler = _ => Failure,
        };
        for (var i = 0; i < 500; i++) node.Publish();
        node.Run(120_000);
        Assert.Equal(GroupState.Paused, node.Member.Status.State);
        Assert.Contains("Delivery is paused", Assert.Single(node.Problems), StringComparison.Ordinal);

        node.Handler = _ => Success;
        node.Run(5_000);
        Assert.Equal(
            (0, 0, true), (node.Member.Status.Lag, node.Member.Status.DeadLetters, node.Member.Status.IsHealthy));
    }

    [Fact]
    public void The_time_out_of_an_actor_does_not_count_time_in_its_mailbox()
    {
        var node = new GroupMemberTestHarness(
            new() { MaxConcurrency = 8, HandlerTimeoutMs = 30_000, CallsQueueInMailbox = true });
        for (var i = 0; i < 20; i++) node.Publish();
        node.Run(2_000);
        for (var i = 0; i < 20; i++) node.Run(25_000).End(node.Calls[i], HandlerCallOutcome.Succeeded);

        Assert.Equal((20, 0), (node.Run(100).Calls.Count, node.Member.Status.Lag));
    }

    [Fact]
    public void Messages_on_which_a_consumer_actor_threw_time_out_together_instead_of_one_after_another()
    {
        var node = new GroupMemberTestHarness(
            new() { MaxConcurrency = 8, MaxAttempts = 1, HandlerTimeoutMs = 10_000, CallsQueueInMailbox = true });
        for (var i = 0; i < 8; i++) node.Publish();
        foreach (var call in node.Run(3_000).Calls) call.LastError = Failure.Error;

        Assert.Equal(8, node.Run(11_000).Calls.Count(call => call.IsAbandoned));
    }

    [Fact]
    public void Timeout_of_a_call_to_a_shard_region_cancels_no_call_that_may_wait_behind_it()
    {
        var node = new GroupMemberTestHarness(new()
        {
            MaxConcurrency = 8, HandlerTimeoutMs = 10_000, CallsQueueInMailbox = true, MayLoseCalls = true,
        });
        for (var i = 0; i < 8; i++) node.Publish();

        Assert.DoesNotContain(node.Run(9_000).Calls, call => call.IsCancelled);
        Assert.Single(node.Run(5_000).Calls, call => call.IsCancelled);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Unanswered_call_is_a_problem_within_a_minute_only_for_a_shard_region(bool isRegion)
    {
        var node = new GroupMemberTestHarness(
            new() { HandlerTimeoutMs = 300_000, CallsQueueInMailbox = true, MayLoseCalls = isRegion });
        node.Publish();
        Assert.Empty(node.Run(40_000).Member.Status.Problems);

        Assert.Equal(isRegion ? 1 : 0, node.Run(15_000).Member.Status.Problems.Count);
        Assert.False(Assert.Single(node.Calls).IsCancelled);

        node.End(node.Calls[0], HandlerCallOutcome.Succeeded);
        Assert.Empty(node.Run(2_000).Member.Status.Problems);
    }

    [Fact]
    public void A_message_that_never_arrived_is_not_checkpointed_as_finished_even_if_the_log_has_gaps()
    {
        var (node, missed) = (new GroupMemberTestHarness { Handler = _ => Success }, new List<MessageId>());
        for (var i = 0; i < 100; i++)
        {
            node.SkipPosition();
            missed.Add(node.SkipNumber());
            node.Publish();
        }

        var finished = MessageIdRangeSet.Decode(node.Run(20_000).LastCheckpoint);
        Assert.Equal(100, node.Calls.Count(call => finished.Contains(call.Item.Id)));
        Assert.DoesNotContain(missed, finished.Contains);
    }

    [Fact]
    public void Finished_messages_are_not_redelivered_even_if_their_ids_have_too_many_gaps_for_a_checkpoint()
    {
        var node = new GroupMemberTestHarness(timeouts: new() { WindowSize = 100 });
        // The first messages are unfinished and fill the member's in-memory buffer (WindowSize). The finished messages
        // behind them stay in the store.
        for (var i = 0; i < 200; i++) node.Publish();
        var ids = Enumerable.Range(0, 5 * MessageIdRangeSet.MaxRanges)
            .Select(_ => (node.SkipNumber(), node.Publish()).Item2).ToList();
        node.Receive(new Member(9, "node1"), new WorkCompleted(ids), isFromThisStore: true);
        node.Run(3_000).Handler = _ => Success;
        foreach (var call in node.Calls.ToList()) node.End(call, HandlerCallOutcome.Succeeded);

        Assert.Equal(200, node.Run(20_000).Calls.Count);
    }

    [Fact]
    public void A_hung_handler_is_cancelled_then_abandoned_and_reported()
    {
        var node = new GroupMemberTestHarness(new() { HandlerTimeoutMs = 10_000, MaxAttempts = 1 });
        node.Publish();
        node.Publish();
        Assert.False(Assert.Single(node.Run(10_000).Calls).IsCancelled);
        Assert.True(Assert.Single(node.Run(3_000).Calls).IsCancelled);

        Assert.Equal(2, node.Run(6_000).Calls.Count);
        Assert.StartsWith("The handler did not finish", Assert.Single(node.Records.OfType<WorkDeadLettered>()).Reason);
        Assert.Contains(
            "ignore their cancellation", Assert.Single(node.Member.Status.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public void Stuck_handlers_without_a_timeout_are_reported_and_the_partitions_move_to_another_member()
    {
        var node = new GroupMemberTestHarness(new() { MaxConcurrency = 2 });
        var other = node.AddResponsiveMember(2);
        for (var i = 0; i < 50; i++) node.Publish();
        node.Run(70_000);

        Assert.Contains(
            node.Problems, problem => problem.Contains("has been running for over", StringComparison.Ordinal));
        Assert.Equal([other], node.Member.View!.Members);
        Assert.All(node.Calls, call => Assert.False(call.IsCancelled));
    }

    [Fact]
    public void Message_interrupted_by_a_crash_is_retried_alone_and_dead_lettered_after_another_crash()
    {
        var predecessor = new Member(9, "node1");
        var node = new GroupMemberTestHarness(new() { MaxConcurrency = 8, MaxAttempts = 2 });
        var (suspect, fatal) = (node.Publish(), node.Publish());
        node.Publish();
        node.Receive(predecessor, new AttemptsRecorded([new(suspect, 2, AttemptState.Started, 0)]), true);
        node.Receive(predecessor, new AttemptsRecorded([new(fatal, 2, AttemptState.StartedAlone, 0)]), true);

        var call = Assert.Single(node.Run(5_000).Calls);
        Assert.Equal((suspect, 3, true), (call.Item.Id, call.Attempt, call.RunsAlone));
        node.End(call, HandlerCallOutcome.Succeeded);
        Assert.DoesNotContain(node.Run(100).Calls, started => started.Item.Id == fatal);
        Assert.Equal([fatal], node.Member.DeadLetterIds);
    }

    [Theory]
    [InlineData(1, 3), InlineData(2, 3), InlineData(5, 6), InlineData(null, 5)]
    public void Message_that_crashes_its_process_is_dead_lettered_after_repeated_crashes(int? maxAttempts, int crashes)
    {
        var log = new List<(Member Author, GroupMessage Record)>();
        for (var process = 1; process <= crashes + 1; process++)
        {
            var node = new GroupMemberTestHarness(new() { MaxAttempts = maxAttempts }, id: (ulong)process);
            node.Publish();
            foreach (var (author, record) in log) node.Receive(author, record, isFromThisStore: true);
            node.Run(5_000);

            Assert.Equal(process <= crashes ? (1, 0) : (0, 1), (node.Calls.Count, node.Member.Status.DeadLetters));
            log.AddRange(node.Records.Select(record => (node.Self, record)));
        }
    }

    [Fact]
    public void Crashing_message_is_dead_lettered_although_each_restart_first_withholds_it()
    {
        var log = new List<(Member Author, GroupMessage Record)>();
        for (var process = 1; process <= 4; process++)
        {
            var node = new GroupMemberTestHarness(new() { MaxAttempts = 2 }, id: (ulong)process);
            node.Publish();
            foreach (var (author, record) in log) node.Receive(author, record, isFromThisStore: true);
            node.Handler = _ => new(HandlerCallOutcome.Withheld);
            node.Run(20_000).Handler = _ => null;

            Assert.Equal(process <= 3 ? 0 : 1, node.Run(5_000).Member.Status.DeadLetters);
            log.AddRange(node.Records.Select(record => (node.Self, record)));
        }
    }

    [Fact]
    public void A_retry_carries_the_current_fencing_token()
    {
        var node = new GroupMemberTestHarness { Handler = _ => Failure };
        node.Publish();
        var first = node.Run(2_000).Member.View!.Id.Number;
        var other = node.AddResponsiveMember(2);
        node.Run(3_000).Others.RemoveAll(one => one.Member == other);
        node.Run(15_000);

        Assert.Equal(first, node.Calls[0].FencingToken);
        Assert.True(node.Calls[^1].FencingToken > first);
        Assert.Equal(node.Member.View!.Id.Number, node.Calls[^1].FencingToken);
    }

    [Fact]
    public void A_backlog_stays_in_the_store_and_lag_counts_all_of_it()
    {
        var node = new GroupMemberTestHarness(new() { MaxConcurrency = 4 }, timeouts: new() { WindowSize = 100 });
        for (var i = 0; i < 5_000; i++) node.Publish();
        node.Run(10_000);
        Assert.Equal((5_000, 4), (node.Member.Status.Lag, node.Member.Status.InFlight));

        node.Handler = _ => Success;
        foreach (var call in node.Calls.ToList()) node.End(call, HandlerCallOutcome.Succeeded);
        node.Run(3_000);
        Assert.Equal(Enumerable.Range(1, 5_000), node.Calls.Select(call => (int)call.Item.Id.Low));
        Assert.InRange(node.Calls.Count(call => call.Item.AdmittedAt < 10_000), 4, 100);
        Assert.Equal(1, MessageIdRangeSet.Decode(node.LastCheckpoint).RangeCount);
    }

    [Fact]
    public void A_stuck_ordering_key_whose_messages_fill_the_prefetch_buffer_does_not_block_other_keys()
    {
        var node = new GroupMemberTestHarness(new() { MaxConcurrency = 2 }, timeouts: new() { WindowSize = 100 });
        for (var i = 0; i < 300; i++) node.Publish(keyHash: 1);
        var last = node.Publish(keyHash: 2);

        Assert.Contains(node.Run(15_000).Calls, call => call.Item.Id == last);
    }

    [Fact]
    public void Full_dead_letter_queue_is_reported_and_further_failed_messages_stay_unacknowledged()
    {
        var node = new GroupMemberTestHarness(new() { MaxAttempts = 1 }, timeouts: new() { MaxDeadLetters = 2 })
        {
            Handler = _ => Failure,
        };
        for (var i = 0; i < 3; i++) node.Publish();
        node.Run(20_000);
        Assert.Equal((3, 1, 2), (node.Calls.Count, node.Member.Status.Lag, node.Member.Status.DeadLetters));
        Assert.Contains(node.Problems, problem => problem.Contains("queue is full", StringComparison.Ordinal));

        node.Member.DiscardDeadLetters([.. node.Member.DeadLetterIds]);
        node.Run(2_000);
        Assert.Equal((3, 0, 1), (node.Calls.Count, node.Member.Status.Lag, node.Member.Status.DeadLetters));
    }
}
