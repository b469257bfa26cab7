using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that a checkpoint covers the copies that a completion record's sequence id does not name.</summary>
public sealed class ContentIdCheckpointTests
{
    private static readonly MessageId NoNumber = new(7, 0);

    private readonly GroupMemberTestHarness _harness = new()
    {
        Handler = _ => new HandlerCallResult(HandlerCallOutcome.Succeeded),
    };

    private MessageIdRangeSet Checkpoint => MessageIdRangeSet.Decode(_harness.LastCheckpoint);

    [Theory]
    [InlineData(0UL), InlineData(5UL)]
    public void Checkpoint_covers_a_copy_that_arrives_after_its_completion_record(ulong number)
    {
        var sequenceId = new MessageId(7, number);
        _harness.Run(5_000).Receive(
            new Member(2, "node2"), new WorkCompleted([new MessageId(9, 1)]) { ContentIds = [ContentId(1)] });

        _harness.Run(60_000).Publish(ContentId(1), sequenceId);

        Assert.Empty(_harness.Run(5_000).Calls);
        Assert.True(Checkpoint.Contains(ContentId(1), sequenceId));
    }

    [Theory]
    [InlineData(1, 1), InlineData(MessageIdRangeSet.MaxContentIds, MessageIdRangeSet.MaxContentIds / 2)]
    public void Checkpoint_lists_messages_without_a_number_in_half_of_its_room_for_content_ids(int count, int listed)
    {
        var ids = Enumerable.Range(1, count).Select(ContentId).ToList();
        foreach (var id in ids) _harness.Publish(id, NoNumber);

        Assert.Equal(count, _harness.Run(10_000).Calls.Count);
        Assert.Equal(listed, ids.Count(Checkpoint.Contains));
    }

    private static MessageId ContentId(int index) => new(1_000 + (ulong)index, ulong.MaxValue);
}
