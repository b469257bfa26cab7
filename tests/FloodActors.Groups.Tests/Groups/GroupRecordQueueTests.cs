using Akka.Event;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>Tests the rules by which a member's records and flushes reach the log.</summary>
public sealed class GroupRecordQueueTests : IGroupRecordLog
{
    private static readonly GroupMessageDto Envelope = new("jobs/group", 1, "node1", 0, -1);
    private static readonly FloodRejection StoreFailed = new(RejectReason.StoreFailed, "The disk is full.");

    private static readonly GroupMessageDto Completion =
        GroupMessageCodec.Encode(Envelope, new WorkCompleted([new MessageId(7, 1)]));

    private readonly GroupMemberTestHarness _harness = new();
    private readonly List<GroupMessageDto> _log = [];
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

        Assert.True(_queue.OnAccepted());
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
        _queue.OnAccepted();
        Assert.True(_queue.MayStop(now: 3_000, isStoreWriting: false));
        Assert.False(_queue.MayStop(now: 5_999, isStoreWriting: true));
        Assert.True(_queue.MayStop(now: 6_000, isStoreWriting: true));
    }

    FloodRejection? IGroupRecordLog.TryAppend(GroupMessageDto record)
    {
        _log.Add(record);
        return null;
    }

    void IGroupRecordLog.Flush(GroupMessageDto record, long ticket) => _log.Add(record);
}
