namespace FloodActors.Subscriptions;

/// <summary>
/// What one subscriber takes over from the node's previous run. <see cref="RestartPositions"/> decides it when the
/// subscriber starts, and again if a peer returns the positions later.
/// </summary>
internal sealed class RestartClaim(SubscriptionDescription description)
{
    public SubscriptionDescription Description => description;

    /// <summary>The position that the previous run has recorded for this subscriber or its topic, or null.</summary>
    public SubscriberPosition? Previous { get; set; }

    /// <summary>True if the subscriber counts as one of those that had stopped at <see cref="Previous"/>.</summary>
    public bool HasReturned { get; set; }

    /// <summary>True if the subscriber wants to resume, and has started in time.</summary>
    public bool MayResume { get; set; }

    /// <summary>True if the subscriber does not want the history that its previous run has handled.</summary>
    public bool SkipsHandled { get; init; }

    /// <summary>Where the subscriber began; null if it has resumed.</summary>
    public SubscriptionStartPoint? UnresumedStart { get; set; }

    /// <summary>False if the subscriber may be a new one, because its name is unknown or shared.</summary>
    public bool IsCertain => description.IsRegistered
        || (Previous is { Identity: var name } && name == description.Identity && !SubscriberIdentity.IsShared(name));

    public bool HasHandled(FloodMessage message) => SkipsHandled && Previous?.HasHandled(message) == true;
}
