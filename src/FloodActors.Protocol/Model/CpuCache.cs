using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace FloodActors;

/// <summary>Tells an x86 processor which memory will be read soon, and which will not.</summary>
internal static unsafe class CpuCache
{
    private const int LineBytes = 64;

    /// <summary>Beyond this size, the processor has detected the sequential read, and prefetches by itself.</summary>
    private const int MaxPrefetchBytes = 4096;

    /// <summary>A shorter copy has too few whole cache lines to gain from bypassing the cache.</summary>
    private const int MinNonTemporalBytes = 1024;

    /// <summary>Prefetches the cache line that contains an item, without waiting.</summary>
    public static void Prefetch<T>(ref T item)
    {
        if (Sse.IsSupported) Sse.Prefetch0(Unsafe.AsPointer(ref item));
    }

    /// <summary>Prefetches the start of a payload, which leaves the cache while it waits in a backlog.</summary>
    public static void PrefetchPayload(FloodMessage? message)
    {
        if (message is null) return;
        var payload = message.Encoded.Span;
        for (var i = 0; i < Math.Min(payload.Length, MaxPrefetchBytes); i += LineBytes)
            Prefetch(ref Unsafe.AsRef(in payload[i]));
    }

    /// <summary>
    /// Copies bytes that are unlikely to be read, without loading their destination into the cache. Call
    /// <see cref="CompleteCopies"/> before another thread can read them.
    /// </summary>
    public static void CopyNonTemporal(ReadOnlySpan<byte> source, Span<byte> destination)
    {
        var copied = 0;
        if (Sse.IsSupported && source.Length >= MinNonTemporalBytes)
        {
            fixed (byte* from = source, to = destination[..source.Length])
            {
                copied = (int)(-(nint)to & (LineBytes - 1)); // the bytes before the first whole cache line
                source[..copied].CopyTo(destination);
                var end = source.Length - ((source.Length - copied) % LineBytes);
                for (; copied < end; copied += Vector128<byte>.Count)
                    Vector128.Load(from + copied).StoreAlignedNonTemporal(to + copied);
            }
        }
        source[copied..].CopyTo(destination[copied..]);
    }

    /// <summary>Orders this thread's non-temporal copies before its later writes.</summary>
    public static void CompleteCopies()
    {
        if (Sse.IsSupported) Sse.StoreFence();
    }
}
