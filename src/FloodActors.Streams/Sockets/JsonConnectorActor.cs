using Akka;
using Akka.Actor;
using Akka.Event;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace FloodActors.Streams.Sockets;

/// <summary>
/// Dials one address, and redials with back-off and jitter when the stream has ended. A peer that was disconnected on
/// request is not redialled.
/// </summary>
internal sealed class JsonConnectorActor(
    Flood flood, HostPort address, string id, JsonPeerOptions options, TaskCompletionSource connected)
    : UntypedActor, IWithTimers
{
    private readonly EscapingLogger _log = EscapingLogger.For(Context);
    private int _attempts; // failed or short-lived since the last stable connection
    private TimeSpan? _upSince;
    private bool _reported;
    private bool _stopping;
    private bool _streaming;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    public static Props Props(
        Flood flood, HostPort address, string id, JsonPeerOptions options, TaskCompletionSource connected) =>
        Akka.Actor.Props.Create(() => new JsonConnectorActor(flood, address, id, options, connected))
            .WithDeploy(Deploy.Local);

    protected override void PreStart()
    {
        // Watch the flood's actor, so that this actor stops with it.
        Context.Watch(flood.Actor);
        Dial();
    }

    protected override void PostStop() => connected.TrySetCanceled();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Redial: Dial(); break;
            case PeerLinkEstablished: OnUp(); break;
            case PeerDisconnected ended: OnEnded(ended); break;
            case StopDialling: OnStop(); break;
            case Terminated: Context.Stop(Self); break;
            default: Unhandled(message); break;
        }
    }

    private void Dial()
    {
        var materializer = Context.System.Materializer();
        if (materializer.IsShutdown)
        {
            Context.Stop(Self);
            return;
        }
        _streaming = true;
        var socketUp = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var streamOptions = new FloodStreamOptions
        {
            Address = $"tcp://{address}",
            Dialled = true,
            Remember = true,
            ReportsRefusal = true,
            ConnectAfter = socketUp.Task,
        };
        var socket = Context.System.TcpStream().OutgoingConnection(address.Host, address.Port);
        var (connection, stream) =
            JsonSocketGraphBuilder.Join(flood, socket, id, options, streamOptions).Run(materializer);
        connection.ContinueWith(
            task =>
            {
                if (task.IsCompletedSuccessfully) socketUp.TrySetResult();
                else socketUp.TrySetException(task.Exception ?? new AggregateException());
                _ = socketUp.Task.Exception;
            },
            TaskScheduler.Default);
        stream.Connected.ContinueWith(
            task => task.IsCompletedSuccessfully ? PeerLinkEstablished.Instance : null, TaskScheduler.Default)
            .PipeTo(Self, success: up => up is null ? Done.Instance : up);
        stream.Ended.PipeTo(Self);
    }

    private void OnUp()
    {
        (_upSince, _reported) = (Now, false);
        connected.TrySetResult();
    }

    private void OnEnded(PeerDisconnected ended)
    {
        _streaming = false;
        if (_stopping || ended.Cause is LinkEnd.Disconnected or LinkEnd.Leaving)
        {
            Context.Stop(Self);
            return;
        }
        if (Now - _upSince >= flood.Settings.RedialMax) _attempts = 0;
        _upSince = null;
        if (!_reported) Report(ended);
        _reported = true;
        var random = unchecked((ulong)Random.Shared.NextInt64(long.MinValue, long.MaxValue));
        var wait = TimeSpan.FromMilliseconds(flood.Settings.RedialWaitMs(_attempts++, random));
        Timers.StartSingleTimer(Redial.Instance, Redial.Instance, wait);
    }

    /// <summary>Reports a failed connection. Called once per outage, so that redials do not fill the log.</summary>
    private void Report(PeerDisconnected ended)
    {
        if (ended.Cause is LinkEnd.TooManyPeers or LinkEnd.IdTaken or LinkEnd.MessageIdMode)
            flood.ReportRefused(new PeerRefused(id, $"{ended.Reason}; retrying", ended.Cause));
        else
            _log.Warning(
                "No connection with the JSON peer {Peer} at {Address}: {Reason}; retrying", id, address, ended.Reason);
    }

    private void OnStop()
    {
        _stopping = true;
        if (!_streaming) Context.Stop(Self);
    }

    /// <summary>
    /// Tells the actor to stop dialling. The sender closes an open connection separately, through
    /// <c>Flood.DisconnectAsync</c>.
    /// </summary>
    internal sealed record StopDialling
    {
        public static StopDialling Instance { get; } = new();
    }

    private sealed record Redial
    {
        public static Redial Instance { get; } = new();
    }

    private sealed record PeerLinkEstablished
    {
        public static PeerLinkEstablished Instance { get; } = new();
    }
}
