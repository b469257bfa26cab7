using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport;

namespace FloodActors.Cluster.Tests;

/// <summary>A cluster member with its own actor system on a free port. Records the events of its flood.</summary>
internal sealed class ClusterNode : NodeFixture
{
    /// <summary>HOCON that enables the throttle adapter, which <see cref="Blackhole"/> requires.</summary>
    public const string Throttled = """akka.remote.dot-netty.tcp.applied-adapters = ["trttl"]""";

    public const string Base =
        """
        akka {
          loglevel = OFF
          stdout-loglevel = OFF
          actor.provider = cluster
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
          coordinated-shutdown {
            exit-clr = off
            # A system that is terminated at the end of a test does not wait to be removed from the cluster.
            # Tests of graceful leave run the coordinated shutdown explicitly.
            run-by-actor-system-terminate = off
          }
          cluster {
            min-nr-of-members = 1
            gossip-interval = 100ms
            leader-actions-interval = 100ms
            unreachable-nodes-reaper-interval = 200ms
            publish-stats-interval = off
            failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 1500ms }
            downing-provider-class = ""
          }
        }
        # Long timeouts keep links up when the machine stalls. Tests of link timeouts override them.
        flood { peer-timeout = 2 m, leave-timeout = 2 m }
        """;

    public required string Name { get; init; }

    public Akka.Cluster.Cluster Cluster => Akka.Cluster.Cluster.Get(System);

    public ClusterFlood Clustered { get; private set; } = null!;

    public Address Address => Cluster.SelfAddress;

    public int Links => Events.Sum(e => e is PeerConnected ? 1 : e is PeerDisconnected ? -1 : 0);

    /// <summary>The text of every received or locally appended message, in order.</summary>
    public IReadOnlyList<string> Texts => Events.Select(e => e switch
    {
        MessageReceived received => received.Message.AsText(),
        MessageAppended appended => appended.Message.AsText(),
        _ => null,
    }).OfType<string>().ToList();

    public static ClusterNode Start(
        string name, string hocon = "", Func<FloodSettings, FloodSettings>? configure = null,
        Func<ClusterFloodSettings, ClusterFloodSettings>? cluster = null, string flood = Flood.DefaultName,
        bool hasFloodPhases = false) => StartIn(CreateSystem(hocon, hasFloodPhases), name, configure, cluster, flood);

    public static ActorSystem CreateSystem(string hocon, bool hasFloodPhases = false)
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(ConfigurationFactory.ParseString(Base));
        return ActorSystem.Create(
            "clustered", hasFloodPhases ? config.WithFallback(FloodExtension.DefaultConfig()) : config);
    }

    public static ClusterNode StartIn(
        ActorSystem system, string name, Func<FloodSettings, FloodSettings>? configure = null,
        Func<ClusterFloodSettings, ClusterFloodSettings>? cluster = null, string flood = Flood.DefaultName)
    {
        var node = new ClusterNode { Name = name, System = system };
        node.Clustered = ClusterFlood.Start(
            system, new FloodCallbacks { OnEvent = node.Events.Enqueue },
            s => (configure ?? (x => x))(s with { NodeName = name }), cluster, flood);
        node.Flood = node.Clustered.Flood;
        return node;
    }

    /// <summary>Starts nodes, joins them to the first node, and waits until all members are up.</summary>
    public static async Task<List<ClusterNode>> StartCluster(
        int count, string hocon = "", Func<ClusterFloodSettings, ClusterFloodSettings>? cluster = null,
        Func<FloodSettings, FloodSettings>? configure = null)
    {
        var nodes = Enumerable.Range(0, count).Select(i => Start($"n{i}", hocon, configure, cluster)).ToList();
        foreach (var node in nodes) node.Cluster.Join(nodes[0].Address);
        await Eventually.Holds(() => nodes.All(n => n.CountUp == count), $"all {count} members are up");
        return nodes;
    }

    /// <summary>
    /// Starts or stops silently dropping all traffic between two nodes. Requires <see cref="Throttled"/>.
    /// </summary>
    public async Task Blackhole(ClusterNode other, bool on)
    {
        ThrottleMode mode = on ? Akka.Remote.Transport.Blackhole.Instance : Unthrottled.Instance;
        foreach (var (from, to) in new[] { (this, other), (other, this) })
            Assert.True(
                await (
                    (IRemoteActorRefProvider)((ExtendedActorSystem)from.System).Provider).Transport.ManagementCommand(
                    new SetThrottle(to.Address.WithProtocol("akka"), ThrottleTransportAdapter.Direction.Both, mode)));
    }

    public bool SeesUnreachable(ClusterNode other) => Cluster.State.Unreachable.Any(m => m.Address == other.Address);

    public int CountUp => Cluster.State.Members.Count(m => m.Status == MemberStatus.Up);
}
