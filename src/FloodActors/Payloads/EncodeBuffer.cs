using System.Buffers;

namespace FloodActors.Payloads;

/// <summary>
/// The buffer into which a topic's codec encodes a value. Each thread reuses one instance. The buffer stops the codec
/// beyond a size limit, so that a very large or endless value cannot exhaust the memory.
/// </summary>
internal sealed class EncodeBuffer : IBufferWriter<byte>, IDisposable
{
    /// <summary>A larger array is held weakly, so that one large value does not pin memory on its thread.</summary>
    private const int MaxReusedBytes = 64 * 1024;

    [ThreadStatic] private static EncodeBuffer? s_idle;

    private readonly WeakReference<ArrayBufferWriter<byte>> _large = new(null!);
    private ArrayBufferWriter<byte> _bytes = new();
    private int _limit;
    private bool _hasOverflowed;

    /// <summary>Returns an empty buffer, which the caller must dispose once.</summary>
    /// <param name="limit">The number of bytes beyond which the codec gets no more space.</param>
    public static EncodeBuffer Rent(int limit)
    {
        // Clear the slot, because a codec may publish while it encodes.
        var buffer = s_idle ?? new EncodeBuffer();
        (s_idle, buffer._limit, buffer._hasOverflowed) = (null, limit, false);
        return buffer;
    }

    /// <summary>Encodes a value. The bytes are valid until the buffer is disposed.</summary>
    /// <exception cref="FloodRejectedException">
    /// The codec was stopped at the limit. Any other exception comes from the codec.
    /// </exception>
    public ReadOnlyMemory<byte> Encode<T>(IFloodCodec<T> codec, T value)
    {
        try
        {
            codec.Encode(value, this);
        }
        catch (Exception) when (_hasOverflowed)
        {
            // The codec may have wrapped the buffer's exception, so the rejection is thrown below.
        }
        return _hasOverflowed ? throw TooLarge() : _bytes.WrittenMemory;
    }

    public void Advance(int count) => _bytes.Advance(count);

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        // The hint is not counted, because writers ask for several times the space that they use.
        _hasOverflowed = _bytes.WrittenCount > _limit;
        if (_hasOverflowed) throw TooLarge();
        if (sizeHint > MaxReusedBytes - _bytes.WrittenCount && _large.TryGetTarget(out var large) && large != _bytes)
        {
            large.Write(_bytes.WrittenSpan);
            _bytes = large;
        }
        return _bytes.GetMemory(sizeHint);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Dispose()
    {
        _bytes.ResetWrittenCount();
        if (_bytes.Capacity > MaxReusedBytes)
        {
            _large.SetTarget(_bytes);
            _bytes = new();
        }
        s_idle = this;
    }

    private FloodRejectedException TooLarge() => new(new FloodRejection(
        RejectReason.TooLarge,
        $"The message takes at least {_bytes.WrittenCount} bytes, and flood.max-message-size is {_limit}."));
}
