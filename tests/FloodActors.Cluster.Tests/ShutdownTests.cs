using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Hosting;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FloodActors.Cluster.Tests;

[Trait("Tier", "Integration")]
public sealed class ShutdownTests
{
    private const string LongPhases =
        """
        akka.coordinated-shutdown {
          default-phase-timeout = 1m
          phases { cluster-sharding-shutdown-region.timeout = 1m, cluster-exiting.timeout = 1m }
        }
        """;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Entities_and_singletons_publish_until_they_have_stopped(bool hasFloodPhases)
    {
        await using var leaving = ClusterNode.Start("leaving", LongPhases, hasFloodPhases: hasFloodPhases);
        await using var staying = ClusterNode.Start("staying");
        var results = new ConcurrentQueue<Task<AppendResult>>();
        await leaving.Cluster.JoinAsync(leaving.Address);
        var region = await StartActorsAsync(leaving.System, results);
        await region.Ask<string>("entity", Eventually.DefaultTimeout);
        await LinkAsync(leaving, staying);
        await StartActorsAsync(staying.System, []);

        await ShutDownAsync(leaving);

        Assert.All(await Task.WhenAll(results), result => Assert.IsType<Appended>(result));
        await Eventually.Holds(() => staying.Links == 0, "the link has closed");
        Assert.Equal(["entity stopped", "singleton stopped"], staying.Texts);
    }

    [Fact]
    public async Task Entities_and_singletons_receive_until_they_have_stopped()
    {
        await using var leaving = ClusterNode.Start("leaving", LongPhases);

        await AssertReceivesWhileStoppingAsync(leaving.System, () => ShutDownAsync(leaving));
    }

    [Fact]
    public async Task Entities_and_singletons_of_a_stopping_host_publish_and_receive()
    {
        var builder = TestHostBuilder.Create();
        builder.Services.AddAkka("clustered", akka => akka
            .AddHocon(ClusterNode.Base, HoconAddMode.Prepend).AddHocon(LongPhases, HoconAddMode.Prepend)
            .WithClusteredFlood());
        builder.Services.AddFlood();
        using var host = await builder.BuildAndStartAsync();

        await AssertReceivesWhileStoppingAsync(host.Services.GetRequiredService<ActorSystem>(), () => host.StopAsync());
    }

    [Fact]
    public async Task Member_that_has_exited_keeps_its_links_until_its_flood_has_left()
    {
        await using var staying = ClusterNode.Start("staying");
        await staying.Cluster.JoinAsync(staying.Address);
        // A flood that starts after its member has joined leaves after the cluster's own task in cluster-exiting-done.
        var system = ClusterNode.CreateSystem(LongPhases);
        await Akka.Cluster.Cluster.Get(system).JoinAsync(staying.Address);
        await using var leaving = ClusterNode.StartIn(system, "leaving");
        await Eventually.Holds(() => staying.Links + leaving.Links == 2, "the nodes are linked");
        FloodExtension.Of(leaving.System).SetFinalFlush(leaving.Flood, async () =>
        {
            await Eventually.Holds(() => staying.Cluster.State.Members.Count == 1, "the member is removed");
            await Task.WhenAll(staying.Clustered.ViewAsync(), leaving.Clustered.ViewAsync());
            await leaving.Flood.AppendAsync("last");
        });

        await ShutDownAsync(leaving);

        await Eventually.Holds(() => staying.Links == 0, "the link has closed");
        Assert.Equal(["last"], staying.Texts);
    }

    [Fact]
    public async Task Get_after_the_leave_returns_a_node_that_rejects_publishes()
    {
        await using var node = ClusterNode.Start("node", LongPhases);
        await node.Cluster.JoinAsync(node.Address);
        var (reached, verified) = (new TaskCompletionSource(), new TaskCompletionSource<Akka.Done>());
        CoordinatedShutdown.Get(node.System).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "get", () =>
        {
            reached.SetResult();
            return verified.Task;
        });
        var shutdown = ShutDownAsync(node);
        await reached.Task.WaitAsync(Eventually.DefaultTimeout);

