namespace FloodActors.Jobs;

// The job API has its own namespace, so that its common names, such as JobStatus and JobState, do not clash with an
// application's own types in files that import only FloodActors.

/// <summary>
/// Shows the status of jobs, and cancels or retries them. A job is one message in one consumer group. The methods work
/// on any node of the flood.
/// </summary>
/// <remarks>
/// An application that uses the .NET Generic Host can inject <c>IFloodJobs</c> instead, which has the same methods.
/// </remarks>
/// <param name="flood">The flood.</param>
public sealed class FloodJobClient(Flood flood)
{
    private readonly Flood _flood = flood ?? throw new ArgumentNullException(nameof(flood));

    /// <summary>Returns the state and history of a message in each consumer group of its topic.</summary>
    /// <remarks>
    /// The state is <see cref="JobState.Unknown"/> if the message still waits in a database outbox to be published, has
    /// not reached this node yet, or has been deleted from the log by retention.
    /// </remarks>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="FloodStoreException">This node's store cannot be read.</exception>
    public async Task<JobStatus> GetStatusAsync(MessageId id, CancellationToken cancellation = default) =>
        (await JobStatusReader.ReadAsync(_flood, id, cancellation).ConfigureAwait(false)).Status;

    /// <summary>
    /// Cancels a job. A waiting or retrying job never starts again. If the job is running, its handler's cancellation
    /// token fires. The job then counts as cancelled if the handler throws, and as succeeded if the handler returns. A
    /// job that has ended or is a dead letter stays as it is.
    /// </summary>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="group">The consumer group. It may be omitted if the message's topic has only one.</param>
    /// <param name="cancellation">Cancels the wait. The job may still be cancelled.</param>
    /// <returns>
    /// The result, once the consumer group's members have confirmed the request or have had 5 seconds to do so.
    /// </returns>
    /// <exception cref="ArgumentException">
    /// <paramref name="group"/> is null although the topic has several groups, or is not one of the topic's groups.
    /// </exception>
    /// <exception cref="FloodRejectedException">The node has rejected the request.</exception>
    /// <exception cref="TimeoutException">
    /// The request has been sent but may be lost, because no node has confirmed that it has stored the request.
    /// </exception>
    public Task<JobCommandResult> CancelAsync(
        MessageId id, string? group = null, CancellationToken cancellation = default) =>
        new JobCommand(_flood, id, group, cancellation).CancelAsync();

    /// <summary>
    /// Makes a job that waits for a retry due now, whether its handler has failed or has asked for the delay. The job
    /// keeps its position among the jobs with the same ordering key, and its count of attempts is not reset.
    /// </summary>
    /// <param name="id">The id that the call to enqueue or publish has returned.</param>
    /// <param name="group">The consumer group. It may be omitted if the message's topic has only one.</param>
    /// <param name="cancellation">Cancels the wait. The delay may still end.</param>
    /// <inheritdoc cref="CancelAsync"/>
    public Task<JobCommandResult> RetryNowAsync(
        MessageId id, string? group = null, CancellationToken cancellation = default) =>
        new JobCommand(_flood, id, group, cancellation).RetryNowAsync();
}
