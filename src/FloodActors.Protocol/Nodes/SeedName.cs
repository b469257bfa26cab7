using System.Net;
using System.Net.Sockets;

namespace FloodActors.Nodes;

/// <summary>Resolves a seed's host name periodically, and decides whether to dial the name or its addresses.</summary>
/// <remarks>
/// Akka accepts only the address that a node advertises. A single host usually advertises its name, whereas the
/// replicas behind a service name advertise their IP addresses. The first member that is found shows which applies.
/// Until then the node dials the likelier form, and both if the transport reports a mismatch.
/// </remarks>
internal sealed class SeedName(NodeContext node, FloodAddress seed)
{
    private const long JoiningIntervalMs = 1000;
    private const long IntervalMs = 5000;

    /// <summary>
    /// How long a cache may serve an old answer; Kubernetes defaults to 30 s. An address is dialled for this long after
    /// its last listing, because a new replica that is given the address may find only itself in such an answer.
    /// </summary>
    public const long CacheMs = 45_000;

    private readonly IPAddress? _ownIp = IPAddress.TryParse(node.Address.Host, out var ip) ? ip : null;
    private readonly Dictionary<string, long> _listedAt = [];
    private readonly long _startedAt = node.At.Now;
    private HashSet<string> _answer = [];
    private long? _answeredAt;
    private bool _isResolving;
    private bool? _isService;
    private bool _hasMismatch;

    public FloodAddress Seed => seed;

    /// <summary>True if an answer has included this node.</summary>
    public bool HasListedSelf { get; private set; }

    /// <summary>True if the latest answer is this node and no other.</summary>
    public bool ListsOnlySelf => _answer.Count == 1 && _answer.Contains(node.Address.Text);

    /// <summary>True if this node advertises the name, although it also resolves to other machines.</summary>
    public bool IsShared { get; private set; }

    /// <summary>True if the name is taken for a service, whose replicas advertise their IP addresses.</summary>
    public bool DialsAddresses => _isService ?? (_hasMismatch || IsLikelyService);

    /// <summary>The addresses in the latest answer, if they are dialled.</summary>
    public IEnumerable<string> Listed => DialsAddresses ? _answer : [];

    /// <summary>The addresses that the seed stands for.</summary>
    public IEnumerable<string> Addresses =>
        (DialsAddresses ? _listedAt.Keys : Enumerable.Empty<string>()).Concat(DialsName ? [seed.Text] : []);

    /// <summary>Why the name cannot work, with the fix; or null.</summary>
    public string? Problem { get; private set; }

    private bool IsLikelyService => _ownIp is not null
        && (node.Driver.IsReplica || _answeredAt is null || _answer.Count > 1);

    private bool DialsName => !_isService ?? (_hasMismatch || !IsLikelyService);

    /// <summary>Starts a lookup if one is due, and learns the form in which the name's nodes are addressed.</summary>
    /// <param name="members">The addresses that are known to be advertised, including this node's.</param>
    /// <param name="isJoining">True if a link or the initial sync waits for an answer.</param>
    public void Tick(IReadOnlySet<string> members, bool isJoining)
    {
        var now = node.At.Now;
        if (members.Contains(seed.Text) && !HasListedSelf) _isService = false;
        else if (members.Overlaps(_answer)) _isService = true;
        var mismatched = node.Links.All
            .Where(link => link is { Target: not null, Node: null }
                && (link.Where == seed.Text || _answer.Contains(link.Where))
                && node.Driver.DiagnoseUnreachable(link).IsFault)
            .Select(link => link.Where).ToHashSet();
        _hasMismatch |= mismatched.Count > 0;
        // Akka's own transport reports no mismatch, so a seed that stays silent is dialled in both forms too.
        _hasMismatch |= _isService is null && !node.Driver.IsReplica && now - _startedAt >= IntervalMs;
        // The name's node has been replaced by one that advertises the other form.
        if (mismatched.Count > 0 && mismatched.IsSupersetOf(Addresses)) _isService = null;
        Problem = FindProblem(isFailing: mismatched.Contains(seed.Text) && mismatched.Count > 1);
        if (_isResolving || now - _answeredAt < (isJoining ? JoiningIntervalMs : IntervalMs)) return;
        _isResolving = true;
        node.Driver.Resolve(seed.Host);
    }

    /// <summary>Records the name's addresses. <paramref name="local"/> has the addresses of this machine.</summary>
    public void OnResolved(IReadOnlyList<IPAddress> addresses, IReadOnlyList<IPAddress> local)
    {
        var now = node.At.Now;
        (_isResolving, _answeredAt) = (false, now);
        // A failed lookup changes nothing, so that a DNS outage cannot split the flood.
        if (addresses.Count == 0) return;
        // A name with A and AAAA records lists each node twice.
        var family = _ownIp?.AddressFamily ?? AddressFamily.InterNetwork;
        var hosts = addresses.GroupBy(address => address.AddressFamily).MaxBy(group => group.Key == family)!;
        _answer = [.. hosts.Take(MemberDirectory.MaxMembers).Select(
            host => $"{seed.Protocol}://{seed.System}@{new HostPort($"{host}", seed.Port)}{seed.Path}")];
        HasListedSelf |= _answer.Contains(node.Address.Text);
        IsShared = seed.Equals(node.Address) && hosts.Any(local.Contains)
            && hosts.Any(host => !local.Contains(host) && !IPAddress.IsLoopback(host));
        foreach (var address in _answer) _listedAt[address] = now;
        foreach (var (address, at) in _listedAt)
            if (now - at > CacheMs) _listedAt.Remove(address);
    }

    private string? FindProblem(bool isFailing)
    {
        var isOverdue = DialsAddresses && !node.State.CatchUp.HasCaughtUp && node.At.Now - _startedAt >= CacheMs;
        if (_isService is not null || !(isFailing || isOverdue)) return null;
        return $"the seed name '{seed.Host}' resolves neither to this node ({node.Address.ShortName(seed.Path)}) nor "
            + $"to a member. Each replica must advertise its IP address and port {seed.Port}, and the name must not "
            + "be load-balanced: in Kubernetes, set clusterIP: None and publishNotReadyAddresses: true";
    }
}
