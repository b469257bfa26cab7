using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>A message that some member of the consumer group still has to handle, with its scheduling state.</summary>
/// <param name="id">The message.</param>
/// <param name="position">The position of the message in this node's log, or that of the request for a retry.</param>
/// <param name="keyHash">The hash of the message's ordering key, which determines its partition.</param>
internal sealed class WorkItem(MessageId id, long position, ulong keyHash)
{
    /// <summary>The approximate bytes that an item and its index entries occupy, without the payload.</summary>
    public const int AccountedSize = 240;

    public MessageId Id { get; } = id;

    /// <inheritdoc cref="LogEntry.SequenceId"/>
    public MessageId SequenceId { get; init; } = id;

    public long Position { get; } = position;

    /// <summary>The latest log record that repeats this postponed message; null if there is none.</summary>
    public Relocation? Relocation { get; set; }

    /// <summary>The position from which the log must be retained to keep the message.</summary>
    public long LogPosition => Relocation?.Position ?? Position;

    public ulong KeyHash { get; } = keyHash;

    public int Partition { get; } = PartitionSet.PartitionOf(keyHash);

    /// <summary>
    /// Whether this is the retry of a dead-lettered message. It waits only for earlier retries and running calls of its
    /// ordering key, because the key's other messages may be blocked until a retry makes room in the dead-letter queue.
    /// </summary>
    public bool IsDeadLetterRetry { get; init; }

    /// <summary>Identifies the FIFO list of the item. An ordering key has a separate list for retries.</summary>
    public (ulong KeyHash, bool IsRetry) ListKey => (KeyHash, IsDeadLetterRetry);

    /// <summary>Whether this program cannot decode the message, and so does not know its ordering key.</summary>
    public bool IsUnreadable { get; init; }

    /// <summary>The decision for the message's type. An item without a payload gets it from its first call.</summary>
    public HandlerRoute? Route { get; set; }

    /// <summary>Whether the message has waited for a member that receives its type. It is never passed over.</summary>
    public bool IsHeld { get; set; }

    public long AdmittedAt { get; init; }

    /// <inheritdoc cref="LogEntry.StoredUnixMs"/>
    public long ReceivedUnixMs { get; init; }

    /// <summary>The <see cref="LogEntry.AppendedUnixMs"/> of the entry at <see cref="LogPosition"/>.</summary>
    public long AppendedUnixMs { get; set; }

    /// <summary>The message's arrival, or the end of the latest requested delay that has held it back.</summary>
    public long DueUnixMs { get => Math.Max(field, ReceivedUnixMs); set; }

    /// <summary>The message itself, if there is room for it in memory. Otherwise the driver reads it again.</summary>
    public object? Payload { get; set; }

    public int PayloadSize { get; set; }

    public WorkItemState State { get; set; }

    /// <summary>When a <see cref="WorkItemState.Delayed"/> item is tried again.</summary>
    public long RetryAt { get; set; }

    /// <summary>Whether the item has been delayed after a failure, and was not merely postponed.</summary>
    public bool IsRetry { get; set; }

    /// <summary>Whether the message has been finished or dead-lettered, here or elsewhere.</summary>
    public bool IsClosed { get; set; }

    /// <summary>Whether the item is in one of the ready queues, possibly as a stale entry.</summary>
    public bool IsOffered { get; set; }

    /// <summary>Whether the item is linked into the list of its ordering key.</summary>
    public bool IsOrdered { get; set; }

    /// <summary>
    /// The message's place in its ordering key, from 1, once it has a mirror or a relocation; otherwise 0.
    /// </summary>
    public int Rank { get; set; }

    public WorkItem? Previous { get; set; }

    public WorkItem? Next { get; set; }
}

/// <summary>The place of a relocation in this node's log, and the time at which it entered a store.</summary>
internal sealed record Relocation(long Position, long ReceivedUnixMs);

internal enum WorkItemState
{
    Queued,
    InFlight,
    Delayed,
}
