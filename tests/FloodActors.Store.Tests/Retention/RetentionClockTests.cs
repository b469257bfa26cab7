namespace FloodActors.Store.Tests;

/// <summary>Tests message age under correct, wrong and adjusted wall clocks.</summary>
public sealed class RetentionClockTests
{
    private static readonly TimeSpan s_week = TimeSpan.FromDays(7);
    private readonly TestClock _clock = new();
    private RetentionClock _retentionClock = RetentionClock.Read([], 0);
    private long _end;

    [Fact]
    public void Age_follows_uptime_regardless_of_wall_clock_jumps()
    {
        Receive(until: 100);
        foreach (var days in (int[])[-10, 40, -3000, 3000, -30])
        {
            _clock.Set(TimeSpan.FromDays(days));
            Pass(TimeSpan.FromDays(1));
            Assert.Equal(0, _retentionClock.OlderThan(s_week));
        }
        Pass(TimeSpan.FromDays(3));
        Assert.Equal(100, _retentionClock.OlderThan(s_week));
        Assert.Equal(0, _retentionClock.OlderThan(TimeSpan.FromDays(9)));
    }

    [Fact]
    public void Messages_expire_oldest_first_and_within_about_one_percent_of_the_retention_period()
    {
        for (var i = 1; i <= 400; i++)
        {
            Receive(until: i);
            Pass(TimeSpan.FromHours(1));
            Assert.InRange(_retentionClock.OlderThan(s_week), Math.Max(0, i - 171), Math.Max(0, i - 167));
        }
    }

    [Fact]
    public void Downtime_is_added_to_message_age_gradually_at_one_day_per_hour_of_uptime()
    {
        Receive(until: 100);
        Restart(after: TimeSpan.FromDays(10));
        Pass(TimeSpan.FromHours(6));
        Assert.Equal(0, _retentionClock.OlderThan(s_week));
        Receive(until: 200);
        Pass(TimeSpan.FromHours(2));
        Assert.Equal(100, _retentionClock.OlderThan(s_week)); // messages received since the restart are still new
        Pass(TimeSpan.FromDays(1));
        Assert.Equal(0, _retentionClock.OlderThan(TimeSpan.FromDays(12)));
    }

    [Theory]
    [InlineData(30)]
    [InlineData(-30)]
    public void Wrong_date_at_startup_that_is_corrected_does_not_age_messages(int days)
    {
        Receive(until: 100);
        Restart(after: TimeSpan.FromDays(days));
        Pass(TimeSpan.FromMinutes(1));
        _clock.Set(TimeSpan.FromDays(-days));
        Pass(TimeSpan.FromDays(1));
        Receive(until: 200);
        Restart(after: TimeSpan.Zero);
        Pass(TimeSpan.FromDays(5));
        Assert.Equal(0, _retentionClock.OlderThan(s_week));
        Pass(TimeSpan.FromDays(3));
        Assert.Equal(200, _retentionClock.OlderThan(s_week));
    }

    [Fact]
    public void Saved_state_stays_small_and_errs_towards_longer_retention()
    {
        for (var i = 1; i <= 5000; i++)
        {
            Receive(until: i);
            Pass(TimeSpan.FromHours(2));
        }
        Assert.InRange(_retentionClock.Write().Length, 1, 4096);
        Assert.InRange(_retentionClock.OlderThan(TimeSpan.FromHours(2000)), 3900, 4000);
        _retentionClock.TrimBefore(4990);
        Assert.InRange(_retentionClock.Write().Length, 1, 100);
    }

    [Fact]
    public void Missing_or_truncated_state_resets_ages_to_zero()
    {
        Assert.Equal(0, RetentionClock.Read([], 100).OlderThan(TimeSpan.Zero));
        Receive(until: 100);
        Pass(TimeSpan.FromDays(10));
        var bytes = _retentionClock.Write();
        for (var length = 0; length < bytes.Length; length++)
            Assert.Equal(0, RetentionClock.Read(bytes.AsSpan(0, length), 100).OlderThan(s_week));
        Assert.Equal(100, RetentionClock.Read(bytes, 100).OlderThan(s_week));
    }

    private void Receive(long until)
    {
        _retentionClock.Advance(_clock.Now);
        _retentionClock.Record(_end = until, s_week);
    }

    private void Pass(TimeSpan time)
    {
        for (var left = time; left > TimeSpan.Zero; left -= TimeSpan.FromMinutes(1))
        {
            _clock.Pass(TimeSpan.FromMinutes(1));
            _retentionClock.Advance(_clock.Now);
        }
    }

    private void Restart(TimeSpan after)
    {
        _clock.Restart(after);
        _retentionClock = RetentionClock.Read(_retentionClock.Write(), _end);
        _retentionClock.Advance(_clock.Now);
    }
}
