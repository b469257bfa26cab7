using FloodActors.Groups.Records;
using static FloodActors.Groups.Tests.RecordingGroupDriver;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that a dead letter is neither lost nor delivered again without a request.</summary>
public sealed class GroupDeadLetterTrackerTests
{
    private static readonly MessageId Id = new(7, 1);
    private static readonly RetryRequest Request = new(new MessageId(2, 1), Id, KeyHash: 1);
    private static readonly View View =
        new(new ViewId(1, 2), "", [new Member(2, "node2")], new int[PartitionSet.Capacity], []);

    private readonly GroupContext _context = NewContext();
    private readonly GroupDeadLetterTracker _table;

    public GroupDeadLetterTrackerTests() => _table = new GroupDeadLetterTracker(_context);

    private int Replications => CountOf(_context, nameof(IGroupDriver.ReplicateDeadLetter));

    [Fact]
    public void Dead_lettered_message_is_retained_in_the_log_and_replication_is_retried_until_it_succeeds()
    {
        _context.Queues.Add(new WorkItem(Id, position: 42, keyHash: 1) { Payload = 1UL });
        _table.OnDeadLettered(new WorkDeadLettered(Id, "failed", 3, []), isOwn: true);
        TickAfter(0);
        Assert.Equal((0, true), (Replications, _table.HasPendingWrites));
        _table.OnCopied(Id, keyHash: 1);
        TickAfter(5_000);
        Assert.Equal((1, false, 42), (Replications, _table.HasPendingWrites, _table.OldestNeededPosition()));
        _table.OnReplicationRefused(Id);
        TickAfter(5_000);
        Assert.Equal((2, 1), (Replications, _table.UnreplicatedCount));

        _table.OnValue(new(Id, Id), "failed", 3, 1UL);
        TickAfter(60_000);
        Assert.Equal((2, long.MaxValue), (Replications, _table.OldestNeededPosition()));
        Assert.Equal([Id], _table.Ids);
    }

    [Fact]
    public void Replication_that_is_only_slow_is_not_reported()
    {
        _table.OnDeadLettered(new WorkDeadLettered(Id, "failed", 3, []), isOwn: true);
        _table.OnMessageFound(new LogEntry(42, Id, From: null, IsLate: false, Payload: 1UL, Size: 100));
        _table.OnCopied(Id, keyHash: 1);
        for (var round = 0; round < 5; round++) TickAfter(60_000);

        Assert.Equal((6, 0), (Replications, _table.UnreplicatedCount));
    }

    [Theory, InlineData(3, 1), InlineData(4, 2)]
    public void Value_without_an_exception_replaces_the_copy_only_for_another_failure(int attempts, int copies)
    {
        _table.OnValue(new(Id, Id), "failed\n\u001eSystem.IO.IOException", 3, 1UL);
        _table.OnCopied(Id, keyHash: 1);
        _table.OnValue(new(Id, Id), "failed", attempts, 1UL);

        Assert.Equal(copies, CountOf(_context, nameof(IGroupDriver.CopyDeadLetter)));
    }

    [Fact]
    public void Failed_copy_to_the_dead_letter_table_is_retried_from_the_same_log_position()
    {
        _table.OnDeadLettered(new WorkDeadLettered(Id, "failed", 3, []), isOwn: false);
        _table.OnMessageFound(new LogEntry(42, Id, From: null, IsLate: false, Payload: 1UL, Size: 100));
        _table.OnCopyFailed(Id, isMissing: false);
        TickAfter(0);

        Assert.Equal(
            [42L, 42L],
            CallsOf<DeadLetterWriteRequest>(_context, nameof(IGroupDriver.CopyDeadLetter)).Select(c => c.Position));
    }

