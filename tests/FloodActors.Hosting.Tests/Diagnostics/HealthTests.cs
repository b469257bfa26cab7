using System.Collections.Concurrent;
using Akka.Actor;
using FloodActors.Cluster;
using FloodActors.Discovery;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static FloodActors.Hosting.Tests.TestHostHelpers;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the liveness and readiness checks.</summary>
public sealed class HealthTests
{
    [Fact]
    public async Task Health_is_healthy_when_linked_degraded_when_isolated_and_unhealthy_after_leaving()
    {
        using var one = await Start(Remote, akka => akka.WithFlood());
        using var two = await Start(Remote, akka => akka.WithFlood());
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Degraded), await Health(one));

        var first = one.Services.GetRequiredService<FloodHolderService>().Flood;
        var disconnected = first.EventsAsync().OfType<PeerDisconnected>().FirstAsync().AsTask();
        Assert.IsType<Connected>(await first.ConnectAsync(AddressOf(two)));
        await WaitUntilReady(one);

        // A stopping host leaves gracefully, so its peer does not have to wait for a timeout.
        await two.StopAsync();
        Assert.Equal(LinkEnd.Leaving, (await disconnected.WaitAsync(Eventually.DefaultTimeout)).Cause);
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Degraded), await Health(one));

        await first.LeaveAsync();
        Assert.Equal((HealthStatus.Unhealthy, HealthStatus.Unhealthy), await Health(one));
        await one.StopAsync();
    }

    [Fact]
    public async Task Clustered_flood_is_ready_as_the_only_member_and_with_a_peer()
    {
        using var one = await Start(Clustered, akka => akka.WithClusteredFlood());
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Degraded), await Health(one)); // not in a cluster yet
        var cluster = Akka.Cluster.Cluster.Get(one.Services.GetRequiredService<ActorSystem>());
        cluster.Join(cluster.SelfAddress);
        await Eventually.HoldsAsync(async () => await Health(one) == (HealthStatus.Healthy, HealthStatus.Healthy),
            "the cluster's only member is ready");

        var configuration = Configuration(("Flood:Cluster:Cycles", "4"));
        using var two = await Start(Clustered, akka => akka.WithClusteredFlood(configuration.GetSection("Flood")));
        Assert.Equal(4, ClusterFlood.Get(two.Services.GetRequiredService<ActorSystem>()).Settings.Cycles);
        Akka.Cluster.Cluster.Get(two.Services.GetRequiredService<ActorSystem>()).Join(cluster.SelfAddress);
        await one.Services.GetRequiredService<FloodHolderService>().Flood.WhenConnectedAsync()
            .WaitAsync(Eventually.DefaultTimeout);
        await WaitUntilReady(one);
        await two.StopAsync();
        await one.StopAsync();
    }

    /// <summary>
    /// The joining node's member list has one entry, the existing member. The readiness check must not conclude that
    /// the joining node is the cluster's only member.
    /// </summary>
    [Fact]
    public async Task Node_that_is_still_joining_a_cluster_is_not_ready()
    {
        // The leader never moves joining members to Up, and shutdown does not wait for the leader.
        const string Closed = """
            akka.cluster.leader-actions-interval = 1 h
            akka.coordinated-shutdown.phases {
              cluster-leave.timeout = 10 ms
              cluster-exiting.timeout = 10 ms
              cluster-exiting-done.timeout = 10 ms
            }

            """;
        using var one = await Start(Clustered + Closed, akka => akka.WithClusteredFlood());
        var cluster = Akka.Cluster.Cluster.Get(one.Services.GetRequiredService<ActorSystem>());
        cluster.Join(cluster.SelfAddress);
        using var two = await Start(Clustered + Closed, akka => akka.WithClusteredFlood());
        var system = two.Services.GetRequiredService<ActorSystem>();
        Akka.Cluster.Cluster.Get(system).Join(cluster.SelfAddress);
        await Eventually.HoldsAsync(
            async () => (await ClusterFlood.Get(system).ViewAsync()).Members.Contains(cluster.SelfAddress.ToString()),
            "the joining node sees the existing member");
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Degraded), await Health(two));
        await two.StopAsync();
        await one.StopAsync();
    }

    [Fact]
    public async Task Discovered_flood_is_ready_once_it_is_linked()
    {
        const string Discovery = """
            akka.discovery { method = config, config.services.nodes.endpoints = ["127.0.0.1:1"] }
            """;
        var configuration = Configuration(("Flood:Discovery:ServiceName", "nodes"),
            ("Flood:Discovery:Interval", "00:00:00.2"));
        using var one = await Start(Discovery + Remote, akka =>
            akka.WithDiscoveredFlood(configuration.GetSection("Flood")));
        Assert.Equal((HealthStatus.Healthy, HealthStatus.Degraded), await Health(one));
        var (host, port) = AddressOf(one).Split(':') is [var h, var p] ? (h, p) : throw new InvalidOperationException();
        using var two = await Start(Discovery.Replace("127.0.0.1:1", $"{host}:{port}", StringComparison.Ordinal)
            + Remote, akka => akka
            .WithDiscoveredFlood(configuration.GetSection("Flood"), o => o.ConfigureDiscovery = s =>
                s with { Cycles = 4 }));
        Assert.Equal(4, DiscoveredFlood.Get(two.Services.GetRequiredService<ActorSystem>()).Settings.Cycles);
        await one.Services.GetRequiredService<FloodHolderService>().Flood.WhenConnectedAsync()
            .WaitAsync(Eventually.DefaultTimeout);
        await WaitUntilReady(one);
        await two.StopAsync();
        await one.StopAsync();
    }

    [Fact]
    public async Task Stopped_flood_is_unhealthy_and_reports_the_reason()
    {
        using var host = await Start(Remote, akka => akka.WithFlood());
        var flood = host.Services.GetRequiredService<FloodHolderService>().Flood;
        host.Services.GetRequiredService<ActorSystem>().Stop(flood.Actor);
        await flood.Completion;
        var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        foreach (var check in new[] { "flood-live", "flood-ready" })
        {
            Assert.Equal(HealthStatus.Unhealthy, report.Entries[check].Status);
            Assert.Equal("the flood 'default' has ended: The flood's actor was stopped.",
                report.Entries[check].Description);
        }
        await host.StopAsync();
    }

    [Fact]
    public async Task Flood_blocked_in_its_validator_is_unhealthy_and_identifies_the_message()
    {
        using var mayGo = new ManualResetEventSlim();
        using var host = await Start(Remote, akka => akka.WithFlood(o =>
            o.Configure = settings => settings with { NodeName = "n1", Validator = new BlockingValidator(mayGo) }));
        try
        {
            var flood = host.Services.GetRequiredService<FloodHolderService>().Flood;
            var append = flood.Topic<string>("config").AppendAsync("on");
            await Eventually.Holds(() => flood.RunningValidation is not null, "the validator is running");
            var report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            Assert.All(report.Entries.Values, check =>
            {
                Assert.Equal(HealthStatus.Unhealthy, check.Status);
                Assert.Matches(
                    @"^the flood 'default' has not answered within 3 s: the validator has been running for \d+\.\d s "
                    + "for a message of the topic 'config', appended on 'n1' and not yet in the log$",
                    check.Description);
            });
            mayGo.Set();
            Assert.IsType<Appended>(await append);
            Assert.Equal(HealthStatus.Healthy, (await Health(host)).Live);
        }
        finally
        {
            mayGo.Set();
        }
        await host.StopAsync();
    }

    private sealed class BlockingValidator(ManualResetEventSlim mayGo) : IFloodValidator
    {
        public FloodVerdict Check(in FloodCandidate candidate)
        {
            mayGo.Wait();
            return FloodVerdict.Accept;
        }
    }
}
