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
/// </remarks>
internal sealed class SeedOverlay
{
    /// <summary>
    /// The reason with which an unneeded link is closed. Peers compare this text, so it must not change: unlike other
    /// disconnects, this one does not stop a peer from dialling a configured address.
    /// </summary>
    public const string ReleaseReason = "no longer neighbours among the members";

    /// <summary>
    /// The maximum number of learned addresses that await a link, and of new dials in <see cref="DialWindowMs"/>.
    /// </summary>
    internal const int MaxDials = 16;

    internal const long DialWindowMs = 3000;

    private const long MinCheckIntervalMs = 100;

    /// <summary>The defaults of clustering and discovery. All members must use the same values.</summary>
    private static readonly OverlayTopologySettings Shape = new(CompleteUpTo: 12, Cycles: 3, TimeSpan.FromSeconds(3));

    private readonly NodeContext _node;
    private readonly Dialer _dialer;
    private readonly NeighbourSelector _neighbours;
    private readonly HashSet<string> _seeds;
    private readonly bool _isSeed;
    private readonly Dictionary<string, long> _dialledAt = [];
    private (long EndsAt, int Count) _dialWindow;
    private long _awaitsMembersUntil;
    private long _nextCheckAt;
    private bool _isSettled;

    /// <summary>Joins the overlay. Called when the node starts.</summary>
    public SeedOverlay(NodeContext node, Dialer dialer)
    {
        (_node, _dialer) = (node, dialer);
        // Either neighbour dials at once, because a seed that has just returned knows no address.
        _neighbours = new NeighbourSelector(node.Address.Text, Shape) { IsKnown = false };
        _seeds = [.. node.Settings.Seeds.Select(Resolve)];
        _isSeed = _seeds.Remove(node.Address.Text);
        Members = new MemberDirectory(node, _seeds);
        if (Resolve(node.Settings.Seeds[0]) == node.Address.Text && node.Settings.Peers.Count == 0)
        {
            // The first seed may start a flood alone, as in Akka.Cluster. Before that, the members of a running flood
            // need time to notice that their link to its previous process is dead, and to dial again.
            if (dialer.AloneAfter == TimeSpan.Zero)
                dialer.AloneAfter = node.Settings.PeerTimeout + node.Settings.RedialMax;
            _awaitsMembersUntil = node.At.Now + (long)dialer.AloneAfter.TotalMilliseconds;
        }
        foreach (var restored in node.State.Keys.Latest(MemberDirectory.Topic)) Members.OnValue(restored);
        node.State.KeyReplicator.Received += Members.OnValue;
        node.State.Deadlines.TickWhile(() => !_isSettled);
        Tick();

        string Resolve(string seed) =>
            FloodAddress.TryResolve(seed, node.Address, out var address, out _) ? address.Text : seed;
    }

    public MemberDirectory Members { get; }

    /// <summary>Dials the missing neighbours, and releases the addresses that are no longer neighbours.</summary>
    public void Tick()
    {
        var now = _node.At.Now;
        _isSettled = false;
        if (now < _nextCheckAt || _node.IsLeaving) return;
        _nextCheckAt = now + MinCheckIntervalMs;
        var linked = _node.Links.All.Where(link => link.IsUp).Select(link => link.Where).ToHashSet();
        Members.Refresh(hasSeed: _isSeed || linked.Overlaps(_seeds));
        HashSet<string> known = [.. _seeds, .. Members.Addresses];
        var isLinked = linked.Overlaps(known);
        if (isLinked) _awaitsMembersUntil = 0;
        _dialer.ExpectsMembers = known.Count > 0 || now < _awaitsMembersUntil;
        var missing = _neighbours.Evaluate(known, linked, now, isLinked ? null : _seeds).Dial;
        // An old link stays until its replacements are up or bypassed, so that dead members cannot split the flood.
        var areReplaced = _node.State.CatchUp.HasCaughtUp && !missing.Except(_neighbours.Suspects(now)).Any();
        // A member that is leaving is no longer known. It closes its own links when it has handed over its messages.
        foreach (var target in OwnTargets(address => !_neighbours.Wanted.Contains(address)
            && (!linked.Contains(address) || (areReplaced && known.Contains(address)))))
            Release(target);
        Dial(missing, now);
        // The oldest unanswered dials make room for the new ones, and get another turn later.
        foreach (var target in OwnTargets(address => !linked.Contains(address) && !_seeds.Contains(address))
            .SkipLast(MaxDials))
            Release(target);
        _isSettled = areReplaced && missing.Count <= MaxDials && now >= _dialWindow.EndsAt;
    }

    private void Dial(IReadOnlyList<string> missing, long now)
    {
        foreach (var address in _dialledAt.Keys.Except(missing).ToList()) _dialledAt.Remove(address);
        foreach (var address in missing.Except(_dialer.Targets.Select(target => target.Address.Text))
            .OrderByDescending(_seeds.Contains).ThenBy(address => _dialledAt.GetValueOrDefault(address)).ToList())
        {
            if (now >= _dialWindow.EndsAt) _dialWindow = (now + DialWindowMs, 0);
            if (_dialWindow.Count == MaxDials) return;
            _dialWindow.Count++;
            _dialledAt[address] = now;
            if (_dialer.AddNeighbour(address) is { } problem) Members.ReportOnce(address, problem);
        }
    }

    /// <summary>Returns the matching addresses that are dialled only for the overlay, oldest first.</summary>
    private List<DialledAddress> OwnTargets(Func<string, bool> matches) =>
        _dialer.Targets.FindAll(target => target.IsForOverlay && matches(target.Address.Text));

    /// <summary>Stops dialling an address. A link that the other node has dialled stays up.</summary>
    private void Release(DialledAddress target)
    {
        _dialer.Remove(other => other == target, ReleaseReason);
        if (target.Current is { } link) LinkTable.End(link, LinkEnd.Disconnected, ReleaseReason);
    }
}
