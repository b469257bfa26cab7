using Akka.Actor;
using Akka.Configuration;
using Xunit.Abstractions;

namespace FloodActors.Cluster.Tests;

public sealed class ClusterFloodTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task Small_cluster_forms_a_full_mesh_and_delivers_each_message_once_in_order(int count)
    {
        var nodes = await ClusterNode.StartCluster(count);
        var clock = System.Diagnostics.Stopwatch.StartNew();
        await Eventually.Holds(() => nodes.All(n => n.Links == count - 1), "all nodes are connected to each other");
        output.WriteLine(
            $"{count} members: everyone is linked {clock.Elapsed.TotalSeconds:F2} s after everyone sees the last one "
            + "up");
        for (var i = 0; i < 50; i++)
            foreach (var node in nodes)
                Assert.True(await node.Flood.AppendAsync($"{node.Name}: {i}") is Appended { IsNew: true });
        await Eventually.Holds(() => nodes.All(n => n.Texts.Count >= 50 * count), "every node has all messages");
        foreach (var node in nodes)
        {
            Assert.Equal(50 * count, node.Texts.Count);
            foreach (var other in nodes)
                Assert.Equal(
                    Enumerable.Range(0, 50).Select(i => $"{other.Name}: {i}"),
                    node.Texts.Where(t => t.StartsWith(other.Name + ":", StringComparison.Ordinal)));
        }
        await TerminateAll(nodes);
    }

    [Fact]
    public async Task Cluster_above_the_full_mesh_limit_links_only_ring_neighbours()
    {
        var nodes = await ClusterNode.StartCluster(7, cluster: s =>
            s with { CompleteUpTo = 2, Cycles = 2, Patience = TimeSpan.FromMilliseconds(500) });
        var addresses = nodes.Select(n => n.Address.ToString()).ToList();
        foreach (var node in nodes)
        {
            var wanted = Overlay.Neighbours(node.Address.ToString(), addresses, 2, 2);
            await Eventually.HoldsAsync(
                async () =>
                    (await node.Flood.PeersAsync()).Where(p => p.Connected).Select(p =>
                        p.Address.Replace("/system/flood", "", StringComparison.Ordinal)).ToHashSet().SetEquals(wanted),
                $"{node.Name} is connected only to its ring neighbours");
            // Other members may dial this node before its own membership view includes them.
            await Eventually.HoldsAsync(
                async () => wanted.SetEquals((await node.Clustered.ViewAsync()).Neighbours),
                $"{node.Name} reports the expected ring neighbours");
        }
        await nodes[0].Flood.AppendAsync("around");
        await Eventually.Holds(() => nodes.All(n => n.Texts.Contains("around")), "every node has the message");
        await TerminateAll(nodes);
    }

    [Fact]
    public async Task After_leaving_ViewAsync_throws_and_the_flood_can_be_restarted()
    {
        var nodes = await ClusterNode.StartCluster(2);
        await nodes[0].Flood.LeaveAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() =>
            nodes[0].Clustered.ViewAsync().WaitAsync(Eventually.DefaultTimeout));

        var again = ClusterFlood.Get(nodes[0].System);
        Assert.NotSame(nodes[0].Clustered, again);
        await again.Flood.WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
        // The other member may dial this node before this node has chosen its neighbours.
        await Eventually.HoldsAsync(
            async () => (await again.ViewAsync()).Neighbours.Count > 0, "the restarted flood has a neighbour");
        Assert.NotEmpty((await again.ViewAsync()).Neighbours);
        await TerminateAll(nodes);
    }

    [Fact]
    public async Task Leaving_member_closes_its_links_gracefully_and_a_new_member_catches_up()
    {
        var nodes = await ClusterNode.StartCluster(3);
        await Eventually.Holds(() => nodes.All(n => n.Links == 2), "all nodes are connected");
        for (var i = 0; i < 20; i++) await nodes[2].Flood.AppendAsync($"{i}");
        await CoordinatedShutdown.Get(nodes[2].System).Run(CoordinatedShutdown.ClrExitReason.Instance);
        await Eventually.Holds(() => nodes.Take(2).All(n => n.Links == 1 && n.CountUp == 2), "two members remain");
        Assert.All(nodes.Take(2), n =>
            Assert.Equal(LinkEnd.Leaving, n.Events.OfType<PeerDisconnected>().Single(e => e.Peer == "n2").Cause));
        Assert.All(nodes.Take(2), n => Assert.Equal(20, n.Texts.Count));

        await using var late = ClusterNode.Start("late");
        late.Cluster.Join(nodes[0].Address);
        await Eventually.Holds(
            () => late.Texts.Count == 20 && late.Links == 2, "the new member is connected and has caught up");
        await TerminateAll(nodes);
    }

    [Fact]
    public async Task Unreachable_member_stays_a_peer_until_it_is_downed()
    {
        // Keep the downed member running, so that the other members are the side that closes the links.
        var nodes = await ClusterNode.StartCluster(3, "akka.cluster.run-coordinated-shutdown-when-down = off");
        await Eventually.Holds(() => nodes.All(n => n.Links == 2), "all nodes are connected");
        // Stopping the heartbeat receiver makes the member unreachable while the rest of its system keeps running.
        var beats = await nodes[2].System.ActorSelection("/system/cluster/heartbeatReceiver")
            .ResolveOne(Eventually.DefaultTimeout);
        ((IInternalActorRef)beats).Stop();

        await Eventually.Holds(
            () => nodes[0].Cluster.State.Unreachable.Any(m => m.Address == nodes[2].Address),
            "the cluster marks n2 as unreachable");
        await Eventually.HoldsAsync(
            async () => (await nodes[0].Clustered.ViewAsync()).Unreachable.Contains(nodes[2].Address.ToString()),
            "the flood lists n2 as unreachable");
        await nodes[2].Flood.AppendAsync("still here");
        await Eventually.Holds(() => nodes[0].Texts.Contains("still here"), "n0 has received the message from n2");
        Assert.Equal(2, nodes[0].Links);

        nodes[0].Cluster.Down(nodes[2].Address);
        await Eventually.Holds(() => nodes[0].Links == 1 && nodes[1].Links == 1, "the downed member is disconnected");
        var end = nodes[0].Events.OfType<PeerDisconnected>().Single();
        Assert.Equal(LinkEnd.Disconnected, end.Cause);
        // When the downed member's cluster stops, it reports all members as removed, and may close the link first.
        Assert.Contains(end.Reason, new[] { 2, 0 }.Select(i => $"{nodes[i].Address} is not a member of the cluster"));
        await TerminateAll(nodes);
    }

    [Fact]
    public async Task Only_members_with_the_role_are_peers_and_named_floods_are_isolated()
    {
        await using var a = ClusterNode.Start(
            "a", "akka.cluster.roles = [front]", cluster: s => s with { Role = "front" }, flood: "prices");
        await using var b = ClusterNode.Start(
            "b", "akka.cluster.roles = [front]", cluster: s => s with { Role = "front" }, flood: "prices");
        await using var c = ClusterNode.Start(
            "c", "akka.cluster.roles = [back]", cluster: s => s with { Role = "front" }, flood: "prices");
        foreach (var node in new[] { a, b, c }) node.Cluster.Join(a.Address);
        var everywhere = new[] { a, b, c }.Select(n => ClusterFlood.Get(n.System)).ToList();
        await Eventually.Holds(() => a.Links == 1 && b.Links == 1, "the two members with the role are connected");
        foreach (var flood in everywhere) await flood.Flood.WhenConnectedAsync(2).WaitAsync(Eventually.DefaultTimeout);
        await a.Flood.AppendAsync("price");
        await everywhere[2].Flood.AppendAsync("news");
        await Eventually.Holds(() => b.Texts.Contains("price"), "b has the price");
        await Eventually.HoldsAsync(
            async () => (await everywhere[1].Flood.DataAsync()).Messages.Any(m => m.AsText() == "news"),
            "b has the news");
        Assert.Equal(["price"], b.Texts);
        Assert.Empty(c.Texts);
        Assert.Equal(0, c.Links);
    }

    [Fact]
    public async Task Flood_that_starts_after_its_member_has_joined_dials_without_waiting_for_its_turn()
    {
        static ClusterFlood Start(ClusterNode node) => ClusterFlood.Start(
            node.System, null, null, settings => settings with { Patience = TimeSpan.FromMinutes(10) }, "late");
        var nodes = await ClusterNode.StartCluster(2);
        await using var lower = nodes.MinBy(node => node.Address.ToString(), StringComparer.Ordinal)!;
        await using var higher = nodes.Single(node => node != lower);
        var running = Start(lower);
        await Eventually.HoldsAsync(
            async () => (await running.ViewAsync()).WithoutFlood.Count == 1, "the other member has denied the flood");

        await Start(higher).Flood.WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
    }

    [Fact]
    public async Task Members_not_running_the_flood_are_not_chosen_as_neighbours_and_the_rest_stay_connected()
    {
        // Once its patience ends, a node dials a member that has not yet said whether it runs the flood.
        static ClusterFloodSettings Rings(ClusterFloodSettings settings) =>
            settings with { CompleteUpTo = 2, Cycles = 2, Patience = TimeSpan.FromMinutes(10) };
        var nodes = Enumerable.Range(0, 9)
            .Select(i => ClusterNode.Start($"n{i}", SteadyScheduler.Hocon, null, Rings, i < 3 ? "prices" : "other"))
            .ToList();
        foreach (var node in nodes) node.Cluster.Join(nodes[0].Address);
        await Eventually.Holds(() => nodes.All(n => n.CountUp == nodes.Count), "all members are up");
        var floods = nodes[..3];
        foreach (var node in floods) await node.Flood.WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
        foreach (var node in floods) await node.Flood.AppendAsync(node.Name);
        await Eventually.Holds(() => floods.All(n => n.Texts.Count == 3), "every node has all messages");
        await Eventually.HoldsAsync(
            async () =>
            {
                var views = await Task.WhenAll(floods.Select(node => node.Clustered.ViewAsync()));
                // A node asks only its candidate neighbours whether they run the flood, so its WithoutFlood list may be
                // incomplete.
                return views.All(view => view.Neighbours.Count == 2 && view.Neighbours.All(HasFlood))
                    && views.Any(view => view.WithoutFlood.Count > 0);
            },
            "only members that run the flood are neighbours");
        Assert.DoesNotContain(floods, node => node.Events.OfType<PeerUnreachable>().Any());
        await TerminateAll(nodes);

        bool HasFlood(string member) => floods.Any(
            node => member.Contains($"{node.Address.Host}:{node.Address.Port}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Flood_listed_in_akka_extensions_starts_with_the_system_and_reads_cluster_settings()
    {
        var config = ConfigurationFactory.ParseString(
            """
            akka { loglevel = WARNING, stdout-loglevel = OFF, actor.provider = cluster }
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.extensions = ["FloodActors.Cluster.ClusterFloodProvider, FloodActors.Cluster"]
            flood.capacity = 7
            flood.cluster.cycles = 4
            flood.cluster.start = [default, prices]
            flood.instances.prices { capacity = 9, cluster.role = front }
            """);
        var system = ActorSystem.Create("clustered", config);
        // Both floods are already running, so a second start throws.
        Assert.Throws<InvalidOperationException>(() => ClusterFlood.Start(system));
        Assert.Throws<InvalidOperationException>(() => ClusterFlood.Start(system, name: "prices"));
        Assert.Equal(
            (7, 4, ""),
            (Flood.Get(system).Settings.Capacity, ClusterFlood.Get(system).Settings.Cycles, ClusterFlood.Get(
                system).Settings.Role));
        var prices = ClusterFlood.Get(system, "prices");
        Assert.Equal((9, 4, "front"), (prices.Flood.Settings.Capacity, prices.Settings.Cycles, prices.Settings.Role));
        await system.Terminate();
    }

    [Theory]
    [InlineData("flood.cluster.cycle = 3", "flood.cluster.cycle is not a setting")]
    [InlineData("flood.cluster.cycles = 1", "flood.cluster.cycles = 1 is out of range: it must be 2 to 16")]
    [InlineData("flood.cluster.cycles = many", "flood.cluster.cycles = many is wrong: it must be a whole number")]
    [InlineData("flood.cluster.patience = 1h", "out of range")]
    [InlineData("akka.actor.provider = remote", "is not clustered: set akka.actor.provider = cluster")]
    public async Task Invalid_setting_throws_an_exception_that_names_it(string hocon, string expected)
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(ConfigurationFactory.ParseString(
            """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = cluster }
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """));
        var system = ActorSystem.Create("clustered", config);
        var thrown = Assert.Throws<FloodConfigurationException>(() => ClusterFlood.Get(system));
        Assert.Contains(expected, thrown.Message, StringComparison.Ordinal);
        await system.Terminate();
    }

    private static async Task TerminateAll(IEnumerable<ClusterNode> nodes) =>
        await Task.WhenAll(nodes.Select(n => n.System.Terminate()));
}
