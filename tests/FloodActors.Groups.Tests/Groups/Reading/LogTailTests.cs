using System.Collections.Concurrent;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the queue into which a node pushes its new messages for a group member.</summary>
public sealed class LogTailTests : InFolder
{
    [Fact]
    public async Task Messages_of_other_topics_neither_wake_a_member_nor_enter_its_queue()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var signals = 0;
        await using var tail = new LogTail("orders", () => signals++);
        await node.Flood.Invoke(tail.Start);
        var other = node.Flood.Topic<int>("other");

        var ids = await Task.WhenAll(Enumerable.Range(0, 500).Select(number => other.PublishAsync(number)));

        var batch = tail.Take(reportsAllRanges: true);
        Assert.Equal((0, 0, ids[^1]), (signals, batch.Messages.Count, batch.Newest!.Id));
        Assert.Equal((ids[0].High, ids[0].Low, ids[^1].Low), Assert.Single(batch.OtherTopics));
    }

    [Fact]
    public async Task Ranges_cover_exactly_the_other_topics_since_the_start()
    {
        await using var node = new DurableNode("one", Folder).Start();
        await using var earlier = new LogTail("other", () => { });
        await node.Flood.Invoke(earlier.Start);
        await node.Orders.PublishAsync(new Order(0, "Ann"));
        await using var tail = new LogTail("orders", () => { });
        await node.Flood.Invoke(tail.Start);
        var random = new Random(1);
        List<ulong> orders = [], others = [], queued = [], reported = [];

        for (var i = 1; i <= 200; i++)
        {
            if (random.Next(3) == 0) orders.Add((await node.Orders.PublishAsync(new Order(i, "Ann"))).Low);
            else others.Add((await node.Flood.Topic<int>("other").PublishAsync(i)).Low);
            if (i % 10 != 0) continue;
            var batch = tail.Take(reportsAllRanges: i % 40 == 0);
            queued.AddRange(batch.Messages.Select(message => message.Id.Low));
            foreach (var (_, first, last) in batch.OtherTopics)
                for (var number = first; number <= last; number++) reported.Add(number);
        }

        Assert.Equal(orders, queued);
        Assert.Equal(others, reported);
    }

    [Fact, Trait("Tier", "Integration")]
    public async Task Member_whose_queue_overflows_handles_every_message_once_and_in_order()
    {
        const int Count = 100;
        using var mayContinue = new ManualResetEventSlim();
        var handled = new ConcurrentQueue<int>();
        await using var node = new DurableNode("one", Folder).Start();
        await using var witness = new LogTail("orders", () => { });
        await node.Flood.Invoke(witness.Start);
        await using var consumer = await node.Orders.ConsumeAsync(
            "billing",
            order => Task.Run(() => handled.Enqueue(order.Value.Number)),
            // The member computes ordering keys while it reads its queue, so this stalls the reading.
            new() { OrderingKey = _ => $"{mayContinue.Wait(Eventually.DefaultTimeout)}" });

        var customer = new string('x', 256 << 10);
        for (var number = 0; number < Count; number++) await node.Orders.PublishAsync(new Order(number, customer));
        mayContinue.Set();

        Assert.True(witness.HasOverflowed);
        await Eventually.Holds(() => handled.Count >= Count, "all orders are handled");
        Assert.Equal(Enumerable.Range(0, Count), handled);
    }
}
