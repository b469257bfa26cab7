namespace FloodActors.Store.Tests;

/// <summary>Tests the retention of messages that were already old when they were copied from another store.</summary>
public sealed class CopiedMessageRetentionTests : StoreTestBase
{
    private const int Batch = 10;
    private static readonly TimeSpan s_day = TimeSpan.FromDays(1);
    private readonly TestClock _clock = new();
    private readonly SampleData _data = new(1);
    private long _next;

    private StoreOpenOptions WeekLong => Setup with { Recent = 1, KeepFor = 7 * s_day, KeepUnhandled = 30 * s_day };

    [Fact]
    public void Copies_expire_by_their_true_age_even_behind_newer_messages_and_after_a_restart()
    {
        using (var store = SqliteStore.Open(WeekLong))
        {
            Copy(store, "orders", ageDays: [0, 6, 3, 0]);
            Assert.Equal([0, 6, 3, 0], AgesAfter(store, 0.9 * s_day));
            Assert.Equal([0, 3, 0], AgesAfter(store, 0.2 * s_day));
            Assert.Equal(Batch, store.Read(new LogRangeQuery(Batch, _next)).From); // the gap is no loss
        }
        _clock.Restart();
        using (var store = SqliteStore.Open(WeekLong))
        {
            Assert.Equal(3 * Batch, store.Load().State.CountBefore(_next));
            Assert.Equal([0, 3, 0], AgesAfter(store, TimeSpan.Zero));
            Assert.Equal([0, 0], AgesAfter(store, 3 * s_day));
            Assert.Equal([0], AgesAfter(store, 4 * s_day));
            Assert.Equal(Batch, store.Load().State.CountBefore(_next));
            Assert.Empty(store.Check());
        }
    }

    [Fact]
    public void New_store_keeps_expired_copies_for_ten_minutes()
    {
        using var store = SqliteStore.Open(WeekLong);
        Copy(store, "orders", ageDays: [8, 0]);

        Assert.Equal([8, 0], AgesAfter(store, TimeSpan.FromMinutes(9)));
        Assert.Equal([0], AgesAfter(store, TimeSpan.FromMinutes(2)));
    }

    [Fact]
    public void Oldest_time_includes_the_time_in_other_stores()
    {
        using var store = SqliteStore.Open(WeekLong);
        Copy(store, "orders", ageDays: [0, 6, 0]);
        var messages = ReadAll(store);
        Assert.Equal(messages[Batch].ReceivedTicks - (6 * s_day).Ticks, store.Load().State.OldestTicks);

        AgesAfter(store, 2 * s_day);
        Assert.Equal(messages[0].ReceivedTicks, store.Load().State.OldestTicks);
    }

    [Theory, InlineData(0), InlineData(11)]
    public void Unhandled_copies_wait_for_their_groups_offset_and_then_stay_for_keep_unhandled(int firstAgeDays)
    {
        using var store = SqliteStore.Open(WeekLong);
        Copy(store, "other", ageDays: [firstAgeDays]);
        Copy(store, "jobs", ageDays: [10, 0]);
        _clock.Pass(s_day / 12);
        store.Write(new WriteBatch { At = _clock.Now });
        _clock.Pass(s_day * 11 / 12);
        store.Write(new WriteBatch { At = _clock.Now });
        store.Write(new WriteBatch { At = _clock.Now, Subscribers = [new("$group:billing", "jobs", 0, 0, 1)] });

        Assert.Contains(10, AgesAfter(store, s_day));
        Assert.Contains(10, AgesAfter(store, 17 * s_day));
        Assert.DoesNotContain(10, AgesAfter(store, 2 * s_day));
        Assert.Equal(Batch, Assert.Single(store.Load().Missed).Count);
    }

