using Akka.Actor;
using Akka.Configuration;
using Akka.Streams;

namespace FloodActors.Streams.Tests.Streams;

/// <summary>A flood in its own actor system that records its events. Remoting is off by default.</summary>
internal sealed class RecordingNode : NodeFixture
{
    /// <summary>With these timeouts, a pause of the machine neither ends a link nor cuts a leave short.</summary>
    private const string LongTimeouts = "flood { peer-timeout = 2 m, leave-timeout = 2 m }";

    public required ActorMaterializer Materializer { get; init; }

    public IEnumerable<object> Received => Events.OfType<MessageReceived>().Select(e => e.Message.Value);

    /// <summary>HOST:PORT of a flood that was started with <see cref="StartRemote"/>.</summary>
    public string Address => System.HostAndPort();

    /// <summary>Starts a flood that other nodes can dial.</summary>
    public static RecordingNode StartRemote(string name, string hocon = "") => Start(
        name,
        $$"""
        akka.actor.provider = remote
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.remote.retry-gate-closed-for = 200ms
        {{hocon}}
        """);

    public static RecordingNode Start(
        string name = "local", string hocon = "", Func<FloodSettings, FloodSettings>? configure = null)
    {
        var system = ActorSystem.Create("flood", ConfigurationFactory.ParseString(hocon)
            .WithFallback("akka { loglevel = WARNING, stdout-loglevel = OFF, loggers = [] }")
            .WithFallback(LongTimeouts));
        var node = new RecordingNode { System = system, Materializer = system.Materializer() };
        node.StartFlood(name, configure);
        return node;
    }

    public async Task<T> Event<T>(Func<T, bool>? where = null)
        where T : FloodEvent
    {
        await Eventually.Holds(() => Events.OfType<T>().Any(where ?? (_ => true)), $"there is a {typeof(T).Name}");
        return Events.OfType<T>().First(where ?? (_ => true));
    }
}
