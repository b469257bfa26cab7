using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests where the mirrors of postponed messages enter the list of their ordering key.</summary>
public sealed class RankedReplicaTests
{
    [Theory]
    [InlineData(1, 2, 3), InlineData(3, 2, 1), InlineData(2, 3, 1), InlineData(3, 1, 2)]
    public void Replicas_run_by_rank_and_before_the_logs_messages_in_any_order_of_arrival(int a, int b, int c)
    {
        var queues = new PendingWorkQueues();
        queues.SetStartable(PartitionSet.All);
        Add(4);
        foreach (var rank in new[] { a, b, c }) queues.SetRank(Add(rank), rank);
        Add(5);

        var started = new List<int>();
        for (; queues.PeekFirstAttempt() is { } item; queues.Release(item, retryAt: null))
        {
            started.Add((int)item.Id.Low);
            queues.MarkInFlight(item);
            Assert.Null(queues.PeekFirstAttempt());
            queues.Close(item);
        }

        Assert.Equal([1, 2, 3, 4, 5], started);

        WorkItem Add(int number)
        {
            var item = new WorkItem(new MessageId(7, (ulong)number), position: queues.Count, keyHash: 1);
            queues.Add(item);
            return item;
        }
    }
}
