using System.IO.Hashing;
using FloodActors.Keys;
using FloodActors.Log;
using FloodActors.Peers;
using FloodActors.Scheduling;
using FloodActors.Wire;

namespace FloodActors.Replication;

/// <summary>
/// Anti-entropy for the key table. Before a node sends a peer many keys that the peer may already have, it requests a
/// digest of the peer's table, and then sends only the keys whose hash buckets differ. A node that has refused
/// values for lack of room asks for them again once it has room.
/// </summary>
/// <remarks>
/// A node that lacks most of the table would receive it from every peer at once. It therefore answers one request, and
/// postpones the others until that peer's keys have arrived. No keys are sent to a peer while a digest is outstanding
/// in either direction, so the node does not forward the arriving table to peers that have it.
/// </remarks>
internal sealed class KeyReconciler(
    KeyMap keys, Origin self, PeerList peers, InitialSyncTracker initialSync, SharedNodeContext shared)
{
    /// <summary>The longest time for which one peer's table may postpone the requests of other peers.</summary>
    private const long MaxLoadMs = 2000;

    /// <summary>A digest costs a byte for each key, and a differing key causes about this many to be sent.</summary>
    private const int KeysPerBucket = 8;

    /// <summary>
    /// The shortest time between two requests for refused values. A table that stays too small refuses them each time.
    /// </summary>
    private const long RetryIntervalMs = 3000;

    private (Peer? Peer, long Until) _load;
    private long _nextRetryAt = long.MinValue;
    private bool _hasRefused;

    /// <summary>
    /// Fewer keys than this are sent at once, because a digest would add a round trip and save little. The simulator
    /// lowers the number, because its tables are small.
    /// </summary>
    public int MinKeysForDigest { get; set; } = 32;

    /// <summary>True if quota has been freed since a connected peer's value was refused.</summary>
    public bool HasRoomForRefusedValues => _hasRefused && peers.All.Exists(HasRoomFor);

    /// <summary>True if the peer's queued keys must wait for a digest.</summary>
    public static bool IsPaused(Peer peer) =>
        peer.Outbox.Keys is { AwaitsDigest: true } or { OwesDigest: true }
            && peer.Capabilities.Has(LinkFeatures.KeyDigests);

    /// <summary>Requests the peer's digest if many keys are queued for the peer.</summary>
    public void RequestIfWorthwhile(Peer peer)
    {
        if (peer.DirtyKeys?.Count >= MinKeysForDigest && peer.Outbox.EnsureKeys() is { AwaitsDigest: false } state)
            state.AwaitsDigest = state.MustRequestDigest = true;
    }

    /// <summary>True if a request or a digest should be sent to the peer now.</summary>
    public bool HasRecordFor(Peer peer) =>
        IsPaused(peer) && (peer.Outbox.Keys!.MustRequestDigest || MustAnswer(peer));

    /// <summary>Adds a request, a digest or both to the batch. Requires <see cref="HasRecordFor"/>.</summary>
    public void Send(OutboundBatchBuilder builder)
    {
        var peer = builder.Peer;
        var state = peer.Outbox.Keys!;
        ulong[] buckets = [];
        if (MustAnswer(peer))
        {
            // Leave out the values that this node withholds from the peer, so that they confirm nothing there.
            var forgotten = peer.Link?.Node?.DroppedTombstoneVersion ?? 0;
            buckets = Digest(
                peer, Math.Clamp(CountFor(peer) / KeysPerBucket, 1, KeyDigestRecord.MaxBuckets),
                entry => !keys.MayHaveBeenDeleted(entry, forgotten));
            if (state.WasPostponed) RequestIfWorthwhile(peer);
            state.OwesDigest = state.WasPostponed = false;
        }
        builder.Add(new KeyDigestRecord(state.MustRequestDigest, CountFor(peer), buckets).ToRecord());
        state.MustRequestDigest = false;
    }

    /// <summary>Handles a peer's request or digest. Returns the entries that the peer also has.</summary>
    public List<KeyEntry> OnRecord(Peer peer, KeyDigestRecord record)
    {
        var state = peer.Outbox.EnsureKeys();
        if (record.IsRequest)
        {
            (state.OwesDigest, state.WasPostponed) = (true, IsLoadingFromOther(peer));
            if (!state.WasPostponed && CountFor(peer) < record.KeyCount / 2) _load = (peer, shared.Now + MaxLoadMs);
        }
        if (record.Buckets.Length == 0 || !state.AwaitsDigest) return [];
        state.AwaitsDigest = false;
        var own = Digest(peer, record.Buckets.Length, _ => true);
        return [.. keys.Replicated(peer.KeepsSchedule)
            .Where(entry => !entry.HasEstimatedAge && Matches(BucketOf(NameHash(entry, peer), own)))];

        bool Matches(int bucket) => own[bucket] == record.Buckets[bucket];
    }

    /// <summary>Records that one of the peer's values did not fit into the table.</summary>
    public void OnRefused(Peer peer)
    {
        _hasRefused = true;
        peer.Outbox.EnsureKeys().ReleasesAtRefusal ??= keys.Releases;
    }

    /// <summary>Makes <see cref="Tick"/> ask the peer for its values, without waiting for more room.</summary>
    public void RequestValuesAgain(Peer peer)
    {
        _hasRefused = true;
        peer.Outbox.EnsureKeys().ReleasesAtRefusal = long.MinValue;
    }

    /// <summary>Asks the peers whose values were refused to send them again, if there is more room now.</summary>
    public void Tick()
    {
        if (shared.Now < _nextRetryAt || !HasRoomForRefusedValues) return;
        foreach (var peer in peers.All)
        {
            if (!HasRoomFor(peer) || !initialSync.TryReportLostKeys(peer)) continue;
            peer.Outbox.Keys!.ReleasesAtRefusal = null;
            _nextRetryAt = shared.Now + RetryIntervalMs;
        }
    }

    /// <summary>Releases a removed peer.</summary>
    public void Forget(Peer peer)
    {
        if (_load.Peer == peer) _load = default;
    }

    private static int BucketOf(ulong nameHash, ulong[] buckets) => (int)(nameHash % (ulong)buckets.Length);

    private int CountFor(Peer peer) => keys.ReplicatedCount(peer.KeepsSchedule);

    private bool HasRoomFor(Peer peer) => peer.Outbox.Keys?.ReleasesAtRefusal < keys.Releases;

    private bool MustAnswer(Peer peer) => peer.Outbox.Keys!.OwesDigest && !IsLoadingFromOther(peer);

    private bool IsLoadingFromOther(Peer peer) =>
        _load.Peer is { Connected: true, InitialSync.IsDone: false } source && source != peer
        && shared.Now < _load.Until;

    // The seed differs for each pair of nodes, so that a collision cannot hide the same difference on every link.
    private ulong NameHash(KeyEntry entry, Peer peer) =>
        XxHash3.HashToUInt64(entry.Name, (long)(self.Incarnation ^ peer.Incarnation));

    /// <summary>
    /// Sums the hashes of the entries in each bucket. A value whose age is only an estimate is left out, so that the
    /// nodes exchange the value and correct the estimate.
    /// </summary>
    private ulong[] Digest(Peer peer, int bucketCount, Func<KeyEntry, bool> isIncluded)
    {
        var buckets = new ulong[bucketCount];
        Span<byte> id = stackalloc byte[MessageId.Size];
        foreach (var entry in keys.Replicated(peer.KeepsSchedule))
        {
            if (entry.HasEstimatedAge || !isIncluded(entry)) continue;
            var name = NameHash(entry, peer);
            entry.Message.Id.WriteTo(id);
            buckets[BucketOf(name, buckets)] += XxHash3.HashToUInt64(id, (long)name);
        }
        return buckets;
    }
}
