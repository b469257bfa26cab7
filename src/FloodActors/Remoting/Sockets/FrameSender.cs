using System.Buffers.Binary;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using FloodActors.Payloads;
using FloodActors.Remoting.Sockets.Linux;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// Writes frames to one connection, with write coalescing. When the queue is empty, the calling thread writes to the
/// socket directly. Frames that arrive during a write are batched into the next writes. A burst of small frames is
/// handed to the thread pool, so that frames accumulate instead of each causing a system call.
/// </summary>
/// <param name="settings">The limits and the byte order of the length prefix.</param>
/// <param name="emptied">Called once after <see cref="Close"/>, when all queued frames have been written.</param>
/// <param name="failed">Called when the connection can no longer be written to.</param>
internal sealed class FrameSender(SocketSettings settings, Action emptied, Action<Exception> failed)
    : IThreadPoolWorkItem
{
    /// <summary>
    /// The maximum number of consecutive socket writes on one thread. Further writes move to the thread pool, so that a
    /// caller that sent one frame is not kept busy writing other callers' frames.
    /// </summary>
    private const int MaxConsecutiveWrites = 4;

    /// <summary>
    /// The maximum size of one write, unless a single frame is larger. A batch of this size stays in the CPU cache.
    /// </summary>
    private const int MaxBatchBytes = 128 << 10;

    /// <summary>
    /// The size up to which a frame is worth batching, because the system call would cost more than copying the data.
    /// </summary>
    private const int SmallFrameBytes = 4 << 10;

    /// <summary>
    /// The estimated size above which a vectored write is cheaper than copying prefix and frame into one buffer.
    /// </summary>
    private const int LargeFrameBytes = 16 << 10;

    /// <summary>
    /// The number of small frames in quick succession that indicates a burst rather than a request and its reply.
    /// </summary>
    private const int BurstThreshold = 8;

    /// <summary>
    /// Frames that follow each other within this interval count as a burst. The interval is shorter than a round trip
    /// to another process, so request-reply traffic does not qualify.
    /// </summary>
    private static readonly TimeSpan s_burstInterval = TimeSpan.FromMicroseconds(20);

    private readonly Lock _gate = new();
    private readonly Queue<PooledBuffer> _full = []; // full batches, which are written before _last
    private readonly byte[] _prefix = new byte[FrameReader.PrefixBytes]; // of a frame that is written in place
    private PooledBuffer _last;
    private PooledBuffer _inFlight; // the batch that is being written
    private long _unsent; // bytes in all batches
    private long _writtenAt; // Stopwatch timestamp of the last completed write
    private int _burstCount; // consecutive small frames that closely followed a write
    private long _blockedSince; // tick count at which the current write blocked, or 0
    private Stream? _stream;
    private Action? _written;
    private ConfiguredValueTaskAwaitable.ConfiguredValueTaskAwaiter _write;
    private bool _isWriting = true; // true until Start supplies a stream
    private bool _isClosed;
    private bool _hasAcceptedFrame;

    /// <summary>
    /// True if a stream is attached and at least one frame was accepted. If false, there is nothing to flush and the
    /// connection can be closed immediately.
    /// </summary>
    public bool HasSent
    {
        get
        {
            lock (_gate) return _hasAcceptedFrame && _stream is not null;
        }
    }

    /// <summary>Attaches the connection and writes the frames queued so far.</summary>
    public void Start(Stream stream)
    {
        lock (_gate) _stream = stream;
        _written = OnWritten;
        Continue();
    }

    /// <summary>Sends a frame, whose memory the caller may reuse afterwards. Thread-safe and non-blocking.</summary>
    /// <returns>False if the connection is closed or the send queue is full.</returns>
    public bool TrySend(ReadOnlyMemory<byte> frame)
    {
        if (frame.Length > LargeFrameBytes && TryWriteInPlace(frame)) return true;
        var size = FrameReader.PrefixBytes + frame.Length;
        lock (_gate)
        {
            if (_isClosed) return false;
            // Accept a frame of any size if nothing is queued, so that a frame larger than the queue limit can still be
            // sent.
            if (_unsent == 0 || _unsent + size <= settings.MaxUnsentBytes)
            {
                Put(frame.Span, size);
                if (_isWriting) return true;
                _isWriting = true;
                var isQuick = size <= SmallFrameBytes && Stopwatch.GetElapsedTime(_writtenAt) < s_burstInterval;
                _burstCount = isQuick ? Math.Min(_burstCount + 1, BurstThreshold) : 0;
                if (_burstCount == BurstThreshold)
                {
                    ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
                    return true;
                }
                (_last, _inFlight) = (_inFlight, _last);
            }
            else
            {
                size = 0;
            }
        }
        if (size > 0) Write();
        else EndIfUnread();
        return size > 0;
    }

    /// <summary>Rejects further frames. Queued frames are still written.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (_isClosed) return;
            _isClosed = true;
            if (_isWriting) return;
        }
        emptied();
    }

    /// <summary>Rejects further frames and discards the queue, after the connection has ended.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _isClosed = true;
            while (_full.TryDequeue(out var bytes)) bytes.Dispose();
            _last.Dispose();
        }
    }

    /// <summary>Continues writing on a thread pool thread.</summary>
    void IThreadPoolWorkItem.Execute() => Resume();

    private void Resume()
    {
        if (_inFlight.Length > 0) Write();
        else Continue();
    }

    /// <summary>
    /// Writes a frame from the caller's memory, and copies only the bytes that the socket does not accept at once.
    /// Returns false if the frame must be queued.
    /// </summary>
    private bool TryWriteInPlace(ReadOnlyMemory<byte> frame)
    {
        if (_stream is not EpollNetworkStream stream || !MemoryMarshal.TryGetArray(frame, out var bytes)) return false;
        lock (_gate)
        {
            if (_isClosed || _isWriting) return false;
            (_isWriting, _hasAcceptedFrame, _burstCount) = (true, true, 0);
        }
        WritePrefix(_prefix, frame.Length);
        int written;
        try
        {
            written = stream.WriteWithoutWaiting([_prefix, bytes]);
        }
        catch (Exception e)
        {
            Fail(e);
            return true;
        }
        if (written < _prefix.Length + frame.Length)
        {
            lock (_gate)
            {
                _inFlight.Add(_prefix.AsSpan(Math.Min(written, _prefix.Length)));
                _inFlight.Add(frame.Span[Math.Max(written - _prefix.Length, 0)..]);
                _unsent += _inFlight.Length;
            }
        }
        Resume();
        return true;
    }

    private void WritePrefix(Span<byte> destination, int frameLength)
    {
        if (settings.IsBigEndian) BinaryPrimitives.WriteInt32BigEndian(destination, frameLength);
        else BinaryPrimitives.WriteInt32LittleEndian(destination, frameLength);
    }

    private void Put(ReadOnlySpan<byte> frame, int size)
    {
        if (_last.Length > 0 && _last.Length + size > MaxBatchBytes)
        {
            _full.Enqueue(_last);
            _last = default;
        }
        var destination = _last.Extend(size);
        WritePrefix(destination, frame.Length);
        frame.CopyTo(destination[FrameReader.PrefixBytes..]);
        _unsent += size;
        _hasAcceptedFrame = true;
    }

    /// <summary>
    /// Fails the connection if the remote side has not read anything for too long.
    /// <para>
    /// Akka would otherwise buffer the unsent frames without limit. Its failure detector does not notice a peer that
    /// keeps sending but never reads.
    /// </para>
    /// </summary>
    private void EndIfUnread()
    {
        var since = Volatile.Read(ref _blockedSince);
        if (since == 0 || Environment.TickCount64 - since < settings.MaxUnreadTime.TotalMilliseconds) return;
        failed(new TimeoutException($"it has read nothing for {settings.MaxUnreadTime.TotalSeconds:0.#} s"));
    }

    private void Write()
    {
        try
        {
            for (var i = 0; i < MaxConsecutiveWrites; i++)
            {
                _write = _stream!.WriteAsync(_inFlight.Memory).ConfigureAwait(false).GetAwaiter();
                if (!_write.IsCompleted)
                {
                    Volatile.Write(ref _blockedSince, Environment.TickCount64);
                    _write.UnsafeOnCompleted(_written!);
                    return;
                }
                _write.GetResult();
                if (!TryDequeueBatch()) return;
            }
        }
        catch (Exception e)
        {
            Fail(e);
            return;
        }
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    private void OnWritten()
    {
        Volatile.Write(ref _blockedSince, 0);
        try
        {
            _write.GetResult();
        }
        catch (Exception e)
        {
            Fail(e);
            return;
        }
        Continue();
    }

    private void Continue()
    {
        if (TryDequeueBatch()) Write();
    }

    /// <summary>Selects the next batch after a write. Returns false if there is none.</summary>
    private bool TryDequeueBatch()
    {
        lock (_gate)
        {
            _unsent -= _inFlight.Length;
            _inFlight.Dispose();
            if (_full.TryDequeue(out var next))
            {
                _inFlight = next;
                return true;
            }
            if (_last.Length > 0)
            {
                (_last, _inFlight) = (_inFlight, _last);
                return true;
            }
            _isWriting = false;
            _writtenAt = Stopwatch.GetTimestamp();
            if (!_isClosed) return false;
        }
        emptied();
        return false;
    }

    /// <summary>
    /// Discards all unsent frames after a write error and reports the error. No write is in progress at this point, and
    /// none will follow.
    /// </summary>
    private void Fail(Exception e)
    {
        Stop();
        lock (_gate) _inFlight.Dispose();
        failed(e);
    }
}
