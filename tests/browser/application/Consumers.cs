using System.Collections.Concurrent;
using FloodActors;

/// <summary>
/// A consumer group and a durable subscription that dead-letter each order once, and a group without a quorum.
/// A further subscriber gets no messages, because its topic is misspelled.
/// </summary>
internal static class Consumers
{
    public static async Task StartAsync(Flood flood)
    {
        var orders = flood.Topic<string>("orders");
        await flood.Topic<string>("Prices").SubscribeAsync(UpdatePrice);
        await orders.ConsumeAsync("billing", FailOnce("billing"));
        await orders.SubscribeAsync(FailOnce("audit"), new SubscriptionOptions { DurableName = "audit" });
        await orders.ConsumeAsync(
            "shipping", _ => Task.CompletedTask,
            new ConsumerOptions<string> { Quorum = [flood.Settings.NodeName, "south", "west"] });
    }

    private static Task UpdatePrice(MessageContext<string> price) => Task.CompletedTask;

    /// <summary>Prints a line for each order that succeeds.</summary>
    private static Func<MessageContext<string>, Task> FailOnce(string consumer)
    {
        var seen = new ConcurrentDictionary<string, bool>();
        return order => seen.TryAdd(order.Value, true)
            ? throw new DeadLetterException("The <b>customer</b> is unknown.")
            : Console.Out.WriteLineAsync($"{consumer} handled {order.Value}");
    }
}
