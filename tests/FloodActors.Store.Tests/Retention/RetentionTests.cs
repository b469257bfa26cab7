using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>Tests retention by age and by size.</summary>
public sealed class RetentionTests : StoreTestBase
{
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);
    private readonly TestClock _clock = new();

    [Fact]
    public void Expired_messages_are_deleted_except_the_newest_ones_that_a_node_loads_at_startup()
    {
        var messages = new SampleData(1).Messages(0, 5000, size: 500);
        var setup = Setup with { Recent = 300, Ids = 1000, KeepFor = s_hour };
        using (var disk = SqliteStore.Open(setup))
        {
            for (var i = 0; i < messages.Length; i += 100)
            {
                WriteNow(disk, messages[i..(i + 100)]);
                _clock.Pass(TimeSpan.FromMinutes(2));
            }
            var state = WriteNow(disk);
            Assert.InRange(state.First, 1000, 2000); // 30 batches per hour, deleted in whole groups
            Assert.Equal(messages[state.First].ReceivedTicks, state.OldestTicks);
            _clock.Pass(TimeSpan.FromDays(9));
            state = WriteNow(disk);
            Assert.InRange(state.First, 3500, 4700);
            MessageEqualityAssert.Messages(messages[(int)state.First..], ReadAll(disk));
            Assert.Equal(state.First, disk.Read(new LogRangeQuery(0, long.MaxValue)).From);
        }
        using (var disk = SqliteStore.Open(setup))
        {
            var node = disk.Load();
            MessageEqualityAssert.Messages(messages[^300..], node.Recent);
            // The ids of deleted messages remain in the deduplication window.
            Assert.Equal(messages[^1300..^300].Select(message => message.Id), node.Ids);
        }
    }

    [Fact]
    public void Newest_messages_are_retained_when_written_one_by_one()
    {
        var messages = new SampleData(8).Messages(0, 250, size: 2000);
        using var disk = SqliteStore.Open(Setup with { Recent = 100, KeepFor = s_hour });
        foreach (var message in messages) WriteNow(disk, message);
        _clock.Pass(TimeSpan.FromMinutes(1));
        WriteNow(disk);
        _clock.Pass(TimeSpan.FromDays(9));
        var state = WriteNow(disk, new SampleData(9).Message(250));
        Assert.InRange(state.First, 1, 151);
    }

    [Fact]
    public void Elapsed_time_expires_messages_but_wall_clock_jumps_do_not()
    {
        var made = new SampleData(10);
        var setup = Setup with { Recent = 1, KeepFor = TimeSpan.FromDays(7) };
        using (var disk = SqliteStore.Open(setup))
        {
            for (var i = 0; i < 10; i++) WriteNow(disk, made.Messages(100 * i, 100, size: 2000));
            foreach (var days in (int[])[30, -60, 30])
            {
                _clock.Set(TimeSpan.FromDays(days));
                _clock.Pass(s_hour);
                Assert.Equal(0, WriteNow(disk).First);
            }
        }
        _clock.Restart(after: TimeSpan.FromDays(30));
        using (var disk = SqliteStore.Open(setup))
        {
            Assert.Equal(0, WriteNow(disk).First);
            _clock.Pass(TimeSpan.FromMinutes(1));
            Assert.Equal(0, WriteNow(disk).First);
            _clock.Pass(TimeSpan.FromHours(8));
            Assert.InRange(WriteNow(disk).First, 800, 999);
        }
    }

    [Fact]
    public async Task Messages_that_were_never_written_do_not_count_as_stored()
    {
        var made = new SampleData(3);
        var (early, late) = (made.Messages(0, 10), made.Messages(1010, 10, size: 100_000));
        var setup = Setup with { Recent = 5, Ids = 0, KeepFor = s_hour };
        using (var disk = SqliteStore.Open(setup))
        {
            Assert.Equal(0, WriteNow(disk, early).Missing);
            Assert.Equal(1000, WriteNow(disk, late).Missing);
        }
        await using (var node = new RestartableNode("flood", Folder))
        {
            node.Start();
            Assert.Equal(20, (await node.Flood.StatsAsync()).Store!.Messages);
            await node.Leave();
        }
        using (var disk = SqliteStore.Open(setup))
        {
            Assert.Equal(1000, disk.Load().State.Missing);
            WriteNow(disk);
            _clock.Pass(TimeSpan.FromDays(1));
            // Retention removes the range of never-written messages together with the messages before it.
            var state = WriteNow(disk);
            Assert.InRange(state.First, 1010, 1015);
            Assert.Equal(0, state.Missing);
        }
    }

    [Fact]
    public void File_stays_near_the_retention_size_limit_and_shrinks_when_the_limit_is_lowered()
    {
        const int maxBytes = 8 << 20;
        var made = new SampleData(2);
        var setup = Setup with { Ids = 0, KeepBytes = maxBytes };
        var position = 0L;
        using (var disk = SqliteStore.Open(setup))
        {
            for (var i = 0; i < 200; i++)
            {
                var messages = made.Messages(position, 100, size: 2000);
                position += messages.Length;
                Assert.InRange(WriteNow(disk, messages).Bytes, 1, maxBytes + (2 << 20));
            }
        }
        Assert.InRange(new FileInfo(File).Length, maxBytes / 2, maxBytes + (2 << 20));
        using (var disk = SqliteStore.Open(setup with { KeepBytes = maxBytes / 8 }))
        {
            // Retention deletes in steps, so keep writing empty batches until it has finished, as a node does.
            var state = WriteNow(disk);
            for (var i = 0; state.HasMoreToDelete; i++, state = WriteNow(disk)) Assert.InRange(i, 0, 10);
            Assert.InRange(state.Bytes, 1, maxBytes / 2);
            Assert.Equal(position - state.First, ReadAll(disk).Count);
        }
        Assert.InRange(new FileInfo(File).Length, 1, maxBytes / 2);
    }

    [Fact]
    public void Keys_and_deduplication_ids_do_not_count_against_the_retention_size_limit()
    {
        const int maxBytes = 4 << 20;
        var made = new SampleData(11);
        using var disk = SqliteStore.Open(Setup with { KeepBytes = maxBytes, Recent = 10 });
        for (var i = 0; i < 20; i++)
        {
            disk.Write(new WriteBatch
            {
                At = _clock.Now, Keys = [.. Enumerable.Range(0, 500).Select(k => made.Key("config", $"key {i} {k}"))],
            });
        }
        var position = 0L;
        for (var state = default(StoreExtentAndSize); state.First == 0; position += 100)
        {
            state = WriteNow(disk, made.Messages(position, 100, size: 1000));
            Assert.InRange(position, 0, 100_000);
        }
        Assert.InRange(position, 2800, 6000);
    }

    [Fact]
    public void Dead_letters_do_not_count_against_the_retention_size_limit()
    {
        const int maxBytes = 4 << 20;
        var made = new SampleData(13);
        using var disk = SqliteStore.Open(Setup with { KeepBytes = maxBytes, Recent = 10 });
        var position = 0L;
        for (var state = default(StoreExtentAndSize); state.First == 0; position += 100)
        {
            var messages = made.Messages(position, 100, size: 1000);
            state = disk.Write(new WriteBatch
            {
                At = _clock.Now, From = position, Messages = messages,
                DeadLetters =
                    [.. messages.Select(message => DeadLetterOf(message, made.Message(message.Position, size: 2100)))],
            });
            Assert.InRange(position, 0, 100_000);
        }
        Assert.InRange(position, 2800, 6000);

        static DeadLetterEntry DeadLetterOf(FloodMessage of, FloodMessage message) =>
            new("billing", null, DeadLetterKey.Of(of), DeadLetterCause.Failed) { Message = message, Reason = "no" };
    }

    [Fact]
    public void Messages_deleted_to_free_a_full_disk_are_reported_as_missed()
    {
        var made = new SampleData(14);
        using var disk = (SqliteStore)SqliteStore.Open(
            Setup with { Ids = 0, KeepFor = s_hour, KeepUnhandled = s_hour });
        disk.Write(
            new WriteBatch { At = _clock.Now, Subscribers = [new SubscriptionOffset("billing", null, 0, 0, 1)] });
        for (var i = 0; i < 100; i++) WriteNow(disk, made.Messages(100 * i, 100, size: 1000));
        _clock.Pass(TimeSpan.FromMinutes(1));
        WriteNow(disk);
        _clock.Pass(TimeSpan.FromDays(9));
        var early = WriteNow(disk);
        Assert.True(early.HasMoreToDelete);
        long free;
        using (var reader = new SqliteStoreConnection(File, SqliteOpenMode.ReadOnly))
        {
            free = (reader.Run("PRAGMA freelist_count") * reader.Run("PRAGMA page_size")) ?? 0;
            disk.LimitTo(reader.Run("PRAGMA page_count") ?? 0);
        }
        var late = WriteNow(disk, made.Message(10_000, size: (int)free + 50_000));

        Assert.Equal(early.Oldest, Assert.Single(early.Missed!).Count);
        Assert.Equal(late.Oldest - early.Oldest, late.Missed!.Sum(missed => missed.Count));
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Idle_node_deletes_immediately_when_started_with_lower_retention()
    {
        var made = new SampleData(12);
        using (var disk = SqliteStore.Open(Setup with { Ids = 0 }))
            for (var i = 0; i < 120; i++) WriteNow(disk, made.Messages(100 * i, 100, size: 2600));
        await using var node = new RestartableNode("flood", Folder, settings => settings with
        {
            Capacity = 10, StoreKeepBytes = 1 << 20,
        });
        node.Start();
        await Eventually.HoldsAsync(
            async () => (await node.Flood.StatsAsync()).Store!.Bytes < 4 << 20, "the file has become smaller");
    }

    /// <summary>Writes a possibly empty batch at the current test time.</summary>
    private StoreExtentAndSize WriteNow(IMessageStore disk, params FloodMessage[] messages) => disk.Write(new WriteBatch
    {
        At = _clock.Now, From = messages.Length > 0 ? messages[0].Position : 0, Messages = messages,
    });
}
