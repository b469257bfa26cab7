using FloodActors.Wire;

namespace FloodActors.Links;

/// <summary>
/// A frame that has been sent, with the data needed to retransmit it and to measure the network path.
/// </summary>
internal struct SentFrame
{
    /// <summary>The frame, kept for retransmission. Null once the peer has received it.</summary>
    public Frame? Frame;

    /// <summary>Replaces <see cref="Frame"/> if the frame's buffer was released before the peer received it.</summary>
    public SegmentedFrame? Segments;

    public int Size;

    /// <summary>The time of the latest transmission.</summary>
    public long SentAt;

    public bool IsResent;

    /// <summary>True if the frame requested an immediate acknowledgement.</summary>
    public bool RequestsAck;

    /// <summary>The bytes in flight when the frame was sent, including the frame itself.</summary>
    public int InFlight;

    /// <summary>The window size in bytes when the frame was sent.</summary>
    public int Window;

    /// <summary>True if another full frame would not have fitted in the window.</summary>
    public bool FillsWindow;

    /// <summary>
    /// The start of the interval over which this frame's delivery rate is measured. This is when a frame last left the
    /// window before this one was sent, or the send time if the window was empty.
    /// </summary>
    public long FreedAt;
}

/// <summary>
/// The sliding window of frames that were sent and that the peer has not yet released from its receive buffer, bounded
/// in bytes and in frames. <see cref="LossRecovery"/> retransmits lost frames.
/// </summary>
/// <param name="release">Called for each encoded frame whose buffer is no longer needed for retransmission.</param>
internal sealed class SendWindow(Action<Frame> release)
{
    /// <summary>
    /// The maximum number of frames in flight, which bounds the receiver's mailbox. Must be a power of two.
    /// </summary>
    internal const int MaxFrames = 256;

    private SentFrame[] _sent = new SentFrame[4];
    private long _freedAt;

    /// <summary>The flow-control limit on bytes in flight.</summary>
    public int Limit { get; set; }

    /// <summary>The link's congestion controller.</summary>
    public CongestionWindow Congestion { get; } = new();

    /// <summary>The bytes that may be in flight now: the smaller of the congestion and flow-control windows.</summary>
    public int Allowed => (int)Math.Min(Congestion.Window, Limit);

    /// <summary>The bytes currently in flight.</summary>
    public int Bytes { get; private set; }

    /// <summary>The number of the next frame.</summary>
    public long Next { get; private set; } = 1;

    /// <summary>
    /// The number of the last frame that the peer has received. Frames up to this one need no retransmission.
    /// </summary>
    public long Arrived { get; private set; }

    /// <summary>
    /// The number of the last frame that the peer has released from its receive buffer. Frames up to this one no longer
    /// count against the window.
    /// </summary>
    public long Freed { get; private set; }

    /// <summary>The last time that the window blocked the sender.</summary>
    public long FullAt { get; private set; } = -1_000_000;

    /// <summary>Frames in flight.</summary>
    public long Frames => Next - 1 - Freed;

    public bool HasAllArrived => Arrived + 1 >= Next;

    /// <summary>
    /// Returns the frame with this sequence number, which must be in the window or have left it recently.
    /// </summary>
    public ref SentFrame this[long number] => ref _sent[number & (_sent.Length - 1)];

    /// <summary>Records a sent frame.</summary>
    /// <param name="frame">The frame.</param>
    /// <param name="fullFrame">The current size of a full frame, in bytes.</param>
    /// <param name="now">Monotonic time in milliseconds.</param>
    public void Add(Frame frame, int fullFrame, long now)
    {
        if (Frames == _sent.Length) Grow();
        if (Bytes == 0) _freedAt = now;
        Bytes += frame.Size;
        this[Next++] = new SentFrame
        {
            Frame = frame, Size = frame.Size, SentAt = now, RequestsAck = frame.Push, InFlight = Bytes,
            Window = Allowed, FillsWindow = Bytes + fullFrame > Allowed, FreedAt = _freedAt,
        };
    }

    /// <summary>Releases a frame's buffer if the transport does not keep it and the frame can be rebuilt.</summary>
    public void OnSent(Frame frame)
    {
        var segments = frame.OwnsBuffer == true && frame.Seq > Arrived ? SegmentedFrame.TryCreate(frame) : null;
        frame.LargePayloads = []; // a frame that keeps its buffer must not also keep the payloads alive
        if (segments is null) return;
        ref var sent = ref this[frame.Seq];
        (sent.Frame, sent.Segments) = (null, segments);
        release(frame);
    }

    public void MarkArrived(long upTo)
    {
        for (; Arrived < upTo; Arrived++)
        {
            ref var sent = ref this[Arrived + 1];
            if (sent.Frame is { Bytes: not null } frame) release(frame);
            (sent.Frame, sent.Segments) = (null, null);
        }
    }

    /// <summary>Records that the window is blocking the sender.</summary>
    public void MarkFull(long now) => FullAt = now;

    public void Free(long upTo, long now)
    {
        if (upTo <= Freed) return;
        var before = Bytes;
        for (; Freed < upTo; Freed++) Bytes -= this[Freed + 1].Size;
        _freedAt = now;
        ref var last = ref this[upTo];
        // Karn's algorithm: the acknowledgement of a retransmitted frame is ambiguous.
        if (!last.IsResent) Congestion.OnFrameFreed(last, before - Bytes, wasFull: FullAt >= last.SentAt, now);
    }

    private void Grow()
    {
        var larger = new SentFrame[_sent.Length * 2];
        for (var number = Freed + 1; number < Next; number++) larger[number & (larger.Length - 1)] = this[number];
        _sent = larger;
    }
}
