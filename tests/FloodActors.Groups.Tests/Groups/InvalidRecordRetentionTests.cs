using System.Text.Json;
using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups.Tests;

/// <summary>On a node without a member, a record that members would refuse releases no part of the log.</summary>
public sealed class InvalidRecordRetentionTests : InFolder
{
    private static readonly string Hash = ConsumerGroupKeyFormat.Hash("orders", "billing");

    [Theory, InlineData(true), InlineData(false)]
    public async Task Only_a_valid_checkpoint_releases_a_job(bool isValid)
    {
        await using var node = new DurableNode("one", Folder).Start();
        var finished = new MessageIdRangeSet();
        finished.Add(await node.Orders.PublishAsync(new Order(1, "")));

        await WriteCheckpointAsync(node, finished, isValid);

        Assert.Equal(!isValid, await IsRetainedAsync(node, "orders"));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Only_a_valid_completion_releases_a_job(bool isValid)
    {
        await using var node = new DurableNode("one", Folder).Start();
        var completed = new WorkCompleted([await node.Orders.PublishAsync(new Order(1, ""))]);
        var envelope = new GroupMessageDto("orders/billing", Member: isValid ? 1UL : 0, "two", 0, -1);

        await GroupMessageDto.TopicOf(node.Flood).AppendAsync(GroupMessageCodec.Encode(envelope, completed)).OrThrow();
        await WriteCheckpointAsync(node, new MessageIdRangeSet());

        Assert.Equal(!isValid, await IsRetainedAsync(node, "orders"));
    }

    [Fact]
    public async Task Invalid_relocation_is_retained()
    {
        await using var node = new DurableNode("one", Folder).Start();
        var headers = new Dictionary<string, string> { [ConsumerGroupKeyFormat.RelocationHeader] = Hash };

        await node.Flood.Topic<JsonElement>(ConsumerGroupKeyFormat.RelocationTopic).AppendAsync(
            JsonElement.Parse("""{"postponed":{"attempt":{"origin":7,"number":3},"sequence":[]}}"""),
            new AppendOptions { Headers = headers }).OrThrow();
        await WriteCheckpointAsync(node, new MessageIdRangeSet());

        Assert.True(await IsRetainedAsync(node, ConsumerGroupKeyFormat.RelocationTopic));
    }

    private static async Task WriteCheckpointAsync(DurableNode node, MessageIdRangeSet finished, bool isValid = true)
    {
        var checkpoint = new CheckpointDto(Member: 1, "two", finished.Encode(), 0, 0, 0, 0, 0, [], []);
        await GroupValueDto.TopicOf(node.Flood).AppendAsync(
            new GroupValueDto("billing") { Topic = "orders", Checkpoint = checkpoint },
            ConsumerGroupKeyFormat.Checkpoint(Hash, member: isValid ? 1UL : 2)).OrThrow();
    }

    private static async Task<bool> IsRetainedAsync(DurableNode node, string topic)
    {
        await node.Flood.Services.Retention.UpdateOffsetsAsync();
        var message = await node.Flood.ReadAsync(new() { Topic = topic }).SingleAsync();
        var offset = await node.Flood.Invoke(one => one.State.Subscribers.Durable.Offsets.Single().Position);
        return offset <= message.Position;
    }
}
