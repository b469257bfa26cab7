namespace FloodActors.Hosting.Jobs;

/// <summary>The retries and the timeout that jobs and recurring jobs have by default.</summary>
internal static class JobDefaults
{
    /// <summary>With <see cref="Backoff"/>, these attempts span 63 minutes.</summary>
    public const int MaxAttempts = 21;

    public static readonly TimeSpan HandlerTimeout = TimeSpan.FromHours(1);

    /// <summary>
    /// The delays between attempts. Each read returns a new object, because binding a job's options from the
    /// configuration modifies this object in place. With a shared object, one job's settings would change the default
    /// for every job.
    /// </summary>
    public static RetryBackoff Backoff => new() { Initial = TimeSpan.FromSeconds(1), Max = TimeSpan.FromMinutes(5) };

    /// <summary>Gives the options that the application has not set the defaults of a job.</summary>
    public static ConsumerOptions<T> Complete<T>(ConsumerOptions<T> options) => options with
    {
        MaxAttempts = options.HasMaxAttempts ? options.MaxAttempts : MaxAttempts,
        Backoff = options.HasBackoff ? options.Backoff : Backoff,
        HandlerTimeout = options.HasTimeout ? options.HandlerTimeout : HandlerTimeout,
    };
}
