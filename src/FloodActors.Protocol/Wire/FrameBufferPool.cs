using System.Diagnostics.CodeAnalysis;

namespace FloodActors.Wire;

/// <summary>
/// A pool of frame buffers. A busy node handles thousands of frames per second, and each lives for a round trip, so
/// unpooled buffers would survive garbage collections and be copied.
/// </summary>
/// <remarks>
/// .NET's ArrayPool has only power-of-two sizes, which could double a window's memory. Here a buffer is at most a third
/// larger than its frame.
/// </remarks>
/// <param name="maxBytes">The maximum number of pooled bytes.</param>
internal sealed class FrameBufferPool(int maxBytes)
{
    /// <summary>The granularity of buffer sizes. Allocating a smaller buffer is cheaper than pooling it.</summary>
    private const int SizeStepBytes = 4 << 10;

    /// <summary>The largest buffer that is pooled. It fits a frame of the default maximum size, 60,000 bytes.</summary>
    private const int MaxBufferBytes = 64 << 10;

    private readonly Lock _gate = new();
    private readonly FreeBufferBucket[] _buckets =
        [.. Enumerable.Range(0, MaxBufferBytes / SizeStepBytes).Select(_ => new FreeBufferBucket())];
    private int _pooledBytes;

    /// <summary>The process-wide pool.</summary>
    public static FrameBufferPool Shared { get; } = TrimOnGc(new FrameBufferPool(8 << 20));

    /// <summary>The number of bytes currently in the pool.</summary>
    public int PooledBytes => Volatile.Read(ref _pooledBytes);

    /// <summary>Returns a buffer of at least the given size.</summary>
    public byte[] Rent(int size)
    {
        var length = (size + SizeStepBytes - 1) / SizeStepBytes * SizeStepBytes;
        if (!IsPoolable(length) || size <= length / 4 * 3) return GC.AllocateUninitializedArray<byte>(size);
        lock (_gate)
        {
            if (_buckets[(length / SizeStepBytes) - 1].TryTake(out var memory))
            {
                _pooledBytes -= length;
                return memory;
            }
        }
        return GC.AllocateUninitializedArray<byte>(length);
    }

    /// <summary>Returns a buffer to the pool. The buffer must no longer be in use.</summary>
    public void Return(byte[] memory)
    {
        if (!IsPoolable(memory.Length)) return;
        lock (_gate)
        {
            if (_pooledBytes + memory.Length > maxBytes) return;
            _pooledBytes += memory.Length;
            _buckets[(memory.Length / SizeStepBytes) - 1].Add(memory);
        }
    }

    /// <summary>Releases the buffers that were not needed since the last trim.</summary>
    public void Trim()
    {
        lock (_gate)
        {
            for (var i = 0; i < _buckets.Length; i++) _pooledBytes -= _buckets[i].Trim() * (i + 1) * SizeStepBytes;
        }
    }

    private static bool IsPoolable(int length) =>
        length is >= SizeStepBytes and <= MaxBufferBytes && length % SizeStepBytes == 0;

    private static FrameBufferPool TrimOnGc(FrameBufferPool memory)
    {
        _ = new GcTrimCallback(memory);
        return memory;
    }

    /// <summary>The free buffers of one size.</summary>
    private sealed class FreeBufferBucket
    {
        private readonly Stack<byte[]> _free = new();
        private int _spare; // minimum count since the last trim

        public bool TryTake([MaybeNullWhen(false)] out byte[] memory)
        {
            var found = _free.TryPop(out memory);
            _spare = Math.Min(_spare, _free.Count);
            return found;
        }

        public void Add(byte[] memory) => _free.Push(memory);

        /// <summary>
        /// Releases the buffers that stayed unused since the last trim, and returns how many there were.
        /// </summary>
        public int Trim()
        {
            var spare = _spare;
            for (var i = 0; i < spare; i++) _free.Pop();
            _spare = _free.Count;
            return spare;
        }
    }

    /// <summary>An unreferenced object whose finalizer trims the pool on every full garbage collection.</summary>
    private sealed class GcTrimCallback(FrameBufferPool memory)
    {
        ~GcTrimCallback()
        {
            memory.Trim();
            GC.ReRegisterForFinalize(this);
        }
    }
}
