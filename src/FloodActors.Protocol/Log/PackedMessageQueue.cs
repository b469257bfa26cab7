using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace FloodActors.Log;

/// <summary>
/// Holds the older messages of a <see cref="FloodLog"/> as bytes in reused chunks. As objects, they would be copied
/// through every generation of the garbage collector, which lengthens its pauses and multiplies the size of the heap.
/// </summary>
/// <remarks>A reader gets a copy, so a chunk can be reused while a handler still has its message.</remarks>
internal sealed class PackedMessageQueue
{
    /// <summary>Longer payloads are on the large object heap, where the garbage collector does not copy them.</summary>
    public const int MaxPayloadBytes = 85_000;

    private const int MinChunkBytes = 4 << 10;
    private const int MaxChunkBytes = 1 << 20;

    private readonly List<Chunk> _chunks = [];
    private readonly Stack<Chunk> _spares = [];
    private uint _firstChunk; // the number of _chunks[0]; numbers wrap around
    private long _usedBytes;
    private byte[]? _lastHeader;

    /// <summary>The size of the empty chunks that are kept for reuse.</summary>
    public long SpareBytes { get; private set; }

    /// <summary>Adds a copy of a message, without its id and position.</summary>
    public Location Enqueue(FloodMessage message)
    {
        var payload = message.Encoded.Span;
        var header = message.Header.AsSpan();
        // Padding is a large part of a small message, so keep only the number that it encodes.
        var nonce = header.IsEmpty ? null : PayloadPadding.NumberOf(payload);
        if (nonce is not null) payload = payload[..^PayloadPadding.Count];
        var length = Unsafe.SizeOf<Fields>() + header.Length + payload.Length;
        if (_chunks.Count == 0 || _chunks[^1].Used + length > _chunks[^1].Bytes.Length) AddChunk(length);
        var chunk = _chunks[^1];
        if (chunk.Sources.Count == 0 || !ReferenceEquals(chunk.Sources[^1], message.Source))
            chunk.Sources.Add(message.Source);

        var bytes = chunk.Bytes.AsSpan(chunk.Used, length);
        MemoryMarshal.Write(bytes, new Fields(
            message.ReceivedTicks, message.Number, message.PublishedAtMs, nonce ?? 0, payload.Length,
            (ushort)header.Length, (ushort)(chunk.Sources.Count - 1), IsPadded: nonce is not null));
        header.CopyTo(bytes[Unsafe.SizeOf<Fields>()..]);
        payload.CopyTo(bytes[^payload.Length..]);
        chunk.Count++;
        chunk.Used += length;
        _usedBytes += length;
        return new Location(_firstChunk + (uint)_chunks.Count - 1, chunk.Used - length);
    }

    /// <summary>Recreates a message. Consecutive messages with equal headers share one copy of the header.</summary>
    public FloodMessage Read(Location location, in MessageId id, long position)
    {
        var chunk = _chunks[(int)(location.Chunk - _firstChunk)];
        var fields = MemoryMarshal.Read<Fields>(chunk.Bytes.AsSpan(location.Offset));
        var bytes = chunk.Bytes.AsSpan(location.Offset + Unsafe.SizeOf<Fields>());
        var header = bytes[..fields.HeaderLength];
        if (!header.SequenceEqual(_lastHeader)) _lastHeader = header.IsEmpty ? null : header.ToArray();
        var value = bytes.Slice(header.Length, fields.PayloadLength);
        var payload = fields.IsPadded ? new byte[value.Length + PayloadPadding.Count] : value.ToArray();
        if (fields.IsPadded) PayloadPadding.Write(value, (long)fields.Nonce, payload);
        return new FloodMessage(id, payload, chunk.Sources[fields.SourceIndex], position, fields.ReceivedTicks)
        {
            Header = _lastHeader, Number = fields.Number, PublishedAtMs = fields.PublishedAtMs,
        };
    }

    /// <summary>Returns a message's header. The span is valid until the message is dequeued.</summary>
    public ReadOnlySpan<byte> HeaderAt(Location location)
    {
        var bytes = _chunks[(int)(location.Chunk - _firstChunk)].Bytes.AsSpan(location.Offset);
        return bytes.Slice(Unsafe.SizeOf<Fields>(), MemoryMarshal.Read<Fields>(bytes).HeaderLength);
    }

    /// <summary>Removes the oldest message.</summary>
    public void Dequeue()
    {
        var chunk = _chunks[0];
        if (--chunk.Count > 0) return;
        _chunks.RemoveAt(0);
        _firstChunk++;
        _usedBytes -= chunk.Used;
        chunk.Used = 0;
        chunk.Sources.Clear();
        _spares.Push(chunk);
        SpareBytes += chunk.Bytes.Length;
    }

    public void TrimSpares(long maxBytes)
    {
        while (SpareBytes > Math.Max(0, maxBytes)) PopSpare();
    }

    // New chunks grow with the queue, so that a quiet node stays small. A chunk has room for at least 12 messages of
    // the current length, which limits the unused space at its end. Every spare with that much room is reused. A new
    // chunk is a quarter larger than necessary, so that it can be reused for somewhat longer messages.
    private void AddChunk(int messageLength)
    {
        var minSize = Math.Clamp(12 * messageLength, MinChunkBytes, MaxChunkBytes);
        var size = (int)Math.Clamp(_usedBytes / 64, minSize, MaxChunkBytes);
        while (_spares.TryPeek(out var spare) && spare.Bytes.Length < minSize) PopSpare();
        if (_spares.Count > 0) _chunks.Add(PopSpare());
        else LargeAllocation.Run(() => _chunks.Add(new Chunk(size * 5 / 4 / messageLength * messageLength)));
    }

    private Chunk PopSpare()
    {
        SpareBytes -= _spares.Peek().Bytes.Length;
        return _spares.Pop();
    }

    /// <summary>The number of a message's chunk, and the message's offset in that chunk.</summary>
    public readonly record struct Location(uint Chunk, int Offset);

    /// <summary>The bytes before a message's header and payload.</summary>
    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Fields(
        long ReceivedTicks, long Number, long PublishedAtMs, ulong Nonce, int PayloadLength, ushort HeaderLength,
        ushort SourceIndex, bool IsPadded);

    private sealed class Chunk(int size)
    {
        public readonly byte[] Bytes = GC.AllocateUninitializedArray<byte>(size);
        public readonly List<SharedMessageMetadata> Sources = [];
        public int Used; // bytes written
        public int Count; // messages not yet dequeued
    }
}
