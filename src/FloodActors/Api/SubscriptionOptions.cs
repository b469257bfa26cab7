namespace FloodActors;

/// <summary>Options for <c>SubscribeAsync</c>.</summary>
/// <example><code>
/// await using var audit = await orders.SubscribeAsync(HandleAsync, new() { DurableName = "audit", MaxAttempts = 5 });
/// </code></example>
public sealed record SubscriptionOptions
{
    private const int DefaultMaxAttempts = 10;

    /// <summary>
    /// Makes the subscription durable: it resumes from its committed offset after a restart, retries failed messages,
    /// and has a dead-letter queue. Every message is delivered at least once. The node needs a store
    /// (<c>flood.store.path</c>). The name has 1 to 256 characters and is local to the node, so subscriptions with the
    /// same name on two nodes each receive every message.
    /// </summary>
    public string? DurableName { get; init; }

    /// <summary>Where the subscription starts. A durable subscription that has an offset resumes there.</summary>
    public StartPosition Start
    {
        get;
        init => field = Enum.IsDefined(value) ? value : throw new ArgumentOutOfRangeException(nameof(Start));
    }

    /// <summary>
    /// The number of attempts after which a durable subscription moves a message to its dead-letter queue and continues
    /// with the next. The default is 10. With null, a message is retried indefinitely and blocks later messages.
    /// </summary>
    public int? MaxAttempts { get; init => field = OptionCheck.Positive(value, nameof(MaxAttempts)); } =
        DefaultMaxAttempts;

    /// <summary>
    /// Whether a message that has used up <see cref="MaxAttempts"/> is tried again until it fails directly after
    /// another message has succeeded. The default is true, so that an outage of a database does not dead-letter
    /// messages permanently. With false, <see cref="MaxAttempts"/> is a strict limit, which is a group's default.
    /// </summary>
    public bool RetryDeadLettersAfterSuccess { get; init; } = true;

    /// <summary>The delays between the attempts of a durable subscription.</summary>
    public RetryBackoff Backoff { get; init => field = value ?? throw new ArgumentNullException(nameof(Backoff)); } =
        new(); // not RetryBackoff.Default, because the configuration binder writes into the existing instance

    /// <summary>
    /// The time limit of one handler call: 5 minutes by default, at most 24 days, or null for no limit. When it
    /// expires, <see cref="MessageContext{T}.Cancellation"/> fires. If the handler's task has not succeeded a second
    /// later, the attempt counts as failed and delivery continues without waiting for it.
    /// </summary>
    public TimeSpan? HandlerTimeout
    {
        get;
        init
        {
            if (OptionCheck.Positive(value, nameof(HandlerTimeout)) is { } timeout)
                ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TimeSpan.FromDays(24), nameof(HandlerTimeout));
            field = value;
        }
    } = DefaultHandlerTimeout;

    internal static TimeSpan DefaultHandlerTimeout => TimeSpan.FromMinutes(5);

    /// <summary>
    /// Whether to also deliver the removals of keys. For a removal, <see cref="FloodMessage.IsRemoval"/> is true and
    /// there is no value.
    /// </summary>
    public bool IncludeRemovals { get; init; }

    /// <summary>
    /// Called when the subscription has missed messages or may have, so that the application can reload its state. The
    /// event is <see cref="SubscriberLagged"/>, or <see cref="MessagesMissed"/>, which may concern other topics.
    /// Calls are made between messages and must not block. With null, the first loss is logged. A handler class can
    /// implement <c>IFloodLossHandler</c> instead.
    /// </summary>
    public Action<FloodEvent>? OnMessagesLost { get; init; }

    /// <summary>
    /// Called for each message that the topic's codec cannot decode. Such a message is not passed to the handler; a
    /// durable subscription dead-letters it. The first such message is also logged.
    /// </summary>
    public Action<MessageUndecodable>? OnUndecodable { get; init; }

    /// <summary>
    /// Whether <see cref="Flood.DrainSubscriptionsAsync"/> leaves the subscription running. Backplanes set this,
    /// because they must receive messages until the node leaves. Such a subscription does not resume after a restart.
    /// </summary>
    internal bool RunsUntilNodeLeaves { get; init; }

    /// <summary>The handler class that a host has registered, or null.</summary>
    internal Type? HandlerClass { get; init; }

    /// <summary>True if the subscription wants what its application's previous run has not handled.</summary>
    internal bool Resumes => DurableName is null && Start != StartPosition.Live && !RunsUntilNodeLeaves;

    /// <summary>
    /// True if a retry option differs from its default. An assignment alone does not count, because the configuration
    /// binder assigns every property.
    /// </summary>
    internal bool HasRetrySettings =>
        MaxAttempts != DefaultMaxAttempts || Backoff != RetryBackoff.Default || !RetryDeadLettersAfterSuccess;
}

/// <summary>Where a subscription starts.</summary>
public enum StartPosition
{
    /// <summary>
    /// Starts with the next message that reaches this node. While the node is still catching up with its peers, this
    /// includes messages that were published before the node started. While a node starts again after a restart, a
    /// subscription also gets what it had not handled in the previous run. It gets a loss notice instead if it starts
    /// later, or after the application has awaited <see cref="Flood.WhenCaughtUpAsync"/>.
    /// </summary>
    Now,

    /// <summary>
    /// Starts with the oldest retained message, and the latest value of each key. A durable subscription reads the
    /// store; other subscriptions read the messages in memory (<c>flood.capacity</c>).
    /// </summary>
    Oldest,

    /// <summary>
    /// Like <see cref="Now"/>, but without messages that were published before this node started
    /// (<see cref="FloodMessage.PublishedBeforeStart"/>). A durable subscription cannot use this position.
    /// </summary>
    Live,
}
