using FloodActors.Storage;
using FloodActors.Tests.Wire;
using FloodActors.Wire;

namespace FloodActors.Tests.Durability;

/// <summary>Tests the age of a message that arrived just before its node was down for ten hours.</summary>
public sealed class MessageAgeClockTests
{
    private const long HourMs = 3_600_000;
    private const int Downtime = 10;

    private static readonly FloodMessage s_message = new(
        new MessageId(1, 1), PayloadKind.Bytes, new byte[1], LinkSamples.Author, position: 0, receivedTicks: 0,
        from: null, hops: 0, decoder: null);

    [Theory]
    [InlineData(0, 0, 0, 0, Downtime)]
    [InlineData(-100, 0, 0, 0, Downtime), InlineData(0, -100, 0, 0, Downtime)]
    [InlineData(0, 0, 100, 0, Downtime), InlineData(0, 0, 0, 100, Downtime)]
    [InlineData(100, 0, 0, 0, 0), InlineData(0, 0, 0, -100, 0)]
    public void One_wrong_clock_never_lengthens_the_downtime(
        int ownErrorAtStop, int peerErrorAtStop, int ownErrorAtStart, int peerErrorAtStart, int hours)
    {
        var clock = Start(Stop(ownErrorAtStop, peerErrorAtStop), Downtime + ownErrorAtStart);

        clock.OnPeerClock(Reading(Downtime + peerErrorAtStart), uptimeMs: 0);
        clock.OnPeerClock(Reading(Downtime + peerErrorAtStart), uptimeMs: 0);

        Assert.Equal(TimeSpan.FromHours(hours), AgeBy(clock));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Downtime_does_not_count_unless_a_peer_confirms_both_ends(bool confirmsStop)
    {
        var clock = Start(Stop(peerHour: confirmsStop ? 0 : null), Downtime);

        if (!confirmsStop) clock.OnPeerClock(Reading(Downtime), uptimeMs: 0);
        clock.Tick(new MonotonicAndWallTime(HourMs, TicksAt(Downtime + 1)), logEnd: 1);

        Assert.Equal(TimeSpan.FromHours(1), AgeBy(clock));
    }

    [Fact]
    public void Stop_time_that_an_earlier_release_recorded_is_unconfirmed()
    {
        var stored = Stop();
        var clock = Start(stored with { AgeClock = null, RetentionClockSnapshot = stored.AgeClock }, Downtime);

        clock.OnPeerClock(Reading(Downtime), uptimeMs: 0);

        Assert.Equal(TimeSpan.Zero, AgeBy(clock));
    }

    [Theory, InlineData(false, Downtime + 1), InlineData(true, 3)]
    public void Downtime_beyond_the_peers_uptime_counts_later_unless_the_clock_is_set_back(bool isSetBack, int hours)
    {
        var clock = Start(Stop(), Downtime);

        clock.OnPeerClock(Reading(Downtime) with { UptimeMs = 2 * HourMs }, uptimeMs: 0);
        Assert.Equal(TimeSpan.FromHours(2), AgeBy(clock));
        clock.Tick(new MonotonicAndWallTime(HourMs, TicksAt(isSetBack ? 1 : Downtime + 1)), logEnd: 1);

        Assert.Equal(TimeSpan.FromHours(hours), AgeBy(clock));
    }

    [Fact]
    public void Message_that_follows_the_snapshot_gets_no_downtime()
    {
        // After a kill or a rollback, such a message may have arrived at any time.
        var clock = Start(Stop(logEnd: 0), Downtime);

        clock.OnPeerClock(Reading(Downtime), uptimeMs: 0);

        Assert.Equal(TimeSpan.Zero, AgeBy(clock));
    }

    [Theory, InlineData(0, 0), InlineData(long.MaxValue, 0), InlineData(1, -1), InlineData(1, long.MaxValue)]
    public void Impossible_reading_is_ignored(long wallTicks, long uptimeMs) => Assert.Null(ClockReading.Read(
        [.. new byte[WireReplicationCheckpoint.Size], .. new ClockReading(wallTicks, uptimeMs).ToBytes()]));

    private static RecoveredState Stop(int ownHour = 0, int? peerHour = 0, long logEnd = 1)
    {
        var clock = Start(stored: null, ownHour, logEnd);
        if (peerHour is { } hour) clock.OnPeerClock(Reading(hour), uptimeMs: 0);
        return new RecoveredState(Log: 1, default, Next: 1) { AgeClock = clock.TakeSnapshot(0, isFinal: true) };
    }

    private static MessageAgeClock Start(RecoveredState? stored, int hour, long logEnd = 1)
    {
        var clock = new MessageAgeClock(stored);
        clock.Tick(new MonotonicAndWallTime(0, TicksAt(hour)), logEnd);
        return clock;
    }

    private static ClockReading Reading(int hour) => new(TicksAt(hour), UptimeMs: 1000 * HourMs);

    private static long TicksAt(int hour) => DateTime.UnixEpoch.AddHours(hour).Ticks;

    private static TimeSpan AgeBy(MessageAgeClock clock) => TimeSpan.FromSeconds(clock.SecondsOf(s_message));
}
