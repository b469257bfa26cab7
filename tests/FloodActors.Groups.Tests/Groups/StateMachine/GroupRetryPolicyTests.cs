using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Bad batches, outages and rate limits with the default options, under virtual time.</summary>
public sealed class GroupRetryPolicyTests
{
    private static readonly HandlerCallResult Success = new(HandlerCallOutcome.Succeeded);
    private static readonly HandlerCallResult Failure = new(HandlerCallOutcome.Failed);
    private static readonly ConsumerOptions<Order> Defaults = new();

    [Theory]
    [InlineData(1, 0), InlineData(2, 0), InlineData(2, 400)]
    public void Healthy_messages_behind_a_bad_batch_finish_within_30_seconds(int members, int badAfterwards)
    {
        var group = new GroupTestCluster(Defaults.ToPolicy()).Add(members).Run(3_000);
        var all = Enumerable.Range(0, 450 + badAfterwards).Select(_ => group.Publish()).ToList();
        var healthy = all[400..450].ToHashSet();
        foreach (var node in group.Nodes) node.Handler = call => healthy.Remove(call.Item.Id) ? Success : Failure;

        group.Run(30_000);

        Assert.Empty(healthy);
    }

    [Fact]
    public void Outage_pauses_the_member_at_about_one_call_a_second()
    {
        var node = new GroupMemberTestHarness(Defaults.ToPolicy()) { Handler = _ => Failure };
        for (var i = 0; i < 450; i++) node.Publish();

        Assert.InRange(node.Run(60_000).Calls.Count, 60, 90);
        Assert.Equal((GroupState.Paused, 0), (node.Member.Status.State, node.Member.Status.DeadLetters));
    }

    [Theory]
    [InlineData(false, 24), InlineData(true, 24), InlineData(true, 1)]
    public void Outage_of_two_minutes_leaves_dead_letters_only_without_the_option(bool retries, int jobs)
    {
        var node = new GroupMemberTestHarness((Defaults with { RetryDeadLettersAfterSuccess = retries }).ToPolicy());
        node.Handler = _ => node.Now < 120_000 ? Failure : Success;
        for (var i = 0; i < jobs; i++) node.Run(5_000).Publish();
        Assert.NotEqual(0, node.Run(120_000 - node.Now).Member.Status.DeadLetters);

        var status = node.Run(60_000).Member.Status;

        Assert.Equal((0, retries), (status.Lag, status.DeadLetters == 0));
    }

    [Theory]
    [InlineData(false, 4), InlineData(true, 1)]
    public void Poison_message_gets_one_further_attempt_unless_its_handler_rejected_it(bool isRejected, int calls)
    {
        var options = Defaults with { MaxAttempts = 3, RetryDeadLettersAfterSuccess = true };
        var node = new GroupMemberTestHarness(options.ToPolicy());
        var poison = node.Publish();
        node.Handler = call =>
            call.Item.Id != poison ? Success : isRejected ? new(HandlerCallOutcome.Rejected) : Failure;
        for (var i = 0; i < 5; i++) node.Run(5_000).Publish();

        Assert.Equal(calls, node.Run(300_000).Calls.Count(call => call.Item.Id == poison));
        Assert.Equal(calls, node.Records.OfType<WorkDeadLettered>().Last().Attempts);
    }

    [Fact]
    public void Failed_retry_adds_its_attempts_without_lengthening_the_automatic_backoff()
    {
        var options = Defaults with { MaxAttempts = 3, RetryDeadLettersAfterSuccess = true };
        var node = new GroupMemberTestHarness(options.ToPolicy()) { Handler = _ => Failure };
        var id = node.Publish();
        node.Run(20_000).Member.RetryDeadLetters([id]);

        Assert.Equal([3, 6, 7], node.Run(60_000).Records.OfType<WorkDeadLettered>().Select(dead => dead.Attempts));
    }

    [Fact]
    public void Postponed_message_does_not_wait_for_the_retries_of_a_bad_batch()
    {
        var node = new GroupMemberTestHarness(Defaults.ToPolicy());
        var notDue = new RetryAfterException(TimeSpan.FromSeconds(20)) { CountsAsAttempt = false };
        for (var i = 0; i < 20; i++) node.Publish();
        var reminder = node.Publish();
        node.Handler = call => call.Item.Id != reminder ? Failure
            : node.Now < 20_000 ? new(HandlerCallOutcome.Postponed, notDue, 20_000) : Success;

        Assert.Equal(20, node.Run(25_000).Member.Status.Lag);
    }

    [Fact]
    public void Rate_limit_spends_no_attempts_and_reports_nothing()
    {
        var node = new GroupMemberTestHarness(Defaults.ToPolicy());
        var limited = new RetryAfterException(TimeSpan.FromSeconds(1)) { CountsAsAttempt = false };
        var callsBySecond = new int[40];
        node.Handler = _ =>
            callsBySecond[node.Now / 1_000]++ < 10 ? Success : new(HandlerCallOutcome.Postponed, limited, 1_000);
        for (var i = 0; i < 300; i++) node.Publish();

        Assert.Equal((0, 0), (node.Run(35_000).Member.Status.Lag, node.Member.Status.DeadLetters));
        Assert.All(node.Calls, call => Assert.Equal(1, call.Attempt));
        Assert.Empty(node.Events);
    }
}
