namespace FloodActors.Storage;

/// <summary>What is known about a dead letter without reading its message, which may be large or damaged.</summary>
/// <param name="Id">The message's id.</param>
/// <param name="StoredReason">
/// The last failure, as <see cref="DeadLetterReason"/> encodes it. The query's <see cref="DeadLetterDetail"/> may
/// omit the exception or the whole text.
/// </param>
/// <param name="Attempts">The number of attempts, including those of retries.</param>
/// <param name="Since">When the message was first dead-lettered.</param>
/// <param name="LastFailure">When the message last failed.</param>
/// <param name="Size">The approximate size of the message, in bytes.</param>
internal sealed record DeadLetterSummary(
    MessageId Id, string StoredReason, int Attempts, DateTimeOffset Since, DateTimeOffset LastFailure, long Size)
{
    /// <summary>
    /// The sort key, oldest first: a subscription's row number, or for a group <c>Since</c> in UTC ticks. A retry that
    /// fails does not change it.
    /// </summary>
    public long Rank { get; init; }

    /// <summary>
    /// Orders a group's dead letters of equal rank, as when an earlier build stored a whole batch with one time.
    /// </summary>
    public UInt128 TieBreaker { get; init; }

    /// <summary>Identifies the dead letter in this node's store.</summary>
    public DeadLetterKey Which { get; init; }

    /// <summary>The number of the row from which the message can be read; null if it has no current row.</summary>
    public long? Number { get; init; }

    /// <summary>Returns the message and its whole reason, for a dead letter without a readable row.</summary>
    public Func<(FloodMessage? Message, string StoredReason)>? InMemory { get; init; }

    /// <summary>Whether this node knows of a requested retry that has not finished.</summary>
    public bool IsRetrying { get; init; }
}
