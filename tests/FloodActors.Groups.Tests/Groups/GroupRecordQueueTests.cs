using Akka.Event;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the rules by which a member's records and flushes reach the log.</summary>
public sealed class GroupRecordQueueTests : IGroupRecordLog
{
    private static readonly GroupMessageDto Envelope = new("jobs/group", 1, "node1", 0, -1);
    private static readonly FloodRejection StoreFailed = new(RejectReason.StoreFailed, "The disk is full.");

    private static readonly GroupMessageDto Completion = CompletionOf(1);

    private readonly GroupMemberTestHarness _harness = new();
    private readonly List<GroupMessageDto> _log = [];
    private readonly List<GroupMessageDto> _forced = [];
    private readonly GroupRecordQueue _queue;

    public GroupRecordQueueTests()
    {
        _queue = new GroupRecordQueue(this, NoLogger.Instance);
        _queue.Add(Completion);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Acknowledgement_or_view_waits_until_the_earlier_records_are_accepted(bool isView)
    {
        var view = _harness.Run(5_000).Member.View!;
        var record = GroupMessageCodec.Encode(
            Envelope, isView ? view : new ViewAck(view.Id, "", default, HasLeft: false));
        _queue.Add(record);
        _queue.Send();
        _queue.OnRejected(_harness.Member, StoreFailed);
        _queue.Send();
        Assert.Equal([Completion], _log);

        Assert.True(_queue.OnAccepted(Completion));
        _queue.Send();
        Assert.Equal([Completion, record], _log);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Rejection_fails_a_waiting_flush_unless_the_member_has_stopped(bool isStopped)
    {
        if (isStopped) _harness.Member.Leave();
        Assert.Equal(isStopped, _harness.Run(5_000).Member.IsStopped);
        _queue.AddFlush(Envelope, ticket: 1);
        _queue.Send();
        Assert.True(_queue.HasUnsent);

        _queue.OnRejected(_harness.Member, StoreFailed);

        Assert.Equal(isStopped, _queue.HasUnsent);
        Assert.Equal([Completion], _log);
    }

    [Fact]
    public void Stop_waits_for_records_and_for_the_store_for_at_most_five_seconds()
    {
        Assert.False(_queue.MayStop(now: 1_000, isStoreWriting: false));
        _queue.Send();
        Assert.False(_queue.MayStop(now: 2_000, isStoreWriting: false));
        _queue.OnAccepted(Completion);
        Assert.True(_queue.MayStop(now: 3_000, isStoreWriting: false));
        Assert.False(_queue.MayStop(now: 5_999, isStoreWriting: true));
        Assert.True(_queue.MayStop(now: 6_000, isStoreWriting: true));
    }

    [Fact]
    public void Stop_forces_the_results_that_the_node_has_not_accepted_after_two_seconds_once_and_in_order()
    {
        var (started, unsent) = (CompletionOf(2), CompletionOf(3));
        var ack = GroupMessageCodec.Encode(Envelope, new ViewAck(default, "", default, HasLeft: true));
        foreach (var record in new[] { started, ack, unsent }) _queue.Add(record);
        _queue.Send();
        _queue.OnAccepted(Completion);
        _queue.MayStop(now: 0, isStoreWriting: false);
        _queue.MayStop(now: 1_999, isStoreWriting: false);
        Assert.Empty(_forced);

        _queue.MayStop(now: 2_000, isStoreWriting: false);
        _queue.MayStop(now: 2_020, isStoreWriting: false);
        Assert.Equal([started, unsent], _forced);

        // The acknowledgement waits for the first append of the started record, and for both forced ones.
        Assert.Equal((false, false), (_queue.OnAccepted(started), _queue.OnAccepted(started)));
        Assert.True(_queue.OnAccepted(unsent));
        _queue.Send();
        Assert.Equal([Completion, started, ack], _log);
    }

    [Fact]
    public void Rejection_by_a_leaving_node_forces_the_results_at_once_and_splits_a_large_record()
    {
        _queue.Send();
        _queue.Add(CompletionOf(2, 3));

        _queue.OnRejected(_harness.Member, new(RejectReason.Leaving, "The node is leaving."));

        Assert.Equal(
            [1UL, 2, 3], _forced.Select(one => ((WorkCompleted)GroupMessageCodec.Decode(one)!).Ids.Single().Low));
        Assert.False(_queue.HasUnsent);
    }

    FloodRejection? IGroupRecordLog.TryForce(GroupMessageDto record)
    {
        if (record.Completed?[0].Numbers.Count > 1) return new(RejectReason.TooLarge, "The record is too large.");
        _forced.Add(record);
        return null;
    }

    FloodRejection? IGroupRecordLog.TryAppend(GroupMessageDto record)
    {
        _log.Add(record);
        return null;
    }

    void IGroupRecordLog.Flush(GroupMessageDto record, long ticket) => _log.Add(record);

    private static GroupMessageDto CompletionOf(params ulong[] numbers) =>
        GroupMessageCodec.Encode(Envelope, new WorkCompleted([.. numbers.Select(number => new MessageId(7, number))]));
}
