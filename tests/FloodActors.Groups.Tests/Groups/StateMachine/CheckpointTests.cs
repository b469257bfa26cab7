using FloodActors.Groups.Records;


namespace FloodActors.Groups.Tests;

/// <summary>
/// Tests the checkpoint (the ids of finished messages) that a consumer group member writes on a real node.
/// </summary>
public sealed class CheckpointTests : InFolder
{
    [Fact]
    public async Task Messages_of_an_unstored_topic_leave_no_gaps_in_the_checkpoint()
    {
        await using var node = new DurableNode("one", Folder) { Topics = ["ticks: store = off"] }.Start();
        var handled = 0;
        var consumer = await node.Orders.ConsumeAsync(
            "billing", _ => Task.FromResult(Interlocked.Increment(ref handled)));
        var ticks = node.Flood.Topic("ticks", FloodCodec.Text);
        for (var number = 0; number < 20; number++)
        {
            await node.Orders.PublishAsync(new Order(number, ""));
            // The ticks are not stored, so newer ones evict older ones from the in-memory log before the group member
            // reads them.
            await Task.WhenAll(Enumerable.Range(0, 300).Select(tick => ticks.AppendAsync($"{tick}")));
        }
        await node.Orders.PublishAsync(new Order(20, ""));
        await Eventually.Holds(() => Volatile.Read(ref handled) == 21, "all messages are handled");
        await consumer.DisposeAsync();

        var values = node.Flood.Topic(GroupMessageDto.Topic, GroupMessageJsonContext.Default.GroupValueDto);
        var checkpoint = Assert.Single(await values.ListLatestAsync()).Value.Checkpoint!;
        // A few gaps are allowed: the first ticks can arrive before the group member knows that their publisher also
        // publishes orders.
        Assert.InRange(MessageIdRangeSet.Decode(checkpoint.Finished).RangeCount, 1, 10);
    }
}
