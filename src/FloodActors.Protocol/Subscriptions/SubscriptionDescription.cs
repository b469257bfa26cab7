namespace FloodActors.Subscriptions;

/// <summary>
/// Describes a subscription to the node. Every method that receives messages builds one, and
/// <see cref="Subscribers.Start"/> derives the start position from it.
/// </summary>
/// <param name="Topic">The exact topic; null for a pattern or all topics.</param>
/// <param name="Replay">Whether the subscription starts with the retained history.</param>
/// <param name="DurableName">The name of a durable subscription; otherwise null.</param>
internal sealed record SubscriptionDescription(string? Topic = null, bool Replay = false, string? DurableName = null)
{
    /// <summary>The wildcard pattern that selects the topics, or null.</summary>
    public string? Pattern { get; init; }

    /// <summary>The point at which the application asked to subscribe; null for the end of the log.</summary>
    public SubscriptionStartPoint? RequestedAt { get; init; }

    /// <summary>
    /// The <see cref="SubscriberIdentity"/> under which the node keeps the subscriber's position for the next run. Null
    /// for a durable subscription, which has an offset, and for a subscriber that is owed nothing from earlier runs.
    /// </summary>
    public string? Identity { get; init; }

    /// <summary>True if the subscriber wants what its previous run has not handled, instead of only a notice.</summary>
    public bool Resumes { get => field && Identity is not null; init; }

    /// <summary>True if the application declared the subscriber before the node started, so it is never late.</summary>
    public bool IsRegistered { get; init; }

    /// <summary>True if the application has no callback for loss notices, so that a loss must be logged.</summary>
    public bool LogsLoss { get; init; }

    /// <summary>True for an enumeration that omits the messages and losses from before the node's start.</summary>
    public bool IsLive { get; init; }

    /// <summary>True for library code that only watches the application's messages, such as the dashboard.</summary>
    public bool IsObserver { get; init; }

    /// <summary>True for an application's non-durable subscriber that has chosen neither Live nor a replay.</summary>
    public bool HasDefaultStart => Identity is not null && !Replay && !IsExemptFromHistoryWarning;

    /// <summary>True for callbacks that belong to the library, or that take no messages.</summary>
    public bool IsExemptFromHistoryWarning { get; init; }

    /// <summary>Called on the node's thread with each new keyed value or tombstone of the topic; or null.</summary>
    public Action<FloodMessage>? OnKeyChanged { get; init; }

    /// <summary>The topic or pattern; empty for all topics.</summary>
    public string Subject => Pattern ?? Topic ?? "";
}
