using System.Collections.Concurrent;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests that one damaged dead letter leaves the rest of its queue usable.</summary>
public sealed class DamagedDeadLetterTests : InFolder, IAsyncLifetime
{
    private static readonly string[] s_orders = ["one", "two", "three"];

    private readonly RestartableNode _node;

    public DamagedDeadLetterTests() => _node = new RestartableNode(
        "shop", Folder, settings => settings with { MessageId = MessageIdMode.Sequence });

    private FloodTopic<string> Orders => _node.Flood.Topic<string>("orders");

    public Task InitializeAsync()
    {
        _node.Start();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Theory, InlineData("one"), InlineData("three")]
    public async Task Listing_omits_a_damaged_dead_letter_and_logs_it_once(string damaged)
    {
        var subscription = await Orders.SubscribeAsync(Reject, new() { DurableName = "billing" });
        var defect = await DamageAndRestartAsync(subscription.DeadLetters, damaged);

        var queue = _node.Flood.Store.DeadLetters("billing", "orders");
        for (var listing = 0; listing < 2; listing++)
            Assert.Equal(s_orders.Except([damaged]), (await queue.ListAsync()).Select(OrderOf));
        // The log keeps its order, so a later warning shows that the listings' warnings have arrived.
        await _node.Flood.Topic<string>("marker*").OnEachAsync(_ => { });
        await Eventually.Holds(() => _node.Log.Any(line => line.Contains("marker*")), "the marker is logged");
        Assert.Contains("Discard it", Assert.Single(_node.Log, line => line == defect));
    }

    [Fact]
    public async Task Group_member_joins_despite_a_damaged_dead_letter_and_restores_it_from_the_replicated_copy()
    {
        var first = await Orders.ConsumeAsync("billing", Reject);
        var defect = await DamageAndRestartAsync(first.DeadLetters, "two", first);

        var handled = new ConcurrentQueue<string>();
        await using var member = await Orders.ConsumeAsync("billing", order =>
        {
            handled.Enqueue(order.Value);
            return Task.CompletedTask;
        }).WaitAsync(Eventually.DefaultTimeout);
        await Eventually.Holds(() => _node.Log.Contains(defect), "the damaged dead letter is logged");
        await Eventually.HoldsAsync(async () => (await member.DeadLetters.ListAsync()).Count == 3, "all are listed");
        Assert.Equal(3, await member.DeadLetters.RetryAsync());
        await Eventually.Holds(() => handled.Count == 3, "all dead letters are redelivered");
        Assert.Equal(s_orders.Order(), handled.Order());
    }

    private static Task Reject(MessageContext<string> order) => throw new DeadLetterException(order.Value);

    private static string OrderOf(DeadLetteredMessage dead) =>
        Assert.Single(s_orders, order => dead.Reason.Contains(order));

    /// <summary>Dead-letters all orders and damages one. Returns the defect that the integrity check reports.</summary>
    private async Task<string> DamageAndRestartAsync(
        IDeadLetterQueue queue, string damaged, IAsyncDisposable? member = null)
    {
        foreach (var order in s_orders) await Orders.PublishAsync(order);
        var local = _node.Flood.Store.DeadLetters("billing", "orders");
        await Eventually.HoldsAsync(
            async () => (await queue.ListAsync()).Count == 3 && (await local.ListAsync()).Count == 3,
            "all orders have failed");
        var position = (await local.ListAsync()).Single(dead => OrderOf(dead) == damaged).Message.Position;
        if (member is not null) await member.DisposeAsync();
        await _node.Leave();
        _node.DamageDeadLetter(position);
        _node.Start();
        using var file = FloodLogFile.Open(_node.File);
        return Assert.Single(await file.CheckAsync());
    }
}
