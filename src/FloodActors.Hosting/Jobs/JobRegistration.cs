namespace FloodActors.Hosting.Jobs;

/// <summary>Runs the publish filters of the caller's scope, and encodes a job as its registered class.</summary>
internal delegate ValueTask<PreparedAppend> JobEncoder(
    IServiceProvider scope, Flood flood, object job, CancellationToken cancellation);

/// <summary>A job's name and class in one flood. The job's handler is registered separately, as a consumer.</summary>
internal sealed record JobRegistration(string Name, Type Class, string FloodName, JobEncoder EncodeAsync)
{
    public string Topic { get; } = JobTopics.Of(Name);

    /// <summary>The subject of an error message about the job.</summary>
    public string Description { get; } = $"The job '{Name}'";

    /// <exception cref="InvalidOperationException">The flood's settings do not allow the job.</exception>
    public void ThrowIfUnsupported(Flood flood)
    {
        flood.ThrowIfNoStore(Description);
        // A job that is scheduled, or enqueued through an outbox, returns its message id before the message is
        // published. The id is known that early only if it is a hash of the content, and not a sequence number.
        flood.ThrowIfSequenceIds(Description);
        if (flood.Settings.WhyNotStored(Topic) is { } reason)
            throw new InvalidOperationException($"{Description} needs a stored topic: {reason}.");
    }
}
