using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;

namespace FloodActors.Tests.Actors;

/// <summary>
/// A node in its own actor system on a free port, which records its events. The node uses the
/// <see cref="SteadyClock"/>, so its links do not time out when the machine stalls.
/// </summary>
internal sealed class TestNode : IAsyncDisposable
{
    /// <summary>Default HOCON for all nodes of the current test.</summary>
    public static AsyncLocal<string?> Common { get; } = new();

    private TestNode(ActorSystem system, Flood flood, ConcurrentQueue<FloodEvent> events)
    {
        System = system;
        Flood = flood;
        Events = events;
    }

    public ActorSystem System { get; }

    public Flood Flood { get; }

    public ConcurrentQueue<FloodEvent> Events { get; }

    public SteadyScheduler Clock => SteadyScheduler.Of(System);

    public string Address
    {
        get
        {
            var address = ((ExtendedActorSystem)System).Provider.DefaultAddress;
            return $"{address.Host}:{address.Port}";
        }
    }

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
        var system = ActorSystem.Create("flood", config);
        var events = new ConcurrentQueue<FloodEvent>();
        var flood = Flood.Start(system, new FloodCallbacks { OnEvent = events.Enqueue }, s =>
            (configure ?? (x => x))(s with { NodeName = name }));
        return new TestNode(system, flood, events);
    }

    public async ValueTask DisposeAsync() => await System.Terminate();
}
