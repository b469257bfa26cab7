using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;

namespace FloodActors.Deployments;

/// <summary>Plays the orchestrator of a <see cref="ContainerScenario"/>, and consults the ledger after each event.
/// </summary>
internal sealed partial class ContainerRunner(ContainerScenario scenario)
    : NetworkRunner($"{scenario}", scenario.IPv6)
{
    private const string Production = "production", Staging = "staging", ClusterDomain = "svc.cluster.test";
    private const int FirstOldHost = 100;

    private readonly ConcurrentQueue<Replica> _replicas = [];
    private readonly Ledger _staging = new();
    private readonly ConcurrentQueue<Replica> _lost = [];
    private ServiceTemplate _template = ServiceTemplate.Read(scenario.Orchestrator);

    protected override IEnumerable<string> FindViolations() =>
        base.FindViolations().Concat(ServiceRules.FindViolations(Ledger, _staging));

    protected override async Task RunEventsAsync()
    {
        var dns = new CachingDnsServer(Resolve, TimeSpan.FromSeconds(scenario.DnsCacheSeconds));
        await Network.StartAsync(dns);
        if (scenario.IsAdoption) await AdoptAsync(dns);
        else for (var node = 0; node < scenario.Replicas; node++) Start(Production, node);
        var owner = await SettleServiceAsync();
        foreach (var one in scenario.Events)
        {
            var period = new Period(SettledAt);
            Note($"{one}");
            await (one switch
            {
                ContainerEvent.Kill or ContainerEvent.ReuseAfterKill => KillAsync(owner, period),
                ContainerEvent.ReuseAfterStop => ReplaceAsync(owner),
                ContainerEvent.LostMachine => LoseMachineAsync(period),
                ContainerEvent.CrashLoop => CorrectCrashLoopAsync(period),
                ContainerEvent.Scale => ScaleDownAndUpAsync(),
                ContainerEvent.LossOfAllPods => LoseAllPodsAsync(period),
                ContainerEvent.SurvivorRestart => RestartSurvivorAsync(period),
                ContainerEvent.MoveToStatefulSet => MoveToStatefulSetAsync(),
                _ => RollOutAsync(),
            });
            if (one is ContainerEvent.ReuseAfterKill or ContainerEvent.ReuseAfterStop) await ReuseAddressAsync(owner);
            owner = await SettleServiceAsync();
            period.To = SettledAt;
        }
    }

    /// <summary>Returns the replica that runs the singleton, once the service has settled.</summary>
    private async Task<Replica> SettleServiceAsync()
    {
        await AwaitProgressAsync();
        await SettleAsync();
        Replica? owner = null;
        await WaitAsync(
            () => (owner = Running(Production).FirstOrDefault(one => one.Run.RunsSingleton)) is not null
                ? [] : ["No replica runs the singleton."]);
        return owner!;
    }

    /// <summary>Replaces pods that run no node. Each stays until its successor is ready.</summary>
    private async Task AdoptAsync(CachingDnsServer dns)
    {
        for (var node = 0; node < scenario.Replicas; node++) await StartIdleHostAsync(FirstOldHost + node);
        // Another client fills the cache, so that the first answers omit the new pod.
        dns.Lookup($"{_template.ServiceName}.{Production}.{ClusterDomain}");
        for (var node = 0; node < scenario.Replicas; node++)
        {
            Start(Production, node);
            await AwaitProgressAsync();
            await StopIdleHostAsync(FirstOldHost + node);
        }

        var first = Ledger.Runs[0];
        await WaitAsync(
            () => first.Warnings.Count(line => line.Contains("refused every connection")) == 1
                ? [] : [$"{first.Name} has not warned exactly once of the old pods."]);
    }

    private async Task LoseMachineAsync(Period period)
    {
        await BeginFailureAsync(period);
        var (survivor, lost) = (Running(Production).First().Run, Running(Production).Skip(1).ToList());
        lost.ForEach(_lost.Enqueue);
        foreach (var replica in lost) await Network.UnplugAsync(replica.Host);
        await KillTogetherAsync(lost);
        var addresses = lost.ConvertAll(replica => $"{Network.AddressOf(replica.Host)}");
        await WaitAsync(() => addresses.SelectMany(FindMissingReports));
        // The reports and the readiness must outlast several lookups and redials.
        await Task.Delay(TimeSpan.FromSeconds(15));
        await WaitAsync(() => addresses.SelectMany(FindMissingReports));
        lost.ForEach(replica => StartSuccessor(replica));
        await AwaitProgressAsync();
        if (survivor.Readiness.Last().From > period.From) survivor.Violations.Enqueue("The survivor became unready.");

        IEnumerable<string> FindMissingReports(string address)
        {
            if (!survivor.Warnings.Any(line => line.Contains(address) && line.Contains("is unreachable")))
                yield return $"{survivor.Name} has not warned that {address} is unreachable.";
            if (survivor.Health.Split("lost peers:") is not [_, var peers] || !peers.Contains(address))
                yield return $"{survivor.Name} does not list {address} as lost: {survivor.Health}";
        }
    }

    /// <summary>Replaces the replicas from the highest ordinal to the lowest, as a StatefulSet does.</summary>
    private async Task RollOutAsync()
    {
        foreach (var replica in Running(Production).Reverse()) await ReplaceAsync(replica);
    }

    private async Task ReplaceAsync(Replica replica)
    {
        if (!_template.Surges) await StopAsync(replica);
        var successor = StartSuccessor(replica).Run;
        await WaitAsync(() => successor.IsReady, $"{successor.Name} is ready");
        if (_template.Surges) await StopAsync(replica);
    }

    private async Task StopAsync(params List<Replica> replicas)
    {
        Note($"Stopping {string.Join(" and ", replicas.Select(replica => replica.Run.Name))}");
        var stopping = Stopwatch.StartNew();
        await Task.WhenAll(replicas.Select(replica => replica.Process.SignalAsync("TERM")));
        foreach (var replica in replicas)
        {
            await WaitAsync(() => replica.Process.Exited.IsCompleted, $"{replica.Run.Name} has stopped");
            if (stopping.Elapsed > _template.GracePeriod) replica.Run.Violations.Enqueue("The grace period expired.");
            await Network.ReleaseAsync(replica.Host);
        }
    }

    private async Task KillAsync(Replica replica, Period period)
    {
        await BeginFailureAsync(period);
        await KillTogetherAsync([replica]);
        StartSuccessor(replica);
    }

    private async Task KillTogetherAsync(List<Replica> replicas, long? durableUntil = null)
    {
        Note($"Killing {string.Join(" and ", replicas.Select(replica => replica.Run.Name))}");
        await Task.WhenAll(replicas.Select(replica => replica.Process.KillAsync()));
        var kill = (durableUntil ?? SettledAt, Stopwatch.GetTimestamp());
        foreach (var replica in replicas)
        {
            replica.Run.Kill = kill;
            await Network.ReleaseAsync(replica.Host);
        }
    }

    /// <summary>Starts another flood at a free address, and lets it publish for several redial intervals.</summary>
    private async Task ReuseAddressAsync(Replica ended)
    {
        await Task.Delay(TimeSpan.FromSeconds(5));
        var stranger = Start(Staging, node: 0, ended.Host).Run;
        await WaitAsync(
            () => stranger.ReadyAt is { } readyAt && stranger.HasPublishedAfter(readyAt + (5 * Stopwatch.Frequency)),
            $"{stranger.Name} publishes");
    }

    private Replica StartSuccessor(Replica replica)
    {
        if (_template.KeepsStore) return Start(Production, replica.Run.Node);
        replica.Run.RetiredAfter = SettledAt;
        return Start(Production, node: Ledger.Runs.Count);
    }

    private Replica Start(string stage, int node, int? reusedHost = null)
    {
        // Addresses do not rise with age, because the product may order members by address.
        var host = reusedHost ?? 10 + ((_replicas.Count + 1) * 37 % 89);
        var ledger = stage == Production ? Ledger : _staging;
        var name = $"{stage}{node}.{ledger.Runs.Count(run => run.Node == node) + 1}";
        var disk = DiskOf(_template.KeepsStore ? $"{stage}{node}" : name);
        var environment = new Dictionary<string, string>(_template.Environment);
        environment["Flood__Store__Path"] = Path.Combine(disk, Path.GetFileName(environment["Flood__Store__Path"]));
        // Only the label guards against a stale DNS answer. Without a cache, the floods must stay apart regardless.
        if (stage == Staging && scenario.DnsCacheSeconds > 0) environment["Flood__Label"] += $"-{Staging}";
        var container = Network.CommandOf(host, $"{_template.ServiceName}-{node}", $"{stage}.{ClusterDomain}");
        var run = new NodeRun(node, name, ReplicaApplication.SubscribersOf(hasStore: true));

        Note($"Starting {name} at {Network.AddressOf(host)}");
        var replica = new Replica(stage, host, StartReplica(run, container, environment, disk));
        _replicas.Enqueue(replica);
        ledger.Runs.Add(replica.Run);
        return replica;
    }

    private IEnumerable<Replica> Running(string stage) =>
        _replicas.Where(one => one.Stage == stage && one.Run.ExitedAt is null).OrderBy(one => one.Run.Node);

    private IPAddress[] Resolve(string name) =>
        name.Split('.', 3) is [var service, var stage, ClusterDomain] && service == _template.ServiceName
            ? [.. ListedHosts(stage).Select(Network.AddressOf)]
            : [];

    private IEnumerable<int> ListedHosts(string stage) => Running(stage)
        .Where(one => _template.ListsUnready || one.Run.IsReady).Select(one => one.Host)
        .Union(stage == Production ? [.. IdleHosts, .. _lost.Select(one => one.Host)] : []);

    private sealed record Replica(string Stage, int Host, NodeProcess Process)
    {
        public NodeRun Run => Process.Run;
    }
}
