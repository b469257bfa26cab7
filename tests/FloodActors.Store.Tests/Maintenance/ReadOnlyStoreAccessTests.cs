using System.Collections.Concurrent;
using Microsoft.Data.Sqlite;

namespace FloodActors.Store.Tests;

/// <summary>
/// Tests the read-only store access that the command-line tools use, on stores that change or are damaged.
/// </summary>
public sealed class ReadOnlyStoreAccessTests : StoreTestBase
{
    [Theory]
    [InlineData("a%41")]
    [InlineData("a #b;c='d' é")]
    public void Closed_store_can_be_checked_copied_and_reopened_in_a_folder_whose_name_has_URI_characters(string folder)
    {
        var setup = Setup with { Path = Path.Combine(Folder, folder, "flood.db") };
        using (var store = SqliteStore.Open(setup)) Write(store, new SampleData(1).Messages(0, 3));
        using (var reader = SqliteStore.Open(setup with { ReadOnly = true }))
        {
            Assert.Empty(reader.Check());
            reader.CopyTo($"{setup.Path}.copy");
        }
        Assert.False(System.IO.File.Exists($"{setup.Path}-wal"));
        using var reopened = SqliteStore.Open(setup);
        Assert.Equal(3, reopened.Load().Next);
    }

    [Fact]
    public void Reader_sees_the_writes_of_a_node_that_started_and_stopped_between_two_reads()
    {
        RunNode(0, 10);
        using var reader = SqliteStore.Open(Setup with { ReadOnly = true });
        Assert.Equal(10, reader.Load().Next);
        RunNode(10, 500);
        Assert.Equal(510, reader.Load().Next);
    }

    [Fact]
    public void Integrity_check_is_repeated_when_a_node_writes_to_the_store_during_the_check()
    {
        RunNode(0, 10);
        var attempts = 0;
        var (defects, end) = ReadOnlyConnection.Read(File, connection =>
        {
            connection.Run("SELECT count(*) FROM facts");
            if (attempts++ == 0) RunNode(10, 500);
            return (IntegrityCheck.Run(connection), connection.Run("SELECT max(first + count) FROM messages"));
        });
        Assert.Empty(defects);
        Assert.Equal((2, 510L), (attempts, end));
    }

    [Fact]
    public void Corruption_error_in_a_read_only_query_is_retried_only_if_a_node_started_during_the_read()
    {
        RunNode(0, 10);
        var corrupt = new SqliteException("database disk image is malformed", SQLitePCL.raw.SQLITE_CORRUPT);
        Assert.Throws<SqliteException>(() => ReadOnlyConnection.Read<int>(File, _ => throw corrupt));
        var nodes = new List<IMessageStore>();
        Assert.True(ReadOnlyConnection.Read(File, _ =>
        {
            if (nodes.Count > 0) return true;
            nodes.Add(Open());
            throw corrupt;
        }));
        nodes[0].Dispose();
    }

    [Fact]
    public async Task Counting_dead_letters_and_listing_the_oldest_does_not_read_the_later_ones()
    {
        await using var node = new RestartableNode("shop", Folder);
        node.Start();
        await FailEveryMessageAsync(node);
        // The first message fills a page.
        foreach (var text in new[] { new string('1', 1 << 20), "two" }) await node.Publish(text);
        using var queues = FloodSetAsideFile.Open(node.File);
        var stored = queues.QueueOf("billing", topic: null, defect => throw new FloodStoreException(defect));
        await Eventually.HoldsAsync(async () => (await stored.ListAsync()).Count == 2, "both have failed");
        await node.Leave();
        using (var connection = new SqliteStoreConnection(node.File, SqliteOpenMode.ReadWrite))
            connection.Run("UPDATE set_aside SET record = substr(record, 1, 12) WHERE length(record) < 1000");
        node.Start();

        var queue = node.Flood.Store.DeadLetters("billing", null);
        Assert.Equal(2, await queue.CountAsync());
        Assert.Equal(1 << 20, Assert.Single(await queue.ListAsync(limit: 1)).Message.AsText().Length);
        // Reading the damaged entry logs it. The log keeps its order, so that line would come before this warning.
        await node.Flood.Topic<string>("marker*").OnEachAsync(_ => { });
        await Eventually.Holds(() => node.Log.Any(line => line.Contains("marker*")), "the marker is logged");
        Assert.DoesNotContain(node.Log, line => line.Contains("is damaged"));

        Assert.Single(await queue.ListAsync());
        await Eventually.Holds(() => node.Log.Any(line => line.Contains("is damaged")), "the full listing reads it");
    }

