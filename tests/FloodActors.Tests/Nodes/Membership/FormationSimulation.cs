using static FloodActors.Tests.InMemoryNodeNetwork;

namespace FloodActors.Tests.Nodes;

/// <summary>How the nodes of a <see cref="FormationSimulation"/> find each other.</summary>
public enum FormationLayout
{
    /// <summary>Each node advertises its host name, and the first is the only seed.</summary>
    OneSeed,

    /// <summary>Each node advertises its host name, and is a seed.</summary>
    AllSeeds,

    /// <summary>The seed and each advertised address are drawn from a name, another name and an IP address.</summary>
    Aliases,

    /// <summary>The seed is the name of a service. Each replacement of a replica gets a new address.</summary>
    Service,

    /// <summary>Discovery looks up the same service.</summary>
    Discovery,
}

/// <summary>
/// Draws a start order, DNS answers and faults, and checks that the flood makes progress: once the faults stop, every
/// node is linked and ready within a bound, or has logged that it waits for a silent replica.
/// </summary>
internal sealed class FormationSimulation
{
    /// <summary>A DNS cache entry lasts 30 s, a silent address is reported after 45 s, and lookups are 10 s apart.
    /// </summary>
    private const int BoundSeconds = 100;

    private const int FirstStaleId = 200;

    private readonly FormationLayout _layout;
    private readonly Random _random;
    private readonly InMemoryNodeNetwork _network;
    private readonly FloodSettings _settings;
    private readonly int _count;
    private readonly int _cacheMs;
    private readonly List<int> _stale = []; // addresses that the seed's name lists, although no node runs there
    private readonly Dictionary<(string Host, int Cache), (long Until, int[] Answer)> _caches = [];
    private readonly Dictionary<Instance, List<Instance>> _joining = []; // with the nodes that were ready at its start
    private readonly List<string> _timeline = [];
    private bool _isDnsDown;
    private int _lastId;

    public FormationSimulation(FormationLayout layout, int seed)
    {
        (_layout, _random, _network) = (layout, new Random(seed), new InMemoryNodeNetwork(seed));
        (_count, _cacheMs) = (Pick(1, 2, 2, 3, 3, 4, 5, 14), Pick(0, 5000, 30_000));
        (_lastId, _network.Dns) = (_count, LookUp);
        string[] seeds = layout switch
        {
            FormationLayout.OneSeed or FormationLayout.Aliases => [HostOf(1)],
            FormationLayout.AllSeeds => [.. Enumerable.Range(1, _count).Select(HostOf)],
            FormationLayout.Service => [ServiceName],
            _ => [],
        };
        _settings = new FloodSettings
        {
            Seeds = [.. seeds.Select(host => $"{host}:{ReplicaPort}")],
            Label = Pick("", "production"),
            StayReady = Pick(false, true),
        };
        Record($"{layout}, seed {seed}: {string.Join(',', seeds)}, label '{_settings.Label}', cache {_cacheMs} ms");
    }

    private bool IsService => _layout is FormationLayout.Service or FormationLayout.Discovery;

    private List<Instance> Nodes => [.. _network.Running.Values];

    public void Run()
    {
        for (var left = Pick(0, 0, 1, 3); left > 0; left--) AddStale(FirstStaleId + left, Pick(true, true, false));
        foreach (var id in Enumerable.Range(1, _count).OrderBy(_ => _random.Next()))
        {
            Start(id);
            Advance(Pick(0, 0, 1, 8));
        }
        var faults = Pick(0, 2, 6);
        for (var left = faults; left > 0; left--)
        {
            InjectFault();
            Advance(Pick(0, 1, 8, 40));
        }
        Record("the faults stop");
        _isDnsDown = false;
        _network.CutOff.Clear();
        Advance(BoundSeconds);
        CheckProgress();
        if (faults == 0 && _stale.Count == 0 && _layout != FormationLayout.Aliases) CheckQuiet();
    }

    private void InjectFault()
    {
        var id = Pick([.. _network.Running.Keys]);
        switch (_random.Next(4))
        {
            case 0:
                _isDnsDown = !_isDnsDown;
                Record(_isDnsDown ? "DNS fails" : "DNS recovers");
                break;
            case 1:
                if (!_network.CutOff.Remove(id)) _network.CutOff.Add(id);
                Record($"cut off: {string.Join(',', _network.CutOff)}");
                break;
            default:
                Replace(id, isKilled: Pick(true, false));
                break;
        }
    }

