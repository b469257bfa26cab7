using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>A member of the group "billing" that has one slot, which a long order blocks until its disposal.</summary>
internal sealed class BusyMember(DurableNode node) : IAsyncDisposable
{
    /// <summary>The numbers are far above those that another member's program publishes.</summary>
    private const int FirstShortOrder = 1_000_000, FirstLongOrder = 2_000_000;

    private readonly ConcurrentQueue<int> _started = [];
    private readonly TaskCompletionSource _release = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private GroupConsumer? _consumer;

    public static ConsumerOptions<Order> Options => new() { OrderingKey = order => order.Customer, MaxConcurrency = 1 };

    public async Task JoinAsync() => _consumer = await node.Orders.ConsumeAsync(
        "billing",
        order =>
        {
            _started.Enqueue(order.Value.Number);
            return order.Value.Number >= FirstLongOrder ? _release.Task : Task.CompletedTask;
        },
        Options);

    /// <summary>Publishes long orders with this member's keys, and expects the other member to start one.</summary>
    /// <param name="startedByOther">Returns the numbers of the orders that the other member has started.</param>
    public async Task AssertSharesWorkAsync(Func<IEnumerable<int>> startedByOther)
    {
        await Eventually.Holds(
            () => _consumer!.Status.Members is [{ Partitions: 128 }, { Partitions: 128 }], "both members work");
        // Short orders show which keys are this member's. They come one at a time, so none waits and moves its key.
        var ownKeys = new List<string>();
        for (var number = FirstShortOrder; ownKeys.Count < 4; number++)
        {
            await node.Orders.PublishAsync(new Order(number, $"customer {number}"));
            await Eventually.Holds(() => _started.Concat(startedByOther()).Contains(number), "the short order starts");
            if (_started.Contains(number)) ownKeys.Add($"customer {number}");
        }

        foreach (var (index, key) in ownKeys.Index())
            await node.Orders.PublishAsync(new Order(FirstLongOrder + index, key));

        await Eventually.Holds(
            () => _started.Any(IsLong) && startedByOther().Any(IsLong), "each member starts a long order");
        Assert.Single(_started, IsLong);

        static bool IsLong(int number) => number >= FirstLongOrder;
    }

    public ValueTask DisposeAsync()
    {
        _release.SetResult();
        return _consumer?.DisposeAsync() ?? default;
    }
}
