using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FloodActors.Simulation;

namespace FloodActors.TestKit;

/// <summary>
/// A test network of real nodes in this process, connected in a given topology. Disposing of the network stops the
/// nodes.
/// </summary>
/// <example><code>
/// await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Ring(5));
/// await network[0].Flood.Topic&lt;string&gt;("greetings").PublishAsync("hello");
/// await network.AwaitConvergenceAsync();
/// </code></example>
public sealed partial class FloodNetwork : IAsyncDisposable
{
    /// <summary>The HOCON log level <c>OFF</c>, for which Akka has no public name.</summary>
    private const LogLevel NoLogLevel = (LogLevel)int.MaxValue;

    private static int s_networks;

    private readonly int _number = Interlocked.Increment(ref s_networks);
    private readonly ActorSystem? _sharedSystem; // null if each node has its own
    private readonly FloodNetworkOptions _options;
    private readonly string? _storeFolder;
    private readonly List<FloodTestNode> _nodes = [];
    private readonly HashSet<(int A, int B)> _partitionedLinks = [];

    /// <summary>
    /// The pairs of node indexes that should be connected whenever both nodes are running. The lower index comes first.
    /// </summary>
    private readonly ConcurrentDictionary<(int A, int B), bool> _links = [];

    private FloodNetwork(ActorSystem? sharedSystem, Topology topology, FloodNetworkOptions options)
    {
        (_sharedSystem, Topology, _options) = (sharedSystem, topology, options);
        if (options.Stores) _storeFolder = Directory.CreateTempSubdirectory("flood-network-").FullName;
    }

    /// <summary>The topology that defines which nodes are linked.</summary>
    public Topology Topology { get; }

    /// <summary>The nodes, in the topology's order.</summary>
    public IReadOnlyList<FloodTestNode> Nodes => _nodes;

    /// <summary>Gets a node by its index. Restarting or replacing the node creates a new object.</summary>
    public FloodTestNode this[int index] => _nodes[index];

    /// <summary>
    /// Starts all nodes in one actor system, as floods with names. This is fast, because it needs no sockets. Completes
    /// when every link is up.
    /// </summary>
    /// <param name="system">The actor system, for example that of a TestKit.</param>
    /// <param name="topology">Which nodes are linked.</param>
    /// <param name="configure">See <see cref="FloodNetworkOptions.Configure"/>.</param>
    /// <param name="link">False to start the nodes without links.</param>
    public static Task<FloodNetwork> InOneSystemAsync(
        ActorSystem system, Topology topology, Func<FloodSettings, FloodSettings>? configure = null,
        bool link = true) =>
        InOneSystemAsync(system, topology, new FloodNetworkOptions { Configure = configure, Link = link });

    /// <summary>Starts all nodes in one actor system, with options such as a store for each node.</summary>
    /// <param name="system">The actor system, for example that of a TestKit.</param>
    /// <param name="topology">Which nodes are linked.</param>
    /// <param name="options">The options; null for the defaults.</param>
    public static Task<FloodNetwork> InOneSystemAsync(
        ActorSystem system, Topology topology, FloodNetworkOptions? options)
    {
        ArgumentNullException.ThrowIfNull(system);
        if (options is { Hocon.Length: > 0 })
            throw new ArgumentException(
                "Hocon applies only to OverRemotingAsync. Configure the actor system instead.", nameof(options));
        return StartAsync(system, topology, options);
    }

    /// <summary>
    /// Starts each node in its own actor system. They link over Akka.Remote, on free ports of this machine. Completes
    /// when every link is up.
    /// </summary>
    /// <param name="topology">Which nodes are linked.</param>
    /// <param name="configure">See <see cref="FloodNetworkOptions.Configure"/>.</param>
    /// <param name="hocon">Settings for each actor system.</param>
    /// <param name="link">False to start the nodes without links.</param>
    public static Task<FloodNetwork> OverRemotingAsync(
        Topology topology, Func<FloodSettings, FloodSettings>? configure = null, string hocon = "", bool link = true) =>
        OverRemotingAsync(topology, new FloodNetworkOptions { Configure = configure, Hocon = hocon, Link = link });

    /// <summary>Starts each node in its own actor system, with options such as a store for each node.</summary>
    /// <param name="topology">Which nodes are linked.</param>
    /// <param name="options">The options; null for the defaults.</param>
    public static Task<FloodNetwork> OverRemotingAsync(Topology topology, FloodNetworkOptions? options) =>
        StartAsync(sharedSystem: null, topology, options);

    /// <summary>
    /// Links two nodes. Completes when the link is up on both sides. If one of the nodes is stopped, the link is
    /// created when that node restarts.
    /// </summary>
    /// <exception cref="InvalidOperationException">One of the nodes refused the link.</exception>
    public async Task LinkAsync(int a, int b)
    {
        var (from, to) = (_nodes[a], _nodes[b]);
        _links[Ordered(a, b)] = true;
        if (from.IsStopped || to.IsStopped) return;
        var address = ReferenceEquals(from.System, to.System)
            ? to.Flood.Actor.Path.ToString()
            : to.Flood.Actor.Path.ToStringWithAddress(((ExtendedActorSystem)to.System).Provider.DefaultAddress);
        if (await from.Flood.ConnectAsync(address).ConfigureAwait(false) is ConnectRefused refused)
            throw new InvalidOperationException($"{from.Name} and {to.Name} could not be linked: {refused.Reason}");
        await EventuallyAsync(
            async () =>
                await IsLinkedAsync(from, to).ConfigureAwait(false)
                    && await IsLinkedAsync(to, from).ConfigureAwait(false),
            () => $"{from.Name} and {to.Name} are not linked").ConfigureAwait(false);
    }

