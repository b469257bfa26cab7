using FloodActors.Keys;
using FloodActors.Nodes;

namespace FloodActors;

/// <content>
/// Appends and schedules jobs. A job is a message, and the application later refers to the job by that message's id.
/// </content>
public sealed partial class Flood
{
    /// <summary>
    /// Appends a job's message, and waits until this node's store has it. If a peer with a store is linked, the method
    /// also waits briefly for that peer's store (see <see cref="Node.JobDurability"/>). The caller must have checked
    /// that the flood has <c>flood.message-id = content</c>. This method may append the message twice, and only an id
    /// that is a hash of the content makes the second append a duplicate instead of a second job.
    /// </summary>
    /// <exception cref="FloodRejectedException">The message was rejected.</exception>
    /// <exception cref="FloodDurabilityException">This node's store has not confirmed the message.</exception>
    internal async Task<MessageId> AppendJobAsync(string topic, PreparedAppend append, CancellationToken cancellation)
    {
        var appended = await AppendAsync(Until(Node.JobDurability), cancellation).OrThrow().ConfigureAwait(false);
        // The append above has a short timeout, so that a frozen peer cannot delay the caller for long. A slow local
        // disk can miss that timeout too. In that case append the message again: the node recognizes the duplicate,
        // stores nothing new, and waits for the local disk alone with the normal timeout.
        if (!appended.IsOnDisk)
            appended = await EnqueueAsync(Traced(Until(DurabilityLevel.OnDisk))).WaitAsync(cancellation).OrThrow()
                .ConfigureAwait(false);
        FloodDurabilityException.ThrowIfNotReached(appended, DurabilityLevel.OnDisk, topic);
        return appended.Id;

        PreparedAppend Until(DurabilityLevel level) => append with { Request = append.Request with { Until = level } };
    }

    /// <summary>
    /// Prepares a job for publishing at a later time, and records the trace span of the publish now. Returns the job's
    /// message id, and the change that the caller must apply to add the job to the scheduled messages.
    /// </summary>
    /// <remarks>
    /// Every scheduled message has a text id under which it is scheduled, and a message id, which is a hash that covers
    /// a nonce in the body. For other scheduled messages, the nonce is derived from the text id and the due time. A job
    /// keeps its random nonce, and uses its message id as the text id, so the message id alone identifies the job both
    /// before and after it is published.
    /// </remarks>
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

    /// <summary>
    /// Returns the topic and due time of a job that is among this node's scheduled messages; otherwise null. The lookup
    /// takes constant time.
    /// </summary>
    internal Task<(string Topic, DateTimeOffset DueAt)?> FindScheduledJobAsync(MessageId id) =>
        Invoke<(string, DateTimeOffset)?>(
            node => node.State.Keys.Schedule.FindJob(id) is { } job ? (job.Topic, job.DueAt) : null);
}
