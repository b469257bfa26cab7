using System.Net;
using FloodActors.Overlays;
using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>
/// Links a node that has <c>flood.seeds</c> with its neighbours in the <see cref="Overlay"/> of all members.
/// </summary>
/// <remarks>
/// <para>A node without a link dials every seed, and then learns the members from the <see cref="MemberDirectory"/>.
/// </para>
/// <para>A seed keeps its place on the rings even while it is down, so its neighbours keep dialling it. They find a
/// seed that returns knowing nobody, and they merge a partition that has outlasted the members' TTL.</para>
/// <para>A <see cref="SeedName"/> may stand for several addresses, each of which counts as a seed.</para>
/// </remarks>
internal sealed class SeedOverlay
{
    /// <summary>
    /// The maximum number of learned addresses that await a link, and of new dials in <see cref="DialWindowMs"/>.
    /// </summary>
    internal const int MaxDials = 16;

    internal const long DialWindowMs = 3000;

    private const long MinCheckIntervalMs = 100;

    /// <summary>How often a busy node checks a settled overlay while its links and keys are unchanged.</summary>
    private const long SettledCheckIntervalMs = 1000;

    /// <summary>The defaults of clustering and discovery. All members must use the same values.</summary>
    private static readonly OverlayTopologySettings Shape = new(CompleteUpTo: 12, Cycles: 3, TimeSpan.FromSeconds(3));

    private readonly NodeServices _node;
    private readonly Dialer _dialer;
    private readonly NeighbourSelector _neighbours;
    private readonly SeedAliases _aliases;
    private readonly List<string> _configured = [];
    private readonly List<SeedName> _names = [];
    private readonly HashSet<string> _seeds;
    private readonly long _startsAloneAt;
    private readonly Dictionary<string, long> _dialledAt = [];
    private (long EndsAt, int Count) _dialWindow;
    private long _nextCheckAt;
    private long _settledUntil;
    private ChangeStamp _settledStamp;
    private bool _isSettled;

    /// <summary>Joins the overlay. Called when the node starts.</summary>
    public SeedOverlay(NodeServices node, Dialer dialer)
    {
        (_node, _dialer, _aliases) = (node, dialer, new SeedAliases(node, dialer.Targets));
        // Either neighbour dials at once, because a seed that has just returned knows no address.
        _neighbours = new NeighbourSelector(node.Address.Text, Shape) { IsKnown = false };
        foreach (var seed in node.Settings.Seeds)
        {
            _configured.Add(FloodAddress.TryResolve(seed, node.Address, out var address, out _) ? address.Text : seed);
            if (Uri.CheckHostName(address?.Host) == UriHostNameType.Dns && !HostPatterns.IsLoopback(address!.Host))
                _names.Add(new SeedName(node, dialer, _aliases, address));
        }
        _seeds = [.. _configured];
        Members = dialer.Expected.OpenDirectory(_seeds);
        SharedAddress = new SharedAddressDetector(node, Members);
        _startsAloneAt = node.At.Now + (long)dialer.Expected.FirstSeedWait.TotalMilliseconds;
        node.State.Deadlines.TickWhile(() => !_isSettled);
        Tick();
    }

    public MemberDirectory Members { get; }

    public SharedAddressDetector SharedAddress { get; }

    /// <summary>Passes the result of a lookup to the seeds with that host name, and dials the new addresses.</summary>
    public void OnResolved(string host, IReadOnlyList<IPAddress> addresses, IReadOnlyList<IPAddress> local)
    {
        var names = _names.FindAll(name => name.Seed.Host == host);
        foreach (var name in names) name.OnResolved(addresses);
        if (names.Exists(name => name.Seed.Equals(_node.Address))) SharedAddress.OnResolved(addresses, local);
        // A failed lookup confirms nothing.
        if (addresses.Count > 0)
        {
            var listed = names.SelectMany(name => name.Listed).ToHashSet();
            _aliases.Learn(listed);
            if (names.Exists(name => name.ListsSelf)) listed.Add(_node.Address.Text);
            _dialer.Expected.OnLookup(listed);
        }
        (_nextCheckAt, _settledUntil) = (0, 0);
        Tick();
    }

    /// <summary>Dials the missing neighbours, and releases the addresses that are no longer neighbours.</summary>
    public void Tick()
    {
        var now = _node.At.Now;
        _isSettled = false;
        if (now < _nextCheckAt || _node.IsLeaving) return;
        // _isSettled stays false here, so that the node keeps ticking until the postponed check has run.
        if (now < _settledUntil && CurrentStamp() == _settledStamp) return;
        _nextCheckAt = now + MinCheckIntervalMs;
        var linked = _node.Links.UpAddresses.ToHashSet();
        RefreshSeeds(linked);
        if (_configured.Contains(_node.Address.Text)) SharedAddress.Tick();
        var isSeed = _seeds.Remove(_node.Address.Text);
        Members.Refresh(hasSeed: isSeed || linked.Overlaps(_seeds));
        HashSet<string> known = [.. _seeds, .. Members.Addresses];
        ReportMembers(known, linked);
        var missing = _neighbours.Evaluate(known, linked, now, AwaitedSeeds(known, linked)).Dial;
        // An old link stays until its replacements are up or bypassed, so that dead members cannot split the flood.
        var areReplaced = _node.State.CatchUp.HasCaughtUp && !missing.Except(_neighbours.Suspects(now)).Any();
        // A member that is leaving is no longer known. It closes its own links when it has handed over its messages.
        Release(address => !_neighbours.Wanted.Contains(address)
            && (!linked.Contains(address) || (areReplaced && known.Contains(address))));
        Dial(missing, now);
        // The oldest unanswered dials make room for the new ones, and get another turn later.
        Release(address => !linked.Contains(address) && !_seeds.Contains(address), keepNewest: MaxDials);
        _isSettled = areReplaced && missing.Count <= MaxDials && now >= _dialWindow.EndsAt;
        _settledUntil = _isSettled && missing.Count == 0 ? now + SettledCheckIntervalMs : 0;
        _settledStamp = CurrentStamp();
    }