    /// <summary>Ends the link between two nodes. Completes when it has ended on both sides.</summary>
    public async Task UnlinkAsync(int a, int b)
    {
        var (from, to) = (_nodes[a], _nodes[b]);
        _links.TryRemove(Ordered(a, b), out _);
        if (from.IsStopped || to.IsStopped) return;
        await from.Flood.DisconnectAsync(to.Name).ConfigureAwait(false);
        await EventuallyAsync(
            async () =>
                !await IsLinkedAsync(from, to).ConfigureAwait(false)
                    && !await IsLinkedAsync(to, from).ConfigureAwait(false),
            () => $"{from.Name} and {to.Name} are still linked").ConfigureAwait(false);
    }

    /// <summary>
    /// Partitions the network by closing every link between the given nodes and the rest. Both sides detect the
    /// partition immediately; use the simulator for silent link failures.
    /// </summary>
    public async Task PartitionAsync(params int[] side)
    {
        // A link keeps the direction that it has in the topology, so that the same node dials when it heals.
        var links = Topology.Links.Select(link => (link.A, link.B)).Concat(_links.Keys);
        foreach (var (a, b) in links.DistinctBy(link => Ordered(link.A, link.B)))
        {
            if (side.Contains(a) == side.Contains(b)) continue;
            _partitionedLinks.Add((a, b));
            await UnlinkAsync(a, b).ConfigureAwait(false);
        }
    }

    /// <summary>Restores the links that <see cref="PartitionAsync"/> ended.</summary>
    public async Task HealAsync()
    {
        foreach (var (a, b) in _partitionedLinks) await LinkAsync(a, b).ConfigureAwait(false);
        _partitionedLinks.Clear();
    }

    /// <summary>
    /// Stops all running nodes and deletes their stores. Links are closed first, so that no node reports a lost peer.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        var running = Running.ToList();
        foreach (var node in running) await EndLinksAsync(node).ConfigureAwait(false);
        await Task.WhenAll(running.Select(node => node.Flood.LeaveAsync())).ConfigureAwait(false);
        foreach (var node in running) node.IsStopped = true;
        if (_sharedSystem is null)
            await TerminateQuietlyAsync([.. running.Select(node => node.System)]).ConfigureAwait(false);
        if (Directory.Exists(_storeFolder)) Directory.Delete(_storeFolder, recursive: true);
    }

    private static async Task<FloodNetwork> StartAsync(
        ActorSystem? sharedSystem, Topology topology, FloodNetworkOptions? options)
    {
        ArgumentNullException.ThrowIfNull(topology);
        var network = new FloodNetwork(sharedSystem, topology, options ?? new FloodNetworkOptions());
        try
        {
            for (var i = 0; i < topology.Nodes; i++)
                network._nodes.Add(await network.StartNodeAsync(i, network.NewStorePath(i)).ConfigureAwait(false));
            if (network._options.Link) await network.LinkAllAsync().ConfigureAwait(false);
            return network;
        }
        catch
        {
            await network.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Terminates systems without Akka.Remote's log lines about the connections that end with them.</summary>
    private static Task TerminateQuietlyAsync(params ActorSystem[] systems)
    {
        // Both ends of a connection log its end, so every system is silenced before the first one terminates.
        foreach (var system in systems) system.EventStream.SetLogLevel(NoLogLevel);
        return Task.WhenAll(systems.Select(system => system.Terminate()));
    }

    private static (int A, int B) Ordered(int a, int b) => (Math.Min(a, b), Math.Max(a, b));

    private static async Task EndLinksAsync(FloodTestNode node)
    {
        // A flood that the test has already stopped has no links and does not respond.
        if (node.Flood.Completion.IsCompleted) return;
        foreach (var peer in await node.Flood.PeersAsync().ConfigureAwait(false))
            await node.Flood.DisconnectAsync(peer.Id).ConfigureAwait(false);
        await EventuallyAsync(
            async () => (await node.Flood.PeersAsync().ConfigureAwait(false)).All(peer => !peer.Connected),
            () => $"{node.Name} still has links").ConfigureAwait(false);
    }

    private IEnumerable<FloodTestNode> Running => _nodes.Where(node => !node.IsStopped);

    private Task LinkAllAsync() => Task.WhenAll(Topology.Links.Select(link => LinkAsync(link.A, link.B)));

    private static async Task<bool> IsLinkedAsync(FloodTestNode node, FloodTestNode peer) =>
        (await node.Flood.PeersAsync().ConfigureAwait(false)).Any(p => p.Id == peer.Name && p.Connected);

    private static async Task EventuallyAsync(Func<Task<bool>> holds, Func<string> otherwise, TimeSpan? within = null)
    {
        var limit = within ?? TimeSpan.FromSeconds(20);
        var watch = System.Diagnostics.Stopwatch.StartNew();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!await holds().ConfigureAwait(false))
        {
            if (watch.Elapsed > limit)
                throw new FloodNotConvergedException($"After {limit.TotalSeconds} s: {otherwise()}");
            await timer.WaitForNextTickAsync().ConfigureAwait(false);
        }
    }
}
