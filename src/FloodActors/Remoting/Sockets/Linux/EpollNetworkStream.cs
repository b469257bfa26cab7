using System.Net;
using System.Net.Sockets;

namespace FloodActors.Remoting.Sockets.Linux;

/// <summary>
/// A network stream that is read by the <see cref="SocketPoller"/> thread that received the readiness event. One read
/// and one write may be in progress at a time. Cancelling an operation makes the connection unusable.
/// </summary>
internal sealed class EpollNetworkStream : NetworkStream
{
    private readonly ReadOperation _reading;
    private readonly WriteOperation _writing;
    private readonly SocketPoller _poller;
    private readonly int _id;

    public EpollNetworkStream(Socket socket, SocketPoller poller) : base(socket, ownsSocket: true)
    {
        socket.Blocking = false;
        (_reading, _writing, _poller) = (new ReadOperation(socket), new WriteOperation(socket), poller);
        _id = poller.Add(socket, OnEvents);
    }

    /// <summary>Connects a socket. After a failure or cancellation, the socket cannot be reused.</summary>
    public static async Task Connect(Socket socket, EndPoint endpoint, SocketPoller poller, CancellationToken cancel)
    {
        socket.Blocking = false;
        try
        {
            socket.Connect(endpoint);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.WouldBlock)
        {
            var connecting = new ConnectOperation(socket);
            var id = poller.Add(socket, _ => connecting.OnReady());
            try
            {
                await Until(connecting.Begin(), connecting, cancel).ConfigureAwait(false);
            }
            finally
            {
                poller.Remove(socket, id);
            }
        }
        socket.Blocking = true;
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var reading = _reading.Begin(buffer);
        return cancellationToken.CanBeCanceled && !reading.IsCompleted
            ? Until(reading, _reading, cancellationToken)
            : reading;
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var writing = _writing.Begin(buffer);
        if (!writing.IsCompleted) return new ValueTask(Until(writing, _writing, cancellationToken).AsTask());
        writing.GetAwaiter().GetResult();
        return default;
    }

    /// <summary>Writes as many bytes as the socket accepts now, and returns their number.</summary>
    /// <exception cref="IOException">The connection is broken.</exception>
    public int WriteWithoutWaiting(ArraySegment<byte>[] buffers)
    {
        var sent = Socket.Send(buffers, SocketFlags.None, out var error);
        return error is SocketError.Success or SocketError.WouldBlock ? sent : throw Failed(error);
    }

    /// <summary>Resets the connection immediately, discarding unsent data.</summary>
    public void Abort()
    {
        try
        {
            Socket.LingerState = new LingerOption(enable: true, seconds: 0);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The socket is already closed.
        }
        Dispose();
    }

    protected override void Dispose(bool disposing)
    {
        base.Dispose(disposing);
        if (!disposing) return;
        _poller.Forget(_id);
        var why = new ObjectDisposedException(nameof(EpollNetworkStream));
        _reading.End(why);
        _writing.End(why);
    }

    private static async ValueTask<int> Until(
        ValueTask<int> result, EpollSocketOperation operation, CancellationToken cancel)
    {
        await using var _ = cancel.UnsafeRegister(
            static (operation, cancel) =>
                ((EpollSocketOperation)operation!).End(new OperationCanceledException(cancel)),
            operation);
        return await result.ConfigureAwait(false);
    }

    private static IOException Failed(SocketError error)
    {
        var cause = new SocketException((int)error);
        return new IOException(cause.Message, cause);
    }

    private void OnEvents(EpollEvents events)
    {
        const EpollEvents end = EpollEvents.Ended | EpollEvents.Closed | EpollEvents.Failed;
        if ((events & end) != 0) _reading.IsRemoteClosed = true;
        if ((events & (end | EpollEvents.Writable)) != 0) _writing.OnReady();
        if ((events & (end | EpollEvents.Readable)) != 0) _reading.OnReady();
    }

    private sealed class ReadOperation(Socket socket) : EpollSocketOperation
    {
        /// <summary>
        /// After a read of at least this size, the next read runs on the thread pool. The sender is evidently busy, so
        /// the thread switch costs little in comparison and lets more data accumulate.
        /// </summary>
        private const int BusyThresholdBytes = 4 << 10;

        private Memory<byte> _buffer;
        private int _last;
        private bool _isEmpty;

        /// <summary>
        /// True once the remote side has closed. Reads must then not wait for a readiness event, because epoll raises
        /// no further event for the end of the stream.
        /// </summary>
        public volatile bool IsRemoteClosed;

        protected override bool ResumesOnThreadPool => _last >= BusyThresholdBytes;

        public ValueTask<int> Begin(Memory<byte> buffer)
        {
            _buffer = buffer;
            return Begin(wouldBlock: _isEmpty && !IsRemoteClosed);
        }

        protected override bool Try(out int result)
        {
            result = socket.Receive(_buffer.Span, SocketFlags.None, out var error);
            // A read that does not fill the buffer has drained the socket, so the next read can wait for epoll without
            // trying first.
            _isEmpty = result < _buffer.Length;
            if (error == SocketError.WouldBlock) return false;
            if (error != SocketError.Success) throw Failed(error);
            _last = result;
            return true;
        }
    }

    private sealed class WriteOperation(Socket socket) : EpollSocketOperation
    {
        private ReadOnlyMemory<byte> _rest;

        public ValueTask<int> Begin(ReadOnlyMemory<byte> bytes)
        {
            _rest = bytes;
            return Begin(wouldBlock: false);
        }

        protected override bool Try(out int result)
        {
            result = 0;
            while (!_rest.IsEmpty)
            {
                var sent = socket.Send(_rest.Span, SocketFlags.None, out var error);
                if (error == SocketError.WouldBlock) return false;
                if (error != SocketError.Success) throw Failed(error);
                _rest = _rest[sent..];
            }
            return true;
        }
    }

    private sealed class ConnectOperation(Socket socket) : EpollSocketOperation
    {
        public ValueTask<int> Begin() => Begin(wouldBlock: false);

        protected override bool Try(out int result)
        {
            result = 0;
            if (!socket.Poll(0, SelectMode.SelectWrite)) return false;
            var error = (int)socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
            return error == 0 ? socket.Connected : throw new SocketException(error);
        }
    }
}
