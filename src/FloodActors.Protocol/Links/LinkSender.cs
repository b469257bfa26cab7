using System.Runtime.CompilerServices;
using FloodActors.Wire;

namespace FloodActors.Links;

/// <summary>
/// The sending side of a link. Packs records into frames and sends them within the flow-control window. It asks the
/// node for more records only when the window has space, so bursts wait in the shared log and are batched naturally.
/// </summary>
/// <remarks>
/// As in Nagle's algorithm, a partial frame is delayed only if several frames are unacknowledged, they are on average
/// less than half full, and the last was just sent. An idle link therefore sends immediately at any RTT, and a busy
/// link sends large frames.
/// </remarks>
internal sealed class LinkSender
{
    /// <summary>
    /// Once this many frames are unacknowledged, a partly filled frame waits briefly for more records.
    /// </summary>
    private const int SmallFrames = 8;

    /// <summary>The longest time that a partly filled frame waits for more records, in milliseconds.</summary>
    private const long LingerMs = 2;

    /// <summary>
    /// During a burst of partial frames, one frame in this many requests an immediate acknowledgement, so that later
    /// frames need not linger.
    /// <para>
    /// The other frames rely on piggybacked or delayed acknowledgements, because sending an ack costs as much as
    /// sending a message.
    /// </para>
    /// </summary>
    private const int SmallFramesPerAck = SmallFrames / 2;

    /// <summary>Frames sent within this time of each other count as a burst.</summary>
    private const long BurstIntervalMs = 20;

    /// <summary>
    /// Acknowledgements requested per congestion window. They keep the path full and provide rate samples.
    /// </summary>
    private const int AcksPerWindow = 4;

    private readonly LinkState _link;
    private readonly ILinkOutput _output;
    private readonly StrongBox<long> _arrivedFrames;
    private readonly RecordWriter _writer;
    private readonly SendWindow _window;
    private readonly LossRecovery _recovery;
    private readonly Queue<QueuedOutboundRecord> _pending = new();
    private readonly Queue<(long Seq, long Position, long Bytes)> _unackedBatches = new(); // bounded by the node
    private long _sentBytes;
    private long _processedBytes;
    private int _pendingBytes;
    private long _lastPosition; // last batch number sent
    private long _ackedReported;
    private long _pushed; // the last frame that requested an acknowledgement
    private int _unpushedBytes; // in-flight bytes sent after _pushed
    private bool _ackWanted;
    private long _sentAt; // send time of the last frame
    private bool _demandSignalled;
    private bool _lastBatchWasFull;

    public LinkSender(LinkState link, LinkSetup setup, ILinkOutput output)
    {
        (_link, _output, _arrivedFrames) = (link, output, setup.ArrivedFrames);
        _writer = new RecordWriter(sequenceIds: setup.Hash is null);
        _window = new SendWindow(output.Reuse);
        _recovery = new LossRecovery(_window, setup.Settings, link.Send);
    }

    /// <inheritdoc cref="SendWindow.Congestion"/>
    public CongestionWindow Congestion => _window.Congestion;

    /// <summary>The flow-control limit on bytes in flight.</summary>
    public int Window
    {
        get => _window.Limit;
        set => _window.Limit = value;
    }

    /// <inheritdoc cref="LossRecovery.PeerWindow"/>
    public int PeerWindow
    {
        set => _recovery.PeerWindow = value;
    }

    /// <inheritdoc cref="NegotiatedWindow.NextRequest"/>
    public int NextWindowRequest() => _link.Windows.NextRequest(_window, _sentBytes - _processedBytes, _link.Now);

    /// <summary>The number of the last batch that the peer has processed.</summary>
    public long AckedPosition { get; private set; }

    /// <summary>
    /// The bytes that are queued for sending, plus those sent but still counted against the flow-control window.
    /// </summary>
    public int InFlight => _window.Bytes + _pendingBytes;

    /// <summary>True if the peer has acknowledged receiving every frame that was sent.</summary>
    public bool HasAllArrived => _window.HasAllArrived;

    public long FramesResent => _recovery.Resent;

    /// <inheritdoc cref="LinkState.OnRecords"/>
    public void OnRecords(ReadOnlySpan<LinkRecord> records, long upTo, bool confirm)
    {
        _ackWanted |= confirm;
        _demandSignalled = false;
        var (bytes, now) = (0, _link.Now);
        for (var i = 0; i < records.Length; i++)
        {
            if (records[i].Type != RecordType.Message && !_link.Capabilities.Supports(records[i].Type))
                throw new InvalidOperationException($"The peer cannot read a record of type {records[i].Type}.");
            bytes += records[i].Size;
            _pending.Enqueue(new QueuedOutboundRecord(records[i], i == records.Length - 1 ? upTo : 0, now));
        }
        _pendingBytes += bytes;
        _window.Congestion.OnDataQueued(_link.Now);
        _lastBatchWasFull = bytes >= FullFrame;
        Continue();
    }

