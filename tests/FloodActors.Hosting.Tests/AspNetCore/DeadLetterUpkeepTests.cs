using Microsoft.Data.Sqlite;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests dead letters in the store of an earlier release, and beyond the limit of replication.</summary>
public sealed class DeadLetterUpkeepTests : InFolder
{
    [Fact]
    public async Task Table_of_an_earlier_release_is_listed_and_then_records_a_failed_retry()
    {
        await using var node = new RestartableNode("shop", Folder);
        node.Start();
        var queue = await SubscribeAsync();
        await node.Flood.Topic<string>("orders").PublishAsync("one");
        await Eventually.HoldsAsync(async () => await queue.CountAsync() == 1, "the order has failed");
        await node.Leave();
        await using (var connection = new SqliteConnection($"Data Source={node.File};Pooling=False"))
        {
            await connection.OpenAsync();
            await using var command = new SqliteCommand("ALTER TABLE set_aside DROP COLUMN last_ticks", connection);
            await command.ExecuteNonQueryAsync();
        }
        node.Start();
        queue = await SubscribeAsync();
        var before = Assert.Single(await queue.ListAsync());

        await queue.RetryAsync();
        await Eventually.HoldsAsync(async () => await queue.ListAsync() is [{ Attempts: 2 }], "the retry has failed");

        var after = Assert.Single(await queue.ListAsync());
        Assert.Equal((before.Since, before.Since), (before.LastFailure, after.Since));
        Assert.True(after.LastFailure > after.Since);

        async Task<IDeadLetterQueue> SubscribeAsync() =>
            (await node.Flood.Topic<string>("orders").SubscribeAsync(Reject, new() { DurableName = "billing" }))
                .DeadLetters;
    }

    [Fact]
    public async Task Only_the_dead_letter_that_is_too_large_to_replicate_is_reported()
    {
        await using var node = new RestartableNode(
            "shop", Folder, settings => settings with { MaxMessageSize = 2 << 20 });
        node.Start();
        var orders = node.Flood.Topic<string>("orders");
        await using var group = await orders.ConsumeAsync("billing", Reject);
        await orders.PublishAsync("small");
        await orders.PublishAsync(new string('x', (1 << 20) + 1));

        await Eventually.Holds(
            () => group.Status.Problems.Any(text => text.Contains("1 dead-lettered messages are too large")),
            "the problem is reported");
        Assert.Equal(2, (await group.DeadLetters.ListAsync()).Count);
    }

    private static Task Reject(MessageContext<string> order) => throw new DeadLetterException("The order is invalid.");
}
