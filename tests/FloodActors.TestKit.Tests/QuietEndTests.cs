using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using FloodActors.Simulation;

namespace FloodActors.TestKit.Tests;

/// <summary>Disposing a <see cref="FloodNetwork"/> must not log warnings or Akka dead letters.</summary>
public sealed class QuietEndTests : LongTimeoutTestKit
{
    [Fact]
    public async Task Disposing_twenty_nodes_in_one_system_logs_nothing()
    {
        var network = await FloodNetwork.InOneSystemAsync(Sys, Topology.Ring(20));
        await network[0].Flood.AppendAsync("hello");
        await network.AwaitMessagesAsync(1);
        var log = AkkaLogCollector.Of(Sys, typeof(LogEvent));
        Assert.True(Sys.EventStream.Subscribe(TestActor, typeof(DeadLetter)));
        await network.DisposeAsync();

        await log.FlushAsync();
        Assert.DoesNotContain(log.Events, entry => entry is Warning or Error);
        Assert.DoesNotContain(log.Lines, line => line.Contains("DeadLetter", StringComparison.OrdinalIgnoreCase));
        TestActor.Tell("the end");
        await ExpectMsgAsync("the end"); // A dead letter would arrive first.
    }

    [Fact]
    public async Task Disposing_twenty_nodes_over_remoting_logs_nothing()
    {
        QuietEndLogger.Lines.Clear();
        var network = await FloodNetwork.OverRemotingAsync(
            Topology.Ring(20), hocon: "akka.loggers = [\"FloodActors.TestKit.Tests.QuietEndLogger, "
                + "FloodActors.TestKit.Tests\"]\n" + LongLinkTimeouts);
        await network[0].Flood.AppendAsync("hello");
        await network.AwaitMessagesAsync(1);
        QuietEndLogger.Lines.Clear();
        await network.DisposeAsync();
        Assert.True(QuietEndLogger.Lines.IsEmpty, string.Join('\n', QuietEndLogger.Lines));
    }
}

/// <summary>A logger for <c>akka.loggers</c>. The network silences such loggers, but no other subscriber.</summary>
public sealed class QuietEndLogger : ReceiveActor
{
    internal static readonly ConcurrentQueue<string> Lines = new();

    /// <inheritdoc cref="QuietEndLogger"/>
    public QuietEndLogger()
    {
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(line => Lines.Enqueue(line.ToString()!));
    }
}