    /// <inheritdoc cref="LinkState.RequestAck"/>
    public void RequestAck()
    {
        if (_pending.Count > 0) _ackWanted = true;
        else if (_pushed < _window.Next - 1 && AckedPosition < _lastPosition
            && _window.Frames < SendWindow.MaxFrames && !_recovery.IsResending)
        {
            // No records are waiting, so send an empty frame to request the acknowledgement.
            _ackWanted = true;
            SendNextFrame();
        }
    }

    /// <summary>
    /// The number of bytes that may be in flight now.
    /// <para>
    /// If no frame in flight has requested an acknowledgement, the limit leaves room for one more frame, even if the
    /// window has shrunk. That frame can then request one.
    /// </para>
    /// </summary>
    private int Limit => _pushed > _window.Freed
        ? _window.Allowed : Math.Clamp(_window.Bytes + FullFrame, _window.Allowed, _window.Limit);

    /// <summary>
    /// The size of a full frame in bytes. Frames are smaller on a slow path, to limit head-of-line blocking.
    /// </summary>
    private int FullFrame =>
        Math.Min(_link.FrameLimit, Math.Max(CongestionWindow.MinBytes, Math.Min(BytesPerAck, _window.Limit / 2)));

    private int BytesPerAck => (int)(_window.Congestion.Window / AcksPerWindow);

    /// <summary>
    /// Sends as many frames as the window allows, then asks the node for more records if there is room.
    /// </summary>
    public void Continue()
    {
        Flush();
        SignalDemand();
    }

    /// <summary>Checks the retransmission timeout. Returns a reason to end the link, or null.</summary>
    public string? Tick() => _recovery.Tick(_link.Now, isAckRequested: _pushed > _window.Arrived);

    /// <inheritdoc cref="LossRecovery.Probe"/>
    public bool RetransmitOldest() => _recovery.Probe(_link.Now);

    /// <inheritdoc cref="LossRecovery.OnPeerFullFrame"/>
    public void OnPeerFullFrame(int bytes, bool isRepeated) => _recovery.OnPeerFullFrame(bytes, isRepeated, _link.Now);

    public void OnAck(in AckNumbers acks, AckReason reason)
    {
        // Reject an impossible acknowledgement. The peer cannot have processed more frames than it has released from
        // its buffer, released more than it received, or received a frame that was never sent.
        if (acks.Received >= _window.Next || acks.Freed > acks.Received
            || acks.Processed > acks.Freed)
        {
            var highest = Math.Max(acks.Received, Math.Max(acks.Freed, acks.Processed));
            _link.End(LinkEnd.ProtocolError, $"acknowledged unsent frame {highest} (last sent: {_window.Next - 1})");
            return;
        }
        _recovery.OnArrived(acks.Received, reason, _link.Now);
        _arrivedFrames.Value = _window.Arrived;
        _window.Free(acks.Freed, _link.Now);
        while (_unackedBatches.TryPeek(out var batch) && batch.Seq <= acks.Processed)
        {
            (AckedPosition, _processedBytes) = (batch.Position, batch.Bytes);
            _unackedBatches.Dequeue();
        }
        // If the peer has processed every frame that left the window, count all their bytes. The loop above counts only
        // whole batches, and a frame can end in the middle of a batch.
        if (acks.Processed == _window.Freed) _processedBytes = _sentBytes - _window.Bytes;
        if (!_link.IsUp) return;
        _recovery.Continue(reason, _link.Now);
        Continue();
    }

    /// <summary>
    /// True if a partial frame should wait briefly for more records. A link whose frames are mostly full would gain
    /// less from waiting than the timer costs.
    /// </summary>
    private bool ShouldLinger =>
        _window.Next - 1 - _window.Arrived >= SmallFrames && _link.Now - _sentAt < LingerMs && IsBursting
        && _window.Bytes < _window.Frames * FullFrame / 2;

    private bool IsBursting =>
        _window.Next > SmallFramesPerAck
        && _link.Now - _window[_window.Next - SmallFramesPerAck].SentAt < BurstIntervalMs;

    private void Flush()
    {
        while (_pending.Count > 0 && _window.Frames < SendWindow.MaxFrames && !_recovery.IsResending)
        {
            var full = _pendingBytes >= FullFrame;
            if (!full && ShouldLinger)
            {
                _output.WakeAt(_sentAt + LingerMs);
                break;
            }
            if (_window.Bytes > 0 && _window.Bytes + Math.Min(_pendingBytes, FullFrame) > Limit)
            {
                _window.MarkFull(_link.Now);
                break;
            }
            SendNextFrame();
        }
    }

