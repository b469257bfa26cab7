using System.Collections.Concurrent;
using System.Diagnostics;

namespace FloodActors.Deployments;

/// <summary>Runs a deployment in a <see cref="ContainerNetwork"/>, and checks its progress.</summary>
internal abstract class NetworkRunner(string description, bool isIPv6) : Runner(description)
{
    private readonly ConcurrentDictionary<int, NodeProcess> _idleHosts = [];

    protected ContainerNetwork Network { get; } = new(isIPv6);

    /// <summary>The hosts that are up but run no node, and therefore refuse every connection.</summary>
    protected ICollection<int> IdleHosts => _idleHosts.Keys;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await Network.DisposeAsync();
    }

    /// <summary>Checks the progress rule: once faults stop, every node is linked and ready within a bound.</summary>
    protected Task AwaitProgressAsync(TimeSpan? bound = null)
    {
        var now = Stopwatch.GetTimestamp();
        return WaitAsync(() => Ledger.FindStalls(since: now), bound);
    }

    /// <summary>Starts <see cref="ReplicaApplication"/> behind a <see cref="ContainerNetwork.CommandOf"/>.</summary>
    protected NodeProcess StartReplica(
        NodeRun run, string[] container, Dictionary<string, string> environment, string disk)
    {
        string[] command =
        [
            .. container, "env", .. environment.Select(variable => $"{variable.Key}={variable.Value}"),
            .. Worker.Command, nameof(ReplicaApplication), run.Name,
        ];
        Processes.Add(new NodeProcess(run, command, disk));
        return Processes[^1];
    }

    protected async Task StartIdleHostAsync(int host)
    {
        var run = new NodeRun(host, $"idle{host}", []);
        string[] command = [.. Network.CommandOf(host, run.Name, "test"), "sh", "-c", "echo @ 0 health up; read stop"];
        Note($"Starting {run.Name} at {Network.AddressOf(host)}");
        Processes.Add(_idleHosts[host] = new NodeProcess(run, command, DiskOf(run.Name)));
        await WaitAsync(() => run.Health == "up", $"{run.Name} is up");
    }

    protected async Task StopIdleHostAsync(int host)
    {
        if (!_idleHosts.TryRemove(host, out var process)) return;
        Note($"Stopping {process.Run.Name}");
        process.RequestStop();
        await process.Exited;
        await Network.ReleaseAsync(host);
    }

    protected string DiskOf(string name) => Directory.CreateDirectory(Path.Combine(Folder, name)).FullName;
}
