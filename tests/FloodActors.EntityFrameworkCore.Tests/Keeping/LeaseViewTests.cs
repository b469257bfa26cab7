namespace FloodActors.EntityFrameworkCore.Tests.Keeping;

public sealed class LeaseViewTests
{
    private static readonly LeaseTiming Timing = new();
    private static readonly LeaseHolder Other = new(Term: 1, Incarnation: 2, "other");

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
        Assert.Equal((true, false), (renewed.IsWorking(9_999), renewed.IsExcluded(9_999)));
        Assert.Equal((false, true), (renewed.IsWorking(10_000), renewed.IsExcluded(10_000)));
        Assert.False(Watch(until: 10_000 + Timing.PollMs).IsAvailable);
    }

    [Fact]
    public void Flood_without_the_lease_runs_recurring_jobs_only_if_nobody_contends()
    {
        Assert.False(Watch(until: 28_000).IsWorking(28_000));
        Assert.True(Watch(until: 30_000).IsWorking(30_000));
    }

    private static LeaseView Read(long now, long version = 1) =>
        new(new(Other, version), IsInThisFlood: false, now, now, Timing);

    private static LeaseView Watch(long until) => Enumerable.Range(1, (int)(until / Timing.PollMs))
        .Aggregate(Read(0), (view, poll) => Read(poll * Timing.PollMs).After(view));
}
