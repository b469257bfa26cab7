using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>
/// The dead-letter policy of <see cref="ShareOptions{T}.Attempts"/>, and the node's own dead-letter table.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class ShareAsyncAttemptsTests : InFolder
{
    private const int Poison = 1_010; // enough to pause delivery

    private readonly ConcurrentQueue<int> _handled = new();
    private volatile bool _isFixed;

    [Fact]
    public async Task Poison_messages_are_dead_lettered_with_their_reason_and_can_be_retried_on_any_member()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var second = new DurableNode("second", Folder, first).Start();
        foreach (var node in new[] { first, second }) await ShareAsync(node);
        // All orders have one ordering key, and the failing ones must not block it.
        for (var number = 0; number < 40; number++) await first.Orders.AppendAsync(new Order(number, "Ann"));
        await Eventually.Holds(() => _handled.Count == 20, "the valid orders are handled");
        foreach (var node in new[] { first, second })
        {
            await WhenDeadLetteredAsync(node, 20);
            Assert.All(await ListAsync(node), dead => Assert.Equal("odd", dead.Reason));
            Assert.All(await ListAsync(node), dead => Assert.InRange(dead.Attempts, 3, 20));
        }

        _isFixed = true;
        Assert.True(await second.Flood.RetryAsync("billing", "orders"));
        await Eventually.Holds(() => _handled.Count(number => number > 0) == 39, "the retried orders are handled");
        foreach (var node in new[] { first, second })
            await Eventually.HoldsAsync(
                async () => (await ListAsync(node)).Count == 0, "the dead-letter table is empty");
        Assert.Equal(Enumerable.Range(1, 39), _handled.Where(number => number > 0).Order());
    }

    [Fact]
    public async Task Dead_letters_survive_a_restart_and_a_discard_reaches_every_member()
    {
        await using var first = new DurableNode("first", Folder).Start();
        await using var second = new DurableNode("second", Folder, first).Start();
        foreach (var node in new[] { first, second }) await ShareAsync(node);
        for (var number = 0; number < 4; number++) await first.Orders.AppendAsync(new Order(number, $"{number}"));
        foreach (var node in new[] { first, second }) await WhenDeadLetteredAsync(node, 2);

        await second.Flood.LeaveAsync();
        await second.Abort();
        second.Start();
        await ShareAsync(second);
        Assert.Equal(2, (await ListAsync(second)).Count);
        Assert.True(await second.Flood.DiscardAsync("billing", "orders"));
        await Eventually.HoldsAsync(
            async () => (await ListAsync(first)).Count == 0, "the other member has discarded them");
        Assert.Equal([2], _handled.Where(number => number > 0));
    }

    [Fact]
    public async Task Many_poison_messages_do_not_block_a_valid_one()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await ShareAsync(node);
        foreach (var some in Enumerable.Range(0, Poison).Chunk(500))
            await Task.WhenAll(
                some.Select(number => node.Orders.AppendAsync(new Order((2 * number) + 1, $"{number}")).OrThrow()));
        await node.Orders.AppendAsync(new Order(0, "good"));
        await Eventually.Holds(() => !_handled.IsEmpty, "the valid order is handled");
        await WhenDeadLetteredAsync(node, Poison);
    }

    /// <summary>
    /// Waits for the given number of dead letters while publishing valid orders. <c>ShareAsync</c> dead-letters a
    /// message only after another one has succeeded, which rules out an outage.
    /// </summary>
    private static Task WhenDeadLetteredAsync(DurableNode node, int count) => Eventually.HoldsAsync(
        async () =>
        {
            for (var i = 0; i < 10; i++) await node.Orders.AppendAsync(new Order(0, $"{Guid.NewGuid()}"));
            return (await ListAsync(node)).Count == count;
        },
        $"{count} orders are dead-lettered");

    [Fact]
    public async Task After_an_outage_every_message_is_handled_within_the_concurrency_limit()
    {
        const int Orders = 60;
        await using var node = new DurableNode("one", Folder).Start();
        var (isDown, running, most) = (true, 0, 0);
        await node.Orders.ShareAsync(
            "billing",
            async order =>
            {
                if (Volatile.Read(ref isDown)) throw new InvalidOperationException("the database is down");
                var now = Interlocked.Increment(ref running);
                lock (_handled) most = Math.Max(most, now);
                await Task.Delay(1);
                Interlocked.Decrement(ref running);
                _handled.Enqueue(order.Value.Number);
            },
            new() { Attempts = 2, AtATime = 3 });
        for (var number = 0; number < Orders; number++) await node.Orders.AppendAsync(new Order(number, ""));
        await Eventually.HoldsAsync(
            async () => (await ListAsync(node)).Count == Orders, "all orders are listed as suspects");
        Volatile.Write(ref isDown, false);
        await Eventually.Holds(() => _handled.Count == Orders, "all messages are handled");
        await Eventually.HoldsAsync(async () => (await ListAsync(node)).Count == 0, "the suspects are removed");
        Assert.InRange(most, 1, 3);
    }

    private static Task<IReadOnlyList<SetAsideMessage>> ListAsync(DurableNode node) =>
        node.Flood.ReadDeadLettersAsync("billing", "orders");

    private Task<IAsyncDisposable> ShareAsync(DurableNode node) => node.Orders.ShareAsync(
        "billing",
        order =>
        {
            if (order.Value.Number % 2 == 1 && !_isFixed) throw new InvalidOperationException("odd");
            _handled.Enqueue(order.Value.Number);
            return Task.CompletedTask;
        },
        new() { By = order => order.Customer, Attempts = 3 });
}
