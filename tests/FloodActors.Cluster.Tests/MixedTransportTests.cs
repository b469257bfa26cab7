using Akka.Actor;

namespace FloodActors.Cluster.Tests;

/// <summary>
/// Members on the FloodActors socket transport and members on Akka's default transport form one cluster.
/// </summary>
public sealed class MixedTransportTests
{
    private static readonly string Sockets = FloodRemoting.Config().ToString();

    [Theory, InlineData(true), InlineData(false)]
    [Trait("Tier", "Integration")]
    public async Task Cluster_can_switch_transport_one_member_at_a_time(bool toSockets)
    {
        var (before, after) = toSockets ? ("", Sockets) : (Sockets, "");
        var nodes = await ClusterNode.StartCluster(3, before);
        try
        {
            await AssertAllCommunicate(nodes, "at first");
            for (var i = 0; i < nodes.Count; i++)
            {
                var old = nodes[i];
                await CoordinatedShutdown.Get(old.System).Run(CoordinatedShutdown.ClrExitReason.Instance);
                nodes[i] = ClusterNode.Start(old.Name, after);
                nodes[i].Cluster.Join(nodes[(i + 1) % nodes.Count].Address);
                await AssertAllCommunicate(nodes, $"{i + 1} changed");
            }
        }
        finally
        {
            await Task.WhenAll(nodes.Select(node => node.System.Terminate()));
        }
    }

    /// <summary>
    /// Asserts that all nodes are up, and that flood messages and ordinary actor messages reach every node.
    /// </summary>
    private static async Task AssertAllCommunicate(List<ClusterNode> nodes, string when)
    {
        await Eventually.Holds(() => nodes.All(node => node.CountUp == nodes.Count), $"all members are up: {when}");
        foreach (var node in nodes)
        {
            Assert.IsType<Appended>(await node.Flood.AppendAsync($"{node.Name}, {when}"));
            var echo = node.System.ActorOf(Props.Create<EchoActor>());
            foreach (var other in nodes)
            {
                var path = echo.Path.ToStringWithAddress(node.Address);
                Assert.Equal(
                    when, await other.System.ActorSelection(path).Ask<string>(when, Eventually.DefaultTimeout));
            }
        }
        await Eventually.Holds(
            () => nodes.All(node => nodes.All(other => node.Texts.Contains($"{other.Name}, {when}"))),
            $"every node has all messages: {when}");
    }

    private sealed class EchoActor : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(message);
    }
}
