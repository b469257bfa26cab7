using System.Net;
using System.Net.Sockets;
using FloodActors.Streams.Tests.Streams;

namespace FloodActors.Streams.Tests.Sockets;

/// <summary>Connections that arrive while a listener is starting, as happens when a node restarts.</summary>
public sealed class EarlyConnectionTests
{
    [Fact, Trait("Tier", "Integration")]
    public async Task Connections_during_and_after_listener_startup_become_peers()
    {
        const int listeners = 40;
        const int diallers = 6;
        await using var node = RecordingNode.Start(hocon: "flood.max-peers = 1000");
        for (var round = 0; round < listeners; round++)
        {
            var endPoint = new IPEndPoint(IPAddress.Loopback, FreePort.Next());
            // On the thread pool, the diallers would keep the listener from starting until the pool has grown.
            var early = Enumerable.Range(0, diallers).Select(_ => Task.Factory.StartNew(
                () => DialUntilAnswered(endPoint), default, TaskCreationOptions.LongRunning, TaskScheduler.Default))
                .ToList();
            await using var listener = await node.Flood.ListenJsonAsync(
                endPoint.ToString(), new JsonPeerOptions { MaxPeers = 100 });
            var sockets = await Task.WhenAll(early);
            using var late = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await late.ConnectAsync(endPoint);
            foreach (var socket in sockets.Append(late))
                await node.Event<PeerConnected>(e => e.Peer == socket.LocalEndPoint!.ToString());
            foreach (var socket in sockets) socket.Dispose();
        }
    }

    private static Socket DialUntilAnswered(IPEndPoint endPoint)
    {
        while (true)
        {
            var socket = new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                socket.Connect(endPoint);
                return socket;
            }
            catch (SocketException)
            {
                socket.Dispose();
            }
        }
    }
}
