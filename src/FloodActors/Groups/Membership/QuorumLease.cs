using FloodActors.Groups.Records;

namespace FloodActors.Groups;

/// <summary>
/// The message that members exchange to obtain leases. It carries the sender's lease request and, if the sender is a
/// voter, the requests that it has granted. Each vote replaces the sender's previous one.
/// </summary>
/// <param name="Member">The sender.</param>
/// <param name="View">The partition assignment that the sender follows.</param>
/// <param name="Request">The sequence number of the sender's latest lease request.</param>
/// <param name="Granted">The latest request of each member that the sender has granted under this assignment.</param>
/// <param name="Blocked">
/// Partitions that the grants exclude, because a lease from an earlier assignment may still cover them.
/// </param>
internal sealed record LeaseVote(
    Member Member, ViewId View, long Request, IReadOnlyDictionary<ulong, long> Granted, PartitionSet Blocked)
{
    /// <summary>
    /// Narrows <see cref="Blocked"/>: in the partitions of these ordering key hashes, the grants exclude only these
    /// keys.
    /// </summary>
    public IReadOnlyList<ulong> BlockedKeys { get; init; } = [];
}

/// <summary>
/// Majority leases: a member starts a message only while a majority of the voters has granted it a lease. At most one
/// side of a network partition works, and it does not start before the other side has stopped.
/// </summary>
/// <remarks>
/// <para>A grant lasts for <see cref="LeaseMs"/> from the time at which the request was sent, and is valid only in the
/// view that the voter follows. After a view change, the voter blocks the partitions of each member that it granted a
/// lease, until that member acknowledges the new view or <see cref="VoterWaitMs"/> has passed. After the
/// acknowledgement, it blocks only the ordering keys that the member is still running. Two majorities share a voter, so
/// two members never hold a lease for the same key.</para>
/// <para>A restarted voter has forgotten its grants, so it blocks all partitions for <see cref="VoterWaitMs"/>. A voter
/// grants nothing before the view is in its store, because it would follow an earlier view after a restart. Voters are
/// identified by node name, so a restart does not create a second vote.</para>
/// </remarks>
internal sealed class QuorumLease(Member self, IReadOnlyCollection<string> voters, long startedAt)
{
    /// <summary>How long after sending a granted lease request the member may start new messages.</summary>
    public const long StartWindowMs = 1_000;

    /// <summary>
    /// How long after sending a granted lease request the member may keep running messages that it has started.
    /// </summary>
    public const long LeaseMs = 3_000;

    /// <summary>
    /// How long a voter treats a lease that it granted as valid. It exceeds the lease, so that the voter's clock may
    /// run a quarter faster.
    /// </summary>
    public const long VoterWaitMs = 4_000;

    private const long RenewIntervalMs = 300;

    private readonly Dictionary<string, LeaseVote> _votesByNode = [];
    private readonly Dictionary<ulong, (long Request, long At)> _grantsInView = [];
    private readonly Dictionary<ulong, long> _lastGrantAt = []; // in any view
    private readonly Dictionary<ulong, PartitionSet> _ownedInEarlierViews = [];
    private readonly Dictionary<ulong, (PartitionSet Partitions, IReadOnlyList<ulong> Keys)> _reportedInFlight = [];
    private readonly Dictionary<long, long> _requestSentAt = [];
    // The longest grant comes first. Blocked holds only the partitions that are blocked as a whole.
    private readonly List<(long Until, PartitionSet Blocked, IReadOnlyList<ulong> Keys)> _receivedGrants = [];
    private readonly int _majority = (voters.Count / 2) + 1;
    private readonly bool _isVoter = voters.Contains(self.Node);
    private View? _view;
    private bool _isViewStored;
    private long _leaseUntil = long.MinValue;
    private long _request;
    private long _requestedAt;
    private LeaseVote? _sent;
    private bool _needsRecount;

    /// <summary>The voters that are not among <paramref name="nodes"/>.</summary>
    public string[] MissingVoters(IEnumerable<string> nodes) => [.. voters.Except(nodes)];

    public bool HasMajority(IEnumerable<string> nodes) => voters.Count - MissingVoters(nodes).Length >= _majority;

    /// <summary>The partitions in which this member may start a message now.</summary>
    public PartitionSet Startable(long now)
    {
        var (valid, blockedByAny) = (0, default(PartitionSet));
        for (; valid < _receivedGrants.Count && AllowsStart(_receivedGrants[valid].Until, now); valid++)
            blockedByAny |= _receivedGrants[valid].Blocked;
        if (valid < _majority) return default;
        if (blockedByAny.IsEmpty()) return PartitionSet.All;

        // atLeast[n] holds the partitions that n or more voters grant.
        var atLeast = new PartitionSet[_majority + 1];
        atLeast[0] = PartitionSet.All;
        for (var i = 0; i < valid; i++)
            for (var n = _majority; n > 0; n--) atLeast[n] |= atLeast[n - 1] - _receivedGrants[i].Blocked;
        return atLeast[_majority];
    }

    /// <summary>Adds the ordering keys that are excluded from the <see cref="Startable"/> partitions.</summary>
    public void AddBlockedKeys(HashSet<ulong> keys, long now)
    {
        foreach (var grant in _receivedGrants)
            if (grant.Keys.Count > 0 && AllowsStart(grant.Until, now)) keys.UnionWith(grant.Keys);
    }

    /// <summary>Whether the other members still wait for the messages that this member has in flight.</summary>
    public bool MayContinue(long now) => now < _leaseUntil;

