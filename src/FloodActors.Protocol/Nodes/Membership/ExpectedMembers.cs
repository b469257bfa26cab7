using FloodActors.Peers;
using FloodActors.Wire;

namespace FloodActors.Nodes;

/// <summary>
/// Decides which other nodes this node expects, and at which addresses. The initial sync waits for them, and readiness
/// and consumer groups wait for the initial sync.
/// </summary>
/// <remarks>
/// Configured peers are always expected. A node with seeds or discovery expects a running flood until it has joined
/// one, or may start one. From then on it expects only the members that it has met and that have not left gracefully,
/// because a lookup also returns nodes that have stopped or are still starting.
/// </remarks>
/// <param name="node">The node.</param>
/// <param name="targets">The addresses that the node dials.</param>
internal sealed class ExpectedMembers(NodeServices node, List<DialledAddress> targets)
{
    /// <summary>
    /// How long a restarted member with <c>stay-ready</c> waits for a peer. The wait outlasts a cached DNS answer, so
    /// that replicas which restart together at new addresses find each other first.
    /// </summary>
    private const long RejoinWaitMs = SeedName.CacheMs;

    private readonly Dictionary<object, MemberView> _views = [];
    private readonly Dictionary<string, (ulong Incarnation, bool HasLeft)> _met = [];
    private readonly Dictionary<string, ulong> _unconfirmed = []; // new incarnations at the addresses in _met
    private long _waitingSince;
    private bool _wasWaiting;
    private bool _isReadyAlone;
    private bool _hasJoined;
    private bool _knowsMembers;
    private bool _knowsDepartedMembers;
    private long _expectsSuccessorUntil;

    /// <summary>The members' own records of their addresses. Null without seeds and discovery.</summary>
    public MemberDirectory? Directory { get; private set; }

    public UnreachedReplicas Unreached { get; } = new(node, targets);

    public StoreCopyMonitor StoreCopy { get; } = new(node);

    public StaleStoreGuard StaleStore { get; } = new(node);

    public PeerStoreTracker PeerStores =>
        field ??= new(node, () => HasStoredPeers && (ExpectsLink || DialsListedPeer));

    /// <summary>Whether a cluster or the application knows of other nodes; null if neither has reported.</summary>
    public bool? ExpectsPeers { get; set; }

    /// <summary>The value of <c>alone-after</c>, for which the first seed has its own default.</summary>
    public TimeSpan AloneAfter { get; set; } = node.Settings.AloneAfter;

    /// <summary>
    /// The first seed may start a flood alone, as in Akka.Cluster. Before that, the members of a running flood need
    /// time to notice that their link to its previous process is dead, and to dial again.
    /// </summary>
    public TimeSpan FirstSeedWait => node.Settings.AloneAfter > TimeSpan.Zero
        ? node.Settings.AloneAfter : node.Settings.PeerTimeout + node.Settings.RedialMax;

    /// <summary>True if the store shows that an earlier run has completed a sync with a peer.</summary>
    public bool HasStoredPeers { get; set; }

    /// <summary>True if the node has seeds or discovery, and has never been part of a flood.</summary>
    public bool IsNewcomer => _views.Count > 0 && !_hasJoined && !HasStoredPeers;

    /// <summary>True if the node dials an address or has peer discovery, even one that has found nothing.</summary>
    public bool HasPeerSource => targets.Count > 0 || _views.Count > 0 || ExpectsPeers is not null;

    /// <summary>
    /// True if another node may be running, so that a leave or a replicated append should wait for a link. A seed that
    /// has left is expected back.
    /// </summary>
    public bool ExpectsLink => _knowsMembers || ExpectsPeers == true || targets.Exists(target => !target.IsLearned);

    /// <summary>
    /// True if another node may need this node's messages, so that the log retains them and a flush without a link is
    /// incomplete. This includes the successor of a member that has left, which may not have started yet.
    /// </summary>
    public bool ExpectsRecipients => ExpectsLink || _knowsDepartedMembers || node.At.Now < _expectsSuccessorUntil;

