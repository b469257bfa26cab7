using FloodActors.Overlays;

namespace FloodActors.Discovery.Tests;

/// <summary>
/// Simulates nodes that run <see cref="DiscoveredPeerSelector"/>, a service registry, and links, in virtual time with
/// one-second steps. A link is up while both ends are alive and either end dials the other.
/// </summary>
internal sealed class DiscoverySimulation(int seed, DiscoverySettings settings)
{
    private readonly Random _random = new(seed);
    private readonly Dictionary<string, DiscoveredPeerSelector> _alive = [];
    private readonly HashSet<string> _listed = [];
    private readonly HashSet<(string From, string To)> _dials = [];
    private readonly Dictionary<string, long> _nextLookup = [];
    private int _nextNodeNumber;

    public long Now { get; private set; }

    public IReadOnlyCollection<string> Alive => _alive.Keys;

    /// <summary>Selects the nodes whose lookups fail.</summary>
    public Func<string, bool> Fails { get; set; } = _ => false;

    /// <summary>Selects the addresses that lookup results omit.</summary>
    public Func<string, bool> Omits { get; set; } = _ => false;

    /// <summary>The maximum number of addresses in a lookup result. The subset is random.</summary>
    public int MaxLookupResults { get; set; } = int.MaxValue;

    public void Join(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var name = $"10.0.{_nextNodeNumber / 250}.{_nextNodeNumber % 250}:4053";
            _nextNodeNumber++;
            _alive.Add(name, settings.CreateSelector(name));
            _listed.Add(name);
            _nextLookup[name] = Now;
        }
    }

    /// <summary>
    /// Kills nodes. Their addresses stay in the registry unless <paramref name="deregister"/> is true.
    /// </summary>
    public void Kill(IEnumerable<string> names, bool deregister)
    {
        foreach (var name in names.ToList())
        {
            _alive.Remove(name);
            _dials.RemoveWhere(dial => dial.From == name);
            if (deregister) _listed.Remove(name);
        }
    }

    public void DeregisterDeadNodes() => _listed.IntersectWith(_alive.Keys);

    public IEnumerable<string> PickRandom(int count) =>
        _alive.Keys.Order(StringComparer.Ordinal).OrderBy(_ => _random.Next()).Take(count).ToList();

    public void Step(int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            Now += 1000;
            foreach (var (name, peers) in _alive)
            {
                if (_nextLookup[name] <= Now) LookUp(name, peers);
                var (dial, letGo) = peers.Reconcile(LinksOf(name).ToHashSet(), Now);
                foreach (var other in dial) _dials.Add((name, other));
                foreach (var other in letGo)
                {
                    // The other end sees a graceful close and does not redial.
                    _dials.Remove((name, other));
                    if (_alive.ContainsKey(other)) _dials.Remove((other, name));
                }
            }
        }
    }

    public IEnumerable<string> LinksOf(string name) => _dials
        .Where(dial => dial.From == name || dial.To == name)
        .Select(dial => dial.From == name ? dial.To : dial.From)
        .Where(_alive.ContainsKey).Distinct();

    public int LargestDegree() => _alive.Keys.Max(name => LinksOf(name).Count());

    public bool IsConnected()
    {
        var links = _dials.Where(d => _alive.ContainsKey(d.From) && _alive.ContainsKey(d.To))
            .SelectMany(d => new[] { d, (From: d.To, To: d.From) })
            .ToLookup(d => d.From, d => d.To);
        var reached = new HashSet<string> { _alive.Keys.First() };
        var next = new Queue<string>(reached);
        while (next.TryDequeue(out var name))
            foreach (var other in links[name])
                if (reached.Add(other)) next.Enqueue(other);
        return reached.Count == _alive.Count;
    }

    public DiscoveredPeerSelector this[string name] => _alive[name];

    /// <summary>Returns a snapshot of the links as (dialer, target) pairs.</summary>
    public IReadOnlySet<(string, string)> Links() => _dials.ToHashSet();

    /// <summary>Returns the links as pairs in address order, regardless of which end dialled.</summary>
    public IReadOnlySet<(string, string)> Pairs() => _dials.Select(dial =>
        string.CompareOrdinal(dial.From, dial.To) < 0 ? dial : (dial.To, dial.From)).ToHashSet();

    private void LookUp(string name, DiscoveredPeerSelector peers)
    {
        _nextLookup[name] = Now + (long)settings.Interval.TotalMilliseconds + _random.Next(0, 1000);
        if (Fails(name)) return;
        var found = _listed.Where(listed => !Omits(listed)).Order(StringComparer.Ordinal)
            .OrderBy(_ => MaxLookupResults < int.MaxValue ? _random.Next() : 0).Take(MaxLookupResults).ToHashSet();
        if (found.Count > 0) peers.OnFound(found, Now);
    }
}
