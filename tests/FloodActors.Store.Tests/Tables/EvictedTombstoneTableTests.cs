using FloodActors.Keys;

namespace FloodActors.Store.Tests;

/// <summary>
/// When a key's tombstone is evicted from memory, the store keeps a compact record of it. These tests cover the table
/// of those records.
/// </summary>
public sealed class EvictedTombstoneTableTests : StoreTestBase
{
    [Fact]
    public void Records_survive_a_restart()
    {
        using (var disk = Open())
        {
            disk.Write(new WriteBatch { Keys = [new SampleData(1).Key("t", "k")] });
            Assert.Empty(disk.Load().EvictedTombstones);
            disk.Write(new WriteBatch { EvictedTombstones = [Tombstone(2, 20), Tombstone(1, 10)] });
            disk.Write(new WriteBatch { EvictedTombstones = [Tombstone(1, 30), Tombstone(3, 15)] });
        }
        using (var disk = Open())
            Assert.Equal([Tombstone(3, 15), Tombstone(2, 20), Tombstone(1, 30)], disk.Load().EvictedTombstones);
    }

    [Fact]
    public void Oldest_records_are_deleted_when_far_over_the_limit()
    {
        using var disk = SqliteStore.Open(Setup with { MaxEvictedTombstones = 100 });
        // The record without a key is a watermark that stands for all deleted records. It is retained regardless of its
        // age.
        var rest = new EvictedTombstone(default, 1, new Origin(0, "unknown", ""));
        disk.Write(new WriteBatch { EvictedTombstones = [rest] });
        disk.Write(new WriteBatch { EvictedTombstones = [.. Enumerable.Range(1, 3000).Select(i => Tombstone(i, i))] });
        Assert.Equal(3001, disk.Load().EvictedTombstones.Count);
        disk.Write(
            new WriteBatch { EvictedTombstones = [.. Enumerable.Range(3001, 3000).Select(i => Tombstone(i, i))] });
        Assert.Equal(
            Enumerable.Range(5901, 100).Select(i => Tombstone(i, i)).Prepend(rest), disk.Load().EvictedTombstones);
    }

    [Fact]
    public void Large_table_is_trimmed_to_its_limit_only_after_exceeding_it_by_a_quarter()
    {
        using var disk = SqliteStore.Open(Setup with { MaxEvictedTombstones = 20_000 });
        disk.Write(
            new WriteBatch { EvictedTombstones = [.. Enumerable.Range(1, 24_999).Select(i => Tombstone(i, i))] });
        Assert.Equal(24_999, disk.Load().EvictedTombstones.Count);
        disk.Write(new WriteBatch { EvictedTombstones = [Tombstone(25_000, 25_000)] });
        Assert.Equal(20_000, disk.Load().EvictedTombstones.Count);
    }

    [Fact]
    public void Evicted_tombstones_do_not_count_against_the_retention_size_limit()
    {
        var made = new SampleData(5);
        using var disk = SqliteStore.Open(Setup with { KeepBytes = 2 << 20, Recent = 1, RecentBytes = 1 });
        disk.Write(new WriteBatch { Messages = made.Messages(0, 1000, size: 700) });
        disk.Write(new WriteBatch
        {
            From = 1000, EvictedTombstones = [.. Enumerable.Range(1, 60_000).Select(i => Tombstone(i, i))],
        });
        Assert.Equal(0, Write(disk, made.Messages(1000, 1000, size: 700)).First);
    }

    [Fact]
    public void Write_batch_with_ReplacesAllKeys_deletes_the_previously_stored_keys()
    {
        using var disk = Open();
        var made = new SampleData(6);
        disk.Write(new WriteBatch { Keys = [made.Key("t", "a"), made.Key("t", "b")] });
        disk.Write(new WriteBatch { Keys = [made.Key("t", "c")], ReplacesAllKeys = true });
        Assert.Equal("c", Assert.Single(disk.Load().Keys).Message.Key);
    }

    private static EvictedTombstone Tombstone(int key, long version) =>
        new(EvictedTombstones.IdOf(BitConverter.GetBytes(key)), version,
            new Origin(ulong.MaxValue - 1, "çelik", "tcp-7"));
}
