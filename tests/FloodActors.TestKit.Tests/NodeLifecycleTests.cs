using System.Collections.Concurrent;
using FloodActors.Simulation;

namespace FloodActors.TestKit.Tests;

public sealed class NodeLifecycleTests : LongTimeoutTestKit
{
    private static readonly FloodNetworkOptions s_stores = new()
    {
        Stores = true, Configure = settings => settings with { MessageId = MessageIdMode.Sequence },
    };

    [Fact]
    public async Task Configure_callback_sees_the_name_of_each_node_and_can_give_it_its_own_settings()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(
            Sys, Topology.Line(2), settings => settings with { Capacity = settings.NodeName == "n1" ? 7 : 9 });

        Assert.Equal([9, 7], network.Nodes.Select(node => node.Flood.Settings.Capacity));
    }

    [Fact]
    public async Task Cancelled_token_prevents_a_kill_a_restart_and_a_replacement()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2));
        var (node, cancelled) = (network[1], new CancellationToken(canceled: true));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => network.KillAsync(1, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => network.RestartAsync(1, cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => network.ReplaceAsync(1, cancelled));

        Assert.Same(node, network[1]);
        await network[0].Flood.Topic<string>("news").PublishAsync("still linked");
        await AwaitConditionAsync(() => Task.FromResult(node.Messages.Count == 1));
    }

    [Fact]
    public async Task Network_converges_while_a_consumer_group_runs()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), s_stores);
        var handled = new ConcurrentQueue<int>();
        await Task.WhenAll(network.Nodes.Select(node => node.Flood.Topic<int>("jobs").ConsumeAsync("workers", job =>
        {
            handled.Enqueue(job.Value);
            return Task.CompletedTask;
        })));
        for (var job = 0; job < 5; job++) await network[0].Flood.Topic<int>("jobs").PublishAsync(job);
        await AwaitConditionAsync(() => Task.FromResult(handled.Count == 5));

        await network.AwaitConvergenceAsync();

        Assert.All(network.Nodes, node => Assert.Equal(5, node.Messages.Count));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Killed_node_restarts_from_its_store_and_catches_up(bool overRemoting)
    {
        await using var network = overRemoting
            ? await FloodNetwork.OverRemotingAsync(Topology.Line(2), s_stores with { Hocon = LongLinkTimeouts })
            : await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), s_stores);
        var news = network[0].Flood.Topic<string>("news");
        await using var flags = await network[0].Flood.MapAsync<bool>("flags");
        await flags.SetAsync("beta", true);
        await news.PublishAsync("before");
        await network.AwaitConvergenceAsync();
        var killed = network[1];

        await network.KillAsync(1);
        await news.PublishAsync("while down");
        var restarted = await network.RestartAsync(1);
        await network.AwaitConvergenceAsync();

        Assert.Equal(FloodEndCause.Stopped, (await killed.Flood.Completion).Cause);
        Assert.Equal(LinkEnd.Timeout, Assert.Single(network[0].Events.OfType<PeerDisconnected>()).Cause);
        Assert.Same(restarted, network[1]);
        Assert.Equal(3, restarted.Messages.Count);
        Assert.Equal("while down", Assert.Single(restarted.Received).AsText());
    }

    [Theory]
    [InlineData(50), InlineData(150)]
    public async Task Restarted_node_without_a_store_converges_on_what_catch_up_guarantees(int before)
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2));
        var news = network[0].Flood.Topic<int>("news");
        for (var i = 0; i < before; i++) await news.PublishAsync(i);
        await network.AwaitConvergenceAsync();
        // Catch-up also sends the messages that the previous run has not acknowledged.
        Assert.True((await network[0].Flood.FlushAsync()).IsComplete);
        await network.KillAsync(1);

        await network.RestartAsync(1);

        await network.AwaitMessagesAsync(Math.Min(before, 100));
        Assert.InRange(network[1].Messages.Count, Math.Min(before, 100), before);
        // The messages beyond catch-up have not arrived, so they do not count.
        await Assert.ThrowsAsync<FloodNotConvergedException>(
            () => network.AwaitMessagesAsync(Math.Min(before, 100) + 1, TimeSpan.FromMilliseconds(200)));
    }

    [Fact]
    public async Task Convergence_requires_every_message_that_was_published_while_a_node_was_down()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2));
        await network.KillAsync(1);
        await network.PartitionAsync(1);
        for (var i = 0; i < 150; i++) await network[0].Flood.Topic<int>("news").PublishAsync(i);
        await network.RestartAsync(1);

        var error = Assert.Throws<FloodNotConvergedException>(network.AssertConverged);

        Assert.StartsWith("n1 is missing 150 of 150", error.Message, StringComparison.Ordinal);
        await network.HealAsync();
        await network.AwaitConvergenceAsync();
    }

    [Fact]
    public async Task Partition_cuts_and_heals_a_link_that_the_test_added()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(3));
        await network.LinkAsync(2, 0);

        await network.PartitionAsync(0);
        Assert.DoesNotContain(await network[0].Flood.PeersAsync(), peer => peer.Connected);

        await network.HealAsync();
        Assert.Equal(2, (await network[0].Flood.PeersAsync()).Count(peer => peer.Connected));
    }

    [Fact]
    public async Task Replaced_node_starts_with_an_empty_store()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), s_stores);
        await network[0].Flood.Topic<string>("news").PublishAsync("replicated");
        await network.AwaitConvergenceAsync();
        await network.PartitionAsync(1);
        await network[1].Flood.Topic<string>("news").PublishAsync("only on the lost disk");

        var replacement = await network.ReplaceAsync(1);

        Assert.Empty(replacement.Messages);
        Assert.Empty(await replacement.Flood.PeersAsync());
        await network.HealAsync();
        await network.AwaitConvergenceAsync();
        Assert.Equal("replicated", Assert.Single(replacement.Messages).AsText());
    }

    [Fact]
    public async Task Partition_that_heals_while_a_node_is_down_links_the_node_when_it_restarts()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(3));
        await network.KillAsync(1);
        await network.PartitionAsync(0);
        await network.HealAsync();
        await network[0].Flood.Topic<string>("news").PublishAsync("through n1");

        await network.RestartAsync(1);

        await network.AwaitMessagesAsync(1);
    }

    [Fact]
    public async Task Network_converges_on_removed_and_expired_keys()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), s_stores);
        await using var flags = await network[0].Flood.MapAsync<bool>("flags");
        await network.KillAsync(1);
        await flags.SetAsync("removed", true);
        await flags.RemoveAsync("removed");
        await flags.SetAsync("expired", true, new() { TimeToLive = TimeSpan.FromSeconds(1) });
        await AwaitConditionAsync(async () => (await network[0].Flood.DataAsync()).Latest.Count == 0);

        await network.RestartAsync(1);
        await network.AwaitConvergenceAsync();
        await network.RestartAsync(0);
        await network.AwaitConvergenceAsync();
    }

    [Fact]
    public async Task Stores_are_separate_and_are_deleted_with_the_network()
    {
        var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), s_stores);
        IReadOnlyList<FloodTestNode> nodes = network.Nodes;
        var paths = nodes.Select(node => node.Flood.Settings.StorePath).ToList();
        Assert.Equal(2, paths.Distinct().Count(File.Exists));

        await network.DisposeAsync();

        Assert.False(Directory.Exists(Path.GetDirectoryName(paths[0])));
    }

    [Fact]
    public async Task ReplaceAsync_throws_for_a_node_with_a_custom_store_path()
    {
        await using var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Line(2), s_stores with
        {
            Configure = settings => settings with { StorePath = $"{settings.StorePath}.own" },
        });

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => network.ReplaceAsync(0));

        Assert.Contains("FloodNetworkOptions.Stores", error.Message, StringComparison.Ordinal);
    }
}
