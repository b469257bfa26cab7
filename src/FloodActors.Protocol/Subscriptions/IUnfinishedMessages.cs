namespace FloodActors.Subscriptions;

/// <summary>
/// Reports messages that a subscriber has acknowledged before the application finished them. The node's thread reads
/// this when it records where the subscriber has stopped.
/// </summary>
internal interface IUnfinishedMessages
{
    /// <summary>The start of the acknowledged messages that are known to be unfinished, or null.</summary>
    (long Position, long KeyChange)? UnfinishedFrom { get; }

    /// <summary>True if earlier messages may be unfinished too. The subscriber's next run gets a loss notice.</summary>
    bool MayHaveUnfinishedMessages { get; }
}
