using Akka.Actor;
using Akka.Configuration;
using FloodActors.Cluster;
using AkkaCluster = Akka.Cluster.Cluster;

namespace FloodActors.Adapters.Tests;

/// <summary>An Akka cluster on loopback. Every member is reached through a proxy that a test can cut.</summary>
internal sealed class TestCluster(string idMode = "content", string hocon = "") : IAsyncDisposable
{
    private readonly Dictionary<ActorSystem, TcpProxy> _members = [];

    /// <summary>Starts a member, and completes when it is up and, by default, linked to all other members.</summary>
    public async Task<ActorSystem> AddAsync(string memberHocon = "", bool waitsForLinks = true)
    {
        var port = FreePort.Next();
        var proxy = new TcpProxy(port);
        var defaults = $$"""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              actor.provider = cluster
              remote.retry-gate-closed-for = 200ms
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, public-port = {{proxy.Port}} }
              remote.watch-failure-detector.acceptable-heartbeat-pause = 10m
              cluster {
                downing-provider-class = ""
                failure-detector.acceptable-heartbeat-pause = 10m
                gossip-interval = 100ms
                leader-actions-interval = 100ms
                periodic-tasks-initial-delay = 100ms
                pub-sub.gossip-interval = 100ms
              }
            }
            flood { message-id = {{idMode}}, peer-timeout = 2m }
            """;
        var system = ActorSystem.Create("test", ConfigurationFactory.ParseString(memberHocon)
            .WithFallback(ConfigurationFactory.ParseString(hocon)).WithFallback(defaults));
        var seed = AkkaCluster.Get(_members.Keys.FirstOrDefault() ?? system).SelfAddress;
        _members.Add(system, proxy);
        await AkkaCluster.Get(system).JoinAsync(seed).WaitAsync(Eventually.DefaultTimeout);
        var flood = ClusterFlood.Get(system).Flood;
        if (waitsForLinks) await flood.WhenConnectedAsync(_members.Count - 1).WaitAsync(Eventually.DefaultTimeout);
        return system;
    }

    /// <summary>Closes all connections between the members, and refuses new ones.</summary>
    public void Cut()
    {
        foreach (var proxy in _members.Values) proxy.Cut();
    }

    public void Heal()
    {
        foreach (var proxy in _members.Values) proxy.Heal();
    }

    public void Throttle(int bytesPerSecond)
    {
        foreach (var proxy in _members.Values) proxy.BytesPerSecond = bytesPerSecond;
    }

    /// <summary>Holds back all traffic between the members for a while, without closing a connection.</summary>
    public async Task StallAsync(TimeSpan duration)
    {
        foreach (var proxy in _members.Values) proxy.Pause();
        await Task.Delay(duration);
        foreach (var proxy in _members.Values) proxy.Resume();
    }

    /// <summary>Stops a member gracefully.</summary>
    public async Task LeaveAsync(ActorSystem system)
    {
        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance)
            .WaitAsync(Eventually.DefaultTimeout);
        await RemoveAsync(system);
    }

    /// <summary>Stops a member while it cannot send or receive, so that the others get no notice.</summary>
    public async Task KillAsync(ActorSystem system)
    {
        Cut();
        await RemoveAsync(system);
    }

    public async ValueTask DisposeAsync()
    {
        Cut();
        await Task.WhenAll(_members.Keys.Select(AbortAsync));
        foreach (var proxy in _members.Values) proxy.Dispose();
    }

    private static Task AbortAsync(ActorSystem system)
    {
        ((ExtendedActorSystem)system).Guardian.Stop();
        return system.WhenTerminated.WaitAsync(Eventually.DefaultTimeout);
    }

    private async Task RemoveAsync(ActorSystem system)
    {
        var address = AkkaCluster.Get(system).SelfAddress;
        await AbortAsync(system);
        _members.Remove(system, out var proxy);
        proxy!.Dispose();
        Heal();
        foreach (var member in _members.Keys) AkkaCluster.Get(member).Down(address);
    }
}
