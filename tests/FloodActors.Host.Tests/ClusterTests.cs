using Akka.Actor;
using FloodActors.Cluster;

namespace FloodActors.Host.Tests;

[Trait("Tier", "Integration")]
public sealed class ClusterTests
{
    [Fact]
    public async Task Sample_cluster_configuration_starts_and_joins_a_cluster()
    {
        var port = FreePort.Next();
        using var file = new TempConfigFile((await File.ReadAllTextAsync("hocon/cluster.conf"))
            .Replace("4080", $"{port}", StringComparison.Ordinal));
        await using var first = await NodeProcess.Start("first", "--config", file.Path);
        await using var second = await NodeProcess.Start("second", "--config", file.Path, "--port", "0", "--cluster",
            "--seed", $"127.0.0.1:{port}");
        await first.Until("the nodes are connected", () => first.Count("connected", "second") > 0);
        await second.Type("from the second");
        await first.Until("the message has arrived", () => first.Received.Contains("from the second"));
    }

    [Fact]
    public async Task Node_takes_the_cluster_name_from_its_seed_and_suggests_that_form_for_a_bare_seed()
    {
        using var shop = ActorSystem.Create("shop", """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = cluster }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            """);
        var seed = Akka.Cluster.Cluster.Get(shop).SelfAddress;
        await Akka.Cluster.Cluster.Get(shop).JoinAsync(seed);
        await ClusterFlood.Get(shop).Flood.AppendAsync("from the shop");
        using var file = new TempConfigFile("akka.cluster.seed-node-timeout = 500ms");

        await using var full = await NodeProcess.Start("full", "--cluster", "--seed", $"{seed}");
        await using var bare = await NodeProcess.Start(
            "bare", "--config", file.Path, "--cluster", "--seed", $"127.0.0.1:{seed.Port}");

        await full.Until("the message has arrived", () => full.Received.Contains("from the shop"));
        await bare.Until(
            "the warning suggests the full form",
            () => bare.Errors.Contains("--seed akka.tcp://NAME@HOST:PORT", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Member_with_a_long_leave_timeout_exits_cleanly()
    {
        using var file = new TempConfigFile("flood.leave-timeout = 1m");
        await using var node = await NodeProcess.Start("node", "--config", file.Path, "--cluster");
        await node.Signal("TERM");
        Assert.Equal(0, await node.WaitForExit());
        Assert.Equal("", node.Errors);
    }

    [Fact]
    public async Task Cluster_keeps_delivering_after_a_kill_and_the_restarted_member_catches_up()
    {
        await using var cluster = new NodeProcessCluster();
        for (var i = 0; i < 3; i++) await cluster.Start($"n{i}");
        await cluster.AllLinked();
        await cluster.Nodes[0].Type("before");
        await cluster.AllHave(1);
        await cluster.Nodes[2].Signal("KILL");
        await cluster.Nodes[0].Disconnected("n2");
        await cluster.Nodes[1].Disconnected("n2");
        await cluster.Nodes[1].Type("while it is away");
        await cluster.Nodes[0].Until(
            "the message is delivered", () => cluster.Nodes[0].Received.Contains("while it is away"));
        await cluster.Restart(2);
        await cluster.Nodes[2].Until("the node has caught up", () => cluster.Nodes[2].Received.Count == 2);
        Assert.Equal(["before", "while it is away"], cluster.Nodes[2].Received);
        await cluster.Nodes[2].Type("after");
        await cluster.Nodes[0].Until("the new message is delivered", () => cluster.Nodes[0].Received.Contains("after"));
    }

    [Fact]
    public async Task Killed_member_is_downed_and_the_others_keep_delivering()
    {
        await using var cluster = new NodeProcessCluster(
            """
            akka.cluster {
              downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
              split-brain-resolver.active-strategy = keep-majority
              split-brain-resolver.stable-after = 3s
            }
            """);
        for (var i = 0; i < 3; i++) await cluster.Start($"n{i}");
        await cluster.AllLinked();
        await cluster.Nodes[2].Signal("KILL");
        // The cluster leader makes the downing decision and logs it.
        var decision = $"is downing [akka.tcp://flood@{cluster.Nodes[2].Address}]";
        await cluster.Nodes[0].Until("the cluster has downed the killed member", () =>
            cluster.Nodes.Take(2).Any(node => node.Errors.Contains(decision, StringComparison.Ordinal)));
        await cluster.Nodes[0].Disconnected("n2");
        await cluster.Nodes[1].Type("without it");
        await cluster.Nodes[0].Until(
            "the message is delivered", () => cluster.Nodes[0].Received.Contains("without it"));
    }
}
