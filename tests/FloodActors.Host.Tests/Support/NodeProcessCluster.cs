namespace FloodActors.Host.Tests;

/// <summary>A cluster of node processes on fixed ports, so that each member can restart at the same address.</summary>
internal sealed class NodeProcessCluster(string hocon = "") : IAsyncDisposable
{
    /// <summary>
    /// Shortens Akka's gossip and retry intervals. A member that restarts at the same address must wait until its
    /// previous incarnation is removed, and by default retries only after ten seconds.
    /// </summary>
    internal const string FastClusterHocon =
        """
        akka.cluster {
          retry-unsuccessful-join-after = 500ms
          seed-node-timeout = 1s
          gossip-interval = 200ms
          leader-actions-interval = 200ms
          unreachable-nodes-reaper-interval = 200ms
        }
        """;

    private readonly List<int> _ports = [];
    private readonly TempConfigFile _config = new($"{FastClusterHocon}\n{hocon}");

    public List<NodeProcess> Nodes { get; } = [];

    public async Task Start(string name)
    {
        _ports.Add(FreePort.Next());
        Nodes.Add(await StartMember(name, _ports[^1], Nodes.FirstOrDefault()));
    }

    public async Task Restart(int i)
    {
        var name = Nodes[i].Name;
        await Nodes[i].DisposeAsync();
        Nodes[i] = await StartMember(name, _ports[i], Nodes[(i + 1) % Nodes.Count]);
    }

    public Task AllLinked() => Task.WhenAll(Nodes.Select(node => node.Until("the node is connected to all others", () =>
        Nodes.All(other => other == node || node.Count("connected", other.Name) > 0))));

    public Task AllHave(int count) => Task.WhenAll(Nodes.Select(node =>
        node.Until($"the node has {count} messages", () => node.Count("message") + node.Count("appended") >= count)));

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes) await node.DisposeAsync();
        _config.Dispose();
    }

    private Task<NodeProcess> StartMember(string name, int port, NodeProcess? seed) =>
        NodeProcess.Start(name, ["--config", _config.Path, "--cluster", "--capacity", "100000", "--port", $"{port}",
            .. seed is null ? [] : new[] { "--seed", seed.Address }]);
}

internal static class NodeProcessTextExtensions
{
    /// <summary>Returns the texts that a node has received or appended.</summary>
    public static HashSet<string> Texts(this NodeProcess node) =>
        node.Events.Where(e => e.Name is "message" or "appended").Select(e => e.Text).OfType<string>().ToHashSet();
}
