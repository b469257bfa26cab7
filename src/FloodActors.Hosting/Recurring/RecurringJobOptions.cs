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

    /// <summary>An attempt that takes longer is cancelled, and counts as failed. The default is one hour.</summary>
    public TimeSpan HandlerTimeout { get; init => field = OptionCheck.Positive(value, nameof(HandlerTimeout)); } =
        JobDefaults.HandlerTimeout;

    /// <inheritdoc cref="ConsumerOptions{T}.Quorum"/>
    public IReadOnlyCollection<string> Quorum
    {
        get;
        init => field = value ?? throw new ArgumentNullException(nameof(value));
    } = [];
}
