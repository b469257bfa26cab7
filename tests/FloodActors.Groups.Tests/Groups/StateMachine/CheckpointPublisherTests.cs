using static FloodActors.Groups.Tests.RecordingGroupDriver;

namespace FloodActors.Groups.Tests;

/// <summary>Tests that a group's progress is always covered by a written checkpoint.</summary>
public sealed class CheckpointPublisherTests
{
    private readonly GroupContext _context = NewContext();
    private readonly GroupStatus _status = new GroupMemberTestHarness().Member.Status;
    private readonly CheckpointPublisher _publisher;

    public CheckpointPublisherTests()
    {
        var progress = new MessageOutcomeRecorder(
            _context, new GroupDeadLetterTracker(_context), new DeliveryAttemptTracker(_context));
        _publisher = new CheckpointPublisher(_context, progress, new GroupFailureDetector(_context));
    }

    private List<ulong> Expired => CallsOf<ulong>(_context, nameof(IGroupDriver.ExpireCheckpoint));

    [Fact]
    public void Departed_consumers_checkpoint_is_deleted_only_a_grace_period_after_it_was_merged_and_saved()
    {
        var grace = _context.Timeouts.CheckpointGraceMs;
        WriteAfter(0);
        _publisher.OnForeign(member: 2, default);
        _publisher.OnWritten(isAccepted: true); // this write began before the checkpoint was read
        WriteAfter(grace);
        _publisher.OnWritten(isAccepted: false);
        WriteAfter(grace);
        _publisher.OnWritten(isAccepted: true);
        WriteAfter(grace - 1);
        Assert.Empty(Expired);

        WriteAfter(1);
        Assert.Equal([2UL], Expired);
    }

    [Theory]
    [InlineData(1, false), InlineData(2, true)]
    public void Idle_consumer_rewrites_its_checkpoint_only_if_it_was_deleted_or_another_must_be_merged(
        ulong member, bool isAdded)
    {
        WriteAfter(0);
        _publisher.OnWritten(isAccepted: true);
        _publisher.OnRemoved(member: 3);
        WriteAfter(10_000);
        Assert.False(_publisher.IsWriting);

        if (isAdded) _publisher.OnForeign(member, default);
        else _publisher.OnRemoved(member);
        WriteAfter(10_000);
        Assert.True(_publisher.IsWriting);
    }

    [Fact]
    public void Next_write_is_due_only_after_the_previous_one_has_ended_and_the_interval_has_passed()
    {
        WriteAfter(0);
        _context.Now += 10_000;
        Assert.False(_publisher.IsDue);
        _publisher.OnWritten(isAccepted: true);
        Assert.True(_publisher.IsDue);

        WriteAfter(0);
        Assert.False(_publisher.IsDue);
    }

    private void WriteAfter(long elapsedMs)
    {
        _context.Now += elapsedMs;
        _publisher.Write(_status, oldestNeeded: 0, isFinal: false);
    }
}
