using System.Buffers.Binary;
using System.Text;
using FloodActors.Wire;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// Splits a byte stream into frames with a four-byte length prefix. The caller reads into <see cref="ReadBuffer"/>,
/// which is a reusable buffer or, for a long frame, the frame's final array.
/// </summary>
/// <param name="maxFrameBytes">The maximum frame size in bytes.</param>
/// <param name="isBigEndian">The byte order of the length prefix.</param>
internal sealed class FrameReader(int maxFrameBytes, bool isBigEndian)
{
    /// <summary>The size of the length prefix in bytes.</summary>
    public const int PrefixBytes = sizeof(int);

    /// <summary>The initial buffer size, kept small because there may be thousands of idle connections.</summary>
    private const int SmallBuffer = 4 << 10;

    /// <summary>The buffer size of a busy connection. Larger reads cause fewer thread wake-ups.</summary>
    private const int LargeBuffer = 64 << 10;

    /// <summary>A frame above this size is read directly into its final array to avoid a copy.</summary>
    private const int LongFrame = 16 << 10;

    /// <summary>A frame above this size that was read in one piece keeps the read buffer, to avoid a copy.</summary>
    private const int BufferFillingFrame = LargeBuffer / 3 * 2;

    /// <summary>
    /// The buffer for a partly received frame may be at most this many times larger than the bytes received so far.
    /// Otherwise a peer could exhaust memory by announcing large frames that it never sends.
    /// </summary>
    private const int MaxAllocationFactor = 16;

    private byte[] _buffer = new byte[SmallBuffer];
    private int _begin;
    private int _end;
    private bool _wasFull;
    private bool _hasReadLength;
    private byte[]? _frame; // the partly received long frame
    private int _filled;
    private int _length; // the full length of that frame

    /// <summary>The memory into which the caller must read the next bytes from the socket. It is never empty.</summary>
    public Memory<byte> ReadBuffer
    {
        get
        {
            if (_frame is not null) return _frame.AsMemory(_filled, Math.Min(_frame.Length, _length) - _filled);
            if (_wasFull && _buffer.Length < LargeBuffer) MoveUnreadBytesTo(new byte[4 * _buffer.Length]);
            else if (_begin > 0) MoveUnreadBytesTo(_buffer);
            _wasFull = false;
            return _buffer.AsMemory(_end);
        }
    }

    /// <summary>Records that <paramref name="count"/> bytes were read into <see cref="ReadBuffer"/>.</summary>
    public void Add(int count)
    {
        if (_frame is not null)
        {
            _filled += count;
            return;
        }
        _end += count;
        _wasFull = _end == _buffer.Length;
    }

    /// <summary>Returns the next complete frame in its own memory, or null. Empty frames are skipped.</summary>
    /// <exception cref="InvalidDataException">The remote side announced an oversized frame.</exception>
    public ReadOnlyMemory<byte>? Next()
    {
        if (_frame is not null) return NextLong();
        while (_end - _begin >= PrefixBytes)
        {
            var length = ReadLength(_buffer.AsSpan(_begin));
            var available = _end - _begin - PrefixBytes;
            if (available < length)
            {
                if (length + PrefixBytes > Math.Min(_buffer.Length, LongFrame)) BeginLong(length, available);
                return null;
            }
            var frame = _buffer.AsMemory(_begin + PrefixBytes, length);
            _begin += PrefixBytes + length;
            if (length == 0) continue;
            if (length > BufferFillingFrame)
            {
                MoveUnreadBytesTo(FrameBufferPool.Shared.Rent(LargeBuffer));
                return frame;
            }
            var memory = FrameBufferPool.Shared.Rent(length);
            frame.CopyTo(memory);
            return memory.AsMemory(0, length);
        }
        return null;
    }

    private void MoveUnreadBytesTo(byte[] buffer)
    {
        _buffer.AsSpan(_begin, _end - _begin).CopyTo(buffer);
        (_buffer, _begin, _end) = (buffer, 0, _end - _begin);
    }

    private int ReadLength(ReadOnlySpan<byte> head)
    {
        // The header of a TLS alert or handshake can read as a valid length, but not as that of Akka's handshake.
        if (!_hasReadLength && head is [0x15 or 0x16, 3, >= 1 and <= 3, ..])
            throw new InvalidDataException("it uses TLS, and this node does not; enable TLS on all nodes or on none");
        _hasReadLength = true;
        var length =
            isBigEndian ? BinaryPrimitives.ReadUInt32BigEndian(head) : BinaryPrimitives.ReadUInt32LittleEndian(head);
        if (length <= maxFrameBytes) return (int)length;
        throw new InvalidDataException(
            OtherProtocolOf(head[..PrefixBytes])
            ?? $"it announces a frame of {length} bytes, and {SocketSettings.Section}.maximum-frame-size here is "
            + $"{maxFrameBytes}");
    }

    /// <summary>Recognizes the first bytes of other protocols, which would read as an absurd frame length.</summary>
    private static string? OtherProtocolOf(ReadOnlySpan<byte> head) => Encoding.Latin1.GetString(head) switch
    {
        "HTTP" => "that port speaks HTTP; dial the peer's flood port instead of its web server or dashboard",
        "GET " or "HEAD" or "POST" or "PUT " or "PRI " =>
            "it sent an HTTP request to the flood port; use the port of the web server or dashboard",
        _ => null,
    };

    private void BeginLong(int length, int available)
    {
        (_length, _filled) = (length, available);
        _frame = FrameBufferPool.Shared.Rent(Capacity());
        _buffer.AsSpan(_begin + PrefixBytes, available).CopyTo(_frame);
        (_begin, _end) = (0, 0);
    }

    private ReadOnlyMemory<byte>? NextLong()
    {
        var frame = _frame!;
        if (_filled == _length)
        {
            _frame = null;
            return frame.AsMemory(0, _length);
        }
        if (_filled < frame.Length) return null;
        _frame = FrameBufferPool.Shared.Rent(Capacity());
        frame.CopyTo(_frame, 0);
        FrameBufferPool.Shared.Return(frame);
        return null;
    }

    private int Capacity() => (int)Math.Min(_length, Math.Max(LongFrame, (long)MaxAllocationFactor * _filled));
}
