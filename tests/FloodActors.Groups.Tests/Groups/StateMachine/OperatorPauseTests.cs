namespace FloodActors.Groups.Tests;

/// <summary>Tests what a member does during and after an operator's pause, under virtual time.</summary>
public sealed class OperatorPauseTests
{
    private static readonly GroupPause Pause = new(DateTimeOffset.UnixEpoch, Until: null);
    private static readonly HandlerCallResult Success = new(HandlerCallOutcome.Succeeded);

    [Fact]
    public void Running_call_finishes_and_the_backlog_stays_in_the_store_until_the_pause_ends()
    {
        var node = new GroupMemberTestHarness(timeouts: new() { WindowSize = 10 });
        node.Publish();
        node.Run(3_000).Member.OnPause(Pause);
        for (var i = 0; i < 100; i++) node.Publish();
        Assert.False(Assert.Single(node.Run(1_000).Calls).IsCancelled);
        Assert.False(node.Member.IsIdleFor(0));

        node.End(node.Calls[0], HandlerCallOutcome.Succeeded);
        var status = node.Run(120_000).Member.Status;

        Assert.Equal((GroupState.PausedByOperator, Pause, 100), (status.State, status.Pause, status.Lag));
        Assert.Equal((1, 11), (node.Calls.Count, node.LoadedCount));
        Assert.Empty(node.Problems);
        Assert.True(node.Member.IsIdleFor(0));
        Resume(node);
        Assert.Equal(Enumerable.Repeat(1, 101), node.Calls.Select(call => call.Attempt));
    }

    [Fact]
    public void Failing_member_is_healthy_and_spends_no_attempt_during_the_pause()
    {
        var node = new GroupMemberTestHarness(new DeliveryPolicy { PauseAfterFailures = 1 })
        {
            Handler = _ => new(HandlerCallOutcome.Failed),
        };
        node.Publish();
        Assert.True(node.Run(5_000).Member.Status is { State: GroupState.Paused, Pause: null, IsHealthy: false });
        var attempts = node.Calls.Count;

        node.Member.OnPause(Pause);

        Assert.Empty(node.Run(120_000).Member.Status.Problems);
        Resume(node);
        Assert.Equal(attempts + 1, node.Calls[^1].Attempt);
        Assert.Equal((1, attempts), (node.Member.Status.Handled, node.Member.Status.Failed));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Postponed_job_and_retried_dead_letter_wait_for_the_end_of_the_pause(bool isPostponed)
    {
        var outcome = isPostponed ? HandlerCallOutcome.Postponed : HandlerCallOutcome.Rejected;
        var node = new GroupMemberTestHarness { Handler = _ => new(outcome, null, 10_000) };
        var id = node.Publish();
        node.Run(3_000).Member.OnPause(Pause);

        node.Member.RetryDeadLetters([id]);

        Assert.Single(node.Run(60_000).Calls);
        Resume(node);
        Assert.Equal((2, 0), (node.Calls.Count, node.Member.Status.DeadLetters));
    }

    [Fact]
    public void Running_call_still_times_out_and_the_member_can_leave()
    {
        var node = new GroupMemberTestHarness(new DeliveryPolicy { HandlerTimeoutMs = 10_000 });
        node.Publish();
        node.Run(3_000).Member.OnPause(Pause);

        Assert.NotNull(Assert.Single(node.Run(20_000).Calls).TimedOutAt);
        node.Member.Leave();
        Assert.True(node.Run(100).Member.IsStopped);
    }

    [Fact]
    public void Call_whose_start_was_delayed_is_refused_during_the_pause()
    {
        var node = new GroupMemberTestHarness();
        node.Publish();
        Assert.True(node.Run(3_000).Member.ConfirmStart(node.Calls[0]));

        node.Member.OnPause(Pause);

        Assert.False(node.Member.ConfirmStart(node.Calls[0]));
    }

    [Fact]
    public void Paused_group_rebalances_once_for_a_new_member_and_then_writes_nothing()
    {
        var node = new GroupMemberTestHarness { HasSilentNodes = true };
        node.Run(3_000).Member.OnPause(Pause);
        for (var i = 0; i < 50; i++) node.Publish();

        node.AddResponsiveMember(2);

        Assert.Equal(2, node.Run(10_000).Member.View!.Members.Count);
        var written = (node.Records.Count, node.CheckpointWrites);
        Assert.Equal(written, (node.Run(120_000).Records.Count, node.CheckpointWrites));
    }

    private static void Resume(GroupMemberTestHarness node)
    {
        node.Handler = _ => Success;
        node.Member.OnPause(null);
        Assert.True(node.Run(2_000).Member.Status is { State: GroupState.Active, Lag: 0, Pause: null });
    }
}
