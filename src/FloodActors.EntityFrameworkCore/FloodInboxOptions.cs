namespace FloodActors.EntityFrameworkCore;

/// <summary>The options of an inbox.</summary>
public sealed record FloodInboxOptions
{
    /// <summary>
    /// Maps the name of a group or durable subscription to the consumer name in its receipts, which has 1 to 256
    /// characters. By default the two are equal. A renamed group keeps its receipts if it is mapped to its old name.
    /// </summary>
    public IReadOnlyDictionary<string, string> ConsumerNames
    {
        get;
        init => field = value ?? throw new ArgumentNullException(nameof(ConsumerNames));
    } = new Dictionary<string, string>();

    /// <summary>
    /// How long a new receipt is kept. The default is a week more than the longer of <c>flood.store.keep-for</c> and
    /// <c>flood.store.keep-unhandled</c>, which is 37 days with their defaults.
    /// </summary>
    public TimeSpan? Retention { get; init => field = OptionCheck.Positive(value, nameof(Retention)); }

    /// <summary>
    /// How long an attempt waits for a receipt that another transaction holds: 10 s by default, and at most a day. The
    /// message is then postponed, which does not count as an attempt. Keep it below the command timeout.
    /// </summary>
    public TimeSpan LockTimeout
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1), nameof(LockTimeout));
            field = OptionCheck.Positive(value, nameof(LockTimeout));
        }
    } = TimeSpan.FromSeconds(10);
}
