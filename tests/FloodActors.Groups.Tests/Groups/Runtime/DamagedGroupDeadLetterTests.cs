using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Data.Sqlite;

namespace FloodActors.Groups.Tests;

/// <summary>Tests retries of a dead letter whose row in the store is damaged while its member runs.</summary>
public sealed class DamagedGroupDeadLetterTests : InFolder
{
    private readonly ConcurrentQueue<Order> _attempts = new();

    [Fact]
    public Task Retry_through_the_group_uses_the_replicated_copy() =>
        DamageAndRetryAsync((_, consumer) => consumer.DeadLetters);

    [Fact]
    [Trait("Tier", "Integration")]
    public Task Retry_through_the_store_uses_the_replicated_copy() =>
        DamageAndRetryAsync((node, _) => node.Flood.Store.DeadLetters("billing", "orders"));

    private async Task DamageAndRetryAsync(Func<DurableNode, GroupConsumer, IDeadLetterQueue> queueOf)
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using var consumer = await node.Orders.ConsumeAsync("billing", RejectOnceAsync);
        var order = new Order(1, "Ann");
        await node.Orders.PublishAsync(order);
        var values = node.Flood.Topic<JsonElement>("$flood.shared");
        await Eventually.HoldsAsync(
            async () => (await values.ListLatestAsync()).Any(value => value.Key![0] == 'd'),
            "the dead letter is replicated");
        var position = Assert.Single(await node.Flood.DeadLetterPositionsAsync("billing", "orders")).Key;
        // The node may not have written the row yet, so damage the table until the node reads the damage.
        await Eventually.HoldsAsync(
            async () => DamageRows(node) == 1
                && await node.Flood.FindDeadLetterAsync("billing", position, "orders") is null,
            "the local copy is unreadable");

        Assert.Equal(1, await queueOf(node, consumer).RetryAsync());

        await Eventually.Holds(() => consumer.Status.DeadLetters == 0, "the retry has succeeded");
        Assert.Equal([order, order], _attempts);
        await Eventually.HoldsAsync(
            async () => (await node.Flood.DeadLetterPositionsAsync("billing", "orders")).Count == 0,
            "the damaged row is removed");
    }

    private static int DamageRows(DurableNode node)
    {
        using var connection = new SqliteConnection($"Data Source={node.Flood.Settings.StorePath};Pooling=False");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = "UPDATE set_aside SET record = substr(record, 1, 12)";
        return command.ExecuteNonQuery();
    }

    private Task RejectOnceAsync(MessageContext<Order> order)
    {
        _attempts.Enqueue(order.Value);
        return _attempts.Count == 1 ? throw new DeadLetterException("Not yet.") : Task.CompletedTask;
    }
}
