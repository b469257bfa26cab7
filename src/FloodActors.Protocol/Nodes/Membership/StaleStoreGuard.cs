using System.Text;
using FloodActors.Peers;
using FloodActors.Storage;

namespace FloodActors.Nodes;

/// <summary>
/// Keeps a restarted node from working with a <i>stale</i> store, which lacks what other members finished or cancelled
/// after the node had left. As in RabbitMQ, a leaving node records who still works, and its next run waits for them.
/// See docs/internals/membership.md.
/// </summary>
/// <remarks>
/// A node that shared no work with those members does not wait. It still tells its peers that its store is stale, so
/// that it does not end their wait.
/// </remarks>
internal sealed class StaleStoreGuard(NodeServices node)
{
    /// <summary>The wait before the error, which lets replicas that restart together find each other first.</summary>
    internal const long ErrorAfterMs = SeedName.CacheMs;

    private static readonly byte[] GroupTopic = Encoding.UTF8.GetBytes(ConsumerGroupKeyFormat.Topic);

    private DepartureRecord _departure = DepartureRecord.None;
    private HashSet<ulong> _staying = []; // during a leave: the recorded workers that are not known to be leaving too
    private string? _waitingPeer; // the peer whose wait this node shares, because its own store is new
    private bool _hasOutlastedNeighbours; // during a leave: every neighbour had begun to leave before this node
    private bool _hasOutbox;
    private bool _hasLoggedError;

    /// <summary>True while the node must neither complete its initial sync nor start any work.</summary>
    public bool IsWaiting => _departure.SharesWork || _waitingPeer is not null;

    /// <summary>True if the node was the last worker to leave, and has met no other store since.</summary>
    public bool WasLast => _departure.WasLast;

    /// <summary>Says what the node waits for, and how to end the wait. Null unless <see cref="IsWaiting"/>.</summary>
    public string? Status => !IsWaiting ? null : UntrustedTextSanitizer.EscapeMessage(
        (_departure.SharesWork
            ? "this node starts no work, because these members still worked when it left, so its store may lack "
                + $"finished jobs and cancellations: {string.Join(", ", _departure.Workers.Select(one => one.Name))}. "
            : $"this node starts no work, because it has copied the store of {_waitingPeer}, which waits for the "
                + "members that worked after it had left. ")
        + "Start the member that stopped last. If its store is lost, set flood.alone-after (Flood__AloneAfter=30s) "
        + "for one start; finished jobs may then run again");

    private long WaitedMs => node.At.Now - node.State.Shared.StartedAt;

    private IEnumerable<Peer> LinkedStores =>
        node.Links.All.Where(link => link is { IsUp: true, Peer.LogId: not 0 }).Select(link => link.Peer!);

    public void Restore(DepartureRecord departure)
    {
        _departure = departure;
        node.State.CatchUp.NewerLogs = [.. departure.Workers.Select(worker => worker.Log)];
    }

    /// <summary>Turns the guard off, because the application's database decides which work is finished.</summary>
    public void OnOutbox() => _hasOutbox = true;

    /// <summary>Ends the wait if the store is no longer stale, and reports a long wait.</summary>
    /// <param name="isNewStore">True if no earlier run with this store has synced with a peer.</param>
    public void Update(bool isNewStore)
    {
        if (node.IsLeaving || !node.State.StoredLog.HasStore) return;
        // The setting applies, but not the first seed's default, which must not let a stale first seed start alone.
        var aloneAfter = node.Settings.AloneAfter;
        var mayIgnore = _hasOutbox || (aloneAfter > TimeSpan.Zero && WaitedMs >= aloneAfter.TotalMilliseconds);
        if (WasLast ? LinkedStores.Any() : _departure.Workers.Count > 0 && (mayIgnore || HasCaughtUpWithWorkers()))
            Restore(node.Durability.WriteBuffer.UnsavedDeparture = DepartureRecord.None);
        _waitingPeer = isNewStore && !mayIgnore && !node.State.CatchUp.HasCaughtUp ? FindWaitingPeer() : null;
        if (!IsWaiting || _hasLoggedError || WaitedMs < ErrorAfterMs
            || LinkedStores.Any(peer => !peer.InitialSync.IsDone)) return;
        _hasLoggedError = true;
        node.Driver.LogError($"The node stays unready: {Status}");
    }

