using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Retention;

/// <summary>How far one run of a peer has got in this node's log.</summary>
/// <param name="Incarnation">The run.</param>
/// <param name="Position">The first position that the run has not received, or has left unhandled.</param>
/// <param name="Missed">The estimated number of other messages that it lacks, and may not know that it lacks.</param>
/// <param name="HasCheckpoint">True if the peer keeps its position in its own store.</param>
internal readonly record struct PeerPosition(ulong Incarnation, long Position, long Missed, bool HasCheckpoint)
{
    /// <inheritdoc cref="PeerMessageGapState.SubscriberPositions"/>
    public byte[]? SubscriberPositions { get; init; }

    /// <summary>The positions of the run before it, which a link that ended early may not have delivered.</summary>
    public byte[]? PreviousPositions { get; init; }
}

/// <summary>
/// Remembers the positions of the last <c>max-peers</c> removed peers by id. A node that returns under its name is then
/// sent what its previous run has missed, or told how many messages that was.
/// </summary>
/// <remarks>
/// A node with a store saves these positions and those of its current peers, in <see cref="BinaryWriter"/>'s encoding:
/// <code>
///   time    8 bytes: UTC ticks
///   window  8 bytes: the oldest position in the catch-up window
///   peers   for each: id (string), then incarnation, position and missed count (8 bytes each)
/// </code>
/// An entry whose position is -1 precedes the peers. Its id holds the subscriber positions of its incarnation, in
/// Base64.
/// </remarks>
internal sealed class PeerPositions(
    FloodSettings settings, FloodLog log, PeerList peers, CatchUpWindow window, SharedNodeContext shared)
{
    private const long SubscriberPositionsMarker = -1;

    /// <summary>The budget of <see cref="RemovedToSave"/>, which fits the positions of any one peer.</summary>
    private const int MaxRemovedPositionBytes = RecordReader.MaxControl;

    private readonly OrderedDictionary<string, PeerPosition> _removed = [];
    private (long Ticks, long WindowStart)? _restored;
    private PeerPosition? _unknown;
    private long _removedChanges;
    private long _savedFingerprint;
    private long _savingFingerprint;
    private bool _hasOmittedPositions;

    /// <summary>True if the positions in the store are out of date.</summary>
    public bool HasUnsaved => Fingerprint() != _savedFingerprint;

    /// <summary>Returns where the next run of a peer would resume if the current run ended now.</summary>
    public PeerPosition PositionOf(Peer peer)
    {
        var (position, notFound) = UnhandledMessages.Locate(peer, log, window.Oldest);
        return new PeerPosition(
            peer.Incarnation, position, notFound + peer.SkipCounts.UnreportedAt(peer.Cursor.Acked), peer.LogId != 0)
        {
            SubscriberPositions = peer.Gaps.SubscriberPositions,
            PreviousPositions = peer.Gaps.PreviousPositions,
        };
    }

    public void OnRemoved(Peer peer)
    {
        if (!peer.IsStream) Add(peer.Id, PositionOf(peer));
    }

    /// <summary>Returns and forgets the position of a removed peer, or returns null.</summary>
    public PeerPosition? Take(string id) => _removed.Remove(id, out var position) ? position : _unknown;

    /// <summary>Records that this node has missed messages, which its peers therefore cannot get from it.</summary>
    public void OnMissed(long count)
    {
        foreach (var (id, run) in _removed.ToList()) Add(id, run with { Missed = run.Missed + count });
        // A connected peer learns of the loss by the end of the log. A disconnected peer must first return.
        foreach (var peer in peers.All) peer.SkipCounts.AddLost(count, peer.Connected ? log.Next : log.Next + 1);
    }

    /// <summary>Serializes the positions for the next store write, or returns null if they are saved.</summary>
    public byte[]? TakeSnapshot(long wallTicks)
    {
        _savingFingerprint = Fingerprint();
        if (_savingFingerprint == _savedFingerprint) return null;
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(wallTicks);
        writer.Write(window.Oldest);
        var current = peers.All.Where(IsSaved).Select(peer => KeyValuePair.Create(peer.Id, PositionOf(peer)));
        var runs = RemovedToSave().Reverse().Concat(current).ToList();
        var subscribers = runs.Select(entry => entry.Value).Where(run => run.SubscriberPositions is not null)
            .Select(run => KeyValuePair.Create(
                Convert.ToBase64String(run.SubscriberPositions!), run with { Position = SubscriberPositionsMarker }));
        foreach (var (id, run) in subscribers.Concat(runs))
        {
            writer.Write(id);
            writer.Write(run.Incarnation);
            writer.Write(run.Position);
            writer.Write(run.Missed);
        }
        return bytes.ToArray();
    }

    public void OnSnapshotSaved() => _savedFingerprint = _savingFingerprint;

    /// <summary>Loads a snapshot, after the log has been restored.</summary>
    public void Restore(byte[] snapshot)
    {
        using var reader = new BinaryReader(new MemoryStream(snapshot));
        Dictionary<ulong, byte[]> subscribers = [];
        try
        {
            _restored = (reader.ReadInt64(), reader.ReadInt64());
            while (reader.BaseStream.Position < snapshot.Length)
            {
                var (id, incarnation, position) = (reader.ReadString(), reader.ReadUInt64(), reader.ReadInt64());
                var missed = Math.Clamp(reader.ReadInt64(), 0, int.MaxValue);
                var run = new PeerPosition(
                    incarnation, Math.Clamp(position, 0, log.Next), missed, HasCheckpoint: false);
                if (position == SubscriberPositionsMarker) subscribers[incarnation] = Convert.FromBase64String(id);
                else Add(id, run with { SubscriberPositions = subscribers.GetValueOrDefault(incarnation) });
            }
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            // The snapshot is damaged, so any unknown peer may be a returning one. In case of doubt, report a loss.
            _unknown = new PeerPosition(Incarnation: 0, log.Next, Missed: 1, HasCheckpoint: false);
        }
        _savedFingerprint = Fingerprint();
    }

    /// <summary>Continues the previous run's catch-up window, once the wall clock is known.</summary>
    public void OnStarted(long wallTicks)
    {
        if (_restored is var (ticks, start))
            window.Restore(start, ageMs: Math.Max(0, wallTicks - ticks) / TimeSpan.TicksPerMillisecond);
    }

    private void Add(string id, PeerPosition run)
    {
        if (!window.IsEnabled) return;
        _removed.Remove(id);
        _removed.Add(id, run);
        if (_removed.Count > settings.MaxPeers) _removed.RemoveAt(0);
        if (!run.HasCheckpoint) _removedChanges++;
    }

    /// <summary>
    /// Returns the removed peers, latest first. A running node repeats its snapshot in every full batch, so it includes
    /// only the subscriber positions that are within the catch-up window and a budget. The others are saved as a loss,
    /// in case the node is killed. A leaving node saves them all.
    /// </summary>
    private IEnumerable<KeyValuePair<string, PeerPosition>> RemovedToSave()
    {
        var budget = MaxRemovedPositionBytes;
        foreach (var (id, run) in _removed.Where(entry => !entry.Value.HasCheckpoint).Reverse())
        {
            var size = shared.Phase == ShutdownPhase.Leaving ? 0 : run.SubscriberPositions?.Length ?? 0;
            var fits = size == 0 || (size <= budget && run.Position >= window.Oldest);
            if (fits) budget -= size;
            else _hasOmittedPositions = true;
            yield return new(
                id, fits ? run : run with { SubscriberPositions = null, Missed = Math.Max(1, run.Missed) });
        }
    }

    private bool IsSaved(Peer peer) => window.IsEnabled && !peer.IsStream && peer.LogId == 0;

    /// <summary>Returns a sum that changes with the snapshot's content, and is 0 if there is nothing to save.</summary>
    private long Fingerprint()
    {
        var sum = _removedChanges + (_hasOmittedPositions && shared.Phase == ShutdownPhase.Leaving ? 1 : 0);
        foreach (var peer in peers.All)
            if (IsSaved(peer)) sum += (long)peer.Incarnation + peer.Cursor.Acked + peer.SkipCounts.Lost;
        return sum == 0 ? 0 : sum + log.Next;
    }
}
