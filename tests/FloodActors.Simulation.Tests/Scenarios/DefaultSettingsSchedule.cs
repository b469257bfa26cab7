namespace FloodActors.Simulation.Tests;

/// <summary>
/// Generates the life of a deployment with default settings: a cold start, then scale-out, restarts, kills, cuts and
/// short-lived publishers, one after another. Each step has more traffic than <c>capacity</c> holds.
/// </summary>
internal sealed class DefaultSettingsSchedule
{
    /// <summary>The short-lived publisher, which dials every other node.</summary>
    private const int Job = 0;

    private readonly SeededRandom _random;
    private readonly List<SimulatedAppend> _appends = [];
    private readonly List<SimulatedFault> _faults = [];
    private readonly List<int> _running = [];
    private readonly Queue<int> _spare = new();
    private double _now;

    private DefaultSettingsSchedule(ulong seed) => _random = new SeededRandom(seed ^ 0x64656661756C74);

    public static SimulationOptions Create(ulong seed) => new DefaultSettingsSchedule(seed).Build(seed);

    /// <summary>
    /// Gives about half of the nodes a store, from which they serve the catch-up window to the other nodes.
    /// </summary>
    public static SimulationOptions CreateWithStores(ulong seed)
    {
        var (options, random) = (Create(seed), new SeededRandom(seed));
        var stores = Enumerable.Range(0, options.Topology.Nodes).Where(_ => random.Chance(0.5));
        return options with { Disks = stores.ToHashSet() };
    }

    private SimulationOptions Build(ulong seed)
    {
        var (founders, spares) = (_random.Next(2) + 2, _random.Next(3));
        for (var node = 1; node <= founders; node++)
        {
            var startedAt = _random.Between(0, 300);
            Start(node, startedAt);
            if (_random.Chance(0.5)) Publish([node], startedAt + 0.1, duration: _random.Between(0, 50));
        }
        for (var i = 1; i <= spares; i++) _spare.Enqueue(founders + i);
        var hasJobRun = false;
        for (var steps = _random.Next(3); steps > 0; steps--)
        {
            _now += 8000;
            switch (_random.Next(5))
            {
                case 0 when _spare.Count > 0: ScaleOut(); break;
                case 1 when !hasJobRun: hasJobRun = RunJob(); break;
                case 2: Cut(); break;
                default: Restart(); break;
            }
        }
        return new SimulationOptions
        {
            Topology = Topology.Complete(1 + founders + spares),
            Seed = seed,
            Settings = new FloodSettings
            {
                MessageId = _random.Chance(0.8) ? MessageIdMode.Content : MessageIdMode.Sequence,
            },
            Network = new NetworkConditions { Latency = Ms(_random.Between(1, 20)), Jitter = Ms(_random.Next(3)) },
            Appends = _appends,
            Faults = _faults,
            Absent = hasJobRun ? [.. _spare] : [Job, .. _spare],
            BothEndsDial = true,
        };
    }

    private void ScaleOut()
    {
        Publish([.. _running], _now, duration: 150, count: 300);
        while (_spare.TryDequeue(out var node)) Start(node, _now + _random.Between(0, 150));
    }

    private bool RunJob()
    {
        _faults.Add(new CrashFault(TimeSpan.Zero, Ms(_now), Job, Restarts: true));
        Publish([Job], _now + 0.1, duration: 0, count: _random.Chance(0.5) ? 1 : 150);
        _faults.Add(new LeaveFault(Ms(_now + 0.2), TimeSpan.Zero, Job, Restarts: false));
        return true;
    }

    private void Cut()
    {
        var length = _random.Chance(0.9) ? _random.Between(100, 9000) : _random.Between(125_000, 600_000);
        _faults.Add(new BlackholeFault(Ms(_now), Ms(length), _random.Pick<int>([.. _running])));
        Publish([.. _running], _now, length, count: 250);
        _now += length;
    }

    private void Restart()
    {
        var node = _random.Pick<int>([.. _running]);
        var length = _random.Chance(0.97) ? _random.Between(100, 7000) : _random.Between(125_000, 600_000);
        _faults.Add(_random.Chance(0.5)
            ? new LeaveFault(Ms(_now), Ms(length), node, Restarts: true)
            : new CrashFault(Ms(_now), Ms(length), node, Restarts: true));
        Publish([.. _running], _now - 20, length + 100, count: 250);
        _now += length;
    }

    /// <summary>Delays a node's first start, by killing it before it can do anything.</summary>
    private void Start(int node, double at)
    {
        if (at > 0) _faults.Add(new CrashFault(TimeSpan.Zero, Ms(at), node, Restarts: true));
        _running.Add(node);
    }

    private void Publish(int[] nodes, double from, double duration, int count = 130)
    {
        for (var i = 0; i < count; i++)
        {
            var at = Ms(from + (duration * i / count));
            _appends.Add(new SimulatedAppend(at, _random.Pick<int>(nodes), Size: 16, Content: _appends.Count));
        }
    }

    private static TimeSpan Ms(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
