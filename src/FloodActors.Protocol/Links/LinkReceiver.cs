using FloodActors.Wire;

namespace FloodActors.Links;

/// <summary>
/// The receiving side of a link. Decodes in-order frames into record batches for the node, and acknowledges them. An
/// acknowledgement has three levels: received (no retransmission needed), freed (no longer in the window) and processed
/// (advances the peer's cursor).
/// </summary>
internal sealed class LinkReceiver(LinkState link, LinkSetup setup, ILinkOutput output)
{
    /// <summary>
    /// The maximum number of records waiting for the node. At this limit, new frames are discarded and requested again
    /// later.
    /// <para>
    /// Only tiny records reach the limit within one window, and they take far more memory once decoded than on the
    /// wire.
    /// </para>
    /// </summary>
    internal const int MaxUnprocessedRecords = 32 << 10;

    /// <summary>
    /// How long a partly received message may hold reassembly memory that other links are waiting for, in multiples of
    /// <c>peer-timeout</c>.
    /// <para>A large message gets one extra timeout for each full window that it spans.</para>
    /// </summary>
    internal const int UnfinishedTimeouts = 6;

    /// <summary>After this many frames, the receiver sends an acknowledgement even if none was requested.</summary>
    private const int FramesPerAck = 16;

    /// <summary>
    /// The receiver also sends an acknowledgement after the bytes of this many full frames. A busy sender requests one
    /// at least that often, so a lower limit would only add acknowledgements between the requested ones.
    /// </summary>
    private const int FullFramesPerAck = 4;

    private readonly FloodSettings _settings = setup.Settings;
    private readonly RecordReader _reader = new(setup.Settings.MaxMessageSize, setup.Hash);
    private readonly ReceivedBatchPool _batchPool = new(output.CreateBatch);
    private long _expected = 1;
    private long _freedSeq;
    private long _processedSeq;
    private AckNumbers _acks; // last acknowledgement sent
    private long _acksSentAt; // when _acks was sent
    private long _lastTick;
    private long _missingReported;
    private int _reserved; // bytes reserved for the incomplete message
    private long _reservedAt;
    private long _refusalsSeen;
    private int _unprocessedBytes;
    private int _unprocessedRecords;
    private bool _frameDeferred; // a frame was discarded because of the record limit
    private int _unackedBytes; // bytes processed since the last acknowledgement

    /// <summary>The number of empty record batches that are pooled for reuse.</summary>
    public int PooledBatchCount => _batchPool.Count;

    /// <summary>True while a message is being reassembled.</summary>
    public bool IsUnfinished => _reserved > 0;

    /// <summary>
    /// The negotiated protocol version and features, which determine the records that the peer may send.
    /// </summary>
    public ProtocolCapabilities Capabilities
    {
        set => _reader.Capabilities = value;
    }

    /// <summary>
    /// The reason to end the link if an incomplete message has blocked other links for too long; otherwise null.
    /// </summary>
    public string? ReassemblyTimeoutReason => IsHoggingMemory()
        ? $"a message of {_reserved} bytes stayed incomplete while other links waited for flood.reassembly-bytes"
        : null;

    /// <summary>True if the frame is a duplicate.</summary>
    public bool IsRepeated(Frame frame) => frame.Seq < _expected;

    public void OnFrame(Frame frame)
    {
        if (frame.Seq != _expected)
        {
            // A repeated frame means that our acknowledgement was lost or is late; a later frame means that one was
            // lost.
            if (frame.Seq < _expected) SendAck(AckReason.Repeated);
            else if (_missingReported != _expected && !_frameDeferred)
            {
                _missingReported = _expected;
                SendAck(AckReason.Missing);
            }
            return;
        }
        if (frame.Bytes is not null && _unprocessedBytes + frame.Size > link.Windows.Incoming + setup.Self.MaxFrame)
        {
            link.End(
                LinkEnd.ProtocolError, $"sent more than the window of {link.Windows.Incoming} bytes (flood.window)");
            return;
        }
        // Limit the number of frames as well as their bytes, because even an empty frame takes a place in the node's
        // mailbox.
        if (_expected - 1 - _freedSeq >= SendWindow.MaxFrames)
        {
            link.End(
                LinkEnd.ProtocolError, $"sent more than {SendWindow.MaxFrames} unacknowledged frames");
            return;
        }
        if (_unprocessedRecords >= MaxUnprocessedRecords)
        {
            _frameDeferred = true;
            return;
        }
        if (!ReserveFor(frame)) return;
        var batch = _batchPool.Rent();
        var problem = frame.Records is not null
            ? _reader.Read(frame.Records, batch)
            : _reader.Read(frame.Bytes.AsMemory(frame.Start, frame.Size), batch);
        if (problem is { } wrong)
        {
            link.End(wrong.Cause, wrong.Reason);
            return;
        }
        if (_reserved > 0 && _reader.Unfinished == 0) Release();
        if (_reader.Unfinished != _reserved)
        {
            link.End(
                LinkEnd.ProtocolError,
                $"a message of {_reader.Unfinished} bytes begins in a frame that declares {_reserved}");
            return;
        }
        _expected++;
        (batch.Frame, batch.Seq, batch.Size, batch.Push) = (frame, frame.Seq, frame.Size, frame.Push);
        batch.Window = link.Windows.Incoming;
        _unprocessedBytes += frame.Size;
        _unprocessedRecords += batch.Count;
        output.Deliver(batch);
    }

