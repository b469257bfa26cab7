using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using FloodActors.Diagnostics;
using FloodActors.Links;
using FloodActors.Remoting;
using FloodActors.Wire;

namespace FloodActors.Actors;

/// <summary>
/// Drives one end of a link: translates messages and timers into calls on <see cref="LinkState"/>, and its output into
/// messages.
/// <para>
/// The actor is a watched child of the flood's actor and is never restarted, so its termination closes the link. It
/// never watches the remote end, because a failed remote watch quarantines the whole remote system.
/// </para>
/// </summary>
internal sealed class PeerActor : UntypedActor, ILinkOutput
{
    private readonly LinkSetup _setup;
    private readonly string? _address;
    private readonly NodeDiagnostics _diagnostics;
    private readonly LinkState _link;
    private readonly OutboundRecordsRequest _demand = new();
    private readonly EscapingLogger _log = EscapingLogger.For(Context);
    private readonly PreciseTimer _timer;
    private readonly TransportFastPath _fastPath = TransportFastPath.Of(Context.System);
    private readonly DialResultRegistry _dials = DialResultRegistry.Of(Context.System);
    private IActorRef? _remote;
    private FastPathSender? _fastPathSender;
    private ICanTell? _dialled;
    private Address? _dialledAddress;
    private Hello? _hello; // the handshake message, held back until the connection to the peer is open

    /// <param name="setup">The initial parameters of the link to the peer.</param>
    /// <param name="address">The actor path of the node to connect to; null for an inbound link.</param>
    /// <param name="remote">The connecting peer's actor for an inbound link; null for an outbound link.</param>
    /// <param name="diagnostics">The node's diagnostics.</param>
    public PeerActor(LinkSetup setup, string? address, IActorRef? remote, NodeDiagnostics diagnostics)
    {
        (_setup, _address, _remote, _diagnostics) = (setup, address, remote, diagnostics);
        _timer = new PreciseTimer(Self);
        _link = new LinkState(setup, this) { UseRecords = IsLocal(remote) };
        if (remote is not null) UseFastPathTo(remote);
    }

    public static Props Props(LinkSetup setup, string? address, IActorRef? remote, NodeDiagnostics diagnostics) =>
        Akka.Actor.Props.Create(() => new PeerActor(setup, address, remote, diagnostics)).OfNode();

    private long Now => (long)Context.System.Scheduler.MonotonicClock.TotalMilliseconds;

    protected override void PreStart()
    {
        if (_address is not null)
        {
            _dialled = Context.ActorSelection(_address);
            _dialledAddress = ActorPath.Parse(_address).Address;
        }
        SharedLinkTickTimer.Of(Context.System).Add(Self);
        _fastPath.Add(Self);
        _link.SendHandshake(Now);
    }

