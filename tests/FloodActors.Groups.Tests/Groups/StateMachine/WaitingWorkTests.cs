using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests which unfinished messages count as waiting, in the status and for a test's idle wait.</summary>
public sealed class WaitingWorkTests
{
    private const long DelayMs = 20_000;

    [Fact]
    public void Postponed_job_and_the_job_behind_it_wait_only_from_their_due_time()
    {
        var node = new GroupMemberTestHarness { Handler = _ => new(HandlerCallOutcome.Postponed, null, DelayMs) };
        var dueAt = DateTimeOffset.FromUnixTimeMilliseconds(node.Run(3_000).UnixTimeMs + DelayMs);
        node.Publish(keyHash: 5);
        node.Publish(keyHash: 5);

        Assert.True(node.Run(3_000).Member.Status is { Lag: 2, OldestWaitingSince: null, Failed: 0 });
        Assert.True(node.Member.IsIdleFor(DelayMs / 2));
        Assert.False(node.Member.IsIdleFor(DelayMs));
        node.Handler = _ => null;
        Assert.Equal(dueAt, node.Run(DelayMs).Member.Status.OldestWaitingSince);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Delay_from_another_member_is_idle_time_only_if_its_handler_requested_it(bool isRequested)
    {
        var node = new GroupMemberTestHarness();
        var other = node.AddResponsiveMember(2);
        node.Run(3_000);
        var state = isRequested ? AttemptState.Ended : AttemptState.Failed;

        // The messages fall into the partitions of both members.
        node.Receive(other, new AttemptsRecorded([.. Enumerable.Range(0, 20).Select(_ =>
            new AttemptRecord(node.Publish(), 1, state, crashes: 0)
            {
                DelayMs = DelayMs, RetryAtUnixMs = node.UnixTimeMs + DelayMs,
            })]));

        Assert.Equal(isRequested, node.Run(100).Member.IsIdleFor(DelayMs / 2));
    }
}
