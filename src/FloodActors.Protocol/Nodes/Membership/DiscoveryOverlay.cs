using FloodActors.Overlays;
using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>
/// Links a node with the neighbours that <see cref="DiscoveredPeerSelector"/> chooses from the results of service
/// discovery. The lookups and the selector write an address as <c>HOST:PORT</c>.
/// </summary>
internal sealed class DiscoveryOverlay
{
    private const long CheckIntervalMs = 1000;

    private readonly NodeServices _node;
    private readonly Dialer _dialer;
    private readonly MemberDirectory _members;
    private readonly Action _requestLookup;
    private HashSet<string> _listed = [];
    private long _nextCheckAt;

    /// <param name="node">The node.</param>
    /// <param name="dialer">The node's dialler.</param>
    /// <param name="peers">Chooses the neighbours.</param>
    /// <param name="requestLookup">Starts a lookup before the next periodic one.</param>
    public DiscoveryOverlay(NodeServices node, Dialer dialer, DiscoveredPeerSelector peers, Action requestLookup)
    {
        (_node, _dialer, Peers, _requestLookup) = (node, dialer, peers, requestLookup);
        _members = dialer.Expected.OpenDirectory(new HashSet<string>());
        node.State.Deadlines.AddPolled(() => _nextCheckAt);
    }

    public DiscoveredPeerSelector Peers { get; }

    /// <summary>True if the latest successful lookup returned this node.</summary>
    public bool IsListed => _listed.Contains(_node.Address.Text);

    /// <summary>Why the latest lookup failed, or null.</summary>
    public string? Failure { get; set; }

    /// <summary>Records a successful lookup, and dials the new neighbours.</summary>
    public void OnFound(IReadOnlySet<string> addresses)
    {
        (_listed, Failure) = (PathsOf(addresses), null);
        Peers.OnFound(addresses, _node.At.Now);
        _dialer.Expected.OnLookup(_listed);
        Reconcile();
    }

    /// <summary>Checks the links once a second, and requests a lookup if a decision waits for one.</summary>
    public void Tick()
    {
        if (_node.At.Now < _nextCheckAt) return;
        _nextCheckAt = _node.At.Now + CheckIntervalMs;
        Reconcile();
        var isLookupNeeded = _dialer.Expected.NeedsLookup || (IsListed && _dialer.Expected.Unreached.NeedsLookup);
        if (isLookupNeeded && Failure is null) _requestLookup();
    }

    /// <summary>Dials the missing neighbours, and releases the addresses that are no longer neighbours.</summary>
    private void Reconcile()
    {
        if (_node.IsLeaving) return;
        var (now, expected) = (_node.At.Now, _dialer.Expected);
        if (_node.Settings.Seeds.Count == 0) _members.Refresh(hasSeed: true);
        // HOST:PORT cannot address a member whose actor system has another name.
        Peers.OnMembers(HostPortsOf(_members.Addresses, address => address.System == _node.Address.System), now);
        var (dial, release) = Peers.Reconcile(HostPortsOf(_node.Links.UpAddresses, _ => true), now);
        var isOnly = IsListed && _listed.Except(expected.Unreached.Vacant).Count() == 1
            && !Peers.Others.Except(Peers.Suspects(now)).Any();
        expected.ExpectsPeers = null; // the view replaces what was assumed before discovery started
        expected.Update(this, new MemberView(PathsOf(Peers.Others), _listed, isOnly) { IsFailing = Failure != null });
        foreach (var address in release) _dialer.Release(PeerSource.Discovery, address);
        foreach (var address in PathsOf(dial))
            if (_dialer.Want(PeerSource.Discovery, address) is { } refused)
                _members.WarnOnce(address, refused.Reason);
    }

    private HashSet<string> PathsOf(IEnumerable<string> hostPorts) => [.. hostPorts.Select(
        text => FloodAddress.TryResolve(text, _node.Address, out var address, out _) ? address.Text : text)];

    private static HashSet<string> HostPortsOf(IEnumerable<string> paths, Func<FloodAddress, bool> isIncluded) =>
    [
        .. paths.Select(path => FloodAddress.TryParse(path, "/", out var address) ? address : null)
            .OfType<FloodAddress>().Where(isIncluded).Select(address => address.ShortName(address.Path)),
    ];
}
