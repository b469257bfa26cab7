using FloodActors.Together.Jobs;

namespace FloodActors.Jobs;

// The API of jobs has its own namespace, because many applications have their own types and methods with these names.

/// <summary>
/// Shows the status of jobs, and cancels or retries them. A job is one message in one consumer group. The methods work
/// on any node of the flood.
/// </summary>
/// <remarks>An application with a host injects <c>IFloodJobs</c>, which has the same methods.</remarks>
/// <param name="flood">The flood.</param>
public sealed class FloodJobClient(Flood flood)
{
    private readonly Flood _flood = flood ?? throw new ArgumentNullException(nameof(flood));

    /// <summary>Returns the state and history of a message in each consumer group of its topic.</summary>
    /// <remarks>
    /// The state is <see cref="JobState.Unknown"/> if the message is still in an outbox, has not arrived yet, or has
    /// been deleted by retention.
    /// </remarks>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="FloodStoreException">This node's store cannot be read.</exception>
    public async Task<JobStatus> GetStatusAsync(MessageId id, CancellationToken cancellation = default) =>
        (await JobStatusReader.ReadAsync(_flood, id, cancellation).ConfigureAwait(false)).Status;

    /// <summary>
    /// Cancels a job. A waiting or retrying job never starts again. The token of a running job fires, and the job is
    /// cancelled if its handler throws. A job that has ended or is a dead letter stays as it is.
    /// </summary>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="group">The consumer group. It may be omitted if the message's topic has only one.</param>
    /// <param name="cancellation">Cancels the wait. The job may still be cancelled.</param>
    /// <returns>The result, when the members have confirmed the request or had 5 seconds to do so.</returns>
    /// <exception cref="ArgumentException">The topic has several groups and none is named, or lacks the named one.
    /// </exception>
    /// <exception cref="FloodRejectedException">The node has rejected the request.</exception>
    /// <exception cref="TimeoutException">The request is sent, but no store has confirmed it.</exception>
    public Task<JobCommandResult> CancelAsync(
        MessageId id, string? group = null, CancellationToken cancellation = default) =>
        new JobCommand(_flood, id, group, cancellation).CancelAsync();

    /// <summary>
    /// Ends the delay of a retrying or postponed job. The job keeps its position among the jobs with the same ordering
    /// key, and its count of attempts is not reset.
    /// </summary>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="group">The consumer group. It may be omitted if the message's topic has only one.</param>
    /// <param name="cancellation">Cancels the wait. The delay may still end.</param>
    /// <inheritdoc cref="CancelAsync"/>
    public Task<JobCommandResult> RetryNowAsync(
        MessageId id, string? group = null, CancellationToken cancellation = default) =>
        new JobCommand(_flood, id, group, cancellation).RetryNowAsync();
}
