using FloodActors.Groups;

namespace FloodActors;

/// <summary>The options of a member of a consumer group.</summary>
/// <typeparam name="T">The type of the topic's values.</typeparam>
public sealed record ConsumerOptions<T>
{
    /// <summary>
    /// Returns a message's ordering key. Messages with the same key are handled one at a time. Messages from one
    /// publisher are also handled in the order in which they were published.
    /// <para>
    /// The function must depend only on the value, and must be the same on all members. If it is null, messages are
    /// handled independently of each other.
    /// </para>
    /// </summary>
    public Func<T, string>? OrderingKey { get; init; }

    /// <summary>
    /// A version label for the <see cref="OrderingKey"/> function. Change it whenever you change the function. During a
    /// rolling upgrade, members with the new version get no work until the last member with the old version has left.
    /// </summary>
    public string OrderingKeyVersion { get; init => field = value ?? throw new ArgumentNullException(nameof(value)); } =
        "";

    /// <summary>How many messages this member handles at a time. The default is 8.</summary>
    public int MaxConcurrency { get; init => field = OptionCheck.Positive(value); } = 8;

    /// <summary>
    /// A message is dead-lettered after this many attempts, counted across all members. The default is 10. Null retries
    /// for ever, and the message then blocks its ordering key.
    /// </summary>
    public int? MaxAttempts { get; init => (field, HasMaxAttempts) = (OptionCheck.Positive(value), true); } = 10;

    /// <summary>
    /// Whether a message that has used up its attempts is tried once more after another message has succeeded, so that
    /// an outage leaves no dead letters. Until then it is also tried at growing intervals. Such a retry comes after
    /// later messages with the same ordering key. The default is false; set it on all members.
    /// </summary>
    public bool RetryDeadLettersAfterSuccess { get; init; }

    /// <summary>The delays between attempts. The default doubles from 100 ms to 30 s.</summary>
    public RetryBackoff Backoff
    {
        get;
        init => (field, HasBackoff) = (value ?? throw new ArgumentNullException(nameof(value)), true);
    } = new(); // not RetryBackoff.Default, because the configuration binder writes into the existing instance

    /// <summary>
    /// An attempt that takes longer is cancelled, and counts as failed. Time in an actor's mailbox does not count. The
    /// default is 5 minutes; null means no limit.
    /// </summary>
    public TimeSpan? HandlerTimeout { get; init => (field, HasTimeout) = (OptionCheck.Positive(value), true); } =
        SubscriptionOptions.DefaultHandlerTimeout;

    /// <summary>
    /// A circuit breaker: the member pauses after this many different messages have failed with no success in between.
    /// It then tries single messages at growing intervals until one succeeds, so an outage uses up few attempts. The
    /// default is 16; null never pauses. Malformed messages and unknown types do not count, but a codec's outage does.
    /// </summary>
    public int? PauseAfterFailures { get; init => field = OptionCheck.Positive(value); } = 16;

    /// <summary>
    /// The names (<c>flood.node-name</c>) of the nodes that form a quorum. Members work only while they can reach a
    /// majority of these voters, so at most one side of a network partition works.
    /// <para>
    /// The list must be the same on all members, and each voter must run a member. The default is an empty list, which
    /// lets all sides of a partition work.
    /// </para>
    /// </summary>
    public IReadOnlyCollection<string> Quorum
    {
        get;
        init => field = value ?? throw new ArgumentNullException(nameof(value));
    } = [];

    /// <summary>
    /// Messages that were published before this time, by their publishers' clocks, are skipped. It must be the same
    /// constant on all members. By default a new group starts with the oldest stored message.
    /// </summary>
    public DateTimeOffset StartFrom { get; init; }

    // Whether the application has set these options, for which a job has other defaults.
    internal bool HasMaxAttempts { get; private init; }

    internal bool HasBackoff { get; private init; }

    internal bool HasTimeout { get; private init; }

    /// <summary>The registered handler class, which names the member in the log; otherwise null.</summary>
    internal Type? HandlerClass { get; init; }

    /// <summary>The options that belong to the member, and so must be equal for all its handlers.</summary>
    internal (string Name, object? Value)[] MemberOptions =>
    [
        (nameof(OrderingKeyVersion), OrderingKeyVersion), (nameof(MaxConcurrency), MaxConcurrency),
        (nameof(MaxAttempts), MaxAttempts), (nameof(RetryDeadLettersAfterSuccess), RetryDeadLettersAfterSuccess),
        (nameof(Backoff), Backoff), (nameof(HandlerTimeout), HandlerTimeout),
        (nameof(PauseAfterFailures), PauseAfterFailures), (nameof(StartFrom), StartFrom),
        (nameof(Quorum), string.Join(", ", Quorum.Distinct().Order(StringComparer.Ordinal))),
    ];

    internal TopicGroupHandler ToHandler(FloodTopic<T> topic, Func<MessageContext<T>, Task> handler) =>
        new FunctionHandler<T>(topic, OrderingKey, StartFrom, handler) { Source = HandlerClass };

    internal DeliveryPolicy ToPolicy() => new()
    {
        MaxConcurrency = MaxConcurrency, MaxAttempts = MaxAttempts, Backoff = Backoff,
        HandlerTimeoutMs = HandlerTimeout is { } timeout ? (long)Math.Ceiling(timeout.TotalMilliseconds) : null,
        PauseAfterFailures = PauseAfterFailures, RetriesDeadLettersAfterSuccess = RetryDeadLettersAfterSuccess,
    };
}
