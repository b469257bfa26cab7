using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using FloodActors;
using FloodActors.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Guides;

/// <summary>Tests application shutdown as the hosting guide describes it, including on SIGTERM.</summary>
[Trait("Tier", "Integration")]
public sealed class StopTests
{
    [Fact]
    public async Task Message_appended_during_shutdown_reaches_the_peer_after_SIGTERM()
    {
        using var system = ActorSystem.Create("flood", """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            flood.message-id = sequence
            """);
        var (heard, ends) = (new ConcurrentQueue<string>(), new ConcurrentQueue<LinkEnd>());
        var flood = Flood.Start(system, new FloodCallbacks
        {
            OnMessage = message => heard.Enqueue(message.AsText()),
            OnEvent = told =>
            {
                if (told is PeerDisconnected { Cause: var cause }) ends.Enqueue(cause);
            },
        });
        var port = system.OwnAddress().Port;
        for (var run = 0; run < 3; run++)
        {
            await using var node = HostedAppProcess.Start(
                $"--Flood:Peers:0=127.0.0.1:{port}", "--Flood:MessageId=sequence");
            await flood.WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
            var code = await node.Terminate();
            Assert.True(code == 0, $"exit code {code}\n{node.Output}");
            Assert.False(node.Output.Contains("Exception", StringComparison.Ordinal), node.Output);
            await Eventually.Holds(() => ends.Count == run + 1, "the link has ended");
        }
        Assert.Equal(["closing time", "closing time", "closing time"], heard);
        Assert.All(ends, cause => Assert.Equal(LinkEnd.Leaving, cause));
        await system.Terminate();
    }

    [Fact]
    public async Task Start_that_waits_for_absent_peers_logs_the_remedy_and_ends_on_SIGTERM()
    {
        await using var node = HostedAppProcess.StartWith(
            BlockedStartProgram.Name, $"--Flood:Peers=127.0.0.1:{FreePort.Next()}");
        await Eventually.Holds(
            () => node.Output.Contains("flood.alone-after", StringComparison.Ordinal), "the wait has been logged");
        Assert.Contains("the map 'flags' has waited", node.Output, StringComparison.Ordinal);

        var code = await node.Terminate();

        Assert.True(code == 0, $"exit code {code}\n{node.Output}");
        Assert.Contains("start cancelled: Flood 'default': the map 'flags'", node.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Console_chat_exits_on_SIGTERM_while_stdin_is_open()
    {
        using var system = ActorSystem.Create("flood", """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            flood.node-name = peer
            """);
        var flood = Flood.Get(system);
        var port = system.OwnAddress().Port;
        await using var chat = HostedAppProcess.StartChat($"127.0.0.1:{port}");
        await flood.WhenConnectedAsync().WaitAsync(Eventually.DefaultTimeout);
        await Eventually.Holds(
            () => chat.Output.Contains("connected: peer", StringComparison.Ordinal),
            "the chat program has printed its connection");
        var code = await chat.Terminate();
        Assert.True(code == 0, $"exit code {code}\n{chat.Output}");
        Assert.Contains("peer: Taken", chat.Output, StringComparison.Ordinal);
        await system.Terminate();
    }

    [Fact]
    public async Task Graceful_leave_may_outlast_the_default_coordinated_shutdown_phase_timeout()
    {
        const string Hocon = """
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.coordinated-shutdown.default-phase-timeout = 100 ms
            flood.leave-timeout = 2 m
            """;
        var builder = TestHostBuilder.Create();
        builder.Services.AddLogging(logging => logging.SetMinimumLevel(LogLevel.None));
        builder.Services.AddAkka("flood", akka => akka.AddHocon(Hocon, HoconAddMode.Prepend).WithFlood());
        builder.Services.AddFlood();
        using var host = await builder.BuildAndStartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();
        var flood = host.Services.GetRequiredService<Flood>();
        var peer = system.ActorOf(Props.Create(() => new SlowPeer()));
        flood.OpenStreamPeer(new StreamPeer("slow"), peer);
        await flood.WhenConnectedAsync();
        await flood.AppendAsync("take your time");
        var hadLeft = new TaskCompletionSource<bool>();
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseClusterShutdown, "look", () =>
        {
            hadLeft.SetResult(flood.Completion.IsCompleted);
            return Task.FromResult(Akka.Done.Instance);
        });
        await host.StopAsync();
        Assert.True(await hadLeft.Task);
        Assert.Equal([new PeerFlush("slow", FlushOutcome.Taken, 0)], (await flood.LeaveAsync()).Peers);
        // A flush that is requested after shutdown also completes.
        Assert.True((await flood.FlushAsync()).IsComplete);
    }

    /// <summary>
    /// A slow peer that requests the next message 500 ms after connecting and 500 ms after each message.
    /// </summary>
    private sealed class SlowPeer : ReceiveActor, IWithTimers
    {
        public SlowPeer()
        {
            IActorRef? flood = null;
            Receive<StreamPeerOpened>(_ =>
            {
                flood = Sender;
                Timers.StartSingleTimer("ask", "ask", TimeSpan.FromMilliseconds(500));
            });
            Receive<string>(_ => flood.Tell(new StreamPeerRequest(1)));
            Receive<StreamPeerSend>(_ => Timers.StartSingleTimer("ask", "ask", TimeSpan.FromMilliseconds(500)));
            Receive<StreamPeerEnded>(_ => { });
        }

        public ITimerScheduler Timers { get; set; } = null!;
    }
}
