using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Starts a scenario's nodes, applies its events under traffic, and consults the ledger after each.</summary>
internal sealed class ScenarioRunner(Scenario scenario) : IAsyncDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(75);

    private readonly Deployment _deployment = scenario.Deployment;
    private readonly Ledger _ledger = new(scenario.Deployment);
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flood-deployment-");
    private readonly List<NodeProcess> _processes = [];
    private readonly List<(long At, string Text)> _timeline = [];
    private readonly long _startedAt = Stopwatch.GetTimestamp();

    // Every address leads through a proxy, so that the checker can cut the network.
    private readonly List<(int Port, TcpProxy Proxy)> _addresses =
    [
        .. Enumerable.Range(0, Deployment.JobNode + 1).Select(_ => FreePort.Next())
            .Select(port => (port, new TcpProxy(port))),
    ];

    /// <summary>The ledger accounts for every message that was published before this time.</summary>
    private long _settledAt;

    /// <summary>Returns a report if the deployment breaks a rule, and otherwise null.</summary>
    public async Task<string?> RunAsync()
    {
        List<string> problems = [];
        try
        {
            // Nodes that have not met yet are like the sides of a network partition.
            var coldStart = new Period(From: 0);
            _ledger.Failures.Add(coldStart);
            for (var node = 0; node < Deployment.InitialNodes; node++) Start(node);
            await SettleAsync();
            coldStart.To = _settledAt;
            foreach (var one in scenario.Events) await RunEventAsync(one);
        }
        catch (DeploymentStalledException stalled)
        {
            problems.Add(stalled.Message);
        }

        problems.AddRange(_ledger.FindViolations());
        return problems.Count == 0 ? null : string.Join('\n', [$"{scenario}", .. problems, .. DescribeTimeline()]);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_processes.Select(process => process.DisposeAsync().AsTask()));
        _addresses.ForEach(address => address.Proxy.Dispose());
        _folder.Delete(recursive: true);
    }

    private async Task RunEventAsync(DeploymentEvent one)
    {
        var period = new Period(_settledAt);
        if (one.BurstMegabytes > DeploymentEvent.BurstWithinWindow) _ledger.Overloads.Add(period);
        if (one.Kind is EventKind.Kill or EventKind.Freeze or EventKind.CutOff || !_deployment.HasRedundantLinks())
            _ledger.Failures.Add(period);
        // A group may repeat what it finished just before a failure, so those messages must lie within the period.
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        Note($"{one}");
        await ApplyAsync(one);
        await SettleAsync();
        period.To = _settledAt;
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
                Start(node);
                break;
            case EventKind.Kill:
                await Current(node).KillAsync();
                Current(node).Run.Kill = (_settledAt, Stopwatch.GetTimestamp());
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

    private NodeProcess Current(int node) => _processes.Last(process => process.Run.Node == node);

    private NodeProcess Start(int node)
    {
        var identity = new NodeIdentity(
            scenario.Seed, node, Run: _ledger.Runs.Count(run => run.Node == node) + 1, _addresses[node].Port,
            [.. _addresses.Select(address => address.Proxy.Port)]);
        Note($"Starting {identity.RunName}");
        var process = new NodeProcess(identity, _folder.FullName, _deployment.MemoryLimit);
        _processes.Add(process);
        _ledger.Runs.Add(process.Run);
        return process;
    }

    private async Task StopAsync(int node)
    {
        var process = Current(node);
        Note($"Stopping {process.Run.Name}");
        process.RequestStop();
        await WaitAsync(() => process.Exited.IsCompleted, $"{process.Run.Name} has stopped");
    }

    /// <summary>Restarts a node, and waits for its readiness as an orchestrator does.</summary>
    private async Task RestartAsync(int node)
    {
        await StopAsync(node);
        var run = Start(node).Run;
        await WaitAsync(() => run.IsReady, $"{run.Name} is ready");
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

    /// <summary>
    /// Waits until every running node is ready and publishing, and the ledger accounts for all messages up to then.
    /// </summary>
    private async Task SettleAsync()
    {
        var running = _processes.Where(process => !process.Exited.IsCompleted).Select(process => process.Run).ToList();
        await WaitAsync(() => running.Where(run => !run.IsReady).Select(run => $"{run.Name} is not ready."));
        var readyAt = Stopwatch.GetTimestamp();
        await WaitAsync(() => running.All(run => run.Published.Any(one => one.At > readyAt)), "every node publishes");
        var now = Stopwatch.GetTimestamp();
        await WaitAsync(() => _ledger.FindMissing(publishedBefore: now));
        _settledAt = now;
    }

    private Task WaitAsync(Func<bool> condition, string description) =>
        WaitAsync(() => condition() ? [] : [$"Timed out waiting until {description}."]);

    private async Task WaitAsync(Func<IEnumerable<string>> findObstacles)
    {
        var waiting = Stopwatch.StartNew();
        while (true)
        {
            var isDone = !findObstacles().Any();
            if (_processes.Find(process => process.HasCrashed) is { } crashed)
                throw new DeploymentStalledException($"{crashed.Run.Name} has crashed.");
            if (isDone) return;
            if (waiting.Elapsed > s_timeout) throw new DeploymentStalledException(string.Join('\n', findObstacles()));
            // The ledger grows while the checker waits, so the checker consults it less and less often.
            await Task.Delay(TimeSpan.FromMilliseconds(50) + (waiting.Elapsed / 20));
        }
    }

    private void Note(string text) => _timeline.Add((Stopwatch.GetTimestamp(), text));

    private IEnumerable<string> DescribeTimeline() => _ledger.Runs
        .SelectMany(run => run.Log.Take(30).Select(line => (line.At, Text: $"  {run.Name}: {line.Text}")))
        .Concat(_timeline).OrderBy(line => line.At)
        .Select(line => $"{Stopwatch.GetElapsedTime(_startedAt, line.At).TotalSeconds,6:F1} s  {line.Text}");

    private sealed class DeploymentStalledException(string message) : Exception(message);
}
