using FloodActors.Groups.Records;
using FloodActors.Jobs;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the state machine's rules for cancelling a job and for ending its delay.</summary>
public sealed class JobCancellerTests
{
    private const int Second = 1_000;
    private const ulong Key = 42;

    private static readonly Member Tool = new(99, "tool");
    private static readonly RetryBackoff Hour = new() { Initial = TimeSpan.FromHours(1), Max = TimeSpan.FromHours(1) };

    private readonly GroupMemberTestHarness _node = new GroupMemberTestHarness(
        new() { MaxConcurrency = 2, MaxAttempts = 3, Backoff = Hour, PauseAfterFailures = 2 }).Run(Second);

    [Fact]
    public void Retrying_job_never_starts_again_and_its_key_moves_on()
    {
        var (first, second) = (_node.Publish(Key), _node.Publish(Key));
        _node.Run(Second).End(_node.Calls[0], HandlerCallOutcome.Failed);
        Assert.Single(_node.Run(Second).Calls);

        Cancel(first);

        Assert.Equal([first, second], Started());
        Assert.Equal([new(MessageOutcomeKind.Cancelled)], OutcomesOf(first));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Running_job_has_the_outcome_of_its_call_and_its_key_waits_for_that_call(bool returns)
    {
        var (first, second) = (_node.Publish(Key), _node.Publish(Key));
        var call = Assert.Single(_node.Run(Second).Calls);

        Cancel(first);
        Assert.True(call is { IsCancelled: true, JobCancelledAt: not null });
        Assert.Empty(OutcomesOf(first));
        Assert.Equal([first], Started());
        _node.End(call, returns ? HandlerCallOutcome.Succeeded : HandlerCallOutcome.Failed);

        var outcome = Assert.Single(OutcomesOf(first));
        Assert.Equal(returns ? MessageOutcomeKind.Succeeded : MessageOutcomeKind.Cancelled, outcome.Kind);
        Assert.InRange(outcome.DurationMs!.Value, 2_500, 2_600);
        Assert.Equal([first, second], Started());
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Job_that_ignores_its_cancellation_releases_its_key_and_has_no_outcome_until_it_ends(bool returns)
    {
        var (first, second) = (_node.Publish(Key), _node.Publish(Key));
        var call = Assert.Single(_node.Run(Second).Calls);

        Cancel(first);
        _node.Run(30 * Second);
        Assert.Equal([first, second], Started());
        Assert.Empty(OutcomesOf(first));
        Assert.Equal(JobState.Running, _node.Member.DescribeJob(first).State);
        Assert.Contains(_node.Problems, problem => problem.Contains($"the cancelled job {first}"));
        _node.End(call, returns ? HandlerCallOutcome.Succeeded : HandlerCallOutcome.Failed);

        var outcome = Assert.Single(OutcomesOf(first));
        Assert.Equal(returns ? MessageOutcomeKind.Succeeded : MessageOutcomeKind.Cancelled, outcome.Kind);
        Assert.NotNull(outcome.DurationMs);
        Assert.Equal([first, second], Started());
    }

    [Fact]
    public void Cancelled_attempt_awaits_an_earlier_one_that_has_ignored_its_timeout()
    {
        var node = new GroupMemberTestHarness(new() { HandlerTimeoutMs = 10 * Second }).Run(Second);
        var id = node.Publish();
        node.Run(17 * Second).Receive(Tool, new CancellationRequested(id));
        node.Run(100).End(node.Calls[1], HandlerCallOutcome.Failed);
        Assert.Empty(node.Run(20 * Second).Records.OfType<WorkCompleted>());

        node.End(node.Calls[0], HandlerCallOutcome.Succeeded);

        var outcome = Assert.Single(node.Run(Second).Records.OfType<WorkCompleted>()).Outcomes[id];
        Assert.Equal((MessageOutcomeKind.Succeeded, 2), (outcome.Kind, node.Calls.Count));
    }

    [Fact]
    public void Cancellations_are_no_failures()
    {
        for (var i = 0; i < 20; i++)
        {
            var id = _node.Publish();
            _node.Run(Second);
            Cancel(id);
            _node.End(_node.Calls[^1], i % 2 == 0 ? HandlerCallOutcome.Failed : HandlerCallOutcome.Rejected);
        }

        Assert.True(_node.Run(Second).Member.Status is { State: GroupState.Active, Lag: 0, DeadLetters: 0, Failed: 0 });
        Assert.Empty(_node.Problems);
        Assert.Empty(_node.Records.OfType<AttemptsRecorded>());
    }

    [Fact]
    public void Paused_group_finishes_a_cancelled_job()
    {
        _node.Member.OnPause(new GroupPause(DateTimeOffset.UnixEpoch, null));
        var id = _node.Publish();

        Cancel(id);

        Assert.Equal([new(MessageOutcomeKind.Cancelled)], OutcomesOf(id));
        Assert.Empty(_node.Calls);
    }

    [Fact]
    public void Job_beyond_the_window_is_cancelled_when_it_is_loaded()
    {
        var node = new GroupMemberTestHarness(timeouts: new() { WindowSize = 4 }).Run(Second);
        var ids = Enumerable.Range(0, 20).Select(_ => node.Publish()).ToList();
        node.Run(Second).Receive(Tool, new CancellationRequested(ids[^1]));
        node.Run(60 * Second);

        node.Handler = _ => new(HandlerCallOutcome.Succeeded);
        node.End(node.Calls[0], HandlerCallOutcome.Succeeded);

        Assert.Equal(ids[..^1], node.Run(5 * Second).Calls.Select(call => call.Item.Id));
        Assert.Equal(0, node.Member.Status.Lag);
    }

    [Fact]
    public void Request_for_a_message_that_never_arrives_is_forgotten_and_releases_the_log()
    {
        var id = _node.SkipNumber();

        Cancel(id);
        Assert.True(_node.Run(20 * Second).Member.DescribeJob(id).KnowsCancellation);
        Assert.InRange(_node.Member.ResumePosition, 0, _node.Member.Head - 1);

        Assert.False(_node.Run(20 * Second).Member.DescribeJob(id).KnowsCancellation);
        Assert.Equal(_node.Member.Head, _node.Member.ResumePosition);
    }

    [Fact]
    public void Request_that_follows_the_completion_changes_nothing()
    {
        var id = _node.Publish();
        _node.Run(Second).End(_node.Calls[0], HandlerCallOutcome.Succeeded);

        Cancel(id);

        Assert.Equal(MessageOutcomeKind.Succeeded, Assert.Single(OutcomesOf(id)).Kind);
    }

    [Fact]
    public void Request_that_follows_the_last_failure_leaves_no_dead_letter()
    {
        var id = _node.Publish();
        _node.Run(Second).End(_node.Calls[0], HandlerCallOutcome.Rejected);
        Assert.Equal([id], _node.Run(Second).Member.DeadLetterIds);

        Cancel(id);

        Assert.Empty(_node.Member.DeadLetterIds);
        Assert.Equal([new(MessageOutcomeKind.Cancelled)], OutcomesOf(id));
    }

    [Fact]
    public void Ending_a_delay_keeps_the_order_of_the_key_and_the_count_of_attempts_and_ends_no_later_delay()
    {
        var (first, second) = (_node.Publish(Key), _node.Publish(Key));
        _node.Run(Second).End(_node.Calls[0], HandlerCallOutcome.Failed);

        _node.Run(Second).Receive(Tool, new DelayEnded(second));
        Assert.Equal([first], Started());
        _node.Receive(Tool, new DelayEnded(first));
        Assert.Equal([first, first], Started());
        Assert.Equal(2, _node.Calls[1].Attempt);

        _node.End(_node.Calls[1], HandlerCallOutcome.Failed);
        Assert.Equal([first, first], Started());
    }

    [Fact]
    public void Ending_a_delay_also_ends_one_that_another_member_has_begun()
    {
        _node.Member.OnPause(new GroupPause(DateTimeOffset.UnixEpoch, null));
        var id = _node.Publish();
        var delayed = new AttemptRecord(id, 1, AttemptState.Failed, crashes: 0)
        {
            DelayMs = 600 * Second, RetryAtUnixMs = _node.UnixTimeMs + (600 * Second),
        };
        _node.Receive(new Member(9, "node1"), new AttemptsRecorded([delayed]), isFromThisStore: true);
        _node.Receive(Tool, new DelayEnded(id));

        _node.Member.OnPause(null);

        Assert.Equal(2, Assert.Single(_node.Run(40 * Second).Calls).Attempt);
    }

    [Fact]
    public void Shutdown_names_the_job_that_it_interrupts_and_does_not_cancel_it()
    {
        var id = _node.Publish();
        var call = Assert.Single(_node.Run(Second).Calls);

        _node.Member.CancelCalls();
        _node.End(call, HandlerCallOutcome.Failed);

        Assert.Null(call.JobCancelledAt);
        Assert.Empty(OutcomesOf(id));
        Assert.Contains($"{id}", Assert.Single(_node.Events, e => e.Kind == GroupDiagnosticEventKind.Interrupted).Text);
    }

    private void Cancel(MessageId id)
    {
        _node.Receive(Tool, new CancellationRequested(id));
        _node.Run(Second);
    }

    private IEnumerable<MessageId> Started() => _node.Run(100).Calls.Select(call => call.Item.Id);

    private MessageOutcome[] OutcomesOf(MessageId id) =>
    [
        .. _node.Run(500).Records.OfType<WorkCompleted>().SelectMany(record => record.Outcomes)
            .Where(one => one.Key == id).Select(one => one.Value),
    ];
}
