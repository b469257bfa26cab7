using FloodActors.Nodes;

namespace FloodActors.Jobs;

/// <summary>Appends a job, which is a message. The application later refers to the job by that message's id.</summary>
internal static class JobAppender
{
    /// <summary>
    /// Creates the job's group if necessary, appends the job's message, and waits for <see cref="Node.JobDurability"/>.
    /// </summary>
    /// <exception cref="FloodRejectedException">The message was rejected.</exception>
    /// <exception cref="FloodDurabilityException">This node's store has not confirmed the message.</exception>
    public static async Task<MessageId> AppendAsync(
        Flood flood, string topic, PreparedAppend append, CancellationToken cancellation)
    {
        var appended = await flood.Services.Ledger.AppendJobAsync(
            topic, () => flood.AppendAsync(append.Until(Node.JobDurability), cancellation).OrThrow(), cancellation)
            .ConfigureAwait(false);
        FloodDurabilityException.ThrowIfNotReached(appended, DurabilityLevel.OnDisk, topic);
        return appended.Id;
    }
}
