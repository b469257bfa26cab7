using FloodActors.Wire;

namespace FloodActors.Store.Tests;

public sealed class SqliteStoreTests : StoreTestBase
{
    [Theory, Trait("Tier", "Integration")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Written_messages_are_read_back_in_full_and_in_pages(int seed)
    {
        var made = new SampleData(seed);
        var all = new List<FloodMessage>();
        var disk = Open();
        Assert.Empty(disk.Load().Recent);
        for (var i = 0; i < 200; i++)
        {
            var messages = made.Messages(all.Count, made.Random.Next(made.Random.Next(10) == 0 ? 3000 : 4));
            var state = disk.Write(new WriteBatch
            {
                From = all.Count, Messages = messages, RequiresSync = made.Random.Next(2) == 0,
            });
            all.AddRange(messages);
            Assert.Equal(0, state.First);
            if (made.Random.Next(20) > 0) continue;
            disk.Dispose();
            disk = Open();
            CheckLoaded(disk.Load(), all);
        }
        using (disk)
        {
            for (var i = 0; i < 50; i++)
            {
                var from = made.Random.Next(all.Count);
                var before = from + made.Random.Next(1, 3000);
                var query = new LogRangeQuery(from, before) { MaxBytes = made.Random.Next(1, 1 << 18) };
                var page = disk.Read(query);
                Assert.Equal(from, page.From);
                Assert.InRange(page.Next, from + 1, Math.Min(before, all.Count));
                MessageEqualityAssert.Messages(all[from..(int)page.Next], page.Messages);
                var told = disk.Read(query with { IdsOnly = true });
                Assert.Equal((told.Next - from) * LinkRecord.AnnouncementSize, told.Announcements.Length);
                var expected = new byte[LinkRecord.AnnouncementSize];
                LinkRecord.WriteAnnouncement(all[(int)told.Next - 1], expected);
                Assert.Equal(expected, told.Announcements[^LinkRecord.AnnouncementSize..].ToArray());
            }
            MessageEqualityAssert.Messages(all, ReadAll(disk, new LogRangeQuery(0, long.MaxValue)));
            MessageEqualityAssert.Messages(
                all.Where(message => message.Topic == "orders"),
                ReadAll(disk, new LogRangeQuery(0, long.MaxValue) { Topic = "orders"u8.ToArray() }));
            var wanted = all.Where(_ => made.Random.Next(300) == 0).ToList();
            MessageEqualityAssert.Messages(
                wanted,
                ReadAll(
                    disk, new LogRangeQuery(0, long.MaxValue) { Wanted = wanted.Select(m => m.Id).ToHashSet() }));
            var since = all[made.Random.Next(all.Count)].ReceivedTicks;
            MessageEqualityAssert.Messages(
                all.Where(message => message.ReceivedTicks >= since),
                ReadAll(disk, new LogRangeQuery(0, long.MaxValue) { SinceTicks = since }));
        }
    }

    [Fact]
    public void Search_in_progress_delays_neither_a_write_nor_another_read()
    {
        var made = new SampleData(5);
        using var disk = Open();
        Write(disk, made.Messages(0, 10));
        var (hasStarted, readMeanwhile) = (false, 0);
        // The search calls the comparer while it holds its connection.
        var comparer = EqualityComparer<MessageId>.Create((x, y) => x == y, id =>
        {
            if (!hasStarted || readMeanwhile > 0) return id.GetHashCode();
            var other = new Thread(() =>
            {
                Write(disk, made.Messages(10, 5));
                readMeanwhile = ReadAll(disk, new LogRangeQuery(0, long.MaxValue)).Count;
            });
            other.Start();
            Assert.True(other.Join(Eventually.DefaultTimeout));
            return id.GetHashCode();
        });
        var search = new LogRangeQuery(0, 10) { IsSearch = true, Wanted = new HashSet<MessageId>([default], comparer) };
        hasStarted = true;

        Assert.Empty(disk.Read(search).Messages);
        Assert.Equal(15, readMeanwhile);
    }

    [Fact]
    public void Database_file_is_complete_after_close_even_with_an_open_reader()
    {
        var messages = new SampleData(5).Messages(0, 10);
        using var disk = Open();
        Write(disk, messages);
        using var reader = SqliteStore.Open(Setup with { ReadOnly = true });
        MessageEqualityAssert.Messages(messages, ReadAll(reader));
        disk.Dispose();

        System.IO.File.Copy(File, $"{File}.copy");

        using var copy = SqliteStore.Open(Setup with { ReadOnly = true, Path = $"{File}.copy" });
        MessageEqualityAssert.Messages(messages, ReadAll(copy));
    }

    [UnixFact]
    public void Reader_detects_that_the_file_was_deleted()
    {
        using (var disk = Open())
        {
            Write(disk, new SampleData(5).Message(0));
            using var reader = SqliteStore.Open(Setup with { ReadOnly = true });
            Assert.Equal(1, reader.Load().Next);
            System.IO.File.Delete(File);
            var refused = Assert.Throws<StoreIOException>(reader.Load);
            Assert.Equal($"{File} was deleted or replaced while it was read: open it again.", refused.Message);
        }
    }

    [Fact]
    public void Keys_checkpoints_offsets_and_publisher_sequence_numbers_load_with_their_latest_values()
    {
        var made = new SampleData(4);
        var keys = new Dictionary<string, StoredKeyedValue>();
        var origins = new List<OriginSequenceRanges>();
        var checkpoints = new Dictionary<ulong, ReplicationCheckpoint>();
        var marks = default(KeyVersionWatermarks);
        var subscribers = new[]
        {
            new SubscriptionOffset("billing", null, 7, 1, 5), new SubscriptionOffset("billing", "orders", 3, 2, 6),
            new SubscriptionOffset("späť", "日本", 1, 0, 7),
        };
        for (var i = 0; i < 30; i++)
        {
            using var disk = Open();
            disk.Load();
            var changed = Enumerable.Range(0, 5).Select(_ => made.Key("prices", $"k{made.Random.Next(20)}"))
                .DistinctBy(key => Convert.ToHexString(key.Name)).ToList();
            var forgotten = made.Key("prices", $"k{made.Random.Next(20)}").Name;
            keys.Remove(Convert.ToHexString(forgotten));
            foreach (var key in changed) keys[Convert.ToHexString(key.Name)] = key;
            var origin = made.Origin((ulong)made.Random.Next(8) << 61);
            origins.RemoveAll(known => known.Origin == origin.Origin);
            origins.Add(origin);
            var checkpoint = made.Checkpoint(ulong.MaxValue - (ulong)made.Random.Next(5));
            checkpoints[checkpoint.Log] = checkpoint;
            if (i % 2 == 0) marks = new KeyVersionWatermarks(i, 2 * i, 3 * i, 4 * i);
            disk.Write(new WriteBatch
            {
                Keys = changed, DeletedKeys = [forgotten], Origins = [origin], Checkpoints = [checkpoint],
                KeyWatermarks = i % 2 == 0 ? marks : default, Subscribers = subscribers,
            });
        }
        using (var disk = Open())
        {
            var node = disk.Load();
            var expected = keys.Values.OrderBy(key => key.Change).ToList();
            Assert.Equal(expected.Select(key => (Convert.ToHexString(key.Name), key.Change)),
                node.Keys.Select(key => (Convert.ToHexString(key.Name), key.Change)));
            MessageEqualityAssert.Messages(expected.Select(key => key.Message), node.Keys.Select(key => key.Message));
            Assert.Equal(marks, node.KeyWatermarks);
            Assert.Equal(origins.Select(o => o.Origin), node.Origins.Select(o => o.Origin));
            Assert.Equal(origins.SelectMany(o => o.Numbers), node.Origins.SelectMany(o => o.Numbers));
            Assert.Equal(checkpoints.Values.OrderBy(p => p.Log), node.Checkpoints.OrderBy(p => p.Log));
            Assert.Equal(subscribers.OrderBy(s => s.Position), node.Subscribers.OrderBy(s => s.Position));
            disk.Write(new WriteBatch { Subscribers = [subscribers[1] with { UsedTicks = 0 }] });
        }
        using (var disk = Open()) Assert.Equal(2, disk.Load().Subscribers.Count);
    }

    [Fact]
    public void Only_the_most_recently_updated_replication_checkpoints_and_publishers_are_retained()
    {
        var made = new SampleData(5);
        using (var disk = SqliteStore.Open(Setup with { Origins = 100 }))
        {
            for (var i = 0UL; i < 1500; i++)
                disk.Write(new WriteBatch { Checkpoints = [made.Checkpoint(i)], Origins = [made.Origin(i)] });
        }
        using (var disk = Open())
        {
            var node = disk.Load();
            Assert.InRange(
                node.Checkpoints.Count, NodeStateTables.MaxCheckpoints, NodeStateTables.MaxCheckpoints + 100);
            Assert.Equal(1499UL, node.Checkpoints[^1].Log);
            Assert.InRange(node.Origins.Count, 100, 200);
            Assert.Equal(1499UL, node.Origins[^1].Origin);
        }
    }

    [Fact]
    public void Log_epoch_of_a_node_start_is_stored_only_if_messages_were_written_during_it()
    {
        var made = new SampleData(7);
        var disk = Open();
        for (var i = 0; i < 1100; i++)
        {
            if (i % 100 == 50) // simulates a restart or a failure
            {
                disk.Dispose();
                disk = Open();
            }
            var epoch = new LogEpoch((ulong)i + 1, 2 * i);
            disk.Write(new WriteBatch { Epoch = epoch, Checkpoints = [made.Checkpoint(1)] });
            if (i % 10 == 9) continue;
            disk.Write(new WriteBatch { From = 2 * i, Messages = [made.Message(2 * i)], Epoch = epoch });
            disk.Write(new WriteBatch { From = (2 * i) + 1, Messages = [made.Message((2 * i) + 1)], Epoch = epoch });
        }
        disk.Dispose();
        using (disk = Open())
        {
            var expected = Enumerable.Range(0, 1100).Where(i => i % 10 != 9)
                .Select(i => new LogEpoch((ulong)i + 1, 2 * i));
            Assert.Equal(expected.TakeLast(NodeStateTables.MaxEpochs), disk.Load().Epochs);
        }
    }

    [Fact]
    public void Time_range_query_finds_messages_across_clock_regressions()
    {
        var (right, wrong) = (new SampleData(12), new SampleData(13));
        wrong.ShiftClock(TimeSpan.FromDays(3000));
        var all = new List<FloodMessage>();
        using var disk = Open();
        foreach (var (made, count) in ((SampleData, int)[])[(right, 500), (wrong, 30), (right, 1), (wrong, 1),
            (right, 700)])
        {
            var messages = made.Messages(all.Count, count);
            all.AddRange(messages);
            for (var i = 0; i < count; i += 50) Write(disk, messages[i..Math.Min(count, i + 50)]);
        }
        // The clock may also go backwards within one batch.
        Write(disk, [.. all[^1..].Select(_ => wrong.Message(all.Count)), right.Message(all.Count + 1)]);
        (int, int)[] ranges = [(0, 499), (100, 600), (530, 531), (540, 1200), (510, 520), (3, 4)];
        foreach (var (since, until) in ranges)
        {
            var query = new LogRangeQuery(0, all.Count)
            {
                SinceTicks = all[since].ReceivedTicks, UntilTicks = all[until].ReceivedTicks,
            };
            MessageEqualityAssert.Messages(
                all.Where(m => m.ReceivedTicks >= query.SinceTicks && m.ReceivedTicks < query.UntilTicks),
                ReadAll(disk, query));
        }
    }

    [Fact]
    public void Paged_read_stops_at_a_gap_in_the_log_and_the_next_page_starts_after_it()
    {
        var made = new SampleData(6);
        var (early, late) = (made.Messages(0, 10), made.Messages(15, 5));
        using (var disk = Open())
        {
            Write(disk, early);
            Write(disk, late);
            var page = disk.Read(new LogRangeQuery(4, long.MaxValue));
            Assert.Equal((4, 10), (page.From, page.Next));
            MessageEqualityAssert.Messages(early[4..], page.Messages);
            page = disk.Read(new LogRangeQuery(page.Next, long.MaxValue));
            Assert.Equal((15, 20), (page.From, page.Next));
            MessageEqualityAssert.Messages(late, page.Messages);
            page = disk.Read(new LogRangeQuery(11, 14));
            Assert.Equal((14, 14, 0), (page.From, page.Next, page.Messages.Count));
            page = disk.Read(new LogRangeQuery(20, long.MaxValue));
            Assert.Equal((20, 20, 0), (page.From, page.Next, page.Messages.Count));
        }
        using (var disk = Open())
        {
            var node = disk.Load();
            Assert.Equal(20, node.Next);
            MessageEqualityAssert.Messages(late, node.Recent);
            Assert.Equal(early.Select(message => message.Id), node.Ids);
        }
    }

    [Fact]
    public void Load_counts_the_unloaded_messages_that_follow_the_version_vector_snapshot()
    {
        var messages = new SampleData(12).Messages(0, 300);
        using var disk = Open();
        disk.Write(new WriteBatch { Messages = messages, Progress = SnapshotAt(50) });

        var loaded = disk.Load();

        Assert.Equal(100, loaded.Recent.Count);
        Assert.Equal(
            messages[50..200].CountBy(message => message.Author.Incarnation)
                .ToDictionary(pair => pair.Key, pair => (long)pair.Value),
            loaded.UnloadedSinceProgress);
    }

    [Fact]
    public void Load_reports_damaged_messages_after_the_version_vector_snapshot_and_keeps_the_snapshot()
    {
        var messages = new SampleData(13).Messages(0, 2 * MessageGroupWriter.MaxCount);
        using var disk = Open();
        disk.Write(new WriteBatch { Messages = messages, Progress = SnapshotAt(0) });
        using var tool = new SqliteStoreConnection(File, Microsoft.Data.Sqlite.SqliteOpenMode.ReadWrite);
        tool.Run("UPDATE messages SET records = x'01' WHERE first = 0");

        var loaded = disk.Load();

        MessageEqualityAssert.Messages(messages[^100..], loaded.Recent);
        Assert.Equal(SnapshotAt(0), loaded.Progress);
        Assert.Contains("position 0 are damaged", loaded.CountFailure);
    }

    [Fact]
    public void Load_keeps_a_version_vector_snapshot_whose_position_is_damaged()
    {
        using var disk = Open();
        disk.Write(new WriteBatch { Messages = new SampleData(14).Messages(0, 300), Progress = SnapshotAt(-1L << 60) });

        var loaded = disk.Load();

        Assert.Equal(SnapshotAt(-1L << 60), loaded.Progress);
        Assert.Empty(loaded.UnloadedSinceProgress);
    }

    private static byte[] SnapshotAt(long position)
    {
        var snapshot = new byte[32];
        System.Buffers.Binary.BinaryPrimitives.WriteInt64BigEndian(snapshot, position);
        return snapshot;
    }

    [Fact]
    public void Reads_are_not_blocked_by_a_write_transaction()
    {
        var messages = new SampleData(10).Messages(0, 20);
        using var disk = Open();
        Write(disk, messages);
        using var tool = new SqliteStoreConnection(File, Microsoft.Data.Sqlite.SqliteOpenMode.ReadWrite);
        tool.Run("BEGIN IMMEDIATE");
        tool.Run("DELETE FROM messages");
        MessageEqualityAssert.Messages(messages, ReadAll(disk));
        var refused = Assert.Throws<StoreIOException>(() => Write(disk, new SampleData(11).Message(20)));
        Assert.Equal(
            $"{File} is being written by another program: stop that program or end its transaction.", refused.Message);
        tool.Run("ROLLBACK");
        Write(disk, new SampleData(11).Message(20));
        Assert.Equal(21, ReadAll(disk).Count);
    }

    [Fact]
    public void Overlapping_writes_store_each_message_only_once()
    {
        var messages = new SampleData(7).Messages(0, 30);
        using var disk = Open();
        Write(disk, messages[..20]);
        Write(disk, messages[5..15]);
        Write(disk, messages[10..]);
        MessageEqualityAssert.Messages(messages, ReadAll(disk));
    }

    [Fact]
    public void Messages_written_one_by_one_are_merged_into_few_rows()
    {
        var messages = new SampleData(8).Messages(0, 2000, size: 50);
        using (var disk = Open())
        {
            foreach (var message in messages) Write(disk, message);
            MessageEqualityAssert.Messages(messages, ReadAll(disk));
        }
        using var file = new SqliteStoreConnection(File, Microsoft.Data.Sqlite.SqliteOpenMode.ReadOnly);
        Assert.InRange(file.Run("SELECT count(*) FROM messages") ?? 0, 1, 50);
    }

    [Fact, Trait("Tier", "Integration")]
    public void Message_of_40_MiB_round_trips()
    {
        var messages = new[] { new SampleData(9).Message(0, size: 40 << 20), new SampleData(9).Message(1, size: 10) };
        using var disk = Open();
        Write(disk, messages);
        MessageEqualityAssert.Messages(messages, ReadAll(disk));
    }

    private void CheckLoaded(RecoveredState node, List<FloodMessage> all)
    {
        Assert.Equal(all.Count, node.Next);
        var from = all.Count;
        var bytes = 0L;
        while (from > 0 && all.Count - from < Setup.Recent)
        {
            bytes += all[from - 1].AccountedSize;
            if (bytes > Setup.RecentBytes && from < all.Count) break;
            from--;
        }
        MessageEqualityAssert.Messages(all[from..], node.Recent);
        Assert.Equal(all[Math.Max(0, from - Setup.Ids)..from].Select(message => message.Id), node.Ids);
        if (all.Count > 0) Assert.Equal(all[^1].ReceivedTicks, node.LastTicks);
    }
}
