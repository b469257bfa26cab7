using FloodActors.Hosting.Jobs;

namespace FloodActors.Hosting;

/// <summary>The options of a recurring job.</summary>
public sealed record RecurringJobOptions
{
    /// <summary>The time zone of the cron expression, such as <c>Europe/Berlin</c>. The default is UTC.</summary>
    public string TimeZone { get; init => field = value ?? throw new ArgumentNullException(nameof(value)); } = "UTC";

    /// <summary>
    /// An occurrence that cannot be published within this time is skipped, with a warning. Allow a minute for a
    /// failover. With the default, null, the latest missed occurrence runs however late it is.
    /// </summary>
    public TimeSpan? MaxDelay { get; init => field = OptionCheck.Positive(value); }

    /// <summary>
    /// The time limit for one attempt. An attempt that takes longer is cancelled, and counts as failed. The default is
    /// one hour. A run that always times out is attempted up to <see cref="MaxAttempts"/> times, which takes 22 hours
    /// with the defaults.
    /// </summary>
    public TimeSpan HandlerTimeout { get; init => field = OptionCheck.Positive(value, nameof(HandlerTimeout)); } =
        JobDefaults.HandlerTimeout;

    /// <summary>
    /// A failing run becomes a dead letter after this many attempts. It becomes one sooner if the job's next occurrence
    /// is due before the run's next attempt. The default is 21. With null, only the next occurrence ends the retries.
    /// </summary>
    public int? MaxAttempts { get; init => field = OptionCheck.Positive(value); } = JobDefaults.MaxAttempts;

    /// <summary>The delays between attempts. The default doubles from 1 second to 5 minutes.</summary>
    public RetryBackoff Backoff { get; init => field = value ?? throw new ArgumentNullException(nameof(value)); } =
        JobDefaults.Backoff;

    /// <summary>
    /// The maximum number of dead letters that the job keeps. A further one evicts the oldest, with a warning. The
    /// default is only 100, because a flood replicates at most 8,000 dead letters for all of its jobs and consumer
    /// groups together.
    /// </summary>
    public int MaxDeadLetters { get; init => field = OptionCheck.Positive(value); } = 100;

    /// <inheritdoc cref="ConsumerOptions{T}.Quorum"/>
    public IReadOnlyCollection<string> Quorum
    {
        get;
        init => field = value ?? throw new ArgumentNullException(nameof(value));
    } = [];
}
