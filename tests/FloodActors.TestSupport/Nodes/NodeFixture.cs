using System.Collections.Concurrent;
using Akka.Actor;

namespace FloodActors.Tests;

/// <summary>A real node in an actor system of its own. Disposing the fixture terminates the system.</summary>
public abstract class NodeFixture : IAsyncDisposable
{
    public ActorSystem System { get; protected set; } = null!;

    public Flood Flood { get; protected set; } = null!;

    /// <summary>Every event of the node, across all restarts.</summary>
    public ConcurrentQueue<FloodEvent> Events { get; } = new();

    public async ValueTask DisposeAsync()
    {
        if (System is { WhenTerminated.IsCompleted: false }) await System.Terminate();
        GC.SuppressFinalize(this);
    }

    /// <summary>Starts the node in <see cref="System"/>.</summary>
    protected void StartFlood(string name, Func<FloodSettings, FloodSettings>? configure) => Flood = Flood.Start(
        System, new FloodCallbacks { OnEvent = Events.Enqueue },
        settings => (configure ?? (same => same))(settings with { NodeName = name }));
}