    /// <summary>
    /// True if the node may link with only some of the members, and with others after a restart. An Akka cluster
    /// reports only the neighbours, so its overlay always counts as partial.
    /// </summary>
    public bool HasPartialOverlay =>
        Directory?.Addresses.Except(node.Links.UpAddresses).Any(address => !HasLeft(address))
            ?? ExpectsPeers is not null;

    /// <summary>True if the latest lookup lists an address that this node dials, other than its own.</summary>
    private bool DialsListedPeer => targets.Exists(
        target => target.Answer.Outcome != DialOutcome.AnsweredBySelf && IsListed(target.Address.Text));

    /// <summary>The members that are dialled again because their links have ended without a graceful leave.</summary>
    public IEnumerable<string> LostPeers => targets
        .Where(target => IsMet(target.Address.Text)
            && !node.Links.All.Exists(link => link.IsUp && target.IsReachedBy(link)))
        .Select(target => target.Address.ShortName(node.Address.Path));

    /// <inheritdoc cref="UnreachedReplicas.DescribeRefusing"/>
    public string RefusingAddresses => Unreached.DescribeRefusing(address => IsListed(address) && !HasLeft(address));

    /// <summary>True if a link waits for a new lookup; see <see cref="CheckIdentity"/>.</summary>
    public bool NeedsLookup => _unconfirmed.Count > 0;

    /// <summary>True if <c>stay-ready</c> applies, because an earlier run with this store has joined.</summary>
    private bool MayResumeAlone => node.Settings.StayReady && HasStoredPeers && _views.Count > 0
        && AloneAfter == TimeSpan.Zero && !StaleStore.IsWaiting;

    /// <summary>
    /// True if another process answers at a listed or configured address. Without a link, the settings of the two nodes
    /// conflict. An address that is only remembered does not count, because a stranger may have it now.
    /// </summary>
    private bool IsPeerAnswering => targets.Exists(target =>
        target.Answer is { Outcome: DialOutcome.Answered } or { IsHandshakeRejected: true }
        && !node.Address.Equals(target.Answer.Advertised) && (!target.IsLearned || IsListed(target.Address.Text)));

    private bool IsCopyingData => node.Links.All.Exists(link => link is { IsUp: true, Peer.InitialSync.IsDone: false });

    /// <summary>Returns the <see cref="Directory"/>, which the first call creates.</summary>
    public MemberDirectory OpenDirectory(IReadOnlySet<string> seeds) =>
        Directory ??= new MemberDirectory(node, seeds) { MemberLeft = ExpectSuccessor };

    /// <summary>Expects a successor of a member that has left, for as long as a killed member is remembered.</summary>
    public void ExpectSuccessor() => _expectsSuccessorUntil = node.At.Now + (long)MemberDirectory.Ttl.TotalMilliseconds;

    /// <summary>Replaces the view of one source of addresses.</summary>
    public void Update(object source, MemberView view)
    {
        _views[source] = view;
        var known = _views.Values.SelectMany(each => each.Known).ToHashSet();
        foreach (var address in _met.Keys.Except(known).ToList()) _met.Remove(address);
        foreach (var address in _unconfirmed.Keys.Where(address => !IsListed(address))) _unconfirmed.Remove(address);
        foreach (var link in node.Links.All.Where(link => link.IsUp)) OnPeer(link);
        _knowsMembers = _views.Values.Any(ExpectsOthers) || known.Overlaps(Directory!.Addresses) || known.Any(IsMet);
        _knowsDepartedMembers = _met.Values.Any(met => met.HasLeft);
    }

