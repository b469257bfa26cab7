using System.Collections.Concurrent;
using Microsoft.Data.Sqlite;

namespace FloodActors.Groups.Tests;

/// <summary>Provides real nodes with small stores, and handlers that postpone or record their jobs.</summary>
[Collection("tests that fill stores")]
public abstract class PostponedJobTestBase : InFolder
{
    private protected static readonly TimeSpan Quarter = TimeSpan.FromDays(90);
    private protected static readonly TimeSpan Month = TimeSpan.FromDays(30);
    private protected static readonly PublishOptions OnDisk = new() { Durability = DurabilityLevel.OnDisk };

    private int _postponed;

    private protected ConcurrentQueue<int> Handled { get; } = new();

    private protected ConcurrentQueue<FloodEvent> Losses { get; } = new();

    private protected int Postponed => _postponed;

    private protected static Task WhenOffsetHasPassedAsync(DurableNode node) => Eventually.HoldsAsync(
        async () => await node.Flood.ReadAsync(new() { Topic = "orders" }).ToListAsync() is [.., var last]
            && await node.Flood.Invoke(state =>
                state.State.Subscribers.Durable.Offsets.Any(offset => offset.Position > last.Position)),
        "the group's offset has passed the jobs");

    /// <summary>Fills the store until it has deleted a topic's messages, which no group may need.</summary>
    private protected static async Task FillStoreAsync(DurableNode node, string topic = "orders")
    {
        // A subscription loses messages only when unhandled ones fill the store.
        var end = await node.Flood.Invoke(state => state.State.Log.Next);
        await node.Flood.Store.SeekAsync("filler", "other", end);
        await FillUntilAsync(node, async () => !await node.Flood.ReadAsync(new() { Topic = topic }).AnyAsync());
        await node.Flood.Store.DeleteSubscriptionAsync("filler", "other");
    }

    /// <summary>Fills the store until the start of the log has passed all present messages.</summary>
    private protected static async Task PassJobsAsync(DurableNode node)
    {
        var end = await node.Flood.Invoke(state => state.State.Log.Next);
        await FillUntilAsync(node, () => node.Flood.Invoke(state => state.State.StoredLog.First >= end));
    }

    /// <summary>Deletes a group's unfinished jobs from the log, without the wait for <c>keep-unhandled</c>.</summary>
    private protected static async Task ExpireJobsAsync(DurableNode node)
    {
        await PassJobsAsync(node);
        using (var store = new SqliteConnection($"Data Source={node.Flood.Settings.StorePath};Pooling=False"))
        {
            await store.OpenAsync();
            using var expire = new SqliteCommand(
                "DELETE FROM messages WHERE first < (SELECT value FROM facts WHERE name = 'deleted_before')", store);
            Assert.NotEqual(0, await expire.ExecuteNonQueryAsync());
        }
        await PassJobsAsync(node);
    }

    private protected static Func<MessageContext<Order>, Task> AddTo(ConcurrentQueue<int> handled) => job =>
    {
        handled.Enqueue(job.Value.Number);
        return Task.CompletedTask;
    };

    private protected Func<MessageContext<Order>, Task> Postpone(TimeSpan delay) => _ =>
    {
        Interlocked.Increment(ref _postponed);
        throw new RetryAfterException(delay) { CountsAsAttempt = false };
    };

    private protected DurableNode Start(string name, params string[] peers) => new DurableNode(name, Folder, peers)
    {
        KeepBytes = 1 << 20, KeepUnhandled = Month, IdMode = MessageIdMode.Content,
        Configure = settings => settings with { Capacity = 1, CatchUpWindow = TimeSpan.Zero },
    }.Start();

    private static Task FillUntilAsync(DurableNode node, Func<Task<bool>> isDone) => Eventually.HoldsAsync(
        async () =>
        {
            for (var i = 0; i < 20; i++)
                await node.Flood.Topic<byte[]>("other").PublishAsync(new byte[100_000], OnDisk);
            return await isDone();
        },
        "retention has reached the jobs");
}
