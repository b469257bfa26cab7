namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

public sealed class LeaseViewTests
{
    private static readonly LeaseTiming Timing = new();
    private static readonly LeaseHolder Other = new(Term: 1, Incarnation: 2, "other") { Store = 3, Place = 4 };
    private static readonly LeaseHolder Stranger = new(Term: 0, Incarnation: 5, "self") { Store = 6, Place = 7 };

    [Fact]
    public void Lease_is_available_only_after_it_has_been_seen_unchanged_for_its_duration()
    {
        Assert.False(Watch(until: 14_000).IsAvailable);
        Assert.True(Watch(until: 16_000).IsAvailable);
        Assert.False(Read(16_000, version: 2).After(Watch(until: 14_000)).IsAvailable);
    }

    [Fact]
    public void Outage_of_the_database_gives_the_holder_a_new_period() =>
        Assert.False(Read(60_000).After(Watch(until: 14_000)).IsAvailable);

    [Fact]
    public void Holder_stops_working_before_anybody_can_take_its_lease()
    {
        var renewed = Read(0) with { IsInThisFlood = true };
        Assert.Equal((true, false), (renewed.IsWorking(At(9_999)), renewed.IsExcluded(At(9_999))));
        Assert.Equal((false, true), (renewed.IsWorking(At(10_000)), renewed.IsExcluded(At(10_000))));
        Assert.False(Watch(until: 10_000 + Timing.PollMs).IsAvailable);
    }

    [Fact]
    public void Flood_without_the_lease_runs_recurring_jobs_only_if_nobody_contends()
    {
        Assert.False(Watch(until: 28_000).IsWorking(At(28_000)));
        Assert.True(Watch(until: 30_000).IsWorking(At(30_000)));
    }

    [Fact]
    public void Holder_that_has_vanished_from_the_flood_is_replaced_after_one_missed_renewal()
    {
        var vanished = Read(2_000).After((Read(0) with { IsInThisFlood = true }).AtStartOf(Stranger));
        Assert.Equal((false, 500), (vanished.IsAvailable, vanished.ContenderPollMs));
        Assert.True(Read(3_000).After(vanished).IsAvailable);
        Assert.False((Read(3_000) with { IsInThisFlood = true }).After(vanished).IsAvailable);
        var successor = Read(2_500) with { Row = new(Other with { Term = 9 }, Version: 2) };
        Assert.False((successor with { ReadAt = At(9_000) }).After(successor.After(vanished)).IsAvailable);
    }

    [Fact]
    public void Holder_that_is_only_cut_off_keeps_the_lease()
    {
        var view = (Read(0) with { IsInThisFlood = true }).AtStartOf(Stranger);
        for (var now = 0L; now < 60_000; Assert.False(view.IsAvailable))
            view = Read(now += view.ContenderPollMs, version: now / (Timing.PollMs + 100)).After(view);
    }

    [Fact]
    public void Restarted_holder_does_not_wait_but_a_copy_of_its_store_waits_for_a_missed_renewal()
    {
        var restarted = Read(0).AtStartOf(Other with { Incarnation = 5 });
        Assert.True(restarted.IsAvailable);
        Assert.False(Read(500, version: 2).After(restarted).IsAvailable);

        var moved = Read(0).AtStartOf(Other with { Incarnation = 5, Place = 7 });
        Assert.Equal((false, true), (Read(2_500).After(moved).IsAvailable, Read(3_000).After(moved).IsAvailable));
    }

    [Theory, InlineData(20, 45_000), InlineData(45_000, -3_600_000)]
    public void View_expires_although_the_machine_has_slept_or_its_clock_was_set_back(long monotonicMs, long wallMs) =>
        Assert.True((Read(0) with { IsInThisFlood = true }).IsExcluded(At(wallMs) with { Now = monotonicMs }));

    [Fact]
    public void Clock_that_is_set_forward_does_not_shorten_the_wait_for_the_lease() => Assert.False(
        (Read(10_000) with { ReadAt = At(17_000) with { Now = 10_000 } }).After(Watch(until: 8_000)).IsAvailable);

    private static MonotonicAndWallTime At(long ms) => new(ms, ms * TimeSpan.TicksPerMillisecond);

    private static LeaseView Read(long now, long version = 1) =>
        new(new(Other, version), IsInThisFlood: false, At(now), now, Timing);

    private static LeaseView Watch(long until) => Enumerable.Range(1, (int)(until / Timing.PollMs))
        .Aggregate(Read(0).AtStartOf(Stranger), (view, poll) => Read(poll * Timing.PollMs).After(view));
}