    /// <summary>
    /// Called when the node holds a batch back until the messages that precede it causally have arrived.
    /// <see cref="OnProcessed"/> follows later.
    /// <para>
    /// The batch stops counting against the flow-control window, because those messages may have to come over this same
    /// link.
    /// </para>
    /// </summary>
    public void OnHeld(in HeldBackBatchInfo held)
    {
        Free(held);
        AckIfNeeded(held.Push);
    }

    /// <summary>Called when the node has appended a batch to its log.</summary>
    public void OnProcessed(ReceivedBatch batch)
    {
        // A batch that was held back for causal order already counted towards the next acknowledgement when it was
        // held. Count its bytes again, so that the sender also learns promptly that it has been processed.
        if (batch.Seq > _freedSeq) Free(new HeldBackBatchInfo(batch));
        else _unackedBytes += batch.Size;
        _processedSeq = batch.Seq;
        AckIfNeeded(batch.Push);
        if (batch.Frame is { Bytes: not null } frame) output.Reuse(frame);
        _batchPool.Return(batch);
    }

    /// <summary>Returns the acknowledgement numbers for an outgoing message, and records them as sent.</summary>
    public AckNumbers CaptureAcks()
    {
        _acks = Acks;
        _acksSentAt = link.Now;
        _unackedBytes = 0;
        return _acks;
    }

    /// <summary>
    /// Sends a delayed acknowledgement if one is due, and returns true if it did. Received frames are thus acknowledged
    /// within two ticks, even if the node is slow.
    /// <para>Nothing is sent if an outgoing frame has carried an acknowledgement since the last tick.</para>
    /// </summary>
    public bool AckIfDue()
    {
        _missingReported = 0;
        var ackedSinceTick = _acksSentAt > _lastTick;
        _lastTick = link.Now;
        if (ackedSinceTick || _acks == Acks) return false;
        SendAck(AckReason.Due);
        return true;
    }

    /// <summary>Sends a final acknowledgement if any progress is unreported.</summary>
    public void SendFinalAck()
    {
        if (_acks != Acks) SendAck(AckReason.Due);
    }

    /// <summary>Releases idle pooled batches.</summary>
    public void Tick() => _batchPool.Tick();

    /// <summary>Returns the memory reserved for a partly received message to the node-wide budget.</summary>
    public void Release()
    {
        setup.Memory.Release(_reserved);
        _reserved = 0;
    }

    private AckNumbers Acks => new(_expected - 1, _freedSeq, _processedSeq);

    private void Free(in HeldBackBatchInfo held)
    {
        _freedSeq = held.Seq;
        _unprocessedBytes -= held.Size;
        _unprocessedRecords -= held.Count;
        _unackedBytes += held.Size;
    }

    /// <summary>
    /// Sends an acknowledgement if the sender requested one (<c>push</c>), or if enough has been processed: a few
    /// full frames, or many small ones.
    /// </summary>
    private void AckIfNeeded(bool push)
    {
        if (_frameDeferred && _unprocessedRecords < MaxUnprocessedRecords)
        {
            _frameDeferred = false;
            SendAck(AckReason.Missing);
            return;
        }
        if (push || _unackedBytes >= Math.Min(FullFramesPerAck * link.FrameLimit, link.Window / 2)
            || _freedSeq - _acks.Freed >= FramesPerAck || _processedSeq - _acks.Processed >= FramesPerAck)
            SendAck(AckReason.Due);
    }

    private void SendAck(AckReason reason) => link.Send(new Ack(link.PeerSession, CaptureAcks(), reason));

    /// <summary>
    /// Reserves reassembly memory for a message that starts in this frame and continues in the next. Returns false if
    /// the frame must be discarded.
    /// </summary>
    private bool ReserveFor(Frame frame)
    {
        if (frame.Opens == 0) return true;
        // A new message begins in this frame, so any previous partial message ends in it. Release that message's
        // reservation.
        Release();
        if (frame.Opens > Math.Max(_settings.MaxMessageSize, RecordReader.MaxControl))
        {
            link.End(
                LinkEnd.MessageTooLarge,
                $"a message of {frame.Opens} bytes exceeds flood.max-message-size ({_settings.MaxMessageSize})");
            return false;
        }
        if (!setup.Memory.TryReserve(frame.Opens))
        {
            SendAck(AckReason.NoRoom);
            return false;
        }
        (_reserved, _reservedAt, _refusalsSeen) = (frame.Opens, link.Now, setup.Memory.Refusals);
        return true;
    }

    /// <summary>
    /// True if a message has been incomplete for too long while other links failed to reserve memory.
    /// </summary>
    private bool IsHoggingMemory()
    {
        if (_reserved == 0 || setup.Memory.Refusals == _refusalsSeen) return false;
        // Scale the time limit by the locally configured window, not the negotiated one, so that the peer cannot extend
        // its own deadline.
        var windows = (_reserved / _settings.Window) + UnfinishedTimeouts;
        return link.Now - _reservedAt >= windows * _settings.PeerTimeoutMs;
    }
}