    private void SendNextFrame()
    {
        var (frame, position) = _link.UseRecords ? RecordsFrame() : EncodedFrame();
        _sentBytes += frame.Size;
        if (position > _lastPosition)
        {
            _lastPosition = position;
            _unackedBatches.Enqueue((_window.Next, position, _sentBytes));
        }
        if (_window.HasAllArrived) _recovery.OnProgress(_link.Now);
        _window.Add(frame, FullFrame, _link.Now);
        _sentAt = _link.Now;
        _link.Send(frame);
        _window.OnSent(frame);
    }

    private (Frame Frame, long Position) RecordsFrame()
    {
        var count = 0;
        var size = 0;
        foreach (var pending in _pending)
        {
            if (count > 0 && size + pending.Record.Size > FullFrame) break;
            size += pending.Record.Size;
            count++;
        }
        var records = new LinkRecord[count];
        long position = 0;
        for (var i = 0; i < count; i++)
        {
            var pending = _pending.Dequeue();
            records[i] = pending.AgedTo(_link.Now);
            if (pending.Position > 0) position = pending.Position;
        }
        _pendingBytes -= size;
        var acks = _link.CaptureAcks();
        return (
            new Frame(_link.PeerSession, _window.Next, acks, Push(size), 0, size) { Records = records }, position);
    }

    private (Frame Frame, long Position) EncodedFrame()
    {
        _writer.WritesProgress = _link.Capabilities.Has(LinkFeatures.Progress);
        _writer.Begin(FullFrame, _link.Envelope);
        long position = 0;
        var size = 0;
        while (_pending.TryPeek(out var pending))
        {
            if (!_writer.Write(pending.AgedTo(_link.Now))) break;
            _pending.Dequeue();
            size += pending.Record.Size;
            if (pending.Position > 0) position = pending.Position;
        }
        // A record that is split across frames stays in the queue and in _pendingBytes until its last part is written.
        _pendingBytes -= size;
        var push = Push(_writer.Length);
        return (_writer.ToFrame(_link.PeerSession, _window.Next, _link.CaptureAcks(), push), position);
    }

    /// <summary>
    /// Decides whether the next frame requests an immediate acknowledgement. It does so if:
    /// <list type="bullet">
    /// <item>the frame fills the window,</item>
    /// <item>about a quarter of the window was sent since the last request,</item>
    /// <item>the frame ends a short burst, or</item>
    /// <item>a caller is waiting for the acknowledgement.</item>
    /// </list>
    /// </summary>
    private bool Push(int size)
    {
        _unpushedBytes = Math.Min(_unpushedBytes, _window.Bytes) + size;
        var push = _window.Bytes + size + FullFrame > _window.Allowed || _window.Frames + 1 >= SendWindow.MaxFrames
            || _unpushedBytes >= BytesPerAck * 3 / 4 // 3/4, because frames of whole records are not quite full
            || (_pending.Count == 0
                && (_ackWanted || (_window.Next - _pushed >= SmallFramesPerAck && IsBursting)));
        if (!push) return false;
        (_pushed, _unpushedBytes) = (_window.Next, 0);
        if (_pending.Count == 0) _ackWanted = false;
        return true;
    }

    /// <summary>
    /// Asks the node for more records if a full frame fits in the window.
    /// <para>
    /// If the last batch was smaller than a frame, the node had no more data. The request then waits until a frame
    /// could be sent at once, so that new messages accumulate into a batch.
    /// </para>
    /// </summary>
    private void SignalDemand()
    {
        if (!_link.IsUp) return;
        var demand = Limit - InFlight;
        if (demand < FullFrame && _lastBatchWasFull) _window.MarkFull(_link.Now);
        var hasDemand = !_demandSignalled && demand >= FullFrame && _window.Frames < SendWindow.MaxFrames;
        if (hasDemand && !_lastBatchWasFull && ShouldLinger)
        {
            _output.WakeAt(_sentAt + LingerMs);
            hasDemand = false;
        }
        if (hasDemand)
        {
            _demandSignalled = true;
            _ackedReported = AckedPosition;
            _output.RequestRecords(demand, AckedPosition);
        }
        else if (AckedPosition > _ackedReported && (_window.Bytes == 0 || _demandSignalled))
        {
            _ackedReported = AckedPosition;
            _output.Acked(AckedPosition);
        }
    }

    private readonly record struct QueuedOutboundRecord(LinkRecord Record, long Position, long QueuedAt)
    {
        /// <summary>
        /// Adds the time in the queue to a log message's age, less 1 ms of clock resolution to keep it a lower bound.
        /// </summary>
        public LinkRecord AgedTo(long now) =>
            now - QueuedAt <= 1 || Record.Message is null or { Number: 0, HasKey: true }
                ? Record : Record with { AgeMs = (int)Math.Min(Record.AgeMs + now - QueuedAt - 1, int.MaxValue) };
    }
}
