using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>The part of an <see cref="IGroupDriver"/> that keeps postponed messages outside the log.</summary>
internal interface IPostponedMessageStore
{
    /// <summary>Retention has deleted the log before this position. The value may be a few seconds old.</summary>
    long LogStart { get; }

    /// <summary>The size of the group's copies.</summary>
    long CopiedBytes => 0;

    /// <summary>Whether the copies have used up their space, so that no further message gets one.</summary>
    bool IsFull => false;

    /// <summary>
    /// Copies a message in the node's store, and then calls <see cref="PostponedMessageKeeper.OnSaved"/>.
    /// </summary>
    /// <param name="item">The message.</param>
    /// <param name="attempt">The attempt count and the delay to restore.</param>
    /// <param name="after">The previous message of the ordering key. If that has no copy, this one gets none.</param>
    void Save(WorkItem item, AttemptRecord attempt, MessageId? after);

    void Delete(MessageId id);

    /// <summary>Writes a message's mirror, which is a keyed value, if the size limits allow it.</summary>
    void Replicate(WorkItem item, AttemptRecord attempt);

    /// <summary>Removes a message's mirror.</summary>
    void RemoveReplica(MessageId id);

    /// <summary>
    /// Appends copied messages to the log again, in order, and then calls
    /// <see cref="PostponedMessageKeeper.OnRelocationEnded"/>. The store may end the batch early. After a failure, it
    /// skips the other messages of that ordering key. It reports a record that the node refuses for its size to
    /// <see cref="PostponedMessageKeeper.OnTooLargeToRelocate"/>.
    /// </summary>
    void Relocate(IReadOnlyList<(WorkItem Item, AttemptRecord Attempt)> batch);
}
