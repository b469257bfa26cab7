using FloodActors.Jobs;
using FloodActors.Keys;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// Tracks a published message whose outbox row has not been deleted yet, and the consumer groups that are known to have
/// finished the message. The row is deleted when all groups of the topic have finished it.
/// </summary>
internal sealed class KeptMessage(RowKey row, string topic, MessageId id, DateTimeOffset trackedAt)
{
    private string[] _finishedIn = [];

    public RowKey Row { get; set; } = row;

    public string Topic => topic;

    public MessageId Id => id;

    public DateTimeOffset TrackedAt => trackedAt;

    /// <summary>
    /// For a scheduled message that has become due and has been published, the scheduling request that its row still
    /// contains. <see cref="RowKeeper"/> replaces that request in the row with the message itself, and then clears this
    /// property. Null for a message that was never scheduled.
    /// </summary>
    public ScheduleChange? Change { get; set; }

    /// <summary>The message's position and metadata in this node's log; null if it has not been found there.</summary>
    public LoggedMessage? Logged { get; set; }

    /// <summary>
    /// True if the log's existing entries are known not to contain the message. Later searches for it then read only
    /// the entries that have been appended since.
    /// </summary>
    public bool IsSearched { get; set; }

    /// <param name="group">The <see cref="AwaitedGroup.Id"/>.</param>
    public void OnFinished(string group)
    {
        if (!_finishedIn.Contains(group)) _finishedIn = [.. _finishedIn, group];
    }

    /// <summary>
    /// Whether a group needs the message no longer. That is so if the group has reported the message as complete, in a
    /// log record or in a checkpoint, if its cancellation was requested, or if the group is set to start reading after
    /// the message's time. A message that the group has dead-lettered is not finished.
    /// </summary>
    public bool IsFinishedIn(AwaitedGroup group) => _finishedIn.Contains(group.Id)
        || group.Progress?.Finished.Contains(id, Logged?.SequenceId ?? id) == true
        || Logged?.Appended < group.StartFrom;

    public bool IsInLog(long firstPosition) => Logged?.Position >= firstPosition;
}
