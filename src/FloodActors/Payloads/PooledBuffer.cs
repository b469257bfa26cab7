using System.Buffers;

namespace FloodActors.Payloads;

/// <summary>
/// A growable byte buffer backed by the array pool. The struct is mutable: keep it in a field, and use only one copy.
/// The default value is an empty buffer without an array.
/// </summary>
internal struct PooledBuffer(int capacity) : IDisposable
{
    private byte[]? _bytes = ArrayPool<byte>.Shared.Rent(Math.Max(capacity, 16));

    public int Length { get; private set; }

    public readonly ReadOnlySpan<byte> Written => _bytes.AsSpan(0, Length);

    public readonly ReadOnlyMemory<byte> Memory => _bytes.AsMemory(0, Length);

    public void Add(byte value)
    {
        if (_bytes is null || Length == _bytes.Length) Grow(1);
        _bytes![Length++] = value;
    }

    public void Add(ReadOnlySpan<byte> values) => values.CopyTo(Extend(values.Length));

    /// <summary>Appends <paramref name="count"/> bytes, which the caller must fill immediately.</summary>
    public Span<byte> Extend(int count)
    {
        if (_bytes is null || count > _bytes.Length - Length) Grow(count);
        Length += count;
        return _bytes.AsSpan(Length - count, count);
    }

    public void Truncate(int length) => Length = length;

    /// <summary>Returns the array to the pool, which leaves the buffer empty and reusable.</summary>
    public void Dispose()
    {
        if (_bytes is not null) ArrayPool<byte>.Shared.Return(_bytes);
        (_bytes, Length) = (null, 0);
    }

    private void Grow(int more)
    {
        var larger = ArrayPool<byte>.Shared.Rent(
            Math.Max(checked(Length + more), (int)Math.Min(2L * (_bytes?.Length ?? 0), Array.MaxLength)));
        Written.CopyTo(larger);
        if (_bytes is not null) ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = larger;
    }
}
