using Akka.Actor;
using FloodActors.Overlays;

namespace FloodActors.Cluster.Tests;

/// <summary>A member restarts at its address before the cluster has removed it.</summary>
[Trait("Tier", "Integration")]
public sealed class RejoinTests
{
    /// <summary>The second attempt to join comes long after the staying member's <c>leave-timeout</c>.</summary>
    private const string Hocon =
        """
        akka.cluster.retry-unsuccessful-join-after = 3s
        akka.remote.retry-gate-closed-for = 100ms
        flood { leave-timeout = 100ms, peer-timeout = 30s }
        """;

    /// <summary>The successor is ready once it has this link, so a rollout goes on and relies on it.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task Successor_of_a_member_keeps_its_link_while_the_cluster_downs_that_member(bool isLeaving)
    {
        // Only the member that has dialled a link dials it again.
        var (dialling, dialled) = (FreePort.Next(), FreePort.Next());
        if (!Overlay.DialsFirst(AddressAt(dialling), AddressAt(dialled))) (dialling, dialled) = (dialled, dialling);
        await using var staying = StartAt(dialling, "staying");
        await staying.Cluster.JoinAsync(staying.Address);
        await using (var old = StartAt(dialled, "old"))
        {
            await old.Cluster.JoinAsync(staying.Address);
            await Eventually.Holds(() => staying.Links == 1 && staying.CountUp == 2, "the members are linked");
            // A node learns the process of an active member in its periodic check of the links.
            if (!isLeaving) await Task.Delay(3 * ClusterFloodActor.CheckInterval);
            await old.Flood.LeaveAsync();
        }
        if (isLeaving)
        {
            staying.Cluster.Leave(Address.Parse(AddressAt(dialled)));
            await WhenOtherIsLeavingAsync(staying);
        }

        await using var successor = StartAt(dialled, "successor");
        await successor.Flood.WhenConnectedAsync(1).WaitAsync(Eventually.DefaultTimeout);
        await successor.Flood.WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);
        await successor.Cluster.JoinAsync(staying.Address).WaitAsync(Eventually.DefaultTimeout);

        await staying.Flood.AppendAsync("after the join");
        await Eventually.Holds(() => successor.Texts.Contains("after the join"), "the successor has the message");
        Assert.Empty(successor.Events.OfType<PeerDisconnected>());
    }

    [Fact]
    public async Task Leaving_member_that_is_downed_loses_its_own_link_at_once()
    {
        var nodes = await ClusterNode.StartCluster(2, "akka.cluster.run-coordinated-shutdown-when-down = off");
        await using ClusterNode staying = nodes[0], hung = nodes[1];
        await Eventually.Holds(() => staying.Links == 1, "the members are linked");
        // An unreachable member cannot complete its leave.
        var heartbeats = await hung.System.ActorSelection("/system/cluster/heartbeatReceiver")
            .ResolveOne(Eventually.DefaultTimeout);
        ((IInternalActorRef)heartbeats).Stop();
        await Eventually.Holds(() => staying.SeesUnreachable(hung), "the member is unreachable");
        staying.Cluster.Leave(hung.Address);
        await WhenOtherIsLeavingAsync(staying);

        staying.Cluster.Down(hung.Address);

        await Eventually.Holds(() => staying.Links == 0, "the link has closed before leave-timeout");
    }

    private static Task WhenOtherIsLeavingAsync(ClusterNode node) => Eventually.HoldsAsync(
        async () => await node.Clustered.ViewAsync() is { Members.Count: 1, Neighbours.Count: 0 },
        "the other member is no longer a neighbour");

    private static string AddressAt(int port) => $"akka.tcp://clustered@127.0.0.1:{port}";

    private static ClusterNode StartAt(int port, string name) =>
        ClusterNode.Start(name, $"{Hocon}\nakka.remote.dot-netty.tcp.port = {port}");
}
