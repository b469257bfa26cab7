using FloodActors.Subscriptions;

namespace FloodActors.Simulation.Tests;

/// <summary>A subscription that begins at a time of the simulation, and lasts until its node stops.</summary>
/// <param name="Owner">Names the same subscriber in every run; null for a client that never returns.</param>
/// <param name="Description">What the node learns of the subscriber.</param>
/// <param name="AtMs">When the subscriber starts.</param>
internal sealed record PlannedSubscription(string? Owner, SubscriptionDescription Description, long AtMs);

/// <summary>One run of the application. Its subscribers end at <c>StopMs</c>, and its node then leaves.</summary>
internal sealed record PlannedRun(long StartMs, long StopMs, List<PlannedSubscription> Subscriptions);

/// <summary>
/// Generates the graceful restarts of an application while its peers publish and the network has short faults. The
/// application has a handler class, subscribers that may be late or skip a run, and clients that never return.
/// </summary>
internal sealed class RestartPositionSchedule
{
    public const int Application = 0;
    public const string Topic = "orders";
    public const string HandlerClass = "OrderHandler";
    public const string NamedActor = "/user/ledger";

    private readonly SeededRandom _random;
    private readonly List<SimulatedFault> _faults = [];
    private readonly int _peers;

    public RestartPositionSchedule(ulong seed)
    {
        _random = new SeededRandom(seed ^ 0x72657374617274);
        _peers = 1 + _random.Next(2);
        var (now, users) = (0L, _random.Chance(0.25) ? 300 : _random.Next(4));
        for (var remaining = 3 + _random.Next(3); remaining > 0; remaining--)
        {
            var isShort = remaining > 1 && _random.Chance(0.25);
            var run = new PlannedRun(now, now + (isShort ? _random.Between(400, 2000) : 9000), []);
            AddSubscriptions(run, users);
            if (!isShort) AddFault(run);
            Runs.Add(run);
            var (leaveAt, downtime) = (run.StopMs + _random.Between(1, 300), _random.Between(1500, 4000));
            _faults.Add(new LeaveFault(Ms(leaveAt), Ms(downtime), Application, Restarts: remaining > 1));
            now = leaveAt + downtime;
        }
        Options = new SimulationOptions
        {
            Topology = Topology.Complete(1 + _peers),
            Seed = seed,
            Settings = new FloodSettings
            {
                MessageId = _random.Chance(0.5) ? MessageIdMode.Content : MessageIdMode.Sequence,
            },
            Network = new NetworkConditions { Latency = Ms(_random.Between(1, 20)), Jitter = Ms(_random.Next(3)) },
            Disks = Enumerable.Range(0, 1 + _peers).Where(_ => _random.Chance(0.35)).ToHashSet(),
            Appends = Publish(untilMs: Runs[^1].StopMs - 2000),
            Faults = _faults,
            BothEndsDial = true,
        };
    }

    public SimulationOptions Options { get; }

    public List<PlannedRun> Runs { get; } = [];

    private void AddSubscriptions(PlannedRun run, int users)
    {
        Add(HandlerClass, HandlerClass, Topic, run.StartMs + _random.Between(1, 200));
        foreach (var identity in new[] { NamedActor, SubscriberIdentity.Lambda })
            if (_random.Chance(0.85)) Add(identity, identity, Topic, AnyTime());
        for (var clients = _random.Next(6); clients > 0; clients--)
        {
            var identity = _random.Pick<string>(
                [SubscriberIdentity.Enumeration, SubscriberIdentity.Lambda, $"/user/client-{RandomName()}"]);
            Add(owner: null, identity, Topic, AnyTime());
        }
        for (var user = 0; user < users; user++)
            Add(owner: null, SubscriberIdentity.Enumeration, $"user.{RandomName()}", AnyTime());

        long AnyTime() => _random.Between(run.StartMs + 1, _random.Chance(0.4) ? run.StartMs + 200 : run.StopMs - 100);

        void Add(string? owner, string identity, string topic, long atMs) => run.Subscriptions.Add(new(
            owner, new(topic) { Identity = identity, Resumes = true, IsRegistered = owner == HandlerClass }, atMs));
    }

    private void AddFault(PlannedRun run)
    {
        var (at, length) = (Ms(run.StartMs + _random.Between(0, 2000)), Ms(_random.Between(50, 1500)));
        var peer = 1 + _random.Next(_peers);
        _faults.Add(_random.Next(4) switch
        {
            0 => new LinkFailureFault(at, Application, peer),
            1 => new CutFault(at, length, peer, Application, BothWays: _random.Chance(0.5)),
            2 => new FreezeFault(at, length, peer),
            _ => new SlowLinkFault(Ms(run.StartMs), length, Application, peer, Ms(_random.Between(20, 300))),
        });
    }

    private List<SimulatedAppend> Publish(long untilMs)
    {
        List<SimulatedAppend> appends = [];
        for (var at = 300L; at < untilMs; at += _random.Between(1, 200))
            appends.Add(new SimulatedAppend(Ms(at), 1 + _random.Next(_peers), Size: 16, Content: appends.Count)
            {
                Topic = _random.Chance(0.7) ? Topic : "other",
            });
        return appends;
    }

    /// <summary>Returns a long name that compresses badly, so that a few hundred fill a record of positions.</summary>
    private string RandomName() => string.Concat(Enumerable.Range(0, 7).Select(_ => $"{_random.NextULong():x16}"));

    private static TimeSpan Ms(long milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
