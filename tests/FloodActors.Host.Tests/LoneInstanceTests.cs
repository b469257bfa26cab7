using Akka.Actor;

namespace FloodActors.Host.Tests;

/// <summary>Tests a service with a single instance, or with only one instance left.</summary>
[Trait("Tier", "Integration")]
public sealed class LoneInstanceTests : InFolder
{
    [Fact]
    public async Task Last_remaining_node_stays_ready_and_stops_waiting_for_replicas_after_the_AloneAfter_timeout()
    {
        var (lastSystem, last) = Start("last", aloneAfter: TimeSpan.FromMilliseconds(200));
        var (otherSystem, other) = Start("other");
        Assert.IsType<Connected>(await last.ConnectAsync(other.Actor));
        await last.WhenCaughtUpAsync();
        var isLast = last.EventsAsync().OfType<PeerDisconnected>().FirstAsync().AsTask();
        await last.StatsAsync(); // the node has now seen the subscription
        await other.LeaveAsync();
        await otherSystem.Terminate();
        await isLast;

        Assert.True((await last.StatsAsync()).IsCaughtUp);
        // The append asks for two replicas. It would wait for a day unless the node gives up because it has no peers.
        var onTwoPeers = DurabilityLevel.OnPeers(2) with { Timeout = TimeSpan.FromDays(1) };
        var appended = await last.AppendAsync("order", onTwoPeers)
            .WaitAsync(TimeSpan.FromSeconds(TestTimeouts.Seconds)).OrThrow();
        Assert.Equal((true, 0), (appended.IsOnDisk, appended.PeerDisks));
        await last.LeaveAsync();
        await lastSystem.Terminate();
    }

    [Fact]
    public async Task Key_with_a_TTL_still_expires_after_a_node_without_peers_restarts()
    {
        var (firstSystem, first) = Start("node");
        var flags = first.Topic("flags", FloodCodec.Text);
        await flags.SetKeyAsync("brief", "on", TimeSpan.FromSeconds(2));
        await flags.SetKeyAsync("long", "on", TimeSpan.FromDays(1));
        await flags.AppendAsync("on", key: "for good").OrThrow();
        await first.LeaveAsync();
        await firstSystem.Terminate();

        var (secondSystem, second) = Start("node");
        await using var map = await second.Topic("flags", FloodCodec.Text).MapAsync();
        var isOver = new TaskCompletionSource();
        map.Changed += change =>
        {
            if (change.IsRemoval) isOver.TrySetResult();
        };
        if (map.ContainsKey("brief")) await isOver.Task.WaitAsync(TimeSpan.FromSeconds(TestTimeouts.Seconds));
        Assert.Equal(["for good", "long"], map.Keys.Order());
        await second.LeaveAsync();
        await secondSystem.Terminate();
    }

    private (ActorSystem System, Flood Flood) Start(string name, TimeSpan? aloneAfter = null)
    {
        var system = ActorSystem.Create("flood", $$"""
            akka {
              loglevel = ERROR, stdout-loglevel = OFF, actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            }
            {{TestTimeouts.Hocon}}
            """);
        return (system, Flood.Start(system, configure: settings => settings with
        {
            NodeName = name, StorePath = Path.Combine(Folder, $"{name}.db"),
            AloneAfter = aloneAfter ?? TimeSpan.FromHours(1),
            // The last node waits this long for a peer to take its message, and none comes.
            LeaveTimeout = aloneAfter is null ? settings.LeaveTimeout : TimeSpan.FromSeconds(4),
        }));
    }
}
