using FloodActors.Wire;

namespace FloodActors.Peers;

/// <summary>
/// The state of one link that concerns old messages: their ages, and which of them each end can take.
/// </summary>
internal sealed class PeerHistoryState
{
    /// <summary>The value of the latest <see cref="RecordType.Age"/> record to the peer.</summary>
    public MessageAge SentAge { get; set; }

    /// <summary>The value of the latest <see cref="RecordType.Age"/> record from the peer.</summary>
    public MessageAge ReceivedAge { get; set; }

    /// <summary>The peer's description of what it had when the link came up; null until that has arrived.</summary>
    public CatchUpRequest? Request { get; set; }

    /// <summary>
    /// How many positions of the peer's log this node had to read from the peer's store when the link came up. The
    /// node may already have the messages.
    /// </summary>
    public long StoredBacklog { get; set; }

    /// <summary>True if the peer has deleted messages, or knows of messages that it never received.</summary>
    public bool LacksOldMessages { get; set; }

    /// <summary>When the initial sync last had a message ready to enter the log, on the monotonic clock.</summary>
    public long MessageReadyAt { get; set; }

    /// <summary>When such a message last had to wait for a longer log, on the monotonic clock.</summary>
    public long HeldAt { get; set; }

    /// <summary>When the peer last reported that a requested message was gone, on the monotonic clock.</summary>
    public long? GoneAt { get; set; }

    /// <summary>How long the peer's latest response took, or how long an overdue one was awaited.</summary>
    public long? ResponseMs { get; set; }

    /// <summary>
    /// True if, at the handshake, the peer had evicted fewer messages from its log than the number of ids that it
    /// remembers. That limit has then made it forget no id, so it recognizes an old message that is offered again.
    /// </summary>
    public bool HasShortLog { get; set; }

    /// <summary>The range of the cold messages that have been withheld from the peer, if any.</summary>
    public (long First, long End)? Withheld { get; set; }

    /// <summary>The position to which the cursor must return, because withheld messages have proved recent.</summary>
    public long? OfferAgainFrom { get; set; }

    /// <summary>The end of the local log when the link came up.</summary>
    public long LogEndAtStart { get; set; }

    /// <summary>
    /// For each origin, the number up to which this node had synced with a store before the link came up. Null if the
    /// node could not have forgotten any id by then.
    /// </summary>
    public Dictionary<ulong, long>? SyncedNumbers { get; set; }
}
