using FloodActors.Log;
using FloodActors.Storage;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Tests.Log;

/// <summary>
/// A node records deferred tasks, such as completing a flush, in <c>PendingWork</c> flags. Each flag is set exactly as
/// long as its task is outstanding.
/// </summary>
public sealed class PendingWorkFlagTests
{
    [Fact]
    public void Appending_and_receiving_ordinary_messages_leaves_no_PendingWork_flag_set()
    {
        var node = new NodeHarness();
        var peer = node.Link("p", 100);
        node.Advance(TimeSpan.FromMinutes(1));
        node.Append("one");
        peer.Receive(RecordType.Message, "two");
        Assert.Equal(PendingWork.None, node.Node.State.Shared.PendingWork & ~PendingWork.RecomputeRetention);
    }

    [Fact]
    public void Flush_flag_is_cleared_when_the_flush_is_cancelled()
    {
        var node = new NodeHarness();
        var peer = node.Link("p", 100);
        peer.IsStuck = true;
        node.Append("one");
        var answer = new FailOnAbortResultRecorder<FlushResult>();
        node.Node.Flush(answer, node.Time);
        Assert.True(node.Node.State.Shared.PendingWork.HasFlag(PendingWork.CompleteFlushes));
        node.Node.Forget(answer);
        Assert.False(node.Node.State.Shared.PendingWork.HasFlag(PendingWork.CompleteFlushes));
    }

    [Fact]
    public void Unwritten_messages_stay_in_memory_for_a_recovered_store_even_if_no_reader_needs_them()
    {
        var node = new NodeStateHarness(
            s => s with { Capacity = 10 }, stored: new RecoveredState(9, new StoreExtentAndSize(), Next: 0));
        node.State.StoredLog.Failure = "full";
        Append(node, 0, 20);
        var written = node.State.Log.Next;
        Append(node, 20, 30); // while the write is retried
        (node.State.StoredLog.Stored, node.State.StoredLog.Failure) = (written, null);
        Append(node, 30, 60);
        Assert.Equal(written, node.State.Log.First);
    }

    [Fact]
    public void Durable_subscriber_reports_more_messages_pending_while_some_are_not_yet_stored()
    {
        var node = new NodeStateHarness(stored: new RecoveredState(9, new StoreExtentAndSize(), Next: 0));
        var subscribers = node.State.Subscribers;
        var billing = subscribers.Add(
            new Subscriber(driver: null, wantsDrops: false) { Name = "billing" }, replay: false, null);
        Append(node, 0, 2);
        node.State.StoredLog.Stored = 1;
        Assert.Single(node.Notices(billing));
        Assert.True(subscribers.HasMoreFor(billing));
        node.State.StoredLog.Stored = 2;
        Assert.Single(node.Notices(billing));
        Assert.False(subscribers.HasMoreFor(billing));
    }

    private static void Append(NodeStateHarness node, int from, int to)
    {
        for (var i = from; i < to; i++) node.Append($"m{i}");
    }
}
