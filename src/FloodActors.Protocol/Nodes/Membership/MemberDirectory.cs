using System.IO.Hashing;
using System.Text;
using FloodActors.Keys;

namespace FloodActors.Nodes;

/// <summary>
/// Knows the addresses of the members, which are the nodes with seeds or discovery. Each member keeps its address in a
/// keyed value of <see cref="Topic"/>. A graceful leave removes the value. After a crash, the value expires.
/// </summary>
internal sealed class MemberDirectory
{
    public const string Topic = "$flood.members";

    /// <summary>The topic of the <see cref="FreedAddresses"/>. Each value lasts as long as a DNS cache entry.</summary>
    private const string FreedTopic = "$flood.freed";

    /// <summary>The limit on freed addresses. Only a service that recently had one replica needs any.</summary>
    private const int MaxFreed = 8;

    /// <summary>The maximum number of learned addresses.</summary>
    internal const int MaxMembers = 1000;

    internal const long RenewIntervalMs = 60_000;

    internal static readonly TimeSpan Ttl = TimeSpan.FromMilliseconds(3 * RenewIntervalMs);

    /// <summary>The number of expired members that are kept while no seed is reachable.</summary>
    private const int MaxExpired = 8;

    /// <summary>A seed is unreachable after this long without a renewal. No member expires sooner.</summary>
    private const long SeedTimeoutMs = RenewIntervalMs * 3 / 2;

    private const string Plain = "akka.tcp";
    private const string Tls = "akka.ssl.tcp";

    private static readonly TopicCodecAndKey Subject = TopicCodecAndKey.Of(Topic, "text");

    private readonly NodeServices _node;
    private readonly IReadOnlySet<string> _seeds;
    private readonly Dictionary<string, (KeyEntry Entry, long SeenAt, ulong Incarnation)> _members = [];
    private readonly Dictionary<string, KeyEntry> _freed = [];
    private readonly HashSet<string> _reportedProblems = [];
    private readonly string _ownKey;
    private long _renewAt;

    /// <param name="node">The node.</param>
    /// <param name="seeds">The current addresses of the seeds, without this node's.</param>
    public MemberDirectory(NodeServices node, IReadOnlySet<string> seeds)
    {
        (_node, _seeds, _ownKey) = (node, seeds, KeyOf(node.Address.Text));
        foreach (var pattern in node.Settings.MemberHosts.Where(HostPatterns.IsMalformedAddress))
            WarnOnce(pattern, "this entry of flood.member-hosts matches nothing; write a range as 10.0.0.0/24");
        foreach (var restored in node.State.Keys.Latest(Topic)) OnValue(restored);
        node.State.KeyReplicator.Received += OnValue;
    }

    /// <summary>Called when a member has removed its record, which it does when it leaves gracefully.</summary>
    public required Action MemberLeft { get; init; }

    /// <summary>The addresses of the other members that this node may dial, as of <see cref="Refresh"/>.</summary>
    public IEnumerable<string> Addresses => _members.Keys;

    /// <summary>
    /// The addresses of replicas that have recently left. A new replica at such an address may find only itself in a
    /// cached DNS answer, and starts a second flood unless a member dials that address.
    /// </summary>
    public IEnumerable<string> FreedAddresses => _freed.Keys;

    /// <summary>Returns a member's key. The key is a hash, because an address may be longer than a key.</summary>
    public static string KeyOf(string address) =>
        Convert.ToHexStringLower(XxHash128.Hash(Encoding.UTF8.GetBytes(address)));

    /// <summary>Returns the incarnation of the member that advertised an address, or 0.</summary>
    public ulong IncarnationAt(string address) => _members.GetValueOrDefault(address).Incarnation;

    /// <summary>Learns an address from a received or restored keyed value. Other topics are ignored.</summary>
    public void OnValue(FloodMessage value)
    {
        var topic = MessageHeader.TopicOf(value.Header);
        var isMember = Ascii.Equals(topic, Topic);
        if (!(isMember || Ascii.Equals(topic, FreedTopic)) || value.IsRemoval || value.Key == _ownKey) return;
        var text = Encoding.UTF8.GetString(value.Encoded.Span);
        // When TLS is switched on or off, the stores keep the records of the earlier addresses until they expire.
        if (FloodAddress.TryParse(text, _node.Address.Path, out var earlier)
            && (earlier.Protocol, _node.Address.Protocol) is (Plain, Tls) or (Tls, Plain)) return;
        if (!FloodAddress.TryResolve(text, _node.Address, out var address, out _) || address.Path != _node.Address.Path
            || text.Any(char.IsControl) || value.Key != KeyOf(address.Text) || value.Lifetime is null)
            WarnOnce(value.Origin, $"its record in {value.Topic} is invalid, or names another flood");
        else if (FindProblem(address) is { } problem) WarnOnce(address.Text, problem);
        else if (_node.State.Keys.EntryOf(value.Header) is { } entry)
        {
            if (isMember) _members[address.Text] = (entry, _node.At.Now, value.Author.Incarnation);
            else if (_freed.Count < MaxFreed) _freed[address.Text] = entry;
        }
    }

