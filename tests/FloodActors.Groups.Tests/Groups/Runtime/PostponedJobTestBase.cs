using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>Provides real nodes with small stores, and handlers that postpone or record their jobs.</summary>
[Collection("tests that fill stores")]
public abstract class PostponedJobTestBase : InFolder
{
    private protected static readonly TimeSpan Quarter = TimeSpan.FromDays(90);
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

    private protected static Task FillStoreAsync(DurableNode node, string topic = "orders") => Eventually.HoldsAsync(
        async () =>
        {
            for (var i = 0; i < 20; i++)
                await node.Flood.Topic<byte[]>("other").PublishAsync(new byte[100_000], OnDisk);
            return !await node.Flood.ReadAsync(new() { Topic = topic }).AnyAsync();
        },
        "retention has deleted the jobs");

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
        KeepBytes = 1 << 20, IdMode = MessageIdMode.Content,
        Configure = settings => settings with { Capacity = 1, CatchUpWindow = TimeSpan.Zero },
    }.Start();
}
