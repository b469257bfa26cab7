namespace FloodActors.Subscriptions;

/// <summary>
/// Reports where the application's progress differs from the subscriber's acknowledgements. The node's thread reads
/// this when it records where the subscriber has stopped, and while the subscriber works through history.
/// </summary>
internal interface IUnfinishedMessages
{
    /// <summary>The name of the application's handler class, method or actor.</summary>
    string DisplayName { get; }

    /// <summary>An estimate of how many delivered messages no longer wait for the application.</summary>
    long FinishedCount { get; }

    /// <summary>The number of batches that were finished on delivery. A closed subscriber acknowledges none.</summary>
    long FinishedBatches { get; }

    /// <summary>The start of the acknowledged messages that are known to be unfinished, or null.</summary>
    (long Position, long KeyChange)? UnfinishedFrom { get; }

    /// <summary>True if earlier messages may be unfinished too. The subscriber's next run gets a loss notice.</summary>
    bool MayHaveUnfinishedMessages { get; }
}
