using FloodActors;

/// <summary>Gives a node 40 groups, 5,000 dead letters, 10,000 keys, and more topics than it counts.</summary>
internal static class LargeData
{
    public static async Task CreateAsync(Flood flood)
    {
        var orders = flood.Topic<Order>("orders");
        await orders.SubscribeAsync(Reject, new SubscriptionOptions { DurableName = "audit" });
        await RepeatAsync(5000, i => orders.PublishAsync(new Order(i, Guid.NewGuid().ToString())));

        for (var i = 0; i < 40; i++) await flood.Topic<Order>($"shipments.{i}").PublishAsync(new Order(i, "Ann"));
        var sessions = await flood.MapAsync<Order>("sessions");
        await sessions.SetAsync("oldest", new Order(0, "Ann"));
        await RepeatAsync(10_000, i => flood.Topic<int>($"devices.{i}.temperature").PublishAsync(i));
        await RepeatAsync(9999, i => sessions.SetAsync(Guid.NewGuid().ToString(), new Order(i, "Bob")));

        await flood.Topic<Order>("late").SubscribeAsync(Accept);
        await flood.Topic<Order>("late").PublishAsync(new Order(1, "Cy"));
        await RepeatAsync(55, i => flood.Topic<Order>("returns")
            .SubscribeAsync(Accept, new SubscriptionOptions { DurableName = $"export-{i}" }));
        await RepeatAsync(40, i => flood.Topic<Order>($"shipments.{i}")
            .ConsumeAsync($"warehouse-{i}", order => i % 5 == 0 ? Reject(order) : Accept(order)));
    }

    private static Task Accept(MessageContext<Order> order) => Task.CompletedTask;

    private static Task Reject(MessageContext<Order> order) =>
        throw new DeadLetterException($"The customer {order.Value.Customer} has no billing address.");

    public static async Task RepeatAsync(int times, Func<int, Task> action)
    {
        foreach (var batch in Enumerable.Range(0, times).Chunk(200)) await Task.WhenAll(batch.Select(action));
    }
}
