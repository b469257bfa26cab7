using FloodActors.Together.Groups;
using FloodActors.Together.Jobs;

namespace FloodActors.Jobs;

// The API of jobs has its own namespace, because many applications have their own types and methods with these names.

/// <summary>Shows and controls single messages of consumer groups. The calls work on any node of the flood.</summary>
public static class FloodJobExtensions
{
    /// <summary>Returns the state and history of a message in each consumer group of its topic.</summary>
    /// <remarks>A message that is still in an outbox, has not arrived or has left retention is unknown.</remarks>
    /// <param name="flood">The flood.</param>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="FloodStoreException">This node's store cannot be read.</exception>
    public static async Task<JobStatus> GetJobStatusAsync(
        this Flood flood, MessageId id, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        return (await JobStatusReader.ReadAsync(flood, id, cancellation).ConfigureAwait(false)).Status;
    }

    /// <summary>
    /// Cancels a job. A waiting or retrying job never starts again. The token of a running job fires, and the job is
    /// cancelled if its handler throws. A job that has ended or is a dead letter stays as it is.
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="group">The consumer group. It may be omitted if the message's topic has only one.</param>
    /// <param name="cancellation">Cancels the wait. The job may still be cancelled.</param>
    /// <returns>The result, when the members have confirmed the request or had 5 seconds to do so.</returns>
    /// <exception cref="ArgumentException">The topic has several groups and none is named, or lacks the named one.
    /// </exception>
    /// <exception cref="FloodRejectedException">The node has rejected the request.</exception>
    /// <exception cref="TimeoutException">The request is sent, but no store has confirmed it.</exception>
    public static Task<JobCommandResult> CancelJobAsync(
        this Flood flood, MessageId id, string? group = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        return new JobCommand(flood, id, group, cancellation).CancelAsync();
    }

    /// <summary>
    /// Ends the delay of a retrying or postponed job. The job keeps its place in its ordering key, and its count of
    /// attempts.
    /// </summary>
    /// <param name="flood">The flood.</param>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="group">The consumer group. It may be omitted if the message's topic has only one.</param>
    /// <param name="cancellation">Cancels the wait. The delay may still end.</param>
    /// <inheritdoc cref="CancelJobAsync"/>
    public static Task<JobCommandResult> RetryJobNowAsync(
        this Flood flood, MessageId id, string? group = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(flood);
        return new JobCommand(flood, id, group, cancellation).RetryNowAsync();
    }

    /// <summary>
    /// Returns whether somebody has cancelled the job, so that it will never start again. The result is false if the
    /// context's token has fired only for a timeout, a handover or a shutdown, and after the handler has ended.
    /// </summary>
    /// <param name="context">The context that the handler has received.</param>
    /// <typeparam name="T">The type of the topic's values.</typeparam>
    public static bool IsJobCancelled<T>(this MessageContext<T> context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return CancelledJobTokens.Contains(context.Cancellation);
    }
}