    private ChangeStamp CurrentStamp()
    {
        var (count, latest) = (0, 0L);
        foreach (var link in _node.Links.All)
            if (link.IsUp) (count, latest) = (count + 1, Math.Max(latest, link.UpAt));
        return new ChangeStamp(count, latest, _node.State.Keys.Changes);
    }

    private void RefreshSeeds(HashSet<string> linked)
    {
        foreach (var name in _names)
            name.Tick(linked, isJoining: !_node.State.CatchUp.HasCaughtUp || _dialer.Expected.NeedsLookup);
        var literals = _configured.Except(_names.Select(name => name.Seed.Text)).ToList();
        _aliases.Learn(literals);
        _seeds.Clear();
        _seeds.UnionWith(_aliases.Update(literals.Concat(_names.SelectMany(n => n.Addresses)).ToHashSet(), linked));
        foreach (var name in _names)
        {
            if (name.Listed.Any()) _seeds.UnionWith(Members.FreedAddresses);
            if (!linked.Overlaps(name.Replicas) && name.FallsBackToName) _seeds.Add(name.Seed.Text);
            if (name.FindProblem() is { } problem) Members.ReportErrorOnce(name.Seed.Text, problem);
        }
    }

    /// <summary>
    /// Returns the seeds to dial besides the neighbours. Until the initial sync is complete, a seed that is not a known
    /// member may have the only data, so its answer is needed.
    /// </summary>
    private IEnumerable<string> AwaitedSeeds(HashSet<string> known, HashSet<string> linked) =>
        !linked.Overlaps(known) ? _seeds : _node.State.CatchUp.HasCaughtUp ? [] : _seeds.Except(Members.Addresses);

    /// <summary>Tells <see cref="ExpectedMembers"/> who may be running, and whether this node may be first.</summary>
    private void ReportMembers(HashSet<string> known, HashSet<string> linked)
    {
        var firstName = _names.Find(name => name.Seed.Text == _configured[0]);
        var self = _node.Address.Text;
        var isFirst = _aliases.Resolve(_configured[0]) == self && _node.Settings.Peers.Count == 0
            && !SharedAddress.IsNameShared;
        _dialer.Expected.AloneAfter = isFirst ? _dialer.Expected.FirstSeedWait : _node.Settings.AloneAfter;
        // An answer without this node is older than this node, and may therefore omit running replicas too.
        var isOnly = (isFirst && known.Count == 0) || firstName?.Replicas.Distinct().SequenceEqual([self]) == true;
        var listed = _names.SelectMany(name => name.Listed).ToHashSet();
        _dialer.Expected.Update(this, new MemberView(known, listed, isOnly && _node.At.Now >= _startsAloneAt)
        {
            AdvertisedBySeeds = [.. _aliases.Advertised],
            ListsReplicas = firstName is { HasListedSelf: true },
            MissingReplicas = FindMissingReplicas(linked.Count > 0 ? linked.Concat(Members.Addresses) : []),
        });
    }

    private string? FindMissingReplicas(IEnumerable<string> reached)
    {
        if (!_node.Driver.IsReplica || _names.Find(name => name.DialsAddresses) is not { Seed.Host: var host })
            return null;
        var self = _node.Address.Text;
        var listed = _names.SelectMany(name => name.Replicas).ToHashSet();
        var missing = listed.Except(reached).Except([self]).Order().ToList();
        if (missing.Count > 0) return $"'{host}' lists replicas that do not answer: {string.Join(", ", missing)}";
        return listed.Contains(self) ? null : $"'{host}' does not list this replica, {self}";
    }

    private void Dial(IReadOnlyList<string> missing, long now)
    {
        foreach (var address in _dialledAt.Keys.Except(missing).ToList()) _dialledAt.Remove(address);
        foreach (var address in missing.Except(_dialer.WantedBy(PeerSource.Seeds))
            .OrderByDescending(_seeds.Contains).ThenBy(address => _dialledAt.GetValueOrDefault(address)).ToList())
        {
            if (now >= _dialWindow.EndsAt) _dialWindow = (now + DialWindowMs, 0);
            if (_dialWindow.Count == MaxDials) return;
            _dialWindow.Count++;
            _dialledAt[address] = now;
            var source = _configured.Exists(seed => seed == address || _aliases.Resolve(seed) == address)
                ? PeerSource.ConfiguredSeed : PeerSource.LearnedFromSeeds;
            if (_dialer.Want(source, address) is { } refused) Members.WarnOnce(address, refused.Reason);
        }
    }

    private void Release(Func<string, bool> isUnwanted, int keepNewest = 0)
    {
        foreach (var address in _dialer.WantedBy(PeerSource.Seeds).Where(isUnwanted).SkipLast(keepNewest))
            _dialer.Release(PeerSource.Seeds, address);
    }

    /// <summary>Changes when a link comes up or ends, and when a key, such as a member's record, is updated.</summary>
    private readonly record struct ChangeStamp(int LinksUp, long LatestUpAt, long KeyChanges);
}
