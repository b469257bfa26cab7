using System.Net;
using Akka.Actor;
using Akka.Event;
using FloodActors.Actors;
using FloodActors.Links;
using FloodActors.Nodes;
using FloodActors.Peers;
using FloodActors.Remoting;
using FloodActors.Storage;
using FloodActors.Wire;

namespace FloodActors;

/// <content>
/// Implements <see cref="INodeDriver"/>: performs the side effects that the node requests.
/// </content>
public sealed partial class FloodActor
{
    bool INodeDriver.IsReplica => Context.System.Settings.Setup.Get<ReplicaSetup>().HasValue;

    void INodeDriver.Resolve(string host) => ResolveAsync(host).PipeTo(Self);

    void INodeDriver.ProbeOwnAddress(string host) => _verifier.IsSharedAsync(host).PipeTo(
        Self, success: isShared => new FloodCommand.Call((node, now) => node.OnOwnAddressProbed(host, isShared, now)));

    ulong INodeDriver.Random() => RandomId.Next();

    ILinkDriver INodeDriver.Dial(Link link, LinkSetup setup, string address)
    {
        // Register the connection attempt before creating the actor for the peer link, because that actor sends its
        // handshake as soon as it starts.
        var dial = _dials.Begin(address);
        var driver = AddLink(link, PeerActor.Props(setup, address, null, _diagnostics));
        _dials.Assign(dial, driver.Actor);
        return driver;
    }

    ILinkDriver INodeDriver.Accept(Link link, LinkSetup setup, IHandshakeInitiator dialler) =>
        AddLink(link, PeerActor.Props(setup, null, ((ConnectingPeerRef)dialler).Actor, _diagnostics));

    void INodeDriver.Raised(FloodEvent @event)
    {
        if (@event is MessageRejected rejected) _diagnostics.LogFirstRejection(rejected.Rejection);
        else EventLogging.Log(_log, @event);
        if (@event is SubscriberMissed missed) _diagnostics.CountLost(missed);
        if (@event is PeerConnected or PeerDisconnected && _shared.LinkObserver is { } observer)
            ThreadPool.UnsafeQueueUserWorkItem(static observer => observer(), observer, preferLocal: false);
    }

    void INodeDriver.OnUnusableSeed(PeerRefused refused) =>
        _log.Error("No link with {Peer}: {Reason}", refused.Peer, refused.Reason);

    (string? Hint, bool IsFault) INodeDriver.DiagnoseUnreachable(Link link) =>
        _dials.HintFor(((ActorLinkDriver)link.Driver).Actor);

    DialAnswer INodeDriver.AnswerOf(Link link) =>
        _dials.AnswerOf(((ActorLinkDriver)link.Driver).Actor, link.Address!.Path);

    void INodeDriver.OnStillUnreachable(FloodAddress address, string? hint) =>
        EventLogging.LogNeverReached(_log, address, hint);

    void INodeDriver.LogInformation(string text) => _log.Info("{Text}", text);

    void INodeDriver.LogWarning(string text) => _log.Warning("{Text}", text);

    void INodeDriver.LogError(string text) => _log.Error("{Text}", text);

    void INodeDriver.Received(long from) => _diagnostics.Delivered(from);

    void INodeDriver.CountMessage(FloodMessage message) => _diagnostics.Topics.Count(message);

    void INodeDriver.ReceivedKey(FloodMessage message) => _diagnostics.Delivered(message);

    void INodeDriver.Pause(PublisherKind publishers, long durationMs) =>
        _shared.Throttle.GateOf(publishers).CloseFor(durationMs);

    void INodeDriver.DelayCalls(PublisherKind publishers, long durationMs) =>
        _shared.Throttle.GateOf(publishers).DelayCallsFor(durationMs);

    void INodeDriver.WakeAt(long time) => _timer.Set(time - Now.Now);

    void INodeDriver.Write(WriteBatch writeBatch) => _storeWorker!.Write(writeBatch);

    void INodeDriver.Read(PendingRangeRead range) => _storeWorker!.Read(range);

    void INodeDriver.Left()
    {
        _shared.End(new FloodEnd(FloodEndCause.Left, "This node has left the flood."));
        Context.Stop(Self);
    }

    private async Task<FloodCommand> ResolveAsync(string host)
    {
        IPAddress[] addresses = [], local = [];
        try
        {
            addresses = await Dns.GetHostAddressesAsync(host).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (addresses.Length > 1) local = [.. LocalAddresses.All()];
        }
        // The node repeats the lookup, and reports a seed that stays unreachable.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            _log.Debug("The lookup of the seed name {Host} failed: {Reason}", host, e.Message);
        }
        return new FloodCommand.Call((node, now) => node.OnResolved(host, addresses, local, now));
    }

    private sealed class ConnectingPeerRef(IActorRef actor, ActorSystem system) : IHandshakeInitiator
    {
        public IActorRef Actor { get; } = actor;

        public string Path { get; } = actor.Path.ToStringWithAddress(
            ((ExtendedActorSystem)system).Provider.DefaultAddress);

        public void Refuse(Refused refusal) => Actor.Tell(new LinkLetter(refusal));
    }
}
