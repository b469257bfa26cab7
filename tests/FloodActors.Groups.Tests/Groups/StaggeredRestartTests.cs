using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Akka.Remote.Transport;
using FloodActors.Cluster;
using FloodActors.Groups.Records;

namespace FloodActors.Groups.Tests;

/// <summary>
/// Two members stop, and a third finishes the jobs that they saw waiting. The two then return with their stores, which
/// hold outdated advertisements.
/// </summary>
[Trait("Tier", "Integration")]
public sealed class StaggeredRestartTests : InFolder
{
    private const int Jobs = 20;

    private const string ClusterHocon =
        """
        akka {
          loglevel = OFF, stdout-loglevel = OFF, actor.provider = cluster
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0, applied-adapters = ["trttl"] }
          remote.transport-failure-detector.acceptable-heartbeat-pause = 5m
          coordinated-shutdown.run-by-actor-system-terminate = off
          cluster { gossip-interval = 100ms, leader-actions-interval = 100ms, downing-provider-class = "" }
        }
        """;

    /// <summary>A member soon reports why it waits, and does not give up while the test runs.</summary>
    private static readonly GroupTimeouts Timeouts = new() { StallMs = 1_000, AbsentPeerMs = 3_600_000 };

    private readonly ConcurrentQueue<int> _handled = [];
    private readonly TaskCompletionSource _othersHaveStopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task Member_waits_for_the_last_worker_although_stored_advertisements_show_it_as_reachable()
    {
        int[] ports = [FreePort.Next(), FreePort.Next(), FreePort.Next()];
        await using (DurableNode a = Start(0), b = Start(1), c = Start(2))
        {
            var worker = await FinishJobsOnLastAsync(a.Flood, b.Flood, c.Flood);
            await worker.DisposeAsync();
            await c.Flood.LeaveAsync();
        }

        // The second node runs no member yet, so it does not replace its stored advertisement.
        await using DurableNode first = Start(0), second = Start(1);
        await using var early = await JoinAsync(first.Flood);
        await WhenWaitingAsync(early);
        await using var last = Start(2);
        await using GroupConsumer other = await JoinAsync(second.Flood), late = await JoinAsync(last.Flood);

        await AssertNoRepeatAsync(early, other, late);

        DurableNode Start(int index) =>
            new DurableNode($"n{index}", Folder, [.. ports[..index].Select(port => $"127.0.0.1:{port}")])
            {
                Port = ports[index],
            }.Start();
    }

    /// <summary>In both orders, a node has caught up with only one of its two links.</summary>
    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Cluster_members_that_return_with_one_link_each_repeat_nothing(bool linkWithEachOtherFirst)
    {
        using ActorSystem a = CreateSystem(), b = CreateSystem(), c = CreateSystem();
        foreach (var system in new[] { c, a, b }) await Akka.Cluster.Cluster.Get(system).JoinAsync(AddressOf(c));
        var working = await FinishJobsOnLastAsync(Start(a, "a"), Start(b, "b"), Start(c, "c"));
        (ActorSystem, ActorSystem)[] delayed = linkWithEachOtherFirst ? [(a, c), (b, c)] : [(a, b)];
        foreach (var (one, other) in delayed) await SetTrafficAsync(one, other, Blackhole.Instance);

        Flood[] returned = [Start(a, "a"), Start(b, "b")];
        foreach (var flood in returned)
        {
            await flood.WhenConnectedAsync(1).WaitAsync(Eventually.DefaultTimeout);
            await flood.WhenCaughtUpAsync().WaitAsync(Eventually.DefaultTimeout);
            Assert.Single(await flood.PeersAsync(), peer => peer.Connected);
        }
        await using var first = await JoinAsync(returned[0]);
        if (linkWithEachOtherFirst) await WhenWaitingAsync(first);
        await using var second = await JoinAsync(returned[1]);
        if (linkWithEachOtherFirst) await WhenWaitingAsync(second);
        else await AssertNoRepeatAsync(first, second, working);
        foreach (var (one, other) in delayed) await SetTrafficAsync(one, other, Unthrottled.Instance);

        await AssertNoRepeatAsync(first, second, working);

        static ActorSystem CreateSystem() => ActorSystem.Create("shop", ConfigurationFactory.ParseString(ClusterHocon));

        Flood Start(ActorSystem system, string name) => ClusterFlood.Start(system, configure: settings => settings with
        {
            NodeName = name, StorePath = Path.Combine(Folder, $"{name}.db"),
        }).Flood;
    }

    private static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    private static async Task SetTrafficAsync(ActorSystem one, ActorSystem other, ThrottleMode mode)
    {
        foreach (var (from, to) in new[] { (one, other), (other, one) })
        {
            var transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)from).Provider).Transport;
            Assert.True(await transport.ManagementCommand(
                new SetThrottle(AddressOf(to).WithProtocol("akka"), ThrottleTransportAdapter.Direction.Both, mode)));
        }
    }

    private static FloodTopic<Order> OrdersOf(Flood flood) => flood.Topic("orders", OrderJson.Default.Order);

    private static Task WhenAllWorkAsync(params GroupConsumer[] members) => Eventually.Holds(
        () => members.All(one => one.Status is { State: GroupState.Active, Lag: 0 } status
            && status.Members.Count(member => member.Partitions > 0) == members.Length),
        $"{members.Length} members work, and have no backlog");

    /// <summary>Returns the last node's member, which is still running.</summary>
    private async Task<GroupConsumer> FinishJobsOnLastAsync(Flood first, Flood second, Flood last)
    {
        Flood[] floods = [first, second, last];
        // Without an outbox, a restarted node would itself wait for the last one, and its members could not join.
        foreach (var flood in floods) flood.NotifyOutbox();
        await Task.WhenAll(floods.Select(flood => flood.WhenConnectedAsync(2))).WaitAsync(Eventually.DefaultTimeout);
        var members = await Task.WhenAll(floods.Select(JoinAsync));
        await WhenAllWorkAsync(members);
        foreach (var member in members[..2]) await member.DisposeAsync();
        for (var i = 0; i < Jobs; i++) await OrdersOf(last).PublishAsync(new Order(i, $"customer {i}"));
        await last.FlushAsync();
        foreach (var flood in floods[..2]) await flood.LeaveAsync();
        _othersHaveStopped.SetResult();
        await WhenAllWorkAsync(members[2]);
        await Eventually.Holds(() => _handled.Count == Jobs, "the last member has finished the jobs");
        return members[2];
    }

    private async Task<GroupConsumer> JoinAsync(Flood flood)
    {
        var options = new ConsumerOptions<Order>();
        var handler = options.ToHandler(OrdersOf(flood), async context =>
        {
            await _othersHaveStopped.Task;
            _handled.Enqueue(context.Value.Number);
        });
        return new GroupConsumer(await GroupRunner.StartAsync(
            flood, new GroupDefinition("orders", "billing", "", []), options.ToPolicy(), handler, default, Timeouts));
    }

    private async Task WhenWaitingAsync(GroupConsumer member)
    {
        await Eventually.Holds(
            () => _handled.Count > Jobs || member.Status.Problems.Any(
                problem => problem.Contains("the members that worked last", StringComparison.Ordinal)),
            "the member waits for the last worker");
        Assert.Equal(Enumerable.Range(0, Jobs), _handled.Order());
    }

    private async Task AssertNoRepeatAsync(params GroupConsumer[] members)
    {
        await WhenAllWorkAsync(members);
        Assert.Equal(Enumerable.Range(0, Jobs), _handled.Order());
    }
}
