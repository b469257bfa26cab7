namespace FloodActors.Subscriptions;

/// <summary>Where the subscribers with one identity have stopped in a topic.</summary>
/// <param name="Subject">See <see cref="SubscriptionDescription.Subject"/>.</param>
/// <param name="Identity">See <see cref="SubscriberIdentity"/>.</param>
/// <param name="Point">The first unhandled message and the last handled key change.</param>
internal sealed record SubscriberPosition(string Subject, string Identity, ResumePoint Point)
{
    public ResumePoint Point { get; set; } = Point;

    /// <summary>The number of subscribers that have stopped and have not subscribed again.</summary>
    public int AbsentCount { get; set; } = 1;

    /// <summary>True if messages before <see cref="Point"/> may be unhandled, and no notice has said so.</summary>
    public bool HasLoss { get; set; }

    /// <summary>The number of consecutive runs in which the subscriber did not subscribe.</summary>
    public byte AbsentRuns { get; set; }

    /// <summary>
    /// A version vector with each origin's highest handled message number. A node without a store needs it, because
    /// log positions start again in each run.
    /// </summary>
    public Dictionary<ulong, long> Handled { get; set; } = [];

    /// <summary>The position at which a subscriber that did not resume has started in this run. Not encoded.</summary>
    public long UnresumedStart { get; set; }

    /// <summary>True if the position was saved by an earlier build, which could not identify the subscriber.</summary>
    public bool IsAnonymous => Identity is SubscriberIdentity.Unknown or SubscriberIdentity.UnnamedActor;

    /// <summary>
    /// True if a new subscriber of the topic may be this one under another name. That is no longer assumed once the
    /// subscriber has skipped a whole run, because every new subscriber would inherit its loss.
    /// </summary>
    public bool MayBeRenamed => IsAnonymous || AbsentRuns == 0 || !HasLoss;

    /// <summary>
    /// A full record drops higher ranks first: absent subscribers by the length of their absence, then the subscribers
    /// of this run, and handler classes last.
    /// </summary>
    public int DropRank => SubscriberIdentity.IsHandlerClass(Identity) ? -1 : AbsentRuns;

    /// <summary>True if the position records no handled, unhandled or lost message.</summary>
    public bool IsIdle => Handled.Count == 0 && !HasLoss && Point.Position == ResumePoint.NoBacklog;

    public (string Subject, string Identity) Key => (Subject, Identity);

    public bool HasHandled(FloodMessage message) => message is { Position: >= 0, Number: > 0 }
        && Handled.TryGetValue(message.Author.Incarnation, out var highest) && message.Number <= highest;

    /// <summary>Adds this position to a table. Two positions with one key merge into the earlier of them.</summary>
    public void AddTo(Dictionary<(string, string), SubscriberPosition> positions)
    {
        if (positions.TryAdd(Key, this)) return;
        var merged = positions[Key];
        merged.Point = Point.Min(merged.Point);
        merged.AbsentCount += AbsentCount;
        merged.HasLoss |= HasLoss;
        merged.UnresumedStart = Math.Max(merged.UnresumedStart, UnresumedStart);
        merged.AbsentRuns = Math.Min(merged.AbsentRuns, AbsentRuns);
        merged.Handled = merged.Handled.ToDictionary(
            entry => entry.Key, entry => Math.Min(entry.Value, Handled.GetValueOrDefault(entry.Key)));
    }
}
