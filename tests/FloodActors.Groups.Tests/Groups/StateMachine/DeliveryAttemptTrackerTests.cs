using FloodActors.Groups.Records;
using static FloodActors.Groups.Tests.RecordingGroupDriver;

namespace FloodActors.Groups.Tests;

/// <summary>Tests how a member merges the attempt counts of other members, and which starts it records.</summary>
public sealed class DeliveryAttemptTrackerTests
{
    private static readonly MessageId Id = new(7, 1);

    private readonly GroupContext _context = NewContext();
    private readonly DeliveryAttemptTracker _tracker;

    public DeliveryAttemptTrackerTests() => _tracker = new DeliveryAttemptTracker(_context);

    [Theory]
    [InlineData(false, 4, true)]
    [InlineData(false, 3, true)]
    [InlineData(false, 2, false)]
    [InlineData(true, 3, true)]
    [InlineData(true, 2, true)] // The started attempt was cancelled, so it does not count.
    [InlineData(true, 1, false)]
    public void Record_replaces_the_third_attempt_unless_it_is_older(bool isOnlyStarted, int count, bool replaces)
    {
        var state = isOnlyStarted ? AttemptState.Started : AttemptState.Failed;
        _tracker.OnRecord(new AttemptRecord(Id, 3, state, 0));
        _tracker.OnRecord(new AttemptRecord(Id, count, AttemptState.Ended, 0));

        var history = _tracker.Find(Id)!;
        Assert.Equal(replaces ? (count, AttemptState.Ended) : (3, state), (history.Count, history.State));
    }

    [Fact]
    public void Failures_and_crashes_are_remembered_whatever_the_order_of_the_records()
    {
        _tracker.OnRecord(new AttemptRecord(Id, 5, AttemptState.Started, 1));
        var history = _tracker.Find(Id)!;
        Assert.False(history.HasFailedElsewhere);

        _tracker.OnRecord(new AttemptRecord(Id, 1, AttemptState.Failed, 2));
        _tracker.OnRecord(new AttemptRecord(Id, 6, AttemptState.Started, 0));
        Assert.Equal((true, 2), (history.HasFailedElsewhere, history.Crashes));
    }

    [Fact]
    public void Finished_message_loses_its_history_and_gets_no_new_one()
    {
        var record = new AttemptRecord(Id, 1, AttemptState.Failed, 0);
        _tracker.OnRecord(record);
        _context.Finished.Add(Id);
        _tracker.RemoveFinished();
        _tracker.OnRecord(record);

        Assert.Null(_tracker.Find(Id));
    }

    [Fact]
    public void After_a_crash_four_starts_of_earlier_messages_are_recorded_in_each_orphaned_partition()
    {
        var earlier = new WorkItem(Id, 9, keyHash: 0);
        _tracker.OnOrphaned(PartitionSet.Of([earlier.Partition]), position: 10);
        _tracker.OnOrphaned(default, position: 20);

        Assert.False(_tracker.TakeRecordedStart(new WorkItem(Id, 10, keyHash: 0)));
        Assert.False(_tracker.TakeRecordedStart(new WorkItem(Id, 9, keyHash: 1)));
        Assert.Equal(4, Enumerable.Range(0, 6).Count(_ => _tracker.TakeRecordedStart(earlier)));
    }
}
