using FloodActors.Presence;
using static FloodActors.Presence.OrphanExpirySchedule;

namespace FloodActors.Groups.Tests;

/// <summary>Tests, in virtual time, when a node expires the ephemeral values of one other node, the writer.</summary>
public sealed class OrphanExpiryScheduleTests
{
    private const ulong Self = 1;
    private const ulong Writer = 2;

    private readonly OrphanExpirySchedule _schedule = new();

    [Fact]
    public void Values_of_a_writer_that_was_never_reachable_expire_after_the_long_grace_period()
    {
        Assert.False(ExpiresAt(0));
        AssertExpiryAt(UnknownGraceMs);
    }

    [Fact]
    public void Values_of_a_lost_writer_expire_after_the_short_grace_period()
    {
        Assert.False(ExpiresAt(0, isWriterReachable: true));
        Assert.False(ExpiresAt(200));
        AssertExpiryAt(200 + LostGraceMs);
    }

    [Theory, InlineData(200), InlineData(UnknownGraceMs - 1)]
    public void Lost_writer_gets_the_short_grace_period_even_if_its_values_arrived_before_it_was_reachable(long lostAt)
    {
        Assert.False(ExpiresAt(0));
        Assert.False(ExpiresAt(100, isWriterReachable: true));
        Assert.False(ExpiresAt(lostAt));
        AssertExpiryAt(lostAt + LostGraceMs);
    }

    [Fact]
    public void Grace_period_restarts_when_a_writer_returns_and_is_lost_again()
    {
        Assert.False(ExpiresAt(0, isWriterReachable: true));
        Assert.False(ExpiresAt(100));
        Assert.False(ExpiresAt(200, isWriterReachable: true));
        Assert.False(ExpiresAt(900));
        AssertExpiryAt(900 + LostGraceMs);
    }

    private void AssertExpiryAt(long deadline)
    {
        Assert.Equal(deadline, _schedule.DueAt);
        Assert.False(ExpiresAt(deadline - 1));
        Assert.True(ExpiresAt(deadline));
    }

    /// <summary>Runs one pass of the maintenance loop. Returns true if the writer's values are due to expire.</summary>
    private bool ExpiresAt(long now, bool isWriterReachable = false) =>
        _schedule.TryStartScan([Self, Writer], isWriterReachable ? [Self, Writer] : [Self], now)
            && _schedule.OnScanned(isWriterReachable ? [] : [Writer]).Contains(Writer);
}
