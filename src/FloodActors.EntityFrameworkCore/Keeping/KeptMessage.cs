using FloodActors.Keys;
using FloodActors.Together.Jobs;

namespace FloodActors.EntityFrameworkCore;

/// <summary>
/// A published message whose outbox row has not been deleted yet, and the groups that are known to have finished it.
/// </summary>
internal sealed class KeptMessage(RowKey row, string topic, MessageId id, DateTimeOffset trackedAt)
{
    private string[] _finishedIn = [];

    public RowKey Row { get; set; } = row;

    public string Topic => topic;

    public MessageId Id => id;

    public DateTimeOffset TrackedAt => trackedAt;

    /// <summary>
    /// The request to schedule the message, which the row still holds although the scheduler has already published the
    /// message. Null if the row holds the plain message, as it does after <see cref="RowKeeper"/> has rewritten it.
    /// </summary>
    public ScheduleChange? Change { get; set; }

    /// <summary>The message in this node's log; null if it has not been found.</summary>
    public LoggedMessage? Logged { get; set; }

    /// <summary>
    /// True if the log has been searched for the message without success, so that only new entries need to be read.
    /// </summary>
    public bool IsSearched { get; set; }

    /// <param name="group">The <see cref="AwaitedGroup.Id"/>.</param>
    public void OnFinished(string group)
    {
        if (!_finishedIn.Contains(group)) _finishedIn = [.. _finishedIn, group];
    }

    /// <summary>
    /// Whether the group's completion record or checkpoint shows that it has finished the message, or the message is
    /// older than the time from which the group reads. A dead-lettered message is not finished.
    /// </summary>
    public bool IsFinishedIn(AwaitedGroup group) => _finishedIn.Contains(group.Id)
        || group.Progress?.Finished.Contains(id, Logged?.SequenceId ?? id) == true
        || Logged?.Appended < group.StartFrom;

    public bool IsInLog(long firstPosition) => Logged?.Position >= firstPosition;
}
