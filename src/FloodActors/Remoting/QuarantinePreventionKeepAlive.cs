using Akka.Actor;
using FloodActors.Actors;
using FloodActors.Remoting.Sockets;
using FloodActors.Wire;

namespace FloodActors.Remoting;

/// <summary>
/// Stops Akka from quarantining an active peer that it mistakes for a silent one.
/// <para>
/// After a connection is lost, Akka's endpoint writer for that peer stays idle until a message is sent through it.
/// Flood traffic may never use that writer, because links write directly to connections. After
/// <c>akka.remote.quarantine-after-silence</c> (2 days), Akka would quarantine the peer until it restarts.
/// </para>
/// <para>This class sends the peer a no-op through Akka before then, which makes the writer reconnect or stop.</para>
/// </summary>
/// <remarks>No other timer or state of Akka's endpoint actors (1.5.74) affects a peer with active links:
/// <list type="bullet"><item>The <c>transport-failure-detector</c> receives heartbeats for link traffic: see
/// <see cref="InboundPduInspector"/>.</item> <item>A gate (<c>retry-gate-closed-for</c>) expires by itself
/// and does not block inbound connections.</item> <item>The other causes of quarantine are unacknowledged system
/// messages (<c>initial-system-message-delivery-timeout</c>, <c>system-message-buffer-size</c>), a remote watch, and
/// removal from a cluster. Links use none of these.</item> <item><see cref="RemoteConnectionRegistry"/> handles
/// connections that Akka has stopped reading.</item></list></remarks>
internal sealed class QuarantinePreventionKeepAlive(ActorSystem system)
{
    /// <summary>
    /// The number of keep-alives sent after a connection is lost, at intervals of a quarter of Akka's quarantine
    /// timeout. Two are needed, because Akka drops the first if it is still blocking (gating) the address.
    /// </summary>
    private const int Rounds = 2;

    /// <summary>
    /// The maximum number of remote systems to track, so that they cannot exhaust memory. Peers beyond the limit get
    /// Akka's default behaviour.
    /// </summary>
    public const int MaxEntries = 4096;

    private const string PlaceholderName = "nobody";

    /// <summary>
    /// How long to wait before sending a keep-alive to a newly connected peer, so that its handshake can finish first.
    /// </summary>
    private static readonly TimeSpan s_handshakeDelay = TimeSpan.FromSeconds(1);

    private static readonly LinkLetter NoOp = new(new Ping(0, default));

    private readonly TimeSpan _interval =
        system.Settings.Config.GetTimeSpan("akka.remote.quarantine-after-silence", TimeSpan.Zero) / 4;

    /// <summary>
    /// The <c>only-dialled</c> setting. If true, a keep-alive cannot open a connection to an address that no flood
    /// dials.
    /// </summary>
    private readonly bool _onlyDialled =
        system.Settings.Config.GetBoolean($"{SocketSettings.Section}.flood.only-dialled", false);

    private readonly Dictionary<Address, (IActorRef Link, int Rounds)> _lost = [];

    /// <summary>
    /// Returns a dummy actor reference to send keep-alives to, for a remote system that has no link yet.
    /// <para>
    /// Returns null unless <c>only-dialled</c> is on, because the keep-alive could otherwise open a connection to an
    /// unauthenticated address. In that case <see cref="AddLate"/> sends the keep-alive once a link exists.
    /// </para>
    /// </summary>
    public IActorRef? PlaceholderAt(Address address)
    {
        if (!_onlyDialled) return null;
        var provider = ((ExtendedActorSystem)system).Provider;
        return provider.ResolveActorRef(
            new RootActorPath(address.WithProtocol(provider.DefaultAddress.Protocol)) / "system" / PlaceholderName);
    }

    /// <summary>
    /// Schedules keep-alive messages to a peer's actor after a connection to the peer was lost, so that Akka does not
    /// quarantine the peer.
    /// </summary>
    public void Add(IActorRef link)
    {
        if (_interval <= TimeSpan.Zero) return;
        lock (_lost)
        {
            if (_lost.Count >= MaxEntries && !_lost.ContainsKey(link.Path.Address)
                && !(IsLink(link) && EvictPlaceholder()))
                return;
            _lost[link.Path.Address] = (link, Rounds);
            if (_lost.Count == 1) Schedule();
        }
    }

    /// <summary>
    /// Schedules keep-alives for a new peer whose actor system lost an earlier connection to this one. The first is
    /// sent almost immediately, because it is unknown how soon Akka would quarantine that system.
    /// </summary>
    public void AddLate(IActorRef link)
    {
        if (_interval <= TimeSpan.Zero) return;
        Schedule(_interval < s_handshakeDelay ? _interval : s_handshakeDelay, () => Send(link));
        Add(link);
    }

    private static bool IsLink(IActorRef other) => other.Path.Name != PlaceholderName;

    /// <summary>
    /// Makes room for a real peer by removing the entry of a remote system that never became a peer. Returns false if
    /// there is no such entry.
    /// </summary>
    private bool EvictPlaceholder()
    {
        var placeholder = _lost.FirstOrDefault(lost => !IsLink(lost.Value.Link)).Key;
        return placeholder is not null && _lost.Remove(placeholder);
    }

    private void Schedule() => Schedule(_interval, Send);

    private void Schedule(TimeSpan wait, Action send)
    {
        try
        {
            system.Scheduler.Advanced.ScheduleOnce(wait, send);
        }
        catch (SchedulerException)
        {
            // The system is terminating, so keep-alives are no longer needed.
        }
    }

    // This flag is checked before each keep-alive is sent, because Akka's scheduler runs all remaining actions when the
    // system terminates.
    private bool HasEnded => ((ExtendedActorSystem)system).Provider.TerminationTask.IsCompleted;

    /// <summary>
    /// Sends a no-op. The remote link actor ignores the message, which is silently dropped if that actor has stopped.
    /// </summary>
    private void Send(IActorRef link)
    {
        if (!HasEnded) link.Tell(NoOp, ActorRefs.NoSender);
    }

    private void Send()
    {
        if (HasEnded) return;
        lock (_lost)
        {
            foreach (var (address, (link, rounds)) in _lost.ToList())
            {
                Send(link);
                if (rounds > 1) _lost[address] = (link, rounds - 1);
                else _lost.Remove(address);
            }
            if (_lost.Count > 0) Schedule();
        }
    }
}
