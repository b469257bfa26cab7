namespace FloodActors.Subscriptions;

/// <summary>How far delivery to a subscriber has got when the subscriber or its node stops.</summary>
/// <param name="Claim">Identifies the subscriber.</param>
/// <param name="Point">The point before which the subscriber has finished the log and the keys.</param>
/// <param name="OwesNotice">True if the subscriber has not handled a loss notice.</param>
/// <param name="HidesBacklog">True if messages before the point may be unfinished, for example in a stash.</param>
/// <param name="Overflow">The subscriber's undelivered messages that have left the log, or null.</param>
internal sealed record SubscriberProgress(
    RestartClaim Claim, ResumePoint Point, bool OwesNotice, bool HidesBacklog, IEnumerable<FloodMessage>? Overflow);
