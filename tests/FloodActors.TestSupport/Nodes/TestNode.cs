using Akka.Actor;
using Akka.Configuration;

namespace FloodActors.Tests;

/// <summary>
/// A node in its own actor system on a free port, which records its events. The node uses the
/// <see cref="SteadyClock"/>, so its links do not time out when the machine stalls.
/// </summary>
public sealed class TestNode : NodeFixture
{
    /// <summary>Default HOCON for all nodes of the current test.</summary>
    public static AsyncLocal<string?> Common { get; } = new();

    public SteadyScheduler Clock => SteadyScheduler.Of(System);

    public string Address => System.HostAndPort();

    /// <summary>Texts received from peers, in order.</summary>
    public IReadOnlyList<string> Received =>
        Events.OfType<MessageReceived>().Where(e => e.Message.Kind == PayloadKind.Text).Select(e => e.Message.AsText())
            .ToList();

    public static TestNode Start(string name, string hocon = "", Func<FloodSettings, FloodSettings>? configure = null)
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(ConfigurationFactory.ParseString(
            $$"""
            {{Common.Value}}
            {{SteadyScheduler.Hocon}}
            akka {
              loglevel = WARNING
              stdout-loglevel = OFF
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
              remote.retry-gate-closed-for = 200ms
              coordinated-shutdown.default-phase-timeout = 2m
            }
            """));
        var node = new TestNode { System = ActorSystem.Create("flood", config) };
        node.StartFlood(name, configure);
        return node;
    }
}
