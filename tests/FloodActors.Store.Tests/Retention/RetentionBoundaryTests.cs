namespace FloodActors.Store.Tests;

/// <summary>Tests exactly which messages retention deletes, and what it reports as lost or missed.</summary>
public sealed class RetentionBoundaryTests : StoreTestBase
{
    /// <summary>The messages in one row of the store. Rows of this size are never merged.</summary>
    private const int Row = 10;

    private readonly TestClock _clock = new();
    private readonly SampleData _data = new(1);
    private readonly List<FloodMessage> _written = [];
    private long _next;

    private StoreOpenOptions OneHour =>
        Setup with { Recent = Row, KeepFor = TimeSpan.FromHours(1), KeepUnhandled = TimeSpan.FromDays(10) };

    [Theory]
    [InlineData(long.MaxValue, 2 * Row), InlineData(100_000, 1000)]
    public void Expired_rows_are_deleted_up_to_the_messages_that_a_node_loads_at_startup(long bytes, int count)
    {
        var setup = OneHour with { Recent = count, RecentBytes = bytes, Ids = 0 };
        using (var disk = SqliteStore.Open(setup)) WriteRows(disk, 5);
        using var reopened = SqliteStore.Open(setup);

        Assert.Equal(3 * Row, Age(reopened, days: 1).First);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void All_expired_rows_are_deleted_and_no_younger_one(bool areUnhandled)
    {
        var limit = TimeSpan.FromDays(3);
        using var disk = SqliteStore.Open(OneHour with { KeepFor = limit, KeepUnhandled = limit });
        if (areUnhandled) SaveOffset(disk, null, 0);
        WriteRows(disk, 2);
        Age(disk, days: 2);
        WriteRows(disk, 3);

        Assert.Equal(2 * Row, Age(disk, days: 2).First);
    }

    [Theory]
    [InlineData(null, 19, 19, 21), InlineData(null, 20, 20, 20)]
    [InlineData("even", 18, 18, 11), InlineData("even", 19, 20, 10), InlineData("odd", 19, 19, 11)]
    [InlineData("unused", 0, 40, 0)]
    public void Unhandled_message_is_kept_longer_and_then_reported_as_missed(
        string? topic, long offset, long first, long missed)
    {
        using var disk = SqliteStore.Open(OneHour);
        WriteRows(disk, 5);
        SaveOffset(disk, topic, offset);

        var state = Age(disk, days: 1);
        Assert.Equal((first, 0), (state.Oldest, state.Missed!.Count));
        state = Age(disk, days: 11);
        SubscriptionMissedMessageCount[] expected = missed > 0 ? [new("billing", topic, missed)] : [];
        Assert.Equal(4 * Row, state.Oldest);
        Assert.Equal(expected, state.Missed);
        Assert.Equal(expected, disk.Load().Missed);
    }

    [Theory]
    [InlineData(null), InlineData("odd")]
    public void Expired_message_is_deleted_as_soon_as_it_is_handled(string? topic)
    {
        using var disk = SqliteStore.Open(OneHour);
        WriteRows(disk, 3);
        SaveOffset(disk, topic, 0);
        Age(disk, days: 1);

        Assert.Equal(Row - 1, SaveOffset(disk, topic, Row - 1).Oldest);
        Assert.Equal(Row + 1, SaveOffset(disk, topic, Row + 1).Oldest);
    }

    [Fact]
    public void Missed_count_is_kept_across_a_restart_until_the_subscription_moves_on_or_is_deleted()
    {
        using (var disk = SqliteStore.Open(OneHour))
        {
            WriteRows(disk, 3);
            foreach (var topic in (string?[])[null, "odd"]) SaveOffset(disk, topic, 0);
            Age(disk, days: 11);
        }
        using var reopened = SqliteStore.Open(OneHour);
        SaveOffset(reopened, null, (2 * Row) - 1);
        Assert.Equal([2 * Row, Row], reopened.Load().Missed.Select(missed => missed.Count));

        SaveOffset(reopened, "odd", 0, usedTicks: 0);
        var state = reopened.Load();
        Assert.Equal((null, null), (Assert.Single(state.Missed).Topic, Assert.Single(state.Subscribers).Topic));
        SaveOffset(reopened, null, 2 * Row);
        Assert.Empty(reopened.Load().Missed);
    }

    [Theory]
    [InlineData(0), InlineData(3)]
    public void Lost_messages_are_counted_until_retention_deletes_the_rows_around_them(int unstored)
    {
        using (var disk = SqliteStore.Open(OneHour))
        {
            WriteRows(disk, 1);
            WriteRows(disk, 2, lost: 5, unstored);
            var state = WriteRows(disk, 1, lost: 7, unstored);
            Assert.Equal((12, 2 * unstored, 4 * Row), (state.Missing, state.Unstored, state.CountBefore(_next)));
        }
        var setup = OneHour with { Recent = 2 * Row };
        using (var disk = SqliteStore.Open(setup)) Check(disk, Age(disk, days: 1));
        using (var disk = SqliteStore.Open(setup)) Check(disk, disk.Load().State);

        void Check(IMessageStore disk, StoreExtentAndSize state)
        {
            var first = _written[2 * Row].Position;
            Assert.Equal((first, 7, unstored), (state.First, state.Missing, state.Unstored));
            Assert.Equal(first, disk.Read(new LogRangeQuery(3, _next)).From);
            Assert.Equal(first + Row + 7, disk.Read(new LogRangeQuery(first + Row, _next)).From);
        }
    }

    [Fact]
    public void Log_that_ends_with_a_gap_counts_the_lost_messages_and_caps_the_offsets()
    {
        using var disk = SqliteStore.Open(OneHour);
        WriteRows(disk, 1);
        disk.Write(new WriteBatch { At = _clock.Now, From = 20, End = 20, Unstored = 10 });
        var state = disk.Write(new WriteBatch
        {
            At = _clock.Now, From = 30, End = 30, Unstored = 6, Subscribers = [new("billing", null, 30, 0, 1)],
        });
        Assert.Equal((4, 16), (state.Missing, state.Unstored));
        Assert.Equal(Row, Assert.Single(disk.Load().Subscribers).Position);

        _next = 30;
        state = WriteRows(disk, 1, lost: 1, unstored: 2);
        Assert.Equal((5, 18, 2 * Row), (state.Missing, state.Unstored, state.CountBefore(_next)));
    }

    [Theory]
    [InlineData("odd: keep-count = 15"), InlineData("odd: keep-bytes = 100 KiB")]
    [InlineData("odd: keep-count = 15;even: keep-count = 1000")]
    public void Topic_limit_deletes_only_the_oldest_messages_of_its_topic_and_keeps_their_ids(string rules)
    {
        var setup = WithRules(rules.Split(';'));
        using (var disk = SqliteStore.Open(setup)) WriteRows(disk, 6);
        using var reopened = SqliteStore.Open(setup);
        var state = reopened.Load().State;

        var kept = _written.Where(message => message.Topic == "even" || message.Position >= 3 * Row).ToList();
        MessageEqualityAssert.Messages(kept, ReadAll(reopened));
        Assert.Equal((0, 0, kept.Count), (state.First, state.Missing, state.CountBefore(_next)));
        var node = reopened.Load();
        Assert.Equal(
            _written.Select(message => message.Id.Low).Order(),
            node.Ids.Concat(node.Recent.Select(message => message.Id)).Select(id => id.Low).Order());
    }

    [Fact]
    public void Topic_size_limit_continues_to_count_after_a_restart()
    {
        var setup = WithRules("odd: keep-bytes = 100 KiB");
        using (var disk = SqliteStore.Open(setup)) WriteRows(disk, 2);
        using var reopened = SqliteStore.Open(setup);
        WriteRows(reopened, 2);

        Assert.Equal(Row + 1, ReadAll(reopened).First(message => message.Topic == "odd").Position);
    }

    [Fact]
    public void Topic_age_limit_spares_younger_and_unhandled_messages_across_a_restart()
    {
        var setup = WithRules("odd: keep-for = 3d");
        using (var disk = SqliteStore.Open(setup))
        {
            SaveOffset(disk, "odd", 15);
            WriteRows(disk, 2);
            Age(disk, days: 2);
            WriteRows(disk, 3);
            Assert.Equal(_written.Count, ReadAll(disk).Count);
        }
        _clock.Restart();
        using var reopened = SqliteStore.Open(setup);
        Assert.Equal(_written.Count, Age(reopened, days: 0).CountBefore(_next));
        Age(reopened, days: 2);

        MessageEqualityAssert.Messages(
            _written.Where(message => message.Topic == "even" || message.Position >= 15), ReadAll(reopened));
    }

    private StoreOpenOptions WithRules(params string[] rules) =>
        Setup with { Recent = Row, Topics = TopicRules.Of(new FloodSettings { Topics = rules }) };

    /// <summary>Appends rows whose messages alternate between two topics, optionally after a gap.</summary>
    private StoreExtentAndSize WriteRows(IMessageStore disk, int rows, int lost = 0, int unstored = 0)
    {
        var state = default(StoreExtentAndSize);
        _next += lost + unstored;
        for (var i = 0; i < rows; i++, _next += Row)
        {
            var messages = Enumerable.Range(0, Row)
                .Select(j => _data.Message(_next + j, size: 7000, topic: j % 2 == 0 ? "even" : "odd")).ToArray();
            _written.AddRange(messages);
            state = disk.Write(new WriteBatch
            {
                At = _clock.Now, From = _next, Messages = messages, Unstored = i == 0 ? unstored : 0,
            });
        }
        return state;
    }

    private StoreExtentAndSize SaveOffset(IMessageStore disk, string? topic, long position, long usedTicks = 1) =>
        disk.Write(new WriteBatch { At = _clock.Now, Subscribers = [new("billing", topic, position, 0, usedTicks)] });

    /// <summary>Lets time pass, and runs retention. The first writes let the store record the messages' age.</summary>
    private StoreExtentAndSize Age(IMessageStore disk, int days)
    {
        disk.Write(new WriteBatch { At = _clock.Now });
        _clock.Pass(TimeSpan.FromHours(1));
        disk.Write(new WriteBatch { At = _clock.Now });
        _clock.Pass(TimeSpan.FromDays(days));
        return disk.Write(new WriteBatch { At = _clock.Now });
    }
}