        Assert.Same(node.Flood, Flood.Get(node.System));
        Assert.Same(node.Clustered, ClusterFlood.Get(node.System));
        foreach (var name in new[] { Flood.DefaultName, "never-started" })
        {
            var result = await ClusterFlood.Get(node.System, name).Flood.AppendAsync("late");
            Assert.Equal(RejectReason.Leaving, Assert.IsType<Rejected>(result).Rejection.Reason);
        }
        verified.SetResult(Akka.Done.Instance);
        await shutdown;
    }

    /// <summary>Runs an entity and a singleton that need an answer from another member before they stop.</summary>
    private static async Task AssertReceivesWhileStoppingAsync(ActorSystem system, Func<Task> stop)
    {
        await using var staying = ClusterNode.Start("staying");
        var (cluster, answers) = (Akka.Cluster.Cluster.Get(system), new ConcurrentQueue<string>());
        var props = Props.Create(() => new AsksBeforeStop(answers));
        await cluster.JoinAsync(cluster.SelfAddress);
        await (await StartActorsAsync(system, props, "stop")).Ask<string>("entity", Eventually.DefaultTimeout);
        await staying.Cluster.JoinAsync(cluster.SelfAddress);
        await Eventually.Holds(() => staying.Links == 1 && staying.CountUp == 2, "the nodes are linked");
        await StartActorsAsync(staying.System, Props.Empty, PoisonPill.Instance);
        await using var echo = await staying.Flood.Topic<string>("questions").SubscribeAsync(
            question => staying.Flood.Topic<string>(question.Value).PublishAsync(question.Value));

        await stop();

        Assert.Equal(["entity", "singleton"], answers);
    }

    private static Task<Akka.Done> ShutDownAsync(ClusterNode node) =>
        CoordinatedShutdown.Get(node.System).Run(CoordinatedShutdown.ClrExitReason.Instance);

    private static Task LinkAsync(ClusterNode seed, ClusterNode joining)
    {
        joining.Cluster.Join(seed.Address);
        return Eventually.Holds(() => seed.Links + joining.Links == 2 && joining.CountUp == 2, "the nodes are linked");
    }

    private static Task<IActorRef> StartActorsAsync(ActorSystem system, ConcurrentQueue<Task<AppendResult>> results) =>
        StartActorsAsync(system, Props.Create(() => new PublishesOnStop(results)), PoisonPill.Instance);

    private static Task<IActorRef> StartActorsAsync(ActorSystem system, Props props, object stop)
    {
        var sharding = ClusterSharding.Get(system);
        system.ActorOf(
            ClusterSingletonManager.Props(props, stop, ClusterSingletonManagerSettings.Create(system)),
            "manager");
        return sharding.StartAsync(
            "entities", props, sharding.Settings, HashCodeMessageExtractor.Create(1, message => message as string),
            sharding.DefaultShardAllocationStrategy(sharding.Settings), stop);
    }

    private sealed class AsksBeforeStop(ConcurrentQueue<string> answers) : UntypedActor
    {
        private readonly Flood _flood = Flood.Get(Context.System);

        protected override void PreStart() => _ = _flood.Topic<string>(Self.Path.Name).SubscribeAsync(Self);

        protected override void OnReceive(object message)
        {
            if (message is "entity") Sender.Tell(message);
            if (message is "stop") _ = _flood.Topic<string>("questions").PublishAsync(Self.Path.Name);
            if (message is not TopicMessage<string> answer) return;
            answers.Enqueue(answer.Value);
            Context.Stop(Self);
        }
    }

    private sealed class PublishesOnStop(ConcurrentQueue<Task<AppendResult>> results) : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(message);

        protected override void PostStop() =>
            results.Enqueue(Flood.Get(Context.System).AppendAsync($"{Self.Path.Name} stopped"));
    }
}
