using FloodActors.Groups.Records;
using static FloodActors.Groups.Tests.RecordingGroupDriver;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests when handler failures put a consumer group member on standby, and when the standby ends. A member on standby
/// leaves its work to the other members.
/// </summary>
public sealed class HandlerCircuitBreakerTests
{
    private readonly GroupContext _context = NewContext();
    private readonly DeliveryAttemptTracker _attempts;
    private readonly HandlerCircuitBreaker _breaker;
    private ulong _lastNumber;

    public HandlerCircuitBreakerTests()
    {
        _attempts = new DeliveryAttemptTracker(_context);
        _breaker = new HandlerCircuitBreaker(_context, _attempts);
    }

    private long StandbyMs => _context.Timeouts.StandbyMs;

    [Fact]
    public void Standby_starts_when_eight_messages_fail_only_on_this_member_and_a_replacement_exists()
    {
        FailNew(7);
        Assert.False(IsOnStandbyAfter(0));
        FailNew(1);
        Assert.False(IsOnStandbyAfter(0, hasReplacement: false));
        Assert.True(IsOnStandbyAfter(0));
    }

    [Fact]
    public void A_success_resets_the_count_of_failed_messages()
    {
        FailNew(7);
        _breaker.OnSuccess(position: 0);
        FailNew(7);
        Assert.False(IsOnStandbyAfter(0));
    }

    [Theory]
    [InlineData(5, 5_000, true)]
    [InlineData(4, 5_000, false)]
    [InlineData(5, 4_999, false)]
    public void One_message_causes_standby_after_five_failures_in_at_least_five_seconds(
        int failures, long elapsedMs, bool expected)
    {
        var id = FailNew(1)[0];
        _context.Queues.Add(new WorkItem(id, 0, keyHash: 0));
        _context.Queues.SetStartable(PartitionSet.All);
        _context.Now += elapsedMs;
        for (var failure = 1; failure < failures; failure++) Fail(id);

        Assert.Equal(expected, IsOnStandbyAfter(0));
    }

    [Fact]
    public void Messages_that_also_failed_elsewhere_cause_standby_only_after_two_standby_periods()
    {
        FailNew(8, hasFailedElsewhere: true);
        Assert.False(IsOnStandbyAfter((2 * StandbyMs) - 1));
        FailNew(1, hasFailedElsewhere: true);
        Assert.True(IsOnStandbyAfter(1));
    }

    [Fact]
    public void Standby_doubles_up_to_sixteen_periods_until_a_call_succeeds()
    {
        foreach (var periods in (int[])[1, 2, 4, 8, 16, 16]) AssertStandbyLasts(periods);
        _breaker.OnSuccess(position: 0);
        AssertStandbyLasts(1);

        void AssertStandbyLasts(int periods)
        {
            FailNew(8);
            Assert.True(IsOnStandbyAfter(0));
            Assert.True(IsOnStandbyAfter((periods * StandbyMs) - 1));
            Assert.False(IsOnStandbyAfter(1));
            Assert.False(IsOnStandbyAfter(0)); // Failures from before the standby do not start another standby.
        }
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Standby_ends_early_and_does_not_recur_for_two_periods_if_the_others_fail_too_or_leave(bool othersFail)
    {
        var failed = FailNew(8);
        Assert.True(IsOnStandbyAfter(0));
        if (othersFail) FailElsewhere(failed[0]);
        Assert.False(IsOnStandbyAfter(0, hasReplacement: othersFail));

        FailNew(8);
        Assert.False(IsOnStandbyAfter((2 * StandbyMs) - 1));
        Assert.True(IsOnStandbyAfter(1));
    }

    [Fact]
    public void Standby_continues_if_another_member_finished_one_of_the_failed_messages()
    {
        var failed = FailNew(8);
        Assert.True(IsOnStandbyAfter(0));
        FailElsewhere(failed[0]);
        _context.Finished.Add(failed[1]);
        Assert.True(IsOnStandbyAfter(0));
    }

    [Fact]
    public void Standby_for_stuck_calls_lasts_until_the_calls_return()
    {
        var failed = FailNew(1);
        Assert.True(IsOnStandbyAfter(0, areCallsStuck: true));
        FailElsewhere(failed[0]);
        Assert.True(IsOnStandbyAfter(100 * StandbyMs, areCallsStuck: true));
        Assert.False(IsOnStandbyAfter(0));
    }

    private bool IsOnStandbyAfter(long elapsedMs, bool hasReplacement = true, bool areCallsStuck = false)
    {
        _context.Now += elapsedMs;
        var before = _context.IsOnStandby;
        var hasChanged = _breaker.Tick(() => hasReplacement, areCallsStuck, _context.Now - _breaker.FailingSince);
        Assert.Equal(before != _context.IsOnStandby, hasChanged);
        return _context.IsOnStandby;
    }

    private List<MessageId> FailNew(int count, bool hasFailedElsewhere = false)
    {
        var ids = Enumerable.Range(0, count).Select(_ => new MessageId(7, ++_lastNumber)).ToList();
        if (hasFailedElsewhere) ids.ForEach(FailElsewhere);
        ids.ForEach(Fail);
        return ids;
    }

    private void Fail(MessageId id) => _breaker.OnFailure(id, _attempts.GetOrAdd(id), "The database is down.");

    private void FailElsewhere(MessageId id) => _attempts.OnRecord(new AttemptRecord(id, 1, AttemptState.Failed, 0));
}
