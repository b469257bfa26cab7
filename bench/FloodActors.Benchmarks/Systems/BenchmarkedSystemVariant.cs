using System.Globalization;
using FloodActors.Benchmarks.Support.Brokers;

namespace FloodActors.Benchmarks.Systems;

/// <summary>A system under test and its configuration.</summary>
/// <param name="Name">The name on the command line and in tables.</param>
/// <param name="Kind">The messaging technology, such as "flood" or "nats", which selects the node class.</param>
/// <param name="Topology">How the FloodActors nodes are connected, or <see cref="Auto"/> to use
/// <c>--topology</c>.</param>
/// <param name="Hocon">The HOCON settings that are specific to this variant of the system.</param>
internal sealed record BenchmarkedSystemVariant(
    string Name, string Kind, string Topology = BenchmarkedSystemVariant.Auto, string Hocon = "")
{
    public const string Auto = "auto";

    public const string Flood = "flood";
    public const string PubSub = "pubsub";
    public const string Nats = "nats";
    public const string Redis = "redis";
    public const string Zenoh = "zenoh";
    public const string EmptyProcess = "empty-process";
    public const string BareActorSystem = "bare-actor-system";
    public const string Tell = "tell";
    public const string Control = "control";
    public const string Records = "flood-records";
    public const string PubSubRecords = "pubsub-records";

    private const string Overlay = "overlay:";
    private const string NoPoller = "akka.remote.dot-netty.tcp.flood.threads = off";
    private const int MaxFullMeshNodes = 12;

    public static IReadOnlyList<BenchmarkedSystemVariant> All { get; } =
    [
        new("flood", Flood), new("flood-star", Flood, "star"), new("flood-line", Flood, "line"),
        new("flood-ring", Flood, "ring"), new("flood-complete", Flood, "complete"),
        new("flood-0", Flood, Hocon: "flood.redundancy = 0"), new("flood-1", Flood, Hocon: "flood.redundancy = 1"),
        new("flood-all", Flood, Hocon: "flood.redundancy = all"),
        new("flood-dotnet-sockets", Flood, Hocon: NoPoller), new("flood-star-dotnet-sockets", Flood, "star", NoPoller),
        new("pubsub", PubSub), new("nats", Nats), new(Redis, Redis), new(Zenoh, Zenoh),
        new(EmptyProcess, EmptyProcess), new(BareActorSystem, BareActorSystem),
        new("akka", Tell), new("akka-sockets", Tell, Hocon: FloodRemoting.Config().ToString()),
        new("control", Control), new(Records, Records, "star"), new(PubSubRecords, PubSubRecords),
    ];

    public static string[] Names { get; } = [.. All.Select(one => one.Name)];

    /// <summary>Whether each node persists its messages on disk.</summary>
    public bool HasStore { get; init; }

    /// <summary>Whether the nodes are FloodActors nodes.</summary>
    public bool IsFlood => Kind is Flood or Records;

    /// <summary>Whether this system exchanges no messages and serves only as a baseline for start-up cost.</summary>
    public bool IsBaseline => Kind is EmptyProcess or BareActorSystem;

    /// <summary>Returns the third-party software that the named system needs, or null if it needs none.</summary>
    public static ThirdPartySoftware? PeerOf(string name) => name switch
    {
        Nats => NatsServer.Describe(),
        Redis => RedisServer.Describe(),
        Zenoh => Systems.ZenohNativeMethods.Describe(),
        _ => null,
    };

    /// <summary>
    /// Returns the named systems. With <paramref name="withStore"/>, each FloodActors system is followed by a variant
    /// that persists its messages.
    /// </summary>
    public static IEnumerable<BenchmarkedSystemVariant> Of(IEnumerable<string> names, bool withStore) =>
        from name in names
        let one = All.First(one => one.Name == name)
        from hasStore in withStore && one.IsFlood ? new[] { false, true } : [false]
        select hasStore ? one with { Name = $"{name}, store", HasStore = true } : one;

    /// <summary>
    /// Resolves the topology. <see cref="Auto"/> means a full mesh up to 12 nodes, as in a cluster, and 6 links per
    /// node above that.
    /// </summary>
    public BenchmarkedSystemVariant With(string topology, int nodes) => this with
    {
        Topology = (Topology, topology) switch
        {
            (not Auto, _) => Topology,
            (_, not Auto) => topology,
            _ => nodes <= MaxFullMeshNodes ? "complete" : "random:6",
        },
    };

    /// <summary>
    /// Returns the topology's connections as pairs of node indexes. Node <c>From</c> connects to node <c>To</c>.
    /// </summary>
    public IEnumerable<(int From, int To)> Links(int nodes) => Topology.StartsWith(Overlay, StringComparison.Ordinal)
        ? OverlayLinks(nodes, int.Parse(Topology[Overlay.Length..], CultureInfo.InvariantCulture))
        : Simulation.Topology.Parse(nodes < 3 ? "line" : Topology, nodes, seed: 1).Links
            .Select(link => (link.A, link.B));

    /// <summary>
    /// Returns the connections that FloodActors would choose in an Akka cluster, where each node connects to its
    /// neighbours on the given number of hash rings. Two rings may share a connection.
    /// </summary>
    private static IEnumerable<(int From, int To)> OverlayLinks(int nodes, int rings)
    {
        var names = Enumerable.Range(0, nodes).Select(i => $"n{i}").ToArray();
        return
            from a in Enumerable.Range(0, nodes)
            from neighbour in Overlays.Overlay.Neighbours(names[a], names, completeUpTo: 0, rings)
            let b = Array.IndexOf(names, neighbour)
            where a < b
            select (a, b);
    }
}
