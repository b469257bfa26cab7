using System.Net;
using Akka.Actor;
using Akka.Event;
using Akka.IO;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Implementation.IO;

namespace FloodActors.Streams.Sockets;

/// <summary>
/// Owns a listening socket: accepts connections, refuses those beyond the limit, and reports refusals. The actor
/// replaces <c>TcpStream().Bind</c>, which cannot listen on <c>0.0.0.0</c> or <c>::</c> and creates a stream for every
/// connection attempt.
/// </summary>
internal sealed class JsonListenerActor(
    Flood flood, IPEndPoint endPoint, JsonPeerOptions options, TaskCompletionSource<IPEndPoint> bound,
    TaskCompletionSource stopped)
    : UntypedActor, IWithTimers
{
    private readonly JsonConnectionUsage _usage = JsonConnectionUsage.Of(flood);
    private readonly int _maxPeers = Math.Min(options.MaxPeers, Math.Max(1, flood.Settings.MaxPeers / 2));
    private readonly RefusedConnectionLogThrottle _refusals = new();
    private readonly Dictionary<FloodStream, EndPoint> _streams = [];
    private readonly HashSet<FloodStream> _leaving = [];
    private readonly IMaterializer _materializer = Context.System.Materializer();
    private readonly List<UnhandledMessage> _early = [];
    private IActorRef? _socket;
    private bool _stopping;

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(
        Flood flood,
        IPEndPoint endPoint,
        JsonPeerOptions options,
        TaskCompletionSource<IPEndPoint> bound,
        TaskCompletionSource stopped) =>
        Akka.Actor.Props
            .Create(() => new JsonListenerActor(flood, endPoint, options, bound, stopped))
            .WithDeploy(Deploy.Local);

    protected override void PreStart()
    {
        // Watch the flood's actor, so that this actor stops with it.
        Context.Watch(flood.Actor);
        Context.System.EventStream.Subscribe(Self, typeof(UnhandledMessage));
        Inet.SocketOption[] socketOptions = [new TcpKeepAliveOption(), new DualStackOption(endPoint)];
        Context.System.Tcp().Tell(new Akka.IO.Tcp.Bind(Self, endPoint, options: socketOptions, pullMode: true));
    }

    protected override void PostStop()
    {
        var tooEarly =
            new FloodStreamException("", LinkEnd.Failure, "the listener was stopped before it started listening");
        bound.TrySetException(tooEarly);
        foreach (var _ in _streams) _usage.Leave();
        stopped.TrySetResult();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Akka.IO.Tcp.Connected connected: OnConnected(connected); break;
            case StreamEnded over: OnStreamEnded(over.Stream, over.Ended); break;
            case ReportRefusedConnections: OnReportRefusals(); break;
            case UnhandledMessage unhandled: if (_socket is null) _early.Add(unhandled); break;
            case Akka.IO.Tcp.Bound result: OnBound(result); break;
            case Akka.IO.Tcp.CommandFailed failed: OnBindFailed(failed); break;
            case StopJsonListener: OnStop(); break;
            case StreamAlreadyDisconnected left: OnStreamLeft(left.Stream); break;
            case DisconnectAccepted: break; // the stream ends by itself
            case Terminated ended when !ended.ActorRef.Equals(_socket): OnFloodEnded(); break;
            case Akka.IO.Tcp.Unbound or Terminated: Context.Stop(Self); break;
            default: Unhandled(message); break;
        }
    }

    private void OnBound(Akka.IO.Tcp.Bound result)
    {
        _socket = Sender;
        Context.Watch(_socket);
        ReplayEarlyConnections(_socket);
        bound.TrySetResult((IPEndPoint)result.LocalAddress);
        if (_stopping) UnbindWhenDrained();
    }

    /// <summary>
    /// Resends the connections that Akka's TCP listener accepted but left unhandled during its startup. They were
    /// collected from the event stream.
    /// <para>
    /// This works around a race: Akka's listener accepts connections before it enters the state that handles them. Such
    /// connections hang, and enough of them block the listener. The race is likely after a restart, when all peers
    /// redial at once.
    /// </para>
    /// </summary>
    private void ReplayEarlyConnections(IActorRef socket)
    {
        Context.System.EventStream.Unsubscribe(Self, typeof(UnhandledMessage));
        foreach (var early in _early)
            if (early.Recipient.Equals(socket)) socket.Tell(early.Message, early.Sender);
        _early.Clear();
    }

    private void OnBindFailed(Akka.IO.Tcp.CommandFailed failed)
    {
        var cause = failed.Cause.HasValue
            ? failed.Cause.Value
            : new FloodStreamException("", LinkEnd.Failure, failed.CauseString);
        bound.TrySetException(cause);
        Context.Stop(Self);
    }

    private void OnConnected(Akka.IO.Tcp.Connected connected)
    {
        var id = EndPointConverter.NameOf(connected.RemoteAddress);
        if (_stopping)
        {
            Sender.Tell(Akka.IO.Tcp.Abort.Instance);
            return;
        }
        if (!_usage.TryEnter(_maxPeers))
        {
            Sender.Tell(Akka.IO.Tcp.Abort.Instance);
            var why = $"{_maxPeers} JSON peers are connected already " +
                "(flood-streams.json.max-peers, and at most half of flood.max-peers)";
            Refused(id, connected.RemoteAddress, LinkEnd.TooManyPeers, why);
            return;
        }
        var streamOptions = new FloodStreamOptions
        {
            Address = $"tcp://{id}",
            Remember = options.Remember,
            ReportsRefusal = true,
        };
        var connection = new IncomingConnectionStage(Sender, connected.RemoteAddress, halfClose: false);
        var socket = Flow.FromGraph(connection).Detach();
        try
        {
            var given = options.IdOf?.Invoke(connected.RemoteAddress) ?? id;
            var (_, stream) =
                JsonSocketGraphBuilder.Join(flood, socket, given, options, streamOptions).Run(_materializer);
            _streams.Add(stream, connected.RemoteAddress);
            stream.Ended.PipeTo(Self, success: ended => new StreamEnded(stream, ended));
        }
        catch (Exception e)
        {
            // The application's IdOf threw, or returned no id.
            _usage.Leave();
            Sender.Tell(Akka.IO.Tcp.Abort.Instance);
            var why = $"no id could be assigned to the connection: {e.Message}";
            Refused(id, connected.RemoteAddress, LinkEnd.Failure, why);
        }
    }

    private void OnStreamEnded(FloodStream stream, PeerDisconnected ended)
    {
        if (_streams.Remove(stream, out var remote))
        {
            _usage.Leave();
            var isRefusal = !stream.Connected.IsCompletedSuccessfully
                && ended.Cause is LinkEnd.TooManyPeers or LinkEnd.IdTaken or LinkEnd.MessageIdMode or LinkEnd.Leaving;
            if (isRefusal) Refused(stream.Id, remote, ended.Cause, ended.Reason);
        }
        OnStreamLeft(stream);
    }

    private void Refused(string peer, EndPoint remote, LinkEnd cause, string reason)
    {
        if (_refusals.IsEmpty) StartInterval();
        if (_refusals.Add(peer, EndPointConverter.HostOf(remote), cause, reason) is { } first) Report(first);
    }

    private void OnReportRefusals()
    {
        foreach (var refused in _refusals.Summarize(options.RefusalReportInterval)) Report(refused);
        if (!_refusals.IsEmpty) StartInterval();
    }

    private void StartInterval() =>
        Timers.StartSingleTimer(
            ReportRefusedConnections.Instance, ReportRefusedConnections.Instance, options.RefusalReportInterval);

    private void Report(PeerRefused refused) => flood.ReportRefused(refused);

    private void OnStop()
    {
        if (_stopping) return;
        _stopping = true;
        // End the streams before unbinding. Akka closes all connections with the listening socket, and the streams
        // would then fail without a reason.
        foreach (var stream in _streams.Keys)
        {
            _leaving.Add(stream);
            // DisconnectAsync does not find a stream that is still connecting. Such a stream is not waited for, because
            // it ends when the listening socket closes.
            flood.DisconnectAsync(stream.Id).PipeTo(
                Self,
                success: found => found ? DisconnectAccepted.Instance : new StreamAlreadyDisconnected(stream),
                failure: _ => new StreamAlreadyDisconnected(stream));
        }
        UnbindWhenDrained();
    }

    /// <summary>
    /// Shuts the listener down after the flood has stopped. The socket is unbound before the actor stops, because Akka
    /// otherwise logs a warning.
    /// </summary>
    private void OnFloodEnded()
    {
        _stopping = true;
        _leaving.Clear(); // their streams ended with the flood
        if (_socket is null) Context.Stop(Self);
        else UnbindWhenDrained();
    }

    private void OnStreamLeft(FloodStream stream)
    {
        if (_leaving.Remove(stream)) UnbindWhenDrained();
    }

    private void UnbindWhenDrained()
    {
        if (_stopping && _leaving.Count == 0) _socket?.Tell(Akka.IO.Tcp.Unbind.Instance);
    }

    /// <summary>Tells the actor to stop listening and to disconnect its peers.</summary>
    internal sealed record StopJsonListener
    {
        public static StopJsonListener Instance { get; } = new();
    }

    private sealed record ReportRefusedConnections
    {
        public static ReportRefusedConnections Instance { get; } = new();
    }

    private sealed record DisconnectAccepted
    {
        public static DisconnectAccepted Instance { get; } = new();
    }

    private sealed record StreamEnded(FloodStream Stream, PeerDisconnected Ended) : INoSerializationVerificationNeeded;

    private sealed record StreamAlreadyDisconnected(FloodStream Stream) : INoSerializationVerificationNeeded;
}