    /// <summary>
    /// Handles a successful lookup. It confirms the new processes that had answered at the addresses that it returned.
    /// </summary>
    public void OnLookup(IReadOnlySet<string> listed)
    {
        foreach (var (address, incarnation) in _unconfirmed)
        {
            if (!listed.Contains(address)) continue;
            if (_met.TryGetValue(address, out var met)) _met[address] = (incarnation, met.HasLeft);
            _unconfirmed.Remove(address);
        }
        if (!listed.Contains(node.Address.Text)) return;
        var isWaiting = !_hasJoined && !node.State.CatchUp.HasCaughtUp && !IsCopyingData && AloneAfter == TimeSpan.Zero
            && !StaleStore.IsWaiting;
        var unlinked = listed.Except(node.Links.UpAddresses).ToHashSet();
        Unreached.OnListed(isWaiting ? unlinked : [], Directory!, isWaitBounded: MayResumeAlone && !IsPeerAnswering);
        Unreached.WarnOfVacant(address => unlinked.Contains(address) && !HasLeft(address));
    }

    /// <summary>Records that a link has come up, or that its peer has left gracefully.</summary>
    public void OnPeer(Link link)
    {
        if (link.Address is not null && _views.Count > 0) _met[link.Where] = (link.Node!.Incarnation, link.HasPeerLeft);
    }

    /// <summary>
    /// Returns the reason to close a dialled link before it carries data, or null. A node of another flood may have
    /// been given a learned address, so the address alone does not identify a member.
    /// </summary>
    public LinkCloseReason? CheckIdentity(Link link)
    {
        if (link is not { Target.IsLearned: true, Node: { } peer, Where: var address }) return null;
        var areLabelled = peer.Label.Length > 0 && node.Self.Label.Length > 0;
        // LinkAdmissionPolicy refuses these links, with a more exact reason.
        if (peer.IsTooOld || (areLabelled && peer.Label != node.Self.Label)) return null;
        var wasMet = _met.TryGetValue(address, out var met);
        var isFromAlias = _views.Values.Any(view => view.AdvertisedBySeeds.Contains(address));
        if (peer.Incarnation == met.Incarnation || peer.Incarnation == Directory!.IncarnationAt(address)) return null;
        // Equal seeds identify a member that has restarted, except that a service name may exist in every environment.
        // A replica therefore also needs the label, and an address that no other member has advertised.
        if (node.Self.HasSeedsOf(peer)
            && (isFromAlias || _views.Values.All(view => view.Listed.Count == 0)
                || (areLabelled && Directory.IncarnationAt(address) == 0))) return null;
        if (!IsListed(address))
            return new LinkCloseReason(
                LinkEnd.OtherFlood,
                $"{peer.NodeName} is not the member that {node.Name} remembers at this address. If it belongs to this "
                    + "flood, it joins through its own seeds or discovery");
        if (!wasMet) return null;
        // The latest lookup may be older than this process.
        _unconfirmed[address] = peer.Incarnation;
        return new LinkCloseReason(LinkEnd.Restarted, $"{node.Name} must look up this address again");
    }

    /// <summary>Gives a new peer address the whole of <c>alone-after</c> to answer.</summary>
    public void RestartWait() => _waitingSince = node.At.Now;