    /// <summary>Forgets the members that are gone, and writes this node's record if it is missing or due.</summary>
    /// <param name="hasSeed">True if this node is a seed or is linked with one.</param>
    public void Refresh(bool hasSeed)
    {
        foreach (var (address, entry) in _freed)
            if (entry.IsRemoved) _freed.Remove(address);
        // An expired member may be running behind a partition. Without a seed, only its address can merge the sides.
        hasSeed |= _seeds.Any(seed => _members.TryGetValue(seed, out var member)
            && _node.At.Now - member.SeenAt < SeedTimeoutMs);
        var room = hasSeed ? 0 : MaxExpired;
        foreach (var (address, (entry, _, _)) in _members.Where(member => member.Value.Entry.IsRemoved)
            .OrderByDescending(member => member.Value.SeenAt).ToList())
        {
            var hasExpired = ExpiryTombstones.IsExpiry(entry.Message.Header);
            if (!hasExpired) MemberLeft();
            if (room > 0 && hasExpired) room--;
            else _members.Remove(address);
        }
        if (_node.At.Now < _renewAt && _node.State.Keys.LatestOf(Topic, _ownKey) is not null) return;
        _renewAt = _node.At.Now + RenewIntervalMs;
        WriteAddress(Subject, Ttl);
    }

    /// <summary>Removes this node's record, so that the neighbours find other links before the node stops.</summary>
    public void Leave()
    {
        Write(Subject.WithKey(_ownKey, removes: true), PayloadKind.Bytes, []);
        if (_node.Driver.IsReplica && _members.Count > 0)
            WriteAddress(TopicCodecAndKey.Of(FreedTopic, "text"), TimeSpan.FromMilliseconds(SeedName.CacheMs));
    }

    /// <summary>Warns that a member is not dialled. Each problem is reported for the first member only.</summary>
    public void WarnOnce(string member, string problem)
    {
        if (_reportedProblems.Add(problem)) _node.Raise(RefusalOf(member, problem));
    }

    /// <summary>Reports a problem that keeps the node from joining until an operator acts, once per member.</summary>
    public void ReportErrorOnce(string member, string problem)
    {
        if (!_reportedProblems.Add($"{member}: {problem}")) return;
        var refused = RefusalOf(member, problem);
        _node.State.Events.Raise(refused, _node.State.Log.Next);
        _node.Driver.OnUnusableSeed(refused);
    }

    private static PeerRefused RefusalOf(string member, string problem) =>
        new(member, $"{problem}. Further occurrences are not reported", LinkEnd.Failure);

    private string? FindProblem(FloodAddress address)
    {
        if (_seeds.Contains(address.Text)) return null;
        if (!HostPatterns.Allow(_node.Settings.MemberHosts, address.Host))
            return "the member is not dialled, because its host is not in flood.member-hosts";
        if (HostPatterns.IsLoopback(address.Host) && !HostPatterns.IsLoopback(_node.Address.Host))
            return "the member is not dialled, because it has a loopback address; give it a public host name";
        return _members.Count >= MaxMembers && !_members.ContainsKey(address.Text)
            ? $"the member is not dialled, because {MaxMembers} are known; use service discovery for a larger flood"
            : null;
    }

    private void WriteAddress(TopicCodecAndKey topic, TimeSpan ttl) =>
        Write(topic.WithKey(_ownKey, ttl), PayloadKind.Text, Encoding.UTF8.GetBytes(_node.Address.Text));

    private void Write(TopicCodecAndKey subject, PayloadKind kind, byte[] body)
    {
        var request = new AppendRequest(kind, body, default, null) { Header = MessageHeader.Create(default, subject) };
        if (_node.State.SetKey(request, _node.At, out _) is { } rejection)
            WarnOnce("other members", $"this node cannot write its address to {Topic} ({rejection.Reason})");
    }
}