    /// <summary>Records the linked members that still work. A node that is waiting keeps its earlier record.</summary>
    /// <param name="hasPartialOverlay">See <see cref="ExpectedMembers.HasPartialOverlay"/>.</param>
    /// <param name="stores">Whether other stores are linked or expected back.</param>
    public void OnLeaving(bool hasPartialOverlay, PeerStoreState stores)
    {
        if (IsWaiting || _hasOutbox || !node.State.StoredLog.HasStore) return;
        var groups = GroupsByIncarnation();
        var neighbours = node.Links.All.FindAll(link => link is { IsUp: true, Peer.IsStream: false });
        _hasOutlastedNeighbours = neighbours.TrueForAll(IsPeerLeaving) && !hasPartialOverlay
            && _departure.Workers.Count == 0 && node.State.CatchUp.HasCaughtUp
            && groups.Contains(node.Self.Incarnation);
        RecordIfLast(stores);
        // The next run could get only neighbours without a store, and would then wait although the workers are running.
        if (hasPartialOverlay && neighbours.Exists(link => link.Peer!.LogId == 0)) return;
        var own = groups[node.Self.Incarnation].ToHashSet();
        var workers = LinkedStores.Where(peer => groups.Contains(peer.Incarnation)).ToList();
        if (workers.Count == 0) return;
        var sharing = workers.FindAll(peer => own.Overlaps(groups[peer.Incarnation]));
        if (sharing.Count > 0) workers = sharing;
        _staying = [.. workers.Select(peer => peer.LogId)];
        node.Durability.WriteBuffer.UnsavedDeparture = new DepartureRecord(
            [.. workers.OrderBy(peer => peer.Id, StringComparer.Ordinal).Select(ToWorker)], sharing.Count > 0);

        static RemainingWorker ToWorker(Peer peer) => new(peer.LogId, peer.Id);
    }

    /// <summary>Withdraws the record of this leave if all its workers turn out to be leaving as well.</summary>
    /// <remarks>
    /// The record never loses only some of its workers. Links close in any order, so three nodes that leave together
    /// could then each wait for the next.
    /// </remarks>
    public void OnDisconnected(Link link, PeerStoreState stores)
    {
        if (_staying.Count > 0 && IsPeerLeaving(link) && _staying.Remove(link.Peer!.LogId) && _staying.Count == 0)
            node.Durability.WriteBuffer.UnsavedDeparture = _departure;
        RecordIfLast(stores);
    }

    /// <summary>Marks the store as the newest, once the earlier leavers have handed over their messages.</summary>
    private void RecordIfLast(PeerStoreState stores)
    {
        if (_hasOutlastedNeighbours && stores == PeerStoreState.None)
            node.Durability.WriteBuffer.UnsavedDeparture = DepartureRecord.Last;
    }

    private bool IsPeerLeaving(Link link) => link.HasPeerLeft
        || (node.State.Keys.EntryOf(MemberDirectory.Topic, MemberDirectory.KeyOf(link.Node!.Address)) is
            { IsRemoved: true } record && record.Message.Author.Incarnation == link.Node.Incarnation);

    private bool HasCaughtUpWithWorkers()
    {
        var synced = LinkedStores.Where(peer => peer.InitialSync.IsDone).ToList();
        // Nodes that name each other have left at the same moment, so neither has worked after the other.
        return synced.Exists(HasLatestWork) || _departure.Workers.All(worker => synced.Exists(
            peer => peer.LogId == worker.Log && peer.InitialSync.NewerLogs.Contains(node.Self.Log)));
    }

    /// <summary>
    /// True for a recorded worker that waits for nobody, and for any ready peer whose store is not stale. That peer
    /// may have replaced the workers. A peer that is neither recorded nor ready may have an empty store.
    /// </summary>
    private bool HasLatestWork(Peer peer)
    {
        var (isReady, isStale) = (peer.InitialSync.HadPeerCaughtUp, peer.InitialSync.NewerLogs.Count > 0);
        return _departure.Workers.Any(worker => worker.Log == peer.LogId) ? isReady || !isStale : isReady && !isStale;
    }

    private string? FindWaitingPeer() => LinkedStores.Any(peer => peer.InitialSync.HadPeerCaughtUp)
        ? null : LinkedStores.FirstOrDefault(peer => peer.InitialSync.NewerLogs.Count > 0)?.Id;

    /// <summary>
    /// Returns the hashes of the groups in which each process has written a checkpoint. This node's own tombstones
    /// count too, because its singleton tasks have removed their checkpoints before it leaves.
    /// </summary>
    private ILookup<ulong, string> GroupsByIncarnation() => node.State.Keys
        .Where(entry => entry.IsInTopic(GroupTopic) && ConsumerGroupKeyFormat.IsCheckpoint(entry.Message.Key!)
            && (!entry.IsRemoved || entry.Message.Author.Incarnation == node.Self.Incarnation))
        .ToLookup(
            entry => entry.Message.Author.Incarnation, entry => ConsumerGroupKeyFormat.HashIn(entry.Message.Key!));
}