    [Fact]
    public async Task Damaged_dead_letter_is_reported_and_does_not_block_the_intact_ones()
    {
        await using var node = new RestartableNode("shop", Folder);
        node.Start();
        await FailEveryMessageAsync(node);
        foreach (var text in new[] { "one", "two", "three" }) await node.Publish(text);
        using var queues = FloodSetAsideFile.Open(node.File);
        var stored = queues.QueueOf("billing", topic: null, defect => throw new FloodStoreException(defect));
        await Eventually.HoldsAsync(async () => (await stored.ListAsync()).Count == 3, "all have failed");
        var damaged = (await stored.ListAsync()).Single(one => one.Message.AsText() == "two").Message;
        await node.Leave();
        node.DamageDeadLetter(damaged.Position);

        using var file = FloodLogFile.Open(node.File);
        var defect = Assert.Single(await file.CheckAsync());
        Assert.StartsWith($"The dead letter {damaged.Id} of the subscriber 'billing' is damaged", defect);
        var refusal = await Assert.ThrowsAsync<FloodStoreException>(() => stored.ListAsync());
        Assert.Equal(defect, refusal.Message);

        await stored.RetryAsync();
        node.Start();
        var handled = new ConcurrentQueue<string>();
        await node.Flood.Topic<string>(">")
            .OnEachAsync(order => handled.Enqueue(order.Value), new() { DurableName = "billing" });
        await Eventually.Holds(() => handled.Count >= 2, "the intact dead letters are redelivered");
        Assert.Equal(["one", "three"], handled);
        await Eventually.Holds(() => node.Log.Contains(defect), "the damaged dead letter is logged");
        Assert.Equal(1, await stored.DiscardAsync(damaged.Id));
        Assert.Empty(await file.CheckAsync());
    }

    [Fact]
    public async Task Running_node_retries_and_discards_a_damaged_dead_letter()
    {
        await using var node = new RestartableNode("shop", Folder);
        node.Start();
        await FailEveryMessageAsync(node);
        foreach (var text in new[] { "one", "two" }) await node.Publish(text);
        using var queues = FloodSetAsideFile.Open(node.File);
        var stored = queues.QueueOf("billing", topic: null, defect => throw new FloodStoreException(defect));
        await Eventually.HoldsAsync(async () => (await stored.ListAsync()).Count == 2, "all have failed");
        var damaged = (await stored.ListAsync())[0].Message;
        await node.Leave();
        node.DamageDeadLetter(damaged.Position);

        node.Start();
        var queue = node.Flood.Store.DeadLetters("billing", topic: null);
        Assert.Equal(2, await queue.RetryAsync());
        Assert.Equal(1, await queue.DiscardAsync(damaged.Id));
        using var file = FloodLogFile.Open(node.File);
        await Eventually.HoldsAsync(async () => !(await file.CheckAsync()).Any(), "the damaged one is discarded");
        Assert.Single(await queue.ListAsync());
    }

    private static Task FailEveryMessageAsync(RestartableNode node) => node.Flood.SubscribeAsync<string>(
        ">", _ => throw new IOException("down"), new() { DurableName = "billing", MaxAttempts = 1 });

    private void RunNode(long from, int count)
    {
        using var store = Open();
        Write(store, new SampleData(1).Messages(from, count, size: 500));
    }
}