    private void Replace(int id, bool isKilled)
    {
        Record($"{id} {(isKilled ? "is killed" : "leaves")}");
        if (isKilled) _network.Kill(id);
        else _network.Running[id].Node.Leave(new CallResultRecorder<FlushResult>(), _network.At);
        while (_network.Running.ContainsKey(id)) Advance(1);
        if (IsService && isKilled && Pick(true, false)) AddStale(id, refuses: Pick(true, false));
        else if (Pick(true, false)) _network.Refusing.Add(id);
        Advance(Pick(0, 1, 8));
        Start(IsService ? ++_lastId : id);
    }

    private void AddStale(int id, bool refuses)
    {
        Record($"{id} stays listed, and {(refuses ? "refuses" : "is silent")}");
        _stale.Add(id);
        if (refuses) _network.Refusing.Add(id);
    }

    private void Start(int id)
    {
        var ready = Nodes.FindAll(other => other.Node.HasCaughtUp);
        var node = _network.StartReplica(id, _settings, IsService ? null : HostOf(id));
        if (_layout == FormationLayout.Discovery) node.Discover();
        _joining[node] = ready;
        Record($"{id} starts as {node.Address.Host}");
    }

    private string HostOf(int id) => _layout == FormationLayout.Aliases
        ? Pick($"node-{id}.invalid", $"node-{id}.other.invalid", $"192.0.2.{id}") : $"node-{id}.invalid";

    private int[] LookUp(Instance node, string host)
    {
        if (_isDnsDown) return [];
        var key = (host, node.Id % 2);
        if (_caches.TryGetValue(key, out var cached) && _network.At.Now < cached.Until) return cached.Answer;
        var id = IsService ? 0 : int.Parse(host.Split('-', '.')[1], provider: null);
        int[] answer = IsService ? [.. _stale, .. _network.Running.Keys] : id == 1 ? [.. _stale, id] : [id];
        return (_caches[key] = (_network.At.Now + _cacheMs, answer)).Answer;
    }

    private void Advance(int seconds)
    {
        for (var step = 0; step < 2 * seconds; step++)
        {
            _network.Advance(0.5, tickMs: 500);
            foreach (var node in Nodes) CheckReadiness(node);
        }
    }

    private void CheckReadiness(Instance node)
    {
        if (!node.Node.HasCaughtUp)
            Check(!_settings.StayReady || _joining.ContainsKey(node), node, "has not stayed ready");
        else if (_joining.Remove(node, out var ready) && IsService && ready.Exists(other => !other.Node.HasEnded))
            Check(_network.Reachable(node.Id).Except([node.Id]).Any(MayHaveData), node, "has started a second flood");

        // With discovery, new nodes that reach only each other form a flood.
        bool MayHaveData(int id) => _layout == FormationLayout.Discovery || !_joining.ContainsKey(_network.Running[id]);
    }

    private void CheckProgress()
    {
        var silent = _stale.Except(_network.Refusing).Select(id => $"192.0.2.{id}:").ToList();
        // A seed that advertises its name is known to be one node, so its other addresses cannot be replicas.
        var mayWait = _layout is not (FormationLayout.OneSeed or FormationLayout.AllSeeds);
        foreach (var node in Nodes)
        {
            Check(_network.CountReachable(node.Id) == _count, node, "is not linked with the others");
            var hasReportedWait = node.HasLoggedError
                && node.Events.OfType<PeerRefused>().Any(refused => silent.Exists(refused.Peer.Contains));
            Check(node.Node.HasCaughtUp || (mayWait && hasReportedWait), node, "is not ready, and has not said why");
        }
    }

    private void CheckQuiet()
    {
        foreach (var node in Nodes)
        {
            var hasWarned = node.Events.Exists(e => e is PeerRefused or PeerUnreachable { MayBeStarting: false });
            Check(!hasWarned, node, "has warned about a correct configuration");
        }
    }

    private void Check(bool holds, Instance node, string failure)
    {
        if (holds) return;
        Record($"{node.Id} {failure}. Its events:");
        Assert.Fail(string.Join('\n', _timeline.Concat(node.Events.Select(e => $"  {e}"))));
    }

    private void Record(string step) => _timeline.Add($"{_network.At.Now / 1000.0,6:F1} s: {step}");

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