    protected override void PostStop()
    {
        SharedLinkTickTimer.Of(Context.System).Remove(Self);
        _fastPath.Remove(Self);
        if (_remote is { Path.Address.HasLocalScope: false }) _fastPath.Connections.RemoveLink(_remote);
        _timer.Dispose();
        _link.Dispose();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case LinkLetter letter: OnLink(letter.Message); break;
            case ReceivedBatchMessage batch: _link.OnProcessed(batch, Now); break;
            case BatchProcessingDeferred held: _link.OnHeld(held.Frames, Now); break;
            case OutboundRecordsRequest answer:
                _link.OnRecords(CollectionsMarshal.AsSpan(answer.Records), answer.UpTo, Now, answer.Confirm);
                break;
            case Tick: OnTick(); break;
            case TimerDeadlineReached: _link.Wake(Now); break;
            case ResendHandshake: _link.SendHandshake(Now); break;
            case PreconnectResult preconnect: OnPreconnectResult(preconnect.IsAnswered); break;
            case ConnectionClosed closed:
                _ = EndIfPeerIsDead(closed.FindEndReason(2 * _link.OutboundPath.DelayMs), Self);
                break;
            case OpenLink: _link.Open(Now); break;
            case RequestPeerAck: _link.RequestAck(Now); break;
            case EndLink end: _link.End(end.Cause, end.Reason); break;
            default: Unhandled(message); break;
        }
    }

    private void OnLink(LinkMessage message)
    {
        // Check the sender, because any remote system can send to this actor. Until the peer's handshake reply
        // (Welcome) arrives, a message must come from the dialled address and carry the id that this link sent in its
        // handshake.
        var isAnswer = _remote is null && message.Session == _setup.Session && IsFromDialledAddress(Sender);
        if (isAnswer && message is Welcome)
        {
            _remote = Sender;
            UseFastPathTo(_remote);
            _link.UseRecords = IsLocal(_remote);
        }
        var isFromPeer = isAnswer || Sender.Equals(_remote);
        if (isFromPeer) _link.On(message, Now);
        else _log.Debug(
            "Link {Session:x16} ignores a {Type} from {From}", _setup.Session, message.GetType().Name, Sender);
    }

    private void UseFastPathTo(IActorRef remote)
    {
        _fastPathSender = _fastPath.CreateSender(Self, remote);
        _link.Envelope = _fastPathSender?.Overhead ?? default;
    }

    private void OnTick()
    {
        if (_link.IsUp) _diagnostics.WindowUsed(_link.InFlight, _link.Peer!.NodeName);
        _link.Tick(Now);
    }

    private bool IsFromDialledAddress(IActorRef sender) =>
        sender.Path.Address.HasLocalScope || sender.Path.Address.Equals(_dialledAddress);

    private bool IsLocal(IActorRef? remote) =>
        _setup.Settings.LocalFrames && !Context.System.Settings.SerializeAllMessages
        && remote is { Path.Address.HasLocalScope: true };

    void ILinkOutput.Send(LinkMessage message)
    {
        if (_fastPathSender?.TrySend(message) == true) return;
        if (message is not Hello hello) Tell(message);
        else if (_hello is not null) _hello = hello;
        else if (Preconnect(_dialledAddress!) is { } preconnect)
            (_hello, _) = (hello, PipePreconnectResult(preconnect, Self));
        else Tell(message);
    }

    private Task<bool>? Preconnect(Address address) => _setup.VerifiesAddress
        ? AddressVerifier.Of(Context.System).VerifyAsync(address) : _dials.Preconnect?.Invoke(address);

    private void Tell(LinkMessage message)
    {
        if (message is Frame frame) frame.OwnsBuffer = false;
        if ((_remote ?? _dialled) is { } other)
            LifoSlotActorExecutor.TellOtherFlood(other, new LinkLetter(message), Self);
    }

    /// <summary>
    /// Sends the handshake message that was held back while the connection to the peer was being opened. If the
    /// connection failed, the message is dropped and the link retries the handshake later.
    /// </summary>
    private void OnPreconnectResult(bool isAnswered)
    {
        if (isAnswered && _remote is null) Tell(_hello!);
        _hello = null;
    }

    private static async Task PipePreconnectResult(Task<bool> preconnect, IActorRef link) =>
        link.Tell(new PreconnectResult(await preconnect.ConfigureAwait(false)), ActorRefs.NoSender);

    private static async Task EndIfPeerIsDead(Task<string?> finding, IActorRef link)
    {
        if (await finding.ConfigureAwait(false) is { } reason)
            link.Tell(new EndLink(LinkEnd.Timeout, reason), ActorRefs.NoSender);
    }

    void ILinkOutput.Admit(NodeHandshakeInfo peer) => Context.Parent.Tell(new LinkHandshakeCompleted(peer));

    void ILinkOutput.Deliver(ReceivedBatch batch) => Context.Parent.Tell(batch);

    void ILinkOutput.RequestRecords(int demandBytes, long acked)
    {
        _demand.Records.Clear();
        (_demand.Bytes, _demand.Acked, _demand.Paths) = (demandBytes, acked, (_link.OutboundPath, _link.InboundPath));
        Context.Parent.Tell(_demand);
    }

    void ILinkOutput.Acked(long acked) => Context.Parent.Tell(new PeerAckedLogPosition(acked));

    void ILinkOutput.ReportUnreachable() => Context.Parent.Tell(DialUnanswered.Instance);

    void ILinkOutput.WakeAt(long time) => _timer.Set(time - Now);

    ulong ILinkOutput.Random() => RandomId.Next();

    ReceivedBatch ILinkOutput.CreateBatch() => new ReceivedBatchMessage();

    void ILinkOutput.Reuse(Frame frame)
    {
        if (frame.OwnsBuffer != true) return;
        frame.OwnsBuffer = false;
        FrameBufferPool.Shared.Return(frame.Bytes!);
    }

    void ILinkOutput.Ended(LinkEnd cause, string reason)
    {
        _log.Debug("Link {Session:x16} ended: {Cause}, {Reason}", _link.Session, cause, reason);
        Context.Parent.Tell(new LinkEnded(cause, reason));
        Context.Stop(Self);
    }
}
