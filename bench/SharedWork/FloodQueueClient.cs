using FloodActors;

namespace SharedWork;

/// <summary>
/// A FloodActors node that acts as the producer or as a member of the consumer group. As in a broker cluster, an order
/// is acknowledged once a majority of the nodes have stored it durably. A consumer also joins <c>idleGroups</c> groups
/// on topics without messages.
/// </summary>
internal sealed class FloodQueueClient(BenchmarkFloodNode node, bool hasQuorum, int idleGroups) : IQueueClient
{
    /// <summary>The number of peers that form a majority of the nodes together with the producer.</summary>
    private const int Replicas = (SystemUnderTest.Consumers + 1) / 2;

    // The default 10 s timeout for replica acknowledgements is too short for the warm-up on a slow machine.
    private static readonly PublishOptions s_replicated = new()
    {
        Durability = DurabilityLevel.OnPeers(Replicas) with { Timeout = TimeSpan.FromMinutes(2) },
    };

    private static readonly PublishOptions s_onDisk = new() { Durability = DurabilityLevel.OnDisk };

    private readonly FloodTopic<Order> _orders = node.Orders;
    private GroupConsumer? _consumer;

    public string Address => node.Address;

    public Task StartProducerAsync() => node.Flood.NodesAsync();

    public async Task StartConsumerAsync(Action<int> handle)
    {
        await Task.WhenAll(Enumerable.Range(0, idleGroups).Select(
            i => node.Flood.Topic<Order>($"idle-{i}").ConsumeAsync("billing", _ => Task.CompletedTask)));
        _consumer = await JoinAsync(handle);
    }

    private Task<GroupConsumer> JoinAsync(Action<int> handle) => _orders.ConsumeAsync(
        "billing",
        order =>
        {
            handle(order.Value.Number);
            return Task.CompletedTask;
        },
        new ConsumerOptions<Order>
        {
            MaxConcurrency = SystemUnderTest.Prefetch,
            Quorum = hasQuorum
                ? [.. Enumerable.Range(0, SystemUnderTest.Servers).Select(SystemUnderTest.ConsumerName)]
                : [],
        });

    public Task PublishAsync(Order order, bool isReplicated) =>
        _orders.PublishAsync(order, isReplicated ? s_replicated : s_onDisk);

    public async ValueTask DisposeAsync()
    {
        if (_consumer is not null) await _consumer.DisposeAsync();
        await node.DisposeAsync();
    }
}
