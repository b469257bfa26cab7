using System.Net;
using System.Net.Sockets;
using FloodActors.Peers;

namespace FloodActors.Nodes;

/// <summary>Resolves a seed's host name periodically, and decides whether to dial the name or its addresses.</summary>
/// <remarks>
/// A single host usually advertises its name, whereas the replicas behind a service name advertise their IP addresses.
/// The node starts with the likelier form. The answers in <see cref="SeedAliases"/> then show which form applies.
/// </remarks>
internal sealed class SeedName(NodeServices node, Dialer dialer, SeedAliases aliases, FloodAddress seed)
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
    private bool? _dialsAddresses;
    private bool _hasFoundMember;

    public FloodAddress Seed => seed;

    /// <summary>True if an answer has included this node.</summary>
    public bool HasListedSelf { get; private set; }

    /// <summary>True if the latest answer includes this node.</summary>
    public bool ListsSelf => Replicas.Contains(node.Address.Text);

    /// <summary>True if each address of the name is dialled, instead of the name.</summary>
    public bool DialsAddresses => _dialsAddresses
        ?? (_ownIp is not null && (node.Driver.IsReplica || _answeredAt is null || _answer.Count > 1));

    /// <summary>The addresses in the latest answer, if they are dialled.</summary>
    public IEnumerable<string> Listed => DialsAddresses ? _answer : [];

    /// <summary>The nodes that may run at the <see cref="Listed"/> addresses, by their advertised addresses.</summary>
    public IEnumerable<string> Replicas => Listed.Except(dialer.Expected.Unreached.Vacant).Select(aliases.Resolve);

    /// <summary>The addresses that the seed stands for.</summary>
    public IEnumerable<string> Addresses => DialsAddresses ? _listedAt.Keys : [seed.Text];

    /// <summary>
    /// True if the name is dialled besides its addresses, because those fail. A single seed may accept only its name,
    /// as when its certificate is validated. A replica assumes that only after a TLS error.
    /// </summary>
    public bool FallsBackToName => !HasListedSelf && Listed.Select(dialer.Find).Any(target => IsSilent(target)
        || (target is { Answer.Outcome: DialOutcome.Failed or DialOutcome.Refused, Current: { } dial }
            && (!node.Driver.IsReplica || node.Driver.DiagnoseUnreachable(dial).IsFault)));

    /// <summary>Starts a lookup if one is due, and learns the form in which the name's nodes are addressed.</summary>
    /// <param name="linked">The addresses whose links are up.</param>
    /// <param name="isJoining">True if a link or the initial sync waits for an answer.</param>
    public void Tick(IReadOnlySet<string> linked, bool isJoining)
    {
        var now = node.At.Now;
        ChooseForm([node.Address.Text, .. linked]);
        if (_isResolving || now - _answeredAt < (isJoining ? JoiningIntervalMs : IntervalMs)) return;
        _isResolving = true;
        node.Driver.Resolve(seed.Host);
    }

    /// <summary>Records the name's addresses, which are empty if the lookup failed.</summary>
    public void OnResolved(IReadOnlyList<IPAddress> addresses)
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
        foreach (var address in _answer) _listedAt[address] = now;
        foreach (var (address, at) in _listedAt)
            if (now - at > CacheMs) _listedAt.Remove(address);
    }

    /// <summary>Returns why the name cannot work, with the fix; or null.</summary>
    public string? FindProblem()
    {
        if (_hasFoundMember || _ownIp is null || !DialsAddresses || ListsSelf) return null;
        var isBalanced = _answer.Count == 1 && dialer.Find(_answer.Single()) is { Answer.Advertised: not null } only
            && SeedAliases.UsableAddress(node, only) is null;
        if (!isBalanced && (node.State.CatchUp.HasCaughtUp || node.At.Now - _startedAt < CacheMs)) return null;
        return $"the seed name '{seed.Host}' resolves neither to this node ({node.Address.ShortName(seed.Path)}) nor "
            + "to a member. If it names a single seed, start that node. If it names a service, each replica must "
            + $"advertise its IP address and port {seed.Port}, and the name must not be load-balanced: in Kubernetes, "
            + "set clusterIP: None and publishNotReadyAddresses: true";
    }

    /// <param name="running">The addresses of this node and its linked peers.</param>
    private void ChooseForm(HashSet<string> running)
    {
        var nodes = _answer.Select(aliases.Resolve).ToList();
        HasListedSelf |= nodes.Contains(node.Address.Text);
        _hasFoundMember |= running.Contains(seed.Text) || running.Overlaps(nodes);
        // A connection to the name reaches only one of its addresses. If that is not the seed, each address is asked.
        var target = dialer.Find(seed.Text);
        var missesSeed = target?.Answer.Advertised is not null || (IsSilent(target) && !_hasFoundMember)
            || (target?.Answer.Outcome == DialOutcome.Failed && nodes.Count > 1);
        if (running.Contains(seed.Text) && !HasListedSelf) _dialsAddresses = false;
        else if (running.Overlaps(nodes) || missesSeed) _dialsAddresses = true;
    }

    /// <summary>With a custom transport, a long silence is the only sign that the other form may apply.</summary>
    private bool IsSilent(DialledAddress? target) =>
        target?.Answer.Outcome == DialOutcome.Unverifiable && node.At.Now - _startedAt >= IntervalMs;
}
