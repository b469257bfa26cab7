namespace FloodActors.Deployments;

internal enum HandlerKind { Lambda, Class, Actor }

internal enum HostKind { AddFloodNode, AkkaHosting, Cluster }

internal enum Consumption { Plain, Durable, Group }

internal enum IdMode { Content, Sequence }

internal enum StorePlacement { None, EvenNodes, AllNodes }

/// <summary>How nodes find each other. Node 0 is the hub of a star, the head of a chain, and the only seed.</summary>
internal enum Topology { Mesh, Star, Chain, Seeds }

internal enum SlowServicePosition { None, BeforeHandler, AfterHandler }

/// <summary>The configuration that all nodes of one checked deployment share.</summary>
internal sealed record Deployment(
    HandlerKind Handler,
    HostKind Host,
    Consumption Consumption,
    IdMode Ids,
    StorePlacement Stores,
    Topology Topology,
    SlowServicePosition SlowService,
    bool Tracing,
    bool TopicRule,
    bool MemoryLimit,
    bool ShortPeerGrace)
{
    public const int InitialNodes = 3;

    /// <summary>The node that <see cref="EventKind.ScaleOut"/> adds.</summary>
    public const int AddedNode = 3;

    /// <summary>The node of <see cref="EventKind.ShortJob"/>, which has no handler.</summary>
    public const int JobNode = 4;

    /// <summary>Draws a deployment that meets the prerequisites in the guides.</summary>
    public static Deployment Draw(Random random)
    {
        var (host, consumption) = (random.Pick<HostKind>(), random.Pick<Consumption>());
        var stores = consumption switch
        {
            Consumption.Group => StorePlacement.AllNodes,
            Consumption.Durable => random.Pick(StorePlacement.EvenNodes, StorePlacement.AllNodes),
            _ => random.Pick(StorePlacement.None, random.Pick<StorePlacement>()),
        };
        return new Deployment(
            random.Pick<HandlerKind>(), host, consumption, random.Pick<IdMode>(), stores,
            host == HostKind.Cluster ? Topology.Mesh : random.Pick<Topology>(), random.Pick<SlowServicePosition>(),
            Tracing: random.Pick(false, true), TopicRule: random.Pick(false, true),
            MemoryLimit: random.Pick(false, false, true), ShortPeerGrace: random.Pick(false, true));
    }

    public bool HasStore(int node) =>
        Stores == StorePlacement.AllNodes || (Stores == StorePlacement.EvenNodes && node % 2 == 0);

    /// <summary>Returns how a node consumes. A node without a store can only have a plain subscription.</summary>
    public Consumption ConsumptionOf(int node) => HasStore(node) ? Consumption : Consumption.Plain;

    /// <summary>Returns true if the other nodes stay connected while any one node is down.</summary>
    public bool HasRedundantLinks() => Topology is Topology.Mesh or Topology.Seeds;

    public int FirstPeerOf(int node) => DialledBy(node).Append(1).First(other => other != node);

    /// <summary>Returns the nodes whose addresses are in a node's configuration.</summary>
    public IEnumerable<int> DialledBy(int node) => Topology switch
    {
        Topology.Mesh => Enumerable.Range(0, InitialNodes).Where(other => other != node),
        Topology.Seeds => [0],
        _ when node == 0 => [],
        Topology.Star => [0],
        _ => [Math.Min(node, InitialNodes) - 1],
    };
}
