using FloodActors.Groups.Records;
using FloodActors.Storage;

namespace FloodActors.Groups;

/// <summary>
/// Marks messages as dead-lettered or finished, whether this member or another one made the change. A finished message
/// never changes state again, so members agree in whatever order they learn of the changes.
/// </summary>
internal sealed class MessageOutcomeRecorder(
    GroupContext context, GroupDeadLetterTracker deadLetters, DeliveryAttemptTracker attempts)
{
    private const int MaxTrackedUncovered = 1_000;

    // The messages that other members have finished, and that no checkpoint lists yet.
    private readonly List<MessageId> _uncovered = [];

    /// <summary>
    /// Whether there is progress that only this member's next checkpoint will cover: its own, or too much to track.
    /// </summary>
    public bool HasOwnProgress { get; private set; }

    /// <summary>Since when any progress has been waiting for a checkpoint; null if all is covered.</summary>
    public long? UncoveredSince { get; private set; }

    /// <summary>Notes that this member is writing a checkpoint with all finished messages.</summary>
    public void OnCovered()
    {
        _uncovered.Clear();
        (HasOwnProgress, UncoveredSince) = (false, null);
    }

    /// <summary>Marks a message as finished by this member.</summary>
    public void Complete(MessageId id, MessageId sequenceId, MessageOutcome? outcome)
    {
        // Also complete any retry requests for the message. Another member may have dead-lettered it while this one was
        // handling it.
        foreach (var request in deadLetters.RequestsFor(id)) Finish(request, isOwn: true);
        if (outcome is { } known) context.Records.AddOutcome(id, known);
        if (sequenceId == id)
        {
            Finish(id, isOwn: true);
            return;
        }
        context.Records.AddCompleted(id, sequenceId);
        if (sequenceId.Low != 0) AddProgress(sequenceId, isOwn: true);
        FinishContentId(id, isOwn: true);
    }

    /// <summary>Dead-letters a message, and announces that to the other members.</summary>
    public void DeadLetter(MessageId id, string reason, int attempts, bool isSuspected = false, long? durationMs = null)
    {
        var record = new WorkDeadLettered(id, reason, attempts, deadLetters.RequestsFor(id), isSuspected)
        {
            DurationMs = durationMs,
        };
        context.Driver.OnJobFailed(id, context.Queues.Find(id)?.Payload, DeadLetterReason.WithoutException(reason));
        context.Records.Send(record);
        OnDeadLettered(record, isOwn: true);
    }

    public void OnCompleted(WorkCompleted record)
    {
        foreach (var id in record.Ids) Finish(id, isOwn: false);
        foreach (var id in record.ContentIds) FinishContentId(id, isOwn: false);
    }

    /// <summary>
    /// Makes the next checkpoint cover a message that the log has only after its completion record. A node that copies
    /// the logs of several peers can get that order. A restart or retention can then pass the record but not the
    /// message, and the record's sequence id does not identify a copy that has another number or none.
    /// </summary>
    public void OnMessageRead(MessageId id, MessageId sequenceId)
    {
        if (sequenceId != id && context.Finished.Contains(id)) AddCopy(id, sequenceId, isOwn: true);
    }

    public void OnDeadLettered(WorkDeadLettered record, bool isOwn)
    {
        foreach (var request in record.Requests) Finish(request, isOwn: false);
        if (record.Attempts == 0 || context.Finished.Contains(record.Id)) return;
        attempts.Remove(record.Id);
        deadLetters.OnDeadLettered(record, isOwn);
    }

    public void OnCheckpoint(MessageIdRangeSet finished)
    {
        if (!HasOwnProgress && _uncovered.RemoveAll(finished.Contains) > 0 && _uncovered.Count == 0)
            UncoveredSince = null;
        if (!context.Finished.Ranges.UnionWith(finished)) return;
        var covered = context.Queues.Items.Where(item => context.Finished.Match(item.Id, item.SequenceId)).ToList();
        foreach (var item in covered)
        {
            if (item.SequenceId != item.Id) context.Finished.AddContentId(item.Id);
            context.Queues.Close(item);
        }
        attempts.RemoveFinished();
        deadLetters.RemoveFinished();
    }

    /// <summary>
    /// Marks a sibling, or a message that an earlier build has handled, as finished without a completion record.
    /// </summary>
    public void Adopt(MessageId id) => Finish(id, isOwn: false);

    private void Finish(MessageId id, bool isOwn)
    {
        if (isOwn) context.Records.AddCompleted(id);
        if (AddProgress(id, isOwn)) Close(id, isOwn);
    }

    private void FinishContentId(MessageId id, bool isOwn)
    {
        context.Finished.AddContentId(id);
        Close(id, isOwn);
    }

    /// <summary>Adds an id for the next checkpoint. Returns false if the id is not new.</summary>
    private bool AddProgress(MessageId id, bool isOwn)
    {
        if (!context.Finished.Add(id)) return false;
        HasOwnProgress |= isOwn || _uncovered.Count >= MaxTrackedUncovered;
        if (!HasOwnProgress) _uncovered.Add(id);
        UncoveredSince ??= context.Now;
        return true;
    }

    private void AddCopy(MessageId id, MessageId sequenceId, bool isOwn)
    {
        if (context.Finished.CheckpointIdOf(id, sequenceId) is { } listed) AddProgress(listed, isOwn);
    }

    private void Close(MessageId id, bool isOwn)
    {
        if (context.Queues.Find(id) is { } item)
        {
            // This node's copy may have another number than the one that was reported, or none.
            if (item.SequenceId != id) AddCopy(id, item.SequenceId, isOwn);
            if (attempts.Find(id) is null) context.LastFinishedPosition = item.Position;
            context.Queues.Close(item);
        }
        attempts.Remove(id);
        context.Cancellations.Remove(id);
        deadLetters.OnFinished(id, isOwn);
    }
}