    public void Follow(View view, long now)
    {
        // Include members without a grant in the ending view. A lease from an earlier view may still cover their calls
        // in the partitions that they kept.
        foreach (var member in _lastGrantAt.Keys)
            _ownedInEarlierViews[member] = _ownedInEarlierViews.GetValueOrDefault(member) | _view!.PartitionsOf(member);
        // If the ordering key version or the voters changed, messages may map to different partitions. Earlier leases
        // then block all partitions.
        if (_view is not null && _view.Rule != view.Rule)
            foreach (var member in _ownedInEarlierViews.Keys) _ownedInEarlierViews[member] = PartitionSet.All;
        _grantsInView.Clear();
        _requestSentAt.Clear();
        _receivedGrants.Clear();
        (_view, _isViewStored, _requestedAt) = (view, false, now - RenewIntervalMs);
    }

    public void OnViewStored(ViewId view) => _isViewStored |= _view?.Id == view;

    /// <summary>
    /// Records that a member has acknowledged the current partition assignment. Its earlier lease now blocks only the
    /// calls that it is still running. See <see cref="ViewAck"/> for the parameters.
    /// </summary>
    public void OnAck(ulong member, PartitionSet inFlight, IReadOnlyList<ulong>? keys = null)
    {
        _ownedInEarlierViews.Remove(member);
        if (inFlight.IsEmpty()) _reportedInFlight.Remove(member);
        else _reportedInFlight[member] = (inFlight, keys ?? []);
    }

    public void OnVote(LeaseVote vote)
    {
        _votesByNode[vote.Member.Node] = vote;
        _needsRecount = true;
    }

    /// <summary>
    /// Renews this member's lease request, grants the requests of others, and counts the grants received. Returns the
    /// vote to send, or null if the vote has not changed.
    /// </summary>
    public LeaseVote? Tick(bool wantsLease, long now)
    {
        if (_view is null || !_isViewStored) return null;
        if (wantsLease && now - _requestedAt >= RenewIntervalMs)
        {
            _requestSentAt[++_request] = _requestedAt = now;
            foreach (var (request, at) in _requestSentAt)
                if (now - at > LeaseMs) _requestSentAt.Remove(request);
        }
        var vote = NextVote(_view, now);
        if (_needsRecount || vote is not null) Recount(_view);
        return vote;
    }

    private static bool AllowsStart(long leaseUntil, long now) => now < leaseUntil - LeaseMs + StartWindowMs;

    private LeaseVote? NextVote(View view, long now)
    {
        var hasNewGrant = false;
        if (_isVoter)
        {
            foreach (var vote in _votesByNode.Values)
                if (vote.View == view.Id) hasNewGrant |= Grant(vote.Member.Id, vote.Request, now);
            hasNewGrant |= Grant(self.Id, _request, now);
        }
        var (blocked, keys) = Blocked(now);
        if (!hasNewGrant && _sent is { } sent && sent.View == view.Id && sent.Request == _request
            && ((sent.Blocked == blocked && sent.BlockedKeys.SequenceEqual(keys)) || !HasLiveGrant(now))) return null;
        return _sent = new LeaseVote(
            self, view.Id, _request, _grantsInView.ToDictionary(grant => grant.Key, grant => grant.Value.Request),
            blocked)
        {
            BlockedKeys = keys,
        };
    }

    private bool HasLiveGrant(long now) => _grantsInView.Values.Any(grant => now - grant.At <= LeaseMs);

    private void Recount(View view)
    {
        _needsRecount = false;
        _receivedGrants.Clear();
        foreach (var vote in _votesByNode.Values)
            if (vote.Member.Node != self.Node) Count(vote);
        Count(_sent!);
        _receivedGrants.Sort(static (x, y) => y.Until.CompareTo(x.Until));
        if (_receivedGrants.Count >= _majority)
            _leaseUntil = Math.Max(_leaseUntil, _receivedGrants[_majority - 1].Until);

        void Count(LeaseVote vote)
        {
            if (vote.View == view.Id && voters.Contains(vote.Member.Node)
                && vote.Granted.TryGetValue(self.Id, out var request)
                && _requestSentAt.TryGetValue(request, out var at))
                _receivedGrants.Add(
                    (at + LeaseMs, vote.Blocked - PartitionSet.OfKeys(vote.BlockedKeys), vote.BlockedKeys));
        }
    }

    private bool Grant(ulong member, long request, long now)
    {
        if (request <= _grantsInView.GetValueOrDefault(member).Request) return false;
        _grantsInView[member] = (request, now);
        _lastGrantAt[member] = now;
        return true;
    }

    private (PartitionSet Partitions, ulong[] Keys) Blocked(long now)
    {
        if (now - startedAt < VoterWaitMs) return (PartitionSet.All, []);
        var whole = default(PartitionSet);
        IEnumerable<ulong> keys = [];
        foreach (var (member, at) in _lastGrantAt)
        {
            if (now - at >= VoterWaitMs)
            {
                _lastGrantAt.Remove(member);
                _ownedInEarlierViews.Remove(member);
                _reportedInFlight.Remove(member);
            }
            else if (member != self.Id)
            {
                whole |= _ownedInEarlierViews.GetValueOrDefault(member);
                if (!_reportedInFlight.TryGetValue(member, out var running)) continue;
                whole |= running.Partitions - PartitionSet.OfKeys(running.Keys);
                keys = keys.Concat(running.Keys);
            }
        }
        if (_reportedInFlight.Count == 0) return (whole, []);
        var listed = Outside(whole, keys);
        return (whole | PartitionSet.OfKeys(listed), listed.Length <= GroupRecordBatcher.MaxBatch ? listed : []);

        static ulong[] Outside(PartitionSet partitions, IEnumerable<ulong> keys) =>
            [.. keys.Where(key => !partitions.Contains(PartitionSet.PartitionOf(key)))];
    }
}
