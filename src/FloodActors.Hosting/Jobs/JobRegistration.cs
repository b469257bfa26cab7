namespace FloodActors.Hosting.Jobs;

/// <summary>
/// Turns a job into a message that is ready to be appended. It runs the publish filters that are registered in
/// <paramref name="scope"/>, and serializes the job as the class that was given to <c>AddFloodJob</c>.
/// </summary>
internal delegate ValueTask<PreparedAppend> JobEncoder(
    IServiceProvider scope, Flood flood, object job, CancellationToken cancellation);

/// <summary>
/// Maps a job's class to the job's name in one flood. The job's handler is not part of this record; it is registered
/// separately, as a member of a consumer group.
/// </summary>
internal sealed record JobRegistration(string Name, Type Class, FloodName FloodName, JobEncoder EncodeAsync)
{
    public string Topic { get; } = JobTopics.Of(Name);

    /// <summary>The words with which an error message about this job begins.</summary>
    public string Description { get; } = $"The job '{Name}'";

    /// <exception cref="InvalidOperationException">The flood's settings do not allow the job.</exception>
    public void ThrowIfUnsupported(Flood flood)
    {
        flood.ThrowIfNoStore(Description);
        // When a job is scheduled for later or written to an outbox, the caller gets the job's message id before the
        // message is published. An id that is a hash of the content can be computed that early, but a sequence number
        // cannot, so refuse a flood that uses sequence numbers as ids.
        flood.ThrowIfSequenceIds(Description);
        if (flood.Settings.WhyNotStored(Topic) is { } reason)
            throw new InvalidOperationException($"{Description} needs a stored topic: {reason}.");
    }
}
