using Akka.Event;

namespace FloodActors.Cluster.Tests;

public sealed class UnlinkedFloodWarningTests
{
    [Fact]
    public async Task Cluster_member_warns_of_missing_peers_only_for_a_flood_started_without_ClusterFlood()
    {
        await using var node = ClusterNode.Start("node", "akka.loglevel = WARNING");
        var warnings = AkkaLogCollector.Of(node.System, typeof(Warning)).Messages
            .Where(line => line.Contains("has no peers"));
        static FloodSettings Impatient(FloodSettings settings) =>
            settings with { PeerTimeout = TimeSpan.FromSeconds(2) };

        ClusterFlood.Start(node.System, configure: Impatient, name: "prices");
        Flood.Start(node.System, configure: Impatient, name: "orders");

        await Eventually.Holds(() => warnings.Any(), "the node warns");
        Assert.Contains("ClusterFlood.Get(system, \"orders\")", Assert.Single(warnings));
    }
}
