using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;

namespace FloodActors.Hosting.Tests;

/// <summary>Tests the node's place among the phases of <see cref="CoordinatedShutdown"/>.</summary>
public sealed class ShutdownPhaseTests : PlainSystemTest
{
    [Theory]
    [InlineData("remote", "service-requests-done", "service-stop")]
    [InlineData("remote", "flood-leave", "service-stop")]
    [InlineData("remote", "cluster-exiting", "cluster-exiting-done")]
    [InlineData("cluster", "service-requests-done", "service-stop")]
    [InlineData("cluster", "cluster-exiting", "cluster-exiting-done")]
    public async Task Node_leaves_in_order_if_the_application_inserts_a_phase(
        string provider, string after, string before)
    {
        var system = CreateSystem(
            $"akka.actor.provider = {provider}\n{OwnPhase(after, before)}", hasFloodDefaults: provider == "cluster");
        var flood = Flood.Get(system);
        // Akka's cluster-shutdown phase can time out if the system terminates while its cluster is still starting.
        if (provider == "cluster" && Akka.Cluster.Cluster.Get(system) is var cluster)
            await cluster.JoinAsync(cluster.SelfAddress);
        List<bool> hasEnded = [];
        foreach (var phase in new[] { CoordinatedShutdown.PhaseServiceStop, CoordinatedShutdown.PhaseClusterShutdown })
            AddShutdownTask(system, phase, () => Task.Run(() => hasEnded.Add(flood.Completion.IsCompleted)));

        await system.Terminate();

        Assert.Equal([false, true], hasEnded);
        Assert.Equal(FloodEndCause.Left, (await flood.Completion).Cause);
    }

    [Fact]
    public async Task Handlers_drain_early_if_the_application_inserts_a_first_phase()
    {
        using var host = await TestHostHelpers.Start(
            $"{TestHostHelpers.Remote}\n{OwnPhase("", "before-service-unbind")}", akka => akka.WithFlood());
        var system = host.Services.GetRequiredService<ActorSystem>();
        string[] phases = [HostShutdownConfig.DrainPhase, CoordinatedShutdown.PhaseServiceUnbind];
        foreach (var phase in phases) AddShutdownTask(system, phase, () => Task.Run(() => Received.Enqueue(phase)));

        await host.StopAsync();

        Assert.Equal(phases, Received);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Publish_in_service_stop_is_stored_by_the_same_node_for_the_next_run(bool knowsFloodPhases)
    {
        var first = CreateSystem(Store);
        if (!knowsFloodPhases) CoordinatedShutdown.Get(first);
        var (flood, publisher) = (Flood.Get(first), (Flood?)null);
        await SubscribeAsync(first);
        AddShutdownTask(first, CoordinatedShutdown.PhaseServiceStop, async () =>
        {
            await Numbers(first).PublishAsync(7, new() { Durability = DurabilityLevel.OnDisk });
            publisher = Flood.Get(first);
        });

        await first.Terminate();

        Assert.Same(flood, publisher);
        Assert.Empty(Received); // durable handlers stop before the services that they use
        await SubscribeAsync(CreateSystem(Store));
        await Eventually.Holds(() => Received.Contains(7), "the next run has the message");

        Task SubscribeAsync(ActorSystem system) => Numbers(system).SubscribeAsync(
            context => Task.Run(() => Received.Enqueue(context.Value)), new() { DurableName = "audit" });
    }

    [Fact]
    public async Task Group_member_stops_before_the_services_that_it_uses()
    {
        var system = CreateSystem(Store);
        var member = await Numbers(system).ConsumeAsync("billing", _ => Task.CompletedTask);
        AddShutdownTask(system, CoordinatedShutdown.PhaseServiceStop, () => Task.Run(
            () => Received.Enqueue(member.Status.State)));
        var running = member.Status.State;

        await system.Terminate();

        Assert.NotEqual(running, Assert.Single(Received));
    }

    private static string OwnPhase(string after, string before) =>
        $$"""
        akka.coordinated-shutdown.phases {
          own.depends-on = [{{after}}]
          {{before}}.depends-on = [own]
        }
        """;
}
