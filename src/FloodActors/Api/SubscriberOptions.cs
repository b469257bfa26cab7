using System.ComponentModel;

namespace FloodActors;

/// <summary>Options for a durable subscription. Superseded by <see cref="SubscriptionOptions"/>.</summary>
/// <example><code>
/// await orders.ListenAsync("billing", order => Invoice(order.Value), new() { Attempts = 5 });
/// </code></example>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SubscriberOptions
{
    /// <summary>
    /// The maximum number of delivery attempts for a message. After that, the message moves to the dead-letter queue
    /// and delivery continues. Null retries indefinitely, which blocks later messages.
    /// <para>
    /// A dead-lettered message is retried once more after another message succeeds, so that a database outage does not
    /// dead-letter messages permanently.
    /// </para>
    /// </summary>
    public int? Attempts { get; init => field = OptionCheck.Positive(value); }

    /// <summary>Whether a new subscription starts at the oldest retained message.</summary>
    public bool Replay { get; init; }

    /// <summary>
    /// The acknowledgement timeout for an actor subscriber. The actor must reply to each message, with
    /// <see cref="Akka.Actor.Status.Failure"/> on failure. A missing reply or an exception counts as a failure. The
    /// time that a message waits in the actor's mailbox does not count.
    /// </summary>
    public TimeSpan AnswerWithin { get; init => field = OptionCheck.Positive(value); } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// A callback for events that report undelivered messages: <see cref="SubscriberLagged"/> (unhandled messages were
    /// deleted), <see cref="MessagesMissed"/>, <see cref="ValuesSpared"/> (a key's intermediate values were skipped)
    /// and <see cref="MessageUndecodable"/>. If null, an actor subscriber receives these events itself.
    /// </summary>
    public Action<FloodEvent>? OnEvent { get; init; }

    /// <summary>
    /// Enables manual offset commits with <see cref="Flood.SetPlaceAsync"/> instead of a commit after each delivery.
    /// Use this for consumers that complete messages later or out of order.
    /// </summary>
    public bool SetsPlace { get; init; }

    /// <summary>The delays between attempts; null for exponential backoff from 100 ms to 30 s.</summary>
    internal RetryBackoff? Backoff { get; init; }

    /// <inheritdoc cref="SubscriptionOptions.RetryDeadLettersAfterSuccess"/>
    internal bool RetriesDeadLetters { get; init; } = true;

    /// <summary>
    /// Whether to skip undecodable messages when the dead-letter queue is full, instead of blocking the subscription.
    /// The overloads that take no options set this, because their callers expect delivery to continue after
    /// <see cref="MessageUndecodable"/>.
    /// </summary>
    internal bool SkipsUnreadableWhenFull { get; init; }
}
