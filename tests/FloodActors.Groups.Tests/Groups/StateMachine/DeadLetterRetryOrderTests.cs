using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that retried dead letters respect their ordering keys.</summary>
public sealed class DeadLetterRetryOrderTests : InFolder
{
    [Fact]
    public async Task Bulk_retry_runs_one_message_of_a_key_at_a_time_in_publishing_order()
    {
        const int Count = 20;
        var (retried, running, overlaps, isFixed) = (new ConcurrentQueue<Order>(), new int[2], 0, false);
        await using var node = new DurableNode("one", Folder).Start();
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing",
            async order =>
            {
                if (!Volatile.Read(ref isFixed)) throw new DeadLetterException("Not yet.");
                var key = order.Value.Number % 2;
                if (Interlocked.Increment(ref running[key]) > 1) Interlocked.Increment(ref overlaps);
                retried.Enqueue(order.Value);
                // Stay in the handler for a round trip to the node, so that a second call for the key would overlap.
                await node.Flood.StatsAsync();
                Interlocked.Decrement(ref running[key]);
            },
            new() { OrderingKey = order => order.Customer });
        var orders = Enumerable.Range(0, Count).Select(number => new Order(number, $"customer {number % 2}")).ToList();
        foreach (var order in orders) await node.Orders.PublishAsync(order);
        await Eventually.Holds(() => consumer.Status.DeadLetters == Count, "all orders are dead-lettered");

        Volatile.Write(ref isFixed, true);
        Assert.Equal(Count, await consumer.DeadLetters.RetryAsync());

        await Eventually.Holds(() => consumer.Status.DeadLetters == 0, "all retries have succeeded");
        Assert.Equal(0, overlaps);
        Assert.Equal(orders.OrderBy(order => order.Customer), retried.OrderBy(order => order.Customer));
    }
}
