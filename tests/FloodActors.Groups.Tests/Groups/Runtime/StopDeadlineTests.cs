namespace FloodActors.Groups.Tests;

/// <summary>Tests the stop of a member that has many dead letters to write.</summary>
public sealed class StopDeadlineTests : InFolder
{
    [Fact]
    [Trait("Tier", "Integration")]
    public async Task Stop_leaves_queued_dead_letters_to_the_next_member_when_its_deadline_has_passed()
    {
        const int Count = 200;
        var (calls, writes, mayFail) = (0, 0, new TaskCompletionSource());
        await using var node = new DurableNode("one", Folder).Start();
        var consumer = await node.Orders.ConsumeAsync("billing", RejectAsync, new() { OrderingKey = SlowKeyOf });
        for (var number = 0; number < Count; number++) await node.Orders.PublishAsync(new Order(number, ""));
        await Eventually.Holds(() => consumer.Status is { Lag: Count, InFlight: > 0 }, "the jobs are queued");
        mayFail.SetResult();
        await Eventually.Holds(() => consumer.Status.Lag == 0, "the jobs are rejected");

        await consumer.StopAsync(new CancellationToken(canceled: true));

        Assert.InRange(writes, 0, Count - 1);
        await using var successor = await node.Orders.ConsumeAsync("billing", RejectAsync);
        await Eventually.Holds(() => successor.Status.DeadLetters == Count, "all dead letters are listed");
        Assert.Equal(Count, calls);

        async Task RejectAsync(MessageContext<Order> order)
        {
            await mayFail.Task;
            Interlocked.Increment(ref calls);
            throw new DeadLetterException($"Order {order.Value.Number} is invalid.");
        }

        // The write of each dead letter computes its ordering key, so this delay acts like a slow disk.
        string SlowKeyOf(Order order)
        {
            if (!mayFail.Task.IsCompleted) return order.Customer;
            Interlocked.Increment(ref writes);
            Thread.Sleep(200);
            return order.Customer;
        }
    }
}
