using System.Net;
using System.Net.Sockets;
using System.Text;
using FloodActors.Streams;

namespace FloodActors.Deployments;

/// <summary>Plays two JSON peers on plain sockets. One reads until the node leaves, and the other writes.</summary>
internal static class JsonPeerGateway
{
    public static Task DialAsync(
        GatewayClient client, string address, Func<string, JsonPeerOptions, Task<JsonListener>> listen) =>
        OpenAsync(client, async id =>
        {
            var listener = await listen(address, new JsonPeerOptions { IdOf = _ => id });
            var socket = new TcpClient();
            await socket.ConnectAsync(listener.LocalEndPoint);
            return (socket, listener);
        });

    public static Task DialAsync(
        GatewayClient client, string address, Func<FloodStreamsSettings, Task<JsonEndpoints>> start) =>
        DialAsync(client, address, async (listen, options) => (await start(new([listen], [], options))).Listeners[0]);

    public static Task AcceptAsync(GatewayClient client, Func<string, JsonPeerOptions, JsonConnector> connect) =>
        OpenAsync(client, async id =>
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            var connector = connect($"{listener.LocalEndpoint}", new JsonPeerOptions { Id = id });
            return (await listener.AcceptTcpClientAsync(), connector);
        });

    private static async Task OpenAsync(
        GatewayClient client, Func<string, Task<(TcpClient Socket, IAsyncDisposable NodeEnd)>> link)
    {
        var (reader, _) = await link(client.Name);
        var watching = client.WatchAsync(ReadAsync(reader, client.Receiver.OnJson));
        client.AfterHostStops = async () =>
        {
            // The end of a real process would close the node's socket. The bytes that have arrived are still read.
            if (!watching.IsCompleted) EndInput(reader);
            await watching;
            reader.Dispose();
        };
        await client.Flood.WhenLinkedAsync(id => id == client.Name);

        client.BeforeSending = async () =>
        {
            var (writer, nodeEnd) = await link($"{client.Name}-writer");
            var output = writer.GetStream();
            var discarding = ReadAsync(writer, _ => Task.CompletedTask);
            client.Send = one => output.WriteAsync(Encoding.UTF8.GetBytes($"{one.Json}\n\n")).AsTask();
            client.BeforeHostStops = async () =>
            {
                // The node closes its side when it has taken all values.
                writer.Client.Shutdown(SocketShutdown.Send);
                await discarding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                writer.Dispose();
                await nodeEnd.DisposeAsync();
            };
        };
    }

    private static void EndInput(TcpClient socket)
    {
        try
        {
            socket.Client.Shutdown(SocketShutdown.Receive);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.NotConnected)
        {
            // The node has closed the connection itself.
        }
    }

    private static async Task ReadAsync(TcpClient socket, Func<string, Task> handle)
    {
        using var lines = new StreamReader(socket.GetStream(), leaveOpen: true);
        while (await lines.ReadLineAsync() is { } line)
            if (line.Length > 0) await handle(line);
    }
}
