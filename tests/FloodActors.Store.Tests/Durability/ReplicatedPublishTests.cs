using System.Collections.Concurrent;

namespace FloodActors.Store.Tests;

/// <summary>Tests <c>PublishAsync</c> on nodes with stores, with more messages than stay in memory.</summary>
public sealed class ReplicatedPublishTests : StoreTestBase
{
    private const int Messages = 600;

    private static readonly PublishOptions OnOnePeer = new()
    {
        Durability = DurabilityLevel.OnPeers(1) with { Timeout = Eventually.DefaultTimeout },
    };

    [Fact]
    public async Task Concurrent_publishes_are_all_stored_by_a_replica_that_has_restarted()
    {
        await using var publisher = Start("a");
        await using var replica = Start("b");
        await replica.Flood.ConnectAsync(publisher.Address);
        var orders = publisher.Flood.Topic<int>("orders");
        await orders.PublishAsync(-1, OnOnePeer);
        await replica.Leave();
        replica.Start();
        await replica.Flood.ConnectAsync(publisher.Address);

        var ids = await Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            List<MessageId> published = [];
            while (published.Count < Messages / 100) published.Add(await orders.PublishAsync(1, OnOnePeer));
            return published;
        }));

        var stored = await replica.Flood.ReadAsync(new FloodRange()).Select(message => message.Id).ToHashSetAsync();
        Assert.Subset(stored, ids.SelectMany(published => published).ToHashSet());
    }

    [Fact]
    public async Task Node_without_a_store_gets_everything_since_its_start_from_the_store_of_a_peer()
    {
        await using var publisher = Start("a");
        await using var late = Start("b", hasStore: false);
        var received = new ConcurrentQueue<int>();
        await using var subscription = await late.Flood.Topic<int>("orders").SubscribeAsync(order =>
        {
            received.Enqueue(order.Value);
            return Task.CompletedTask;
        });
        var (orders, onDisk) =
            (publisher.Flood.Topic<int>("orders"), new PublishOptions { Durability = DurabilityLevel.OnDisk });
        await Task.WhenAll(Enumerable.Range(0, Messages).Select(number => orders.PublishAsync(number, onDisk)));
        await Eventually.HoldsAsync(
            async () => (await publisher.Flood.StatsAsync()).RetainedBytes == 0, "the messages have left memory");

        await late.Flood.ConnectAsync(publisher.Address);

        await Eventually.Holds(() => received.Count >= Messages, "all messages have arrived");
        Assert.Equal(Enumerable.Range(0, Messages), received);
    }

    private RestartableNode Start(string name, bool hasStore = true)
    {
        var node = new RestartableNode(name, Folder, settings => settings with
        {
            MessageId = MessageIdMode.Sequence, StorePath = hasStore ? settings.StorePath : "",
        });
        node.Start();
        return node;
    }
}
