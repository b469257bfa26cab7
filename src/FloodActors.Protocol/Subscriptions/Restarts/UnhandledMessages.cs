using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Subscriptions;

/// <summary>
/// The messages that a leaving node has acknowledged but its subscribers have not handled. Logs keep each origin's
/// messages in order, so the first one of each origin tells a peer where the node's next run must begin.
/// </summary>
internal sealed class UnhandledMessages
{
    /// <summary>Stands for lost messages in the record.</summary>
    private static readonly MessageId LossMarker = new(0, 0);

    private readonly Dictionary<ulong, (long Number, MessageId Id)> _firstByOrigin = [];

    /// <summary>Increases whenever the result of <see cref="ToRecord"/> changes.</summary>
    public long Version { get; private set; }

    /// <summary>True if the subscribers have stopped before a loss notice was delivered to them.</summary>
    public bool HasLoss { get; private set; }

    public void AddLoss()
    {
        if (!HasLoss) (HasLoss, Version) = (true, Version + 1);
    }

    public void Add(FloodMessage message)
    {
        var isFirst = _firstByOrigin.TryGetValue(message.Author.Incarnation, out var first)
            ? message.Number < first.Number : _firstByOrigin.Count < LinkRecord.MaxIds;
        if (!isFirst) return;
        _firstByOrigin[message.Author.Incarnation] = (message.Number, message.Id);
        Version++;
    }

    /// <summary>Returns a number below which none of an origin's messages is unhandled.</summary>
    public long FirstNumberOf(ulong origin) => _firstByOrigin.TryGetValue(origin, out var first) ? first.Number
        : _firstByOrigin.Count < LinkRecord.MaxIds ? long.MaxValue : 0;

    public LinkRecord ToRecord()
    {
        var ids = _firstByOrigin.Values.Select(first => first.Id).Concat(HasLoss ? [LossMarker] : []).ToList();
        var bytes = new byte[ids.Count * MessageId.Size];
        foreach (var (i, id) in ids.Index()) id.WriteTo(bytes.AsSpan(i * MessageId.Size));
        return new LinkRecord(RecordType.Unhandled, null, bytes);
    }

    /// <summary>
    /// Returns the position from which a peer's next run is owed this node's log, and how many of the peer's unhandled
    /// messages are lost or not found. If an id is not found, the position is <c>oldest</c> or earlier.
    /// </summary>
    public static (long Position, int NotFound) Locate(Peer peer, FloodLog log, long oldest)
    {
        var ids = peer.UnhandledIds.Chunk(MessageId.Size).Select(id => MessageId.Read(id)).ToHashSet();
        var (position, lost) = (log.Next, ids.Remove(LossMarker) ? 1 : 0);
        while (ids.Count > 0 && position > log.MetadataFirst) ids.Remove(log.MetadataOf(--position).Id);
        return (Math.Min(ids.Count > 0 ? oldest : position, peer.Cursor.Acked), lost + ids.Count);
    }
}