    [Fact]
    public void Dead_letter_whose_message_is_missing_is_dropped_only_after_a_timeout_and_a_full_log_read()
    {
        _table.Head = 42;
        _table.OnDeadLettered(new WorkDeadLettered(Id, "failed", 3, []), isOwn: false);
        TickAfter(_context.Timeouts.StallMs - 1_000);
        TickAfter(1_000, admittedUpTo: 41);
        Assert.True(_table.Contains(Id));

        TickAfter(1_000, admittedUpTo: 42);
        Assert.False(_table.Contains(Id));
    }

    [Fact]
    public void Dead_letter_loaded_at_startup_is_listed_only_after_the_log_is_read_past_its_message()
    {
        _table.Restore(Id, "failed", 3, position: 42, keyHash: 1);
        TickAfter(0, admittedUpTo: 42);
        Assert.False(_table.Contains(Id));

        TickAfter(1_000, admittedUpTo: 43);
        Assert.True(_table.Contains(Id));
    }

    [Fact]
    public void Messages_that_another_consumer_checkpointed_as_finished_leave_the_work_and_dead_letter_queues()
    {
        var (queued, finished) = (new MessageId(7, 2), new MessageIdRangeSet());
        Replicated();
        _context.Queues.Add(new WorkItem(queued, position: 43, keyHash: 1));
        finished.Add(Id);
        finished.Add(queued);
        new MessageOutcomeRecorder(_context, _table, new DeliveryAttemptTracker(_context)).OnCheckpoint(finished);
        TickAfter(0);
        Assert.Equal((0, 0), (_context.Queues.Count, _table.Count));
        Assert.Empty(CallsOf<MessageId>(_context, nameof(IGroupDriver.RemoveReplicatedDeadLetter)));

        TickAfter(5_000);
        Assert.Equal([Id], CallsOf<MessageId>(_context, nameof(IGroupDriver.RemoveReplicatedDeadLetter)));
    }

    [Fact]
    public void Requested_retry_is_queued_once_after_the_log_is_read_and_any_running_attempt_has_ended()
    {
        Replicated();
        _table.OnRetryRequested(Request, position: 50);
        AdmitAfter(0, confirmedEnd: 50);
        AdmitAfter(1_000, isRunning: true);
        Assert.Equal(0, _context.Queues.Count);

        AdmitAfter(1_000);
        var item = Assert.Single(_context.Queues.Items);
        AdmitAfter(1_000);
        Assert.Same(item, Assert.Single(_context.Queues.Items));
        Assert.Equal([Request.Id], _table.RequestsFor(Id));

        _table.OnFinished(Request.Id, isOwn: false);
        Assert.Equal((0, long.MaxValue), (_context.Queues.Count, _table.OldestNeededPosition()));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void Partition_owner_that_lacks_the_message_forwards_a_retry_once_and_then_declines(bool isForwarded)
    {
        _table.OnRetryRequested(Request with { IsForwarded = isForwarded }, position: 50);
        _context.Queues.SetStartable(PartitionSet.All);
        AdmitAfter(_context.Timeouts.AckTimeoutMs - 1_000);
        Assert.Empty(CallsOf<GroupMessage>(_context, nameof(IGroupDriver.Append)));

        AdmitAfter(1_000);
        Assert.IsType(
            isForwarded ? typeof(WorkDeadLettered) : typeof(RetryRequested),
            Assert.Single(CallsOf<GroupMessage>(_context, nameof(IGroupDriver.Append))));
        Assert.Empty(_table.RequestsFor(Id));
    }

    private void Replicated()
    {
        _table.OnValue(new(Id, Id), "failed", 3, 1UL);
        _table.OnCopied(Id, keyHash: 1);
    }

    private void TickAfter(long elapsedMs, long admittedUpTo = long.MaxValue)
    {
        _context.Now += elapsedMs;
        _table.Tick(admittedUpTo);
    }

    private void AdmitAfter(long elapsedMs, long confirmedEnd = 51, bool isRunning = false)
    {
        _context.Now += elapsedMs;
        _table.AdmitRetries(confirmedEnd, View, _ => isRunning);
    }
}
