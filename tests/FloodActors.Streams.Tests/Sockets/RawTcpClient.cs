using System.Net;
using System.Net.Sockets;
using System.Text;

namespace FloodActors.Streams.Tests.Sockets;

/// <summary>A raw socket for sending input that no JavaScript peer would send.</summary>
internal sealed class RawTcpClient : IDisposable
{
    private readonly Socket _socket;

    private RawTcpClient(Socket socket) => _socket = socket;

    public string Id => _socket.LocalEndPoint!.ToString()!;

    public static async Task<RawTcpClient> ConnectAsync(IPEndPoint to, int? receiveBuffer = null)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        if (receiveBuffer is { } size) socket.ReceiveBufferSize = size;
        await socket.ConnectAsync(to);
        return new RawTcpClient(socket);
    }

    /// <summary>Connects, or returns null if the remote side resets the connection immediately.</summary>
    public static async Task<RawTcpClient?> TryConnectAsync(IPEndPoint to)
    {
        try
        {
            return await ConnectAsync(to);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            return null;
        }
    }

    public Task SendAsync(string text) => SendAsync(Encoding.UTF8.GetBytes(text));

    public async Task SendAsync(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty) bytes = bytes[await _socket.SendAsync(bytes)..];
    }

    /// <summary>
    /// Sends the chunk repeatedly until the byte limit is reached or the connection is closed. Returns the bytes sent.
    /// </summary>
    public async Task<long> FloodAsync(ReadOnlyMemory<byte> chunk, long maxBytes)
    {
        var sent = 0L;
        try
        {
            for (; sent < maxBytes; sent += chunk.Length) await SendAsync(chunk);
        }
        catch (SocketException)
        {
            // The node closed the connection, as the tests expect. The caller checks the number of bytes sent.
        }
        return sent;
    }

    /// <summary>Reads until the other side ends the connection.</summary>
    public async Task<string> ReadToEndAsync()
    {
        var all = new MemoryStream();
        var buffer = new byte[65536];
        using var limit = new CancellationTokenSource(Eventually.DefaultTimeout);
        while (true)
        {
            int count;
            try
            {
                count = await _socket.ReceiveAsync(buffer, limit.Token);
            }
            catch (SocketException)
            {
                // A reset also ends the connection.
                count = 0;
            }
            if (count == 0) return Encoding.UTF8.GetString(all.ToArray());
            all.Write(buffer, 0, count);
        }
    }

    public async Task<string> ReadAsync(Func<string, bool> until)
    {
        var text = new StringBuilder();
        var buffer = new byte[65536];
        using var limit = new CancellationTokenSource(Eventually.DefaultTimeout);
        while (!until(text.ToString()))
        {
            var count = await _socket.ReceiveAsync(buffer, limit.Token);
            if (count == 0) break;
            text.Append(Encoding.ASCII.GetString(buffer, 0, count));
        }
        return text.ToString();
    }

    public void Reset()
    {
        _socket.LingerState = new LingerOption(true, 0);
        _socket.Close();
    }

    public void Finish() => _socket.Shutdown(SocketShutdown.Send);

    public void Dispose() => _socket.Dispose();
}
