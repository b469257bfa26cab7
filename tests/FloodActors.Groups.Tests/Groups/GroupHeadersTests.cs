using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

public sealed class GroupHeadersTests : InFolder
{
    [Fact]
    public async Task Headers_survive_a_restart_retries_and_the_dead_letter_queue()
    {
        var headers = new Dictionary<string, string> { ["tenant"] = "acme" };
        await using (var first = new DurableNode("one", Folder).Start())
        {
            await first.Orders.PublishAsync(
                new Order(1, ""), new() { Headers = headers, Durability = DurabilityLevel.OnDisk });
        }

        await using var node = new DurableNode("one", Folder).Start();
        var tenants = new ConcurrentQueue<string>();
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing",
            order =>
            {
                tenants.Enqueue(order.Headers["tenant"]);
                return tenants.Count switch
                {
                    1 => throw new IOException("The first attempt fails."),
                    2 => throw new DeadLetterException("The second attempt gives up."),
                    _ => Task.CompletedTask,
                };
            });
        await Eventually.Holds(() => consumer.Status.DeadLetters == 1, "the order is dead-lettered");

        Assert.Equal(headers, Assert.Single(await consumer.DeadLetters.ListAsync()).Message.Headers);
        await consumer.DeadLetters.RetryAsync();
        await Eventually.Holds(() => tenants.Count == 3, "the dead letter is retried");
        Assert.Equal(["acme", "acme", "acme"], tenants);
    }
}
