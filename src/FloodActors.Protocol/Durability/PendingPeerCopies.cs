using FloodActors.Peers;

namespace FloodActors.Durability;

/// <summary>A message whose append is waiting for peers to acknowledge that they have stored it.</summary>
internal sealed class PendingPeerCopies(MessageId id, long position, long keyChange)
{
    // The first answers are stored in the object, because most appends wait for only one or two peers.
    private (ulong Log, bool HasMessage) _first;
    private (ulong Log, bool HasMessage) _second;
    private Dictionary<ulong, bool>? _others;

    public MessageId Id { get; } = id;

    /// <summary>A log position after the message (an exclusive upper bound).</summary>
    public long Position { get; } = position;

    /// <summary>
    /// For a keyed value, the node's key update counter at or after the moment when the value was set. A peer that was
    /// sent all key updates up to this number was sent the value.
    /// </summary>
    public long KeyChange { get; } = keyChange;

    /// <summary>True for a keyed value.</summary>
    public required bool IsKeyed { get; init; }

    public byte[]? Header { get; init; }

    /// <summary>True if this node does not store the message's topic.</summary>
    public bool IsUnstored { get; init; }

    /// <inheritdoc cref="DurabilityLevel.EndsWhenRefused"/>
    public bool EndsWhenRefused { get; init; }

    /// <summary>The payload size in bytes.</summary>
    public required int Size { get; init; }

    /// <summary>True if the append was a duplicate, in which case the original may be anywhere in the log.</summary>
    public required bool IsDuplicate { get; init; }

    /// <summary>The number of peers that must store the message.</summary>
    public required int RequiredCopies { get; init; }

    /// <summary>The monotonic time from which all peers are asked. See <see cref="PeerCopySelector"/>.</summary>
    public required long OverdueAt { get; init; }

    /// <summary>A serial number, assigned when the append starts to wait.</summary>
    public long Number { get; set; }

    /// <summary>True once no append waits for the message.</summary>
    public bool IsCompleted { get; set; }

    /// <summary>The number of peers that have stored the message.</summary>
    public int CopyCount { get; private set; }

    /// <summary>
    /// Whether a peer, identified by the nonzero id of its stored log, has the message on disk; null if unknown.
    /// </summary>
    public bool? this[ulong log]
    {
        get => _first.Log == log ? _first.HasMessage
            : _second.Log == log ? _second.HasMessage
            : _others is not null && _others.TryGetValue(log, out var has) ? has : null;
        set
        {
            var has = value == true;
            CopyCount += (has ? 1 : 0) - (this[log] == true ? 1 : 0);
            if (_first.Log == 0 || _first.Log == log) _first = (log, has);
            else if (_second.Log == 0 || _second.Log == log) _second = (log, has);
            else (_others ??= [])[log] = has;
        }
    }

    /// <summary>False if the message is too large for the peer.</summary>
    public bool CanBeConfirmedBy(Peer peer) => Size <= peer.MaxMessageSize;

    /// <summary>True if stores are linked, and each of them lacks the message or cannot confirm it.</summary>
    public bool IsRefusedByAll(List<Peer> peers)
    {
        var hasStores = false;
        foreach (var peer in peers)
        {
            if (!peer.Connected || peer.LogId == 0) continue;
            if (this[peer.LogId] != false && CanBeConfirmedBy(peer)) return false;
            hasStores = true;
        }
        return hasStores;
    }
}