    [Fact]
    public void Unfinished_copies_stay_by_default_and_do_not_retain_the_expired_ones_after_them()
    {
        using var store = SqliteStore.Open(WeekLong with { KeepUnhandled = new FloodSettings().StoreKeepUnhandled });
        store.Write(new WriteBatch { At = _clock.Now, Subscribers = [new("$group:billing", "jobs", 0, 0, 1)] });
        Copy(store, "other", ageDays: [0]);
        Copy(store, "jobs", ageDays: [9]);
        Copy(store, "other", ageDays: [9, 8, 0]);

        Assert.Equal([0, 9, 0], AgesAfter(store, s_day));
        Assert.Equal(3 * Batch, store.Load().State.CountBefore(_next));
        Assert.Equal([9, 0], AgesAfter(store, 7 * s_day));
        Assert.Equal("jobs", ReadAll(store)[0].Topic);
        Assert.Empty(store.Load().Missed);
        Assert.Empty(store.Check());
    }

    [Fact]
    public void Unhandled_copies_that_expire_behind_newer_messages_are_a_loss()
    {
        using var store = SqliteStore.Open(WeekLong);
        store.Write(new WriteBatch { At = _clock.Now, Subscribers = [new("billing", "jobs", 0, 0, 1)] });
        Copy(store, "jobs", ageDays: [0, 29, 0]);

        Assert.Equal([0, 0], AgesAfter(store, 2 * s_day));
        Assert.Equal(2 * Batch, store.Read(new LogRangeQuery(Batch, _next)).From);
    }

    [Fact]
    public void Topic_rule_removes_only_its_own_copies_by_their_true_age()
    {
        var rules = TopicRules.Of(new FloodSettings { Topics = ["visits: keep-for = 3d"] });
        using var store = SqliteStore.Open(WeekLong with { Topics = rules });
        Copy(store, "orders", ageDays: [0, 2]);
        Copy(store, "visits", ageDays: [2, 0]);

        Assert.Equal([0, 2, 2, 0], AgesAfter(store, 0.9 * s_day));
        Assert.Equal([0, 2, 0], AgesAfter(store, 0.2 * s_day));
        Assert.Equal("orders", ReadAll(store)[Batch].Topic);
        Assert.Equal([0, 0], AgesAfter(store, 4 * s_day));
    }

    [Fact]
    public void Retention_clock_keeps_old_ages_when_it_runs_out_of_samples()
    {
        const int Minutes = 40 * RetentionClock.MaxSamples;
        var retentionClock = new RetentionClock();
        for (var end = 1; end <= Minutes; end++)
        {
            _clock.Pass(TimeSpan.FromMinutes(1));
            retentionClock.Advance(_clock.Now);
            retentionClock.Record(end, shortest: TimeSpan.FromMinutes(1));
        }

        foreach (var age in (int[])[100, 1000, 10_000, 20_000])
            Assert.InRange(Minutes - retentionClock.OlderThan(TimeSpan.FromMinutes(age)), age, age * 1.05);
    }

    /// <summary>Writes a batch of messages for each age, all in one write.</summary>
    private void Copy(IMessageStore store, string topic, int[] ageDays)
    {
        var messages = ageDays.SelectMany(days => Enumerable.Repeat((long)(days * s_day).TotalSeconds, Batch))
            .Select(seconds => _data.Message(_next++, 300, topic, age: new MessageAge(seconds, isCold: false)))
            .ToList();
        store.Write(new WriteBatch { At = _clock.Now, From = messages[0].Position, Messages = messages });
    }

    /// <summary>Lets time pass, and returns the age on arrival of each remaining batch, in days.</summary>
    private int[] AgesAfter(IMessageStore store, TimeSpan time)
    {
        _clock.Pass(time);
        store.Write(new WriteBatch { At = _clock.Now, OffsetsCoverEnd = _next });
        var batches = ReadAll(store).Chunk(Batch);
        return [.. batches.Select(batch => TimeSpan.FromSeconds(batch[0].AgeOnArrival.Seconds).Days)];
    }
}