    /// <summary>
    /// Re-evaluates the initial sync, which is incomplete while the node expects others and has no link. With
    /// <c>alone-after</c>, the node waits only that long, and a node that was ready stays ready without its peers.
    /// </summary>
    public void CheckCaughtUp()
    {
        StaleStore.Update(isNewStore: !HasStoredPeers);
        var isWaiting = ExpectsPeers == true
            || targets.Exists(target => target.IsWantedBy(PeerSource.Application | PeerSource.Cluster))
            || (_views.Count > 0 && _views.Values.Any(ExpectsOthers));
        isWaiting &= !(_hasJoined && node.Settings.StayReady);
        if (!_wasWaiting) RestartWait();
        _wasWaiting = isWaiting;
        if (isWaiting && AloneAfter > TimeSpan.Zero)
        {
            _isReadyAlone |= node.At.Now - _waitingSince >= AloneAfter.TotalMilliseconds;
            isWaiting = !_isReadyAlone;
        }
        var isLinked = node.Links.All.Exists(link => link is { IsUp: true, Peer.IsStream: false });
        if (isWaiting && !isLinked && TryResumeAlone()) isWaiting = false;
        var sync = node.State.CatchUp;
        if (node.State.StoredLog.HasStore) UpdateStoreCopy();
        // New replicas that have met only each other lack the data if a replica that they cannot reach has it.
        sync.Check(isWaiting, needsCaughtUpPeer: IsNewcomer && AloneAfter == TimeSpan.Zero
            && _views.Values.Any(view => view.MissingReplicas is not null), StaleStore.IsWaiting);
        if (isLinked) (_waitingSince, _isReadyAlone) = (node.At.Now, sync.HasCaughtUp);
        // A sync with a client that is not a member, such as `flood send`, does not bring the flood's data.
        if (!_hasJoined && _views.Count > 0 && sync.HasCaughtUp)
            _hasJoined = !isLinked || Directory!.Addresses.Any(IsMet)
                || _views.Values.Any(view => view.MayStartAlone || view.Known.Any(IsMet));
        node.Durability.Checkpoints.AreProvisional = IsNewcomer && !sync.HasCaughtUp;
        if (_hasJoined && sync.HasCaughtUp && node.Settings.StayReady)
            node.Durability.Checkpoints.RecordFirstSync(node.State.Peers);
    }

    /// <summary>Says what keeps a replica from completing its initial sync, unless it is only copying data.</summary>
    public string? DescribeWait() => node.State.CatchUp.HasCaughtUp || IsCopyingData
        ? null : _views.Values.Select(view => view.MissingReplicas).FirstOrDefault(text => text is not null);

    /// <summary>True if the node has been linked with the member at an address, and that member has not left.</summary>
    public bool IsMet(string address) => _met.TryGetValue(address, out var met) && !met.HasLeft;

    private bool HasLeft(string address) => _met.GetValueOrDefault(address).HasLeft;

    /// <summary>
    /// Ends a restarted member's wait for a peer after <see cref="RejoinWaitMs"/> of silence. The member that left last
    /// has the newest store, so it waits only as long as the first seed.
    /// </summary>
    private bool TryResumeAlone()
    {
        if (!MayResumeAlone && !StaleStore.WasLast) return false;
        if (IsPeerAnswering) RestartWait();
        var waitMs = StaleStore.WasLast ? FirstSeedWait.TotalMilliseconds : RejoinWaitMs;
        if (node.At.Now - _waitingSince < waitMs) return false;
        _hasJoined = _views.Count > 0;
        if (StaleStore.WasLast) return true;
        node.Driver.LogWarning(
            $"No member has answered for {RejoinWaitMs / 1000} s, so this node becomes ready with the data in its "
            + "store (flood.stay-ready). If other members are running, that data is outdated: check the network");
        return true;
    }

    private void UpdateStoreCopy()
    {
        var (copy, sync) = (node.State.StoreCopy, node.State.CatchUp);
        copy.Update(HasStoredPeers, sync.HasCaughtUp);
        copy.IsDialling = copy.IsNewStore && targets.Exists(MayLinkSoon);
        copy.ExpectsStore = IsNewcomer;
        sync.HasPartialCopy = copy.IsIncomplete && HasPeerSource && AloneAfter == TimeSpan.Zero;
        StoreCopy.Update();
    }

    private bool MayLinkSoon(DialledAddress target) =>
        target.Answer.Outcome is not (DialOutcome.Refused or DialOutcome.Failed or DialOutcome.AnsweredBySelf)
        && !node.Links.All.Exists(link => link.IsUp && target.IsReachedBy(link));

    private bool ExpectsOthers(MemberView view)
    {
        if (view.IsFailing) return true;
        if (!_hasJoined) return !view.MayStartAlone;
        // One of two replicas cannot be a minority, and the other's crash must not take the whole service down.
        return view.ListsReplicas ? view.Listed.Except(Unreached.Vacant).Count(IsMet) > 1 : view.Known.Any(IsMet);
    }

    private bool IsListed(string address) => _views.Values.Any(view => view.Listed.Contains(address));
}
