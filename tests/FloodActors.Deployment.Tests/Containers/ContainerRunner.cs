using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;

namespace FloodActors.Deployments;

/// <summary>Plays the orchestrator of a <see cref="ContainerScenario"/>, and consults the ledger after each event.
/// </summary>
internal sealed class ContainerRunner(ContainerScenario scenario) : Runner($"{scenario}")
{
    private const string Production = "production", Staging = "staging", ClusterDomain = "svc.cluster.test";

    private readonly ServiceTemplate _template = ServiceTemplate.Read(scenario.Orchestrator);
    private readonly ContainerNetwork _network = new(scenario.IPv6);
    private readonly ConcurrentQueue<Replica> _replicas = [];
    private readonly Ledger _staging = new();

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _network.DisposeAsync();
    }

    protected override IEnumerable<string> FindViolations() =>
        base.FindViolations().Concat(ServiceRules.FindViolations(Ledger, _staging));

    protected override async Task RunEventsAsync()
    {
        await _network.StartAsync(new CachingDnsServer(Resolve, TimeSpan.FromSeconds(scenario.DnsCacheSeconds)));
        for (var node = 0; node < scenario.Replicas; node++) Start(Production, node);
        var owner = await SettleServiceAsync();
        foreach (var one in scenario.Events)
        {
            var period = new Period(SettledAt);
            Note($"{one}");
            if (one is ContainerEvent.Kill or ContainerEvent.ReuseAfterKill) await KillAsync(owner, period);
            else if (one == ContainerEvent.ReuseAfterStop) await ReplaceAsync(owner);
            else foreach (var replica in Running(Production).Reverse()) await ReplaceAsync(replica);
            if (one is ContainerEvent.ReuseAfterKill or ContainerEvent.ReuseAfterStop) await ReuseAddressAsync(owner);
            owner = await SettleServiceAsync();
            period.To = SettledAt;
        }
    }

    /// <summary>Returns the replica that runs the singleton, once the service has settled.</summary>
    private async Task<Replica> SettleServiceAsync()
    {
        await SettleAsync();
        Replica? owner = null;
        await WaitAsync(
            () => (owner = Running(Production).FirstOrDefault(one => one.Run.RunsSingleton)) is not null,
            "a replica runs the singleton");
        return owner!;
    }

    private async Task ReplaceAsync(Replica replica)
    {
        if (!_template.Surges) await StopAsync(replica);
        var successor = StartSuccessor(replica).Run;
        await WaitAsync(() => successor.IsReady, $"{successor.Name} is ready");
        if (_template.Surges) await StopAsync(replica);
    }

    private async Task StopAsync(Replica replica)
    {
        Note($"Stopping {replica.Run.Name}");
        var stopping = Stopwatch.StartNew();
        await replica.Process.SignalAsync("TERM");
        await WaitAsync(() => replica.Process.Exited.IsCompleted, $"{replica.Run.Name} has stopped");
        if (stopping.Elapsed > _template.GracePeriod) replica.Run.Violations.Enqueue("The grace period expired.");
        await _network.ReleaseAsync(replica.Host);
    }

    private async Task KillAsync(Replica replica, Period period)
    {
        Ledger.Failures.Add(period);
        // A group may repeat what it finished just before a failure, so those messages must lie within the period.
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        Note($"Killing {replica.Run.Name}");
        await replica.Process.KillAsync();
        replica.Run.Kill = (SettledAt, Stopwatch.GetTimestamp());
        await _network.ReleaseAsync(replica.Host);
        StartSuccessor(replica);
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
        if (scenario.Orchestrator == Orchestrator.StatefulSet) return Start(Production, replica.Run.Node);
        replica.Run.RetiredAfter = SettledAt;
        return Start(Production, node: Ledger.Runs.Count);
    }

    private Replica Start(string stage, int node, int? reusedHost = null)
    {
        // Addresses do not rise with age, because the product may order members by address.
        var host = reusedHost ?? 10 + ((_replicas.Count + 1) * 37 % 89);
        var ledger = stage == Production ? Ledger : _staging;
        var name = $"{stage}{node}.{ledger.Runs.Count(run => run.Node == node) + 1}";
        var disk = Directory.CreateDirectory(Path.Combine(Folder, $"{stage}{node}")).FullName;
        var environment = new Dictionary<string, string>(_template.Environment);
        environment["Flood__Store__Path"] = Path.Combine(disk, Path.GetFileName(environment["Flood__Store__Path"]));
        // Only the label guards against a stale DNS answer. Without a cache, the floods must stay apart regardless.
        if (stage == Staging && scenario.DnsCacheSeconds > 0) environment["Flood__Label"] += $"-{Staging}";
        string[] command =
        [
            .. _network.CommandOf(host, $"{_template.ServiceName}-{node}", $"{stage}.{ClusterDomain}"),
            "env", .. environment.Select(variable => $"{variable.Key}={variable.Value}"),
            .. Worker.Command, nameof(ReplicaApplication), name,
        ];

        Note($"Starting {name} at {_network.AddressOf(host)}");
        var replica = new Replica(stage, host, new(new(node, name, ReplicaApplication.Subscribers), command, disk));
        _replicas.Enqueue(replica);
        Processes.Add(replica.Process);
        ledger.Runs.Add(replica.Run);
        return replica;
    }

    private IEnumerable<Replica> Running(string stage) =>
        _replicas.Where(replica => replica.Stage == stage && replica.Run.ExitedAt is null);

    private IPAddress[] Resolve(string name) =>
        name.Split('.', 3) is [var service, var stage, ClusterDomain] && service == _template.ServiceName
            ? [.. Running(stage).Where(one => _template.ListsUnready || one.Run.IsReady)
                .Select(one => _network.AddressOf(one.Host))]
            : [];

    private sealed record Replica(string Stage, int Host, NodeProcess Process)
    {
        public NodeRun Run => Process.Run;
    }
}
