using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Starts a scenario's nodes, applies its events under traffic, and consults the ledger after each.</summary>
internal sealed class ScenarioRunner(Scenario scenario) : Runner($"{scenario}")
{
    private readonly Deployment _deployment = scenario.Deployment;

    // Every address leads through a proxy, so that the checker can cut the network.
    private readonly List<(int Port, TcpProxy Proxy)> _addresses =
    [
        .. Enumerable.Range(0, Deployment.JobNode + 1).Select(_ => FreePort.Next())
            .Select(port => (port, new TcpProxy(port))),
    ];

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _addresses.ForEach(address => address.Proxy.Dispose());
    }

    protected override async Task RunEventsAsync()
    {
        // Nodes that have not met yet are like the sides of a network partition.
        var coldStart = new Period(From: 0);
        Ledger.Failures.Add(coldStart);
        for (var node = 0; node < Deployment.InitialNodes; node++) Start(node);
        await SettleAsync();
        coldStart.To = SettledAt;
        foreach (var one in scenario.Events) await RunEventAsync(one);
        if (_deployment.Topology == Topology.Seeds) await RetireSeedAsync();
    }

    /// <summary>Stops the only seed for good, which splits the members unless they have dialled each other.</summary>
    private async Task RetireSeedAsync()
    {
        Current(0).Run.RetiredAfter = SettledAt;
        await StopAsync(0);
        await SettleAsync();
    }

    private async Task RunEventAsync(DeploymentEvent one)
    {
        await AwaitMeshAsync();
        var period = new Period(SettledAt);
        if (one.BurstMegabytes > DeploymentEvent.BurstWithinWindow) Ledger.Overloads.Add(period);
        if (one.Kind is EventKind.Kill or EventKind.Freeze or EventKind.CutOff || !_deployment.HasRedundantLinks())
            await BeginFailureAsync(period);
        else await Task.Delay(TimeSpan.FromMilliseconds(500));
        Note($"{one}");
        await ApplyAsync(one);
        await SettleAsync();
        period.To = SettledAt;
    }

    /// <summary>
    /// Waits for the redundant links on which an event's rules rely. The ledger can settle without one of them, because
    /// the third node relays. On Akka's own transport, two dials that cross can leave a link down.
    /// </summary>
    private async Task AwaitMeshAsync()
    {
        if (!scenario.Workload.PlainSystem) return;
        if (_deployment is not { Topology: Topology.Mesh, Host: not HostKind.Cluster }) return;
        for (var node = 0; node < Deployment.InitialNodes; node++)
            await AwaitLinkAsync(node, peer: (node + 1) % Deployment.InitialNodes);
    }

    /// <summary>A link that stays down breaks a rule, so CI does not retry the scenario.</summary>
    private Task AwaitLinkAsync(int node, int peer)
    {
        var run = Current(node).Run;
        var earlierReports = run.LinkedPeers.Count;
        Current(node).RequestLinkReport($"node{peer}");
        return WaitAsync(
            () => run.LinkedPeers.Count > earlierReports ? [] : [$"{run.Name} has no link with node{peer}."]);
    }

    private async Task ApplyAsync(DeploymentEvent one)
    {
        var node = one.Node;
        switch (one.Kind)
        {
            case EventKind.Restart:
                await StopAsync(node);
                await PassOutageAsync(one);
                Start(node);
                break;
            case EventKind.RollingRestart:
                for (var next = 0; next < Deployment.InitialNodes; next++) await RestartAsync(next);
                break;
            case EventKind.OverlappingRestarts:
                await StopAsync(node);
                await PassOutageAsync(one);
                var peer = _deployment.FirstPeerOf(node);
                await StopAsync(peer);
                var restarted = Start(peer);
                await WaitAsync(() => !restarted.Run.Published.IsEmpty, $"node {peer} publishes");
                // A cluster member publishes before joining. The peer must link before the stopped node returns,
                // because that node lacks the peer's saved position, and a first link with it would allow repeats.
                if (_deployment.Host == HostKind.Cluster && !_deployment.HasStore(peer))
                    await WaitAsync(() => restarted.Run.IsReady, $"{restarted.Run.Name} is ready");
                Start(node, isForgotten: true);
                break;
            case EventKind.Kill:
                await Current(node).KillAsync();
                Current(node).Run.Kill = (SettledAt, Stopwatch.GetTimestamp());
                await PassOutageAsync(one);
                Start(node);
                break;
            case EventKind.Freeze:
                await Current(node).SignalAsync("STOP");
                await PassOutageAsync(one);
                await Current(node).SignalAsync("CONT");
                break;
            case EventKind.CutOff:
                // A proxy cannot tell its clients apart, so other links to the node's peers are cut too.
                var proxies = _deployment.DialledBy(node).Append(node).Select(end => _addresses[end].Proxy).ToList();
                // If only one end of a link fails to dial, Akka.Remote restarts its numbering of system messages, and
                // later quarantines the member. Cut the added node in both directions too.
                if (_deployment.Host == HostKind.Cluster) proxies.Add(_addresses[Deployment.AddedNode].Proxy);
                proxies.ForEach(proxy => proxy.Cut());
                await PassOutageAsync(one);
                _addresses[node].Proxy.Heal();
                if (_deployment.Topology == Topology.Chain) await Task.Delay(TimeSpan.FromSeconds(5));
                proxies.ForEach(proxy => proxy.Heal());
                break;
            case EventKind.ScaleOut:
                Start(node);
                await PassOutageAsync(one);
                break;
            case EventKind.ShortJob:
                Start(node);
                await StopAsync(node);
                break;
        }
    }

    private NodeProcess Start(int node, bool isForgotten = false)
    {
        var identity = new NodeIdentity(
            scenario.Seed, node, Run: Ledger.Runs.Count(run => run.Node == node) + 1, _addresses[node].Port,
            [.. _addresses.Select(address => address.Proxy.Port)], Folder);
        Note($"Starting {identity.RunName}");
        var process = new NodeProcess(
            new NodeRun(node, identity.RunName, scenario.Workload.SubscribersOf(_deployment, node, isForgotten)),
            identity, _deployment.MemoryLimit);
        Processes.Add(process);
        Ledger.Runs.Add(process.Run);
        return process;
    }

    /// <summary>Restarts a node, and waits for its readiness as an orchestrator does.</summary>
    private async Task RestartAsync(int node)
    {
        await StopAsync(node);
        var run = Start(node).Run;
        await WaitAsync(() => run.IsReady, $"{run.Name} is ready");
        // Wait until the added node of a mesh has dialled again, which Akka's retry gate delays in a plain system.
        // Nobody dials that node, so it would be partitioned if its last peer stopped first.
        if (node == 0 && scenario.Workload.PlainSystem && _deployment.Topology == Topology.Mesh
            && Ledger.Runs.Exists(one => one is { Node: Deployment.AddedNode, ExitedAt: null }))
            await AwaitLinkAsync(node, Deployment.AddedNode);
        // A neighbour whose only link is still down is not ready either. Without a store, its stop would lose messages.
        var next = (node + 1) % Deployment.InitialNodes;
        if (_deployment.HasRedundantLinks() || _deployment.HasStore(next)) return;
        await WaitAsync(
            () => Current(next).Run.Subscribers.SelectMany(one => one.Calls)
                .Any(call => call.Order.Publisher.StartsWith($"{run.Name}-", StringComparison.Ordinal)),
            $"node {next} is linked with {run.Name}");
    }

    /// <summary>Lets the event's time pass, and then lets another node publish orders and the event's burst.</summary>
    private async Task PassOutageAsync(DeploymentEvent one)
    {
        await Task.Delay(TimeSpan.FromSeconds(one.Seconds));
        var publisher = Current((one.Node + 1) % Deployment.InitialNodes);
        var earlierBursts = publisher.Run.CompletedBursts;
        publisher.RequestBurst(one.BurstMegabytes);
        await WaitAsync(() => publisher.Run.CompletedBursts > earlierBursts, "the burst is published");
    }
}
