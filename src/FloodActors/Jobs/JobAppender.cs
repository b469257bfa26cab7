using FloodActors.Nodes;

namespace FloodActors.Jobs;

/// <summary>Appends a job, which is a message. The application later refers to the job by that message's id.</summary>
internal static class JobAppender
{
    /// <summary>
    /// Appends a job's message, and waits as <see cref="StoreConfirmation"/> describes. The caller must have checked
    /// that the flood has <c>flood.message-id = content</c>, because only an id that is a hash of the content makes a
    /// repeated append a duplicate instead of a second job.
    /// </summary>
    /// <exception cref="FloodRejectedException">The message was rejected.</exception>
    /// <exception cref="FloodDurabilityException">This node's store has not confirmed the message.</exception>
    public static async Task<MessageId> AppendAsync(
        Flood flood, string topic, PreparedAppend append, CancellationToken cancellation)
    {
        var appended = await flood.AppendAsync(Until(Node.JobDurability), cancellation).OrThrow().ConfigureAwait(false);
        await StoreConfirmation.EnsureAsync(appended, RepeatAsync, topic).ConfigureAwait(false);
        return appended.Id;

        Task<Appended> RepeatAsync(DurabilityLevel? level) =>
            flood.EnqueueAsync(flood.Traced(Until(level))).WaitAsync(cancellation).OrThrow();

        PreparedAppend Until(DurabilityLevel? level) => append with { Request = append.Request with { Until = level } };
    }
}
