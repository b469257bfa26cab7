using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Event;
using FloodActors.Streams.Sockets;

namespace FloodActors.Streams;

/// <summary>
/// Listens for peers that send JSON, separated by blank lines, over TCP. Created by <see
/// cref="JsonPeers.ListenJsonAsync"/>.
/// </summary>
public sealed class JsonListener : IAsyncDisposable
{
    private readonly IActorRef _actor;
    private readonly Task _stopped;

    private JsonListener(IActorRef actor, IPEndPoint localEndPoint, Task stopped) =>
        (_actor, LocalEndPoint, _stopped) = (actor, localEndPoint, stopped);

    /// <summary>The listening address, including the port that the system chose if port 0 was requested.</summary>
    public IPEndPoint LocalEndPoint { get; }

    internal static async Task<JsonListener> StartAsync(Flood flood, HostPort address, JsonPeerOptions options)
    {
        var system = JsonSocketGraphBuilder.SystemOf(flood);
        var endPoint = await EndPointConverter.ResolveAsync(address).ConfigureAwait(false);
        var bound = new TaskCompletionSource<IPEndPoint>(TaskCreationOptions.RunContinuationsAsynchronously);
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        JsonListener listener;
        try
        {
            ProbeBind(endPoint);
            var props = JsonListenerActor.Props(flood, endPoint, options, bound, stopped);
            var actor = system.SystemActorOf(props, $"flood-json-{Guid.NewGuid():n}");
            listener = new JsonListener(actor, await bound.Task.ConfigureAwait(false), stopped.Task);
        }
        catch (Exception e)
        {
            throw new FloodStreamException(
                "", LinkEnd.Failure, $"cannot listen for JSON peers on {address}: {Explain(e)}", e);
        }
        // Stop the listener in a shutdown phase that follows the flood's graceful leave, because stopping it closes its
        // connections.
        CoordinatedShutdown.Get(system)
            .AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, listener._actor.Path.Name, async () =>
            {
                await listener.StopAsync().ConfigureAwait(false);
                return Akka.Done.Instance;
            });
        EscapingLogger.For(system, typeof(JsonListener)).Info(
            "Listening for JSON peers on {Endpoint}", listener.LocalEndPoint);
        return listener;
    }

    /// <summary>Stops listening, and disconnects the peers that connected through this listener.</summary>
    public Task StopAsync()
    {
        _actor.Tell(JsonListenerActor.StopJsonListener.Instance, ActorRefs.NoSender);
        return _stopped;
    }

    /// <inheritdoc cref="StopAsync"/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>
    /// Checks that the address can be bound, using a temporary socket. This avoids the stack trace that Akka logs when
    /// its own bind fails.
    /// </summary>
    private static void ProbeBind(IPEndPoint endPoint)
    {
        using var socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        new DualStackOption(endPoint).BeforeServerSocketBind(socket);
        socket.Bind(endPoint);
    }

    private static string Explain(Exception e) => (e as SocketException)?.SocketErrorCode switch
    {
        SocketError.AddressAlreadyInUse => "the port is in use; choose another, or 0 for a free one.",
        SocketError.AddressNotAvailable => "it is not an address of this machine.",
        SocketError.AddressFamilyNotSupported => "this machine has no addresses of that kind.",
        SocketError.AccessDenied => "permission denied.",
        _ => e.Message,
    };
}
