using FloodActors.Keys;
using FloodActors.Nodes;

namespace FloodActors;

/// <content>Appends and schedules the messages of jobs, whose callers know them only by their message ids.</content>
public sealed partial class Flood
{
    /// <summary>
    /// Appends a job, and waits for <see cref="Node.JobDurability"/>. The caller must have checked that the flood has
    /// <c>flood.message-id = content</c>, because a repeated append would otherwise create a second job.
    /// </summary>
    /// <exception cref="FloodRejectedException">The message was rejected.</exception>
    /// <exception cref="FloodDurabilityException">This node's store has not confirmed the message.</exception>
    internal async Task<MessageId> AppendJobAsync(string topic, PreparedAppend append, CancellationToken cancellation)
    {
        var appended = await AppendAsync(Until(Node.JobDurability), cancellation).OrThrow().ConfigureAwait(false);
        // JobDurability has a short timeout, which is meant for the wait for a peer's store. If the local disk has not
        // confirmed the message in that time, append the message again. The repeat is deduplicated, so it only waits
        // for the disk, with the usual timeout.
        if (!appended.IsOnDisk)
            appended = await EnqueueAsync(Traced(Until(Saved.OnDisk))).WaitAsync(cancellation).OrThrow()
                .ConfigureAwait(false);
        FloodDurabilityException.ThrowIfNotReached(appended, Saved.OnDisk, topic);
        return appended.Id;

        PreparedAppend Until(Saved level) => append with { Request = append.Request with { Until = level } };
    }

    /// <summary>
    /// Traces a publish, and returns a job's message id and the change that adds the job to the schedule. Other
    /// scheduled messages derive their nonce, and thus their message id, from their id in the schedule. A job does the
    /// reverse: it keeps its random nonce, and its id in the schedule is the text of its message id.
    /// </summary>
    internal async Task<(MessageId Id, ScheduleChange Change)> IssueJobScheduleAsync(
        string topic, PreparedAppend append, DateTimeOffset dueAt)
    {
        ThrowIfCannotSchedule(topic);
        var message = Defer(topic, append);
        var id = TopicCodecAndKey.Checked("id", message.ContentId.ToString(), TopicCodecAndKey.MaxKey);
        var (change, _) =
            await IssueChangeAsync(topic, id, ScheduledMessage.Encode(id, dueAt, message)).ConfigureAwait(false);
        return (message.ContentId, change);
    }

    /// <summary>Finds a job in this node's copy of the schedule in constant time, or returns null.</summary>
    internal Task<(string Topic, DateTimeOffset DueAt)?> FindScheduledJobAsync(MessageId id) =>
        Invoke<(string, DateTimeOffset)?>(
            node => node.State.Keys.Schedule.FindJob(id) is { } job ? (job.Topic, job.DueAt) : null);
}
