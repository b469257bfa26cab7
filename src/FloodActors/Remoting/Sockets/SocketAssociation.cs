using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Remote.Transport;
using FloodActors.Remoting.Sockets.Linux;
using Google.Protobuf;

namespace FloodActors.Remoting.Sockets;

/// <summary>
/// One TCP connection of <see cref="SocketTransport"/>. <see cref="Run"/> starts reading once a listener is registered,
/// and notifies the listener of the disconnect exactly once, after the last frame.
/// </summary>
internal sealed class SocketAssociation : AssociationHandle
{
    private readonly SocketSettings _settings;
    private readonly SocketLog _log;
    private readonly FrameSender _sender;
    private readonly NetworkStream _connection;
    private readonly TaskCompletionSource _closing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TcpStallDetector _stallDetector;
    private Stream? _stream;
    private Exception? _failure;
    private bool _isAbandoned;

    public SocketAssociation(
        Address local, Address remote, NetworkStream connection, SocketSettings settings, SocketLog log)
        : base(local, remote)
    {
        (_connection, _settings, _log) = (connection, settings, log);
        _sender = new FrameSender(settings, () => _ = ShutDownSend(), Break);
        _stallDetector = new TcpStallDetector(connection.Socket, settings.MaxSilence);
    }

    /// <summary>Completes when the connection is closed and disposed.</summary>
    public Task Ended => _ended.Task;

    internal Socket Socket => _connection.Socket;

    private bool IsClosing => _closing.Task.IsCompleted;

    public override bool Write(ByteString payload)
    {
        _log.Sends(RemoteAddress, payload.Length);
        return _sender.TrySend(payload.Memory);
    }

    /// <summary>
    /// Closes gracefully: writes the queued frames and waits for the remote side to close, for at most
    /// <c>akka.remote.flush-wait-on-shutdown</c>. An immediate close could discard data that the remote side has not
    /// read.
    /// </summary>
    [Obsolete("Obsolete in Akka: use the overload that takes a reason.")]
    public override void Disassociate() => Close();

    /// <inheritdoc cref="Disassociate"/>
    public void Close()
    {
        if (!_closing.TrySetResult()) return;
        if (_sender.HasSent)
        {
            _sender.Close();
            _ = AbortAfterFlushTimeout();
        }
        else
        {
            Abort();
        }
    }

    /// <inheritdoc cref="TcpStallDetector.IsStalled"/>
    public bool IsStalled => _stallDetector.IsStalled;

    /// <inheritdoc cref="TcpStallDetector.TimeToRetransmit"/>
    public TimeSpan TimeToRetransmit => _stallDetector.TimeToRetransmit;

    /// <inheritdoc cref="TcpStallDetector.LastReceivedAt"/>
    public long LastReceivedAt => _stallDetector.LastReceivedAt;

    /// <summary>Aborts a stalled connection to a remote system that is reachable again.</summary>
    public void Abandon()
    {
        _isAbandoned = true;
        Abort();
    }

    /// <summary>Starts sending frames on the given stream.</summary>
    public void Start(Stream stream)
    {
        _stream = stream;
        _sender.Start(stream);
    }

    /// <summary>Runs the connection until it ends.</summary>
    /// <param name="accept">
    /// The setup of an inbound connection, such as the TLS handshake; null if <see cref="Start"/> was already called.
    /// </param>
    public async Task Run(Func<Task<Stream>>? accept)
    {
        IHandleEventListener? listener = null;
        var info = DisassociateInfo.Unknown;
        try
        {
            listener = await WaitForListener().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (accept is not null) Start(await accept().ConfigureAwait(false));
            var frames = new FrameReader(_settings.MaxFrameBytes, _settings.IsBigEndian);
            await new FrameReceiver(_stream!, frames, frame => Receive(listener, frame)).Run().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            if (!IsClosing && !_isAbandoned) info = Explain(_failure ?? e);
        }
        _sender.Stop();
        await _connection.DisposeAsync().ConfigureAwait(false);
        if (_stream is not null) await _stream.DisposeAsync().ConfigureAwait(false);
        _log.Ended(RemoteAddress);
        listener?.Notify(new Disassociated(info));
        _ended.SetResult();
    }

    /// <summary>
    /// Waits for Akka to register the listener that receives this connection's frames. Akka normally does so
    /// immediately, but may never do so during shutdown.
    /// </summary>
    private async Task<IHandleEventListener?> WaitForListener()
    {
        var listener = ReadHandlerSource.Task;
        await Task.WhenAny(listener, _closing.Task).WaitAsync(_settings.ConnectTimeout).ConfigureAwait(false);
        return listener.IsCompletedSuccessfully ? listener.Result : null;
    }

    private void Receive(IHandleEventListener? listener, ReadOnlyMemory<byte> frame)
    {
        _stallDetector.OnReceived();
        _log.Receives(RemoteAddress, frame.Length);
        if (!IsClosing) listener?.Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(frame)));
    }

    /// <summary>Half-closes the connection after all queued frames have been written.</summary>
    private async Task ShutDownSend()
    {
        try
        {
            if (_stream is SslStream tls) await tls.ShutdownAsync().ConfigureAwait(false);
            Socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e)
        {
            Break(e);
        }
    }

    private async Task AbortAfterFlushTimeout()
    {
        try
        {
            await Ended.WaitAsync(_settings.FlushWait).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            Abort();
        }
    }

    /// <summary>
    /// Records the cause and aborts the socket, which fails the pending read and ends the connection.
    /// </summary>
    private void Break(Exception cause)
    {
        _failure ??= cause;
        Abort();
    }

    private void Abort()
    {
        if (_connection is EpollNetworkStream polled) polled.Abort();
        else Socket.Dispose();
    }

    /// <summary>Logs why the connection ended, and classifies the cause for Akka.</summary>
    private DisassociateInfo Explain(Exception e)
    {
        switch (e)
        {
            case InvalidDataException or AuthenticationException:
            case TimeoutException when e == _failure:
                _log.ProtocolViolation(RemoteAddress, e);
                return DisassociateInfo.Unknown;
            case TimeoutException or ObjectDisposedException:
                return DisassociateInfo.Unknown;
            case SocketException or IOException:
                // As in Akka's transport, a reset is treated as a shutdown of the remote system.
                _log.Breaks(RemoteAddress, e);
                // Do not report a shutdown if the connection was recently stalled. In that case a reset only means that
                // the remote side has dropped the stalled connection.
                if (_stallDetector.WasStalled) return DisassociateInfo.Unknown;
                return (e as SocketException ?? e.InnerException as SocketException)?.SocketErrorCode
                    is SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.OperationAborted
                    ? DisassociateInfo.Shutdown
                    : DisassociateInfo.Unknown;
            default:
                _log.Fails(RemoteAddress, e);
                return DisassociateInfo.Unknown;
        }
    }
}
