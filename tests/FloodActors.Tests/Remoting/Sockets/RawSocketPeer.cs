using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace FloodActors.Tests.Sockets;

/// <summary>The remote end of a connection, as a raw socket.</summary>
internal sealed class RawSocketPeer : IDisposable
{
    private readonly Socket _socket;

    public RawSocketPeer(Socket socket) => _socket = socket;

    public static async Task<RawSocketPeer> Dial(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port);
        return new RawSocketPeer(socket);
    }

    /// <summary>Builds a frame in Akka's format: a 4-byte little-endian length, then the payload.</summary>
    public static byte[] Frame(byte[] payload)
    {
        var frame = new byte[sizeof(int) + payload.Length];
        BinaryPrimitives.WriteInt32LittleEndian(frame, payload.Length);
        payload.CopyTo(frame, sizeof(int));
        return frame;
    }

    public static byte[] LengthPrefix(uint length)
    {
        var head = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(head, length);
        return head;
    }

    public Task Send(byte[] bytes) => _socket.SendAsync(bytes);

    /// <summary>Reads one frame, or returns null if the other side has closed the connection.</summary>
    public async Task<byte[]?> Read()
    {
        if (await Read(sizeof(int)) is not { } head) return null;
        return await Read(BinaryPrimitives.ReadInt32LittleEndian(head));
    }

    /// <summary>Closes the sending direction and keeps reading.</summary>
    public void CloseHalf() => _socket.Shutdown(SocketShutdown.Send);

    /// <summary>Resets the connection, as a process does that crashes with unread data.</summary>
    public void Reset()
    {
        _socket.LingerState = new LingerOption(true, 0);
        _socket.Dispose();
    }

    public void Dispose() => _socket.Dispose();

    private async Task<byte[]?> Read(int count)
    {
        var bytes = new byte[count];
        for (var filled = 0; filled < count;)
        {
            var read = await _socket.ReceiveAsync(bytes.AsMemory(filled)).AsTask().WaitAsync(Eventually.DefaultTimeout);
            if (read == 0) return filled == 0 ? null : throw new EndOfStreamException("The frame is cut off.");
            filled += read;
        }
        return bytes;
    }
}
