namespace FloodActors.Wire;

/// <summary>Payload bytes that were copied into a frame.</summary>
/// <param name="Offset">The offset of the copy in the frame's records.</param>
/// <param name="Source">The immutable original.</param>
internal readonly record struct CopiedPayload(int Offset, ReadOnlyMemory<byte> Source);

/// <summary>
/// A sent frame that references its large payloads instead of containing them, so that it can be retransmitted without
/// its buffer. The next frame reuses that buffer while it is still in the CPU cache. Otherwise every link would cycle
/// through a window of buffers, and copying a payload into them would take two to three times as long.
/// </summary>
internal sealed class SegmentedFrame
{
    /// <summary>The estimated size below which copying a payload costs less than referencing it.</summary>
    public const int MinPayloadBytes = 1024;

    private readonly CopiedPayload[] _payloads;
    private readonly byte[] _otherBytes; // the encoded frame without the payloads
    private readonly int _headerLength;
    private readonly int _length;

    private SegmentedFrame(Frame frame, int payloadBytes)
    {
        (_payloads, _headerLength, _length) = (frame.LargePayloads, frame.Start - frame.Begin, frame.Length);
        _otherBytes = new byte[_length - payloadBytes];
        var encoded = frame.Bytes.AsSpan(frame.Begin, _length);
        var (read, written) = (0, 0);
        foreach (var payload in _payloads)
        {
            var before = encoded[read..(_headerLength + payload.Offset)];
            before.CopyTo(_otherBytes.AsSpan(written));
            read += before.Length + payload.Source.Length;
            written += before.Length;
        }
        encoded[read..].CopyTo(_otherBytes.AsSpan(written));
    }

    /// <summary>Returns null unless large payloads take most of the frame.</summary>
    public static SegmentedFrame? TryCreate(Frame frame)
    {
        var payloadBytes = 0;
        foreach (var payload in frame.LargePayloads) payloadBytes += payload.Source.Length;
        return payloadBytes > frame.Length / 4 * 3 ? new SegmentedFrame(frame, payloadBytes) : null;
    }

    /// <summary>Recreates the frame, with the same bytes as the original.</summary>
    public Frame ToFrame()
    {
        var encoded = new byte[_length];
        var (read, written) = (0, 0);
        foreach (var payload in _payloads)
        {
            var before = _otherBytes.AsSpan(read, _headerLength + payload.Offset - written);
            before.CopyTo(encoded.AsSpan(written));
            payload.Source.CopyTo(encoded.AsMemory(written + before.Length));
            read += before.Length;
            written += before.Length + payload.Source.Length;
        }
        _otherBytes.AsSpan(read).CopyTo(encoded.AsSpan(written));
        return (Frame)LinkCodec.DecodeFrame(encoded);
    }
}
