using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using FloodActors.Actors;

namespace FloodActors.Remoting;

/// <summary>
/// Tracks this system's connections to remote systems, and chooses the connection on which to write to each.
/// </summary>
/// <remarks>
/// When two systems dial each other, both connections stay open. Akka on each side then reads only its inbound
/// connection, so messages must be written to the connection that this side dialled. An inbound connection that has
/// ever coexisted with an outbound one is marked as unread, meaning that the remote side may not read what is written
/// to it.
/// </remarks>
internal sealed class RemoteConnectionRegistry(QuarantinePreventionKeepAlive keepAlive)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string, string?, int?), RemoteSystemConnections> _peers = [];
    private readonly Dictionary<(string, string?, int?), List<(IActorRef Link, IActorRef Other)>> _links = [];
    // The remote systems whose connection was lost before any peer link to them existed.
    private readonly HashSet<(string, string?, int?)> _lostBefore = [];
    // For each remote system, the value of Version when a dial to or from that system was last abandoned.
    private readonly Dictionary<((string, string?, int?), ulong?), long> _abandonedDials = [];
    private long _version;

    /// <summary>A counter that changes whenever the result of <see cref="Find"/> may have changed.</summary>
    public long Version => Volatile.Read(ref _version);

    public TimeProvider Clock { get; set; } = TimeProvider.System;

    /// <summary>Records that a connection has opened, ended or started its handshake.</summary>
    public void Changed(HandshakeInspectingAssociation association)
    {
        if (association.Peer is not { } address) return;
        IActorRef? lost = null;
        lock (_gate)
        {
            ref var peer = ref CollectionsMarshal.GetValueRefOrAddDefault(_peers, KeyOf(address), out _);
            peer ??= new RemoteSystemConnections
            {
                Link = _links.TryGetValue(KeyOf(address), out var links) ? links[0].Other : null,
            };
            peer.Connections.Remove(association);
            if (!association.HasEnded)
            {
                peer.Connections.Add(association);
            }
            else if (!association.HasRemoteShutDown)
            {
                lost = peer.Link ?? keepAlive.PlaceholderAt(address);
                if (lost is null && _lostBefore.Count < QuarantinePreventionKeepAlive.MaxEntries)
                    _lostBefore.Add(KeyOf(address));
            }
            if (peer.Connections.Exists(candidate => candidate.IsDialled))
                foreach (var candidate in peer.Connections) candidate.IsUnread |= !candidate.IsDialled;
            if (association.IsOpen) peer.MarkSuperseded();
            if (peer.Connections.Count == 0) _peers.Remove(KeyOf(address));
            Volatile.Write(ref _version, _version + 1);
        }
        if (lost is not null) keepAlive.Add(lost);
        if (association.IsOpen) WakeLinks(address);
    }

    /// <summary>
    /// Records that an endpoint writer has adopted a dial. The event names only the address, so it applies to the dial
    /// that was answered last.
    /// </summary>
    public void OnAssociated(AssociatedEvent associated)
    {
        if (!associated.IsInbound) Find(associated.RemoteAddress)?.DialDetector.OnAdopted();
    }

    /// <summary>
    /// Closes the connections to a remote system after either side has abandoned a dial, so that they are reopened on
    /// demand. The system that accepts such a dial stops reading its older connections, or writes to the abandoned
    /// connection, which nobody reads.
    /// <para>
    /// The remote system has abandoned a dial if an inbound connection closes after its handshake without carrying a
    /// message. After a network partition, such a connection can arrive when the systems have already reconnected.
    /// </para>
    /// <para>
    /// This system abandons a dial when it is redialling a dead peer, and either quarantines that peer or accepts a
    /// connection from its new process.
    /// </para>
    /// </summary>
    /// <param name="remote">The remote system.</param>
    /// <param name="uid">
    /// The remote system's uid. It distinguishes a restarted system from its predecessor at the same address.
    /// </param>
    /// <param name="log">Receives a line for each closed connection.</param>
    public void OnDialAbandoned(Address remote, ulong? uid, ILoggingAdapter log)
    {
        List<HandshakeInspectingAssociation> unread;
        lock (_gate)
        {
            if (_abandonedDials.Count >= QuarantinePreventionKeepAlive.MaxEntries) _abandonedDials.Clear();
            _abandonedDials[(KeyOf(remote), uid)] = _version + 1;
            Volatile.Write(ref _version, _version + 1);
            if (!_peers.TryGetValue(KeyOf(remote), out var peer)) return;
            // Also close outbound connections that have not finished their handshake. Their remote uid is already known
            // here, because Akka processes an inbound handshake only after its own outbound one has been answered.
            unread = peer.Connections.FindAll(
                candidate => candidate.RemoteUid == uid && (candidate.IsOpen || candidate.IsDialled));
        }
        foreach (var candidate in unread) candidate.EndUnread(log);
    }

    /// <summary>
    /// True if another dial was abandoned while this side was dialling the remote system. See
    /// <see cref="OnDialAbandoned"/>.
    /// </summary>
    /// <param name="remote">The remote system.</param>
    /// <param name="uid">The uid of the incarnation that answered.</param>
    /// <param name="since">The <see cref="Version"/> at the start of the dial.</param>
    public bool WasDialAbandoned(Address remote, ulong uid, long since)
    {
        lock (_gate) return _abandonedDials.GetValueOrDefault((KeyOf(remote), uid)) > since;
    }

    /// <summary>
    /// Makes the links to a remote system resend their handshake and any data lost with a connection. Resending opens a
    /// new connection if there is none.
    /// </summary>
    public void WakeLinks(Address remote) => TellLinks(remote, ResendHandshake.Instance);

    public void TellLinks(Address remote, INodeInternalMessage message)
    {
        List<(IActorRef Link, IActorRef Other)> all;
        lock (_gate) all = [.. _links.GetValueOrDefault(KeyOf(remote)) ?? []];
        foreach (var (link, _) in all) link.Tell(message, ActorRefs.NoSender);
    }

    /// <summary>Records that a local link actor exchanges messages with the given actor in a remote system.</summary>
    public void AddLink(IActorRef link, IActorRef other)
    {
        bool wasLost;
        lock (_gate)
        {
            var key = KeyOf(other.Path.Address);
            ref var links = ref CollectionsMarshal.GetValueRefOrAddDefault(_links, key, out _);
            (links ??= []).Add((link, other));
            if (_peers.TryGetValue(key, out var peer)) peer.Link = other;
            wasLost = _lostBefore.Remove(key);
        }
        if (wasLost) keepAlive.AddLate(other);
    }

    /// <summary>Unregisters a link that has ended.</summary>
    /// <param name="other">The link's remote actor.</param>
    public void RemoveLink(IActorRef other)
    {
        lock (_gate)
        {
            var key = KeyOf(other.Path.Address);
            if (!_links.TryGetValue(key, out var links)) return;
            links.RemoveAll(candidate => candidate.Other.Equals(other));
            if (links.Count == 0) _links.Remove(key);
        }
    }

    /// <summary>
    /// Returns the best open connection for writing to a remote system, or null if there is none. An outbound
    /// connection is preferred, because the remote side may not read the others.
    /// </summary>
    public HandshakeInspectingAssociation? Find(Address remote)
    {
        lock (_gate)
        {
            return _peers.TryGetValue(KeyOf(remote), out var peer)
                ? peer.Connections.FindLast(candidate => candidate is { IsOpen: true, IsDialled: true })
                    ?? peer.Connections.FindLast(candidate => candidate.IsOpen)
                : null;
        }
    }

    /// <summary>Whether the same remote system has sent data on another connection.</summary>
    /// <param name="excluded">The connection to exclude.</param>
    /// <param name="since">The start of the period, as <see cref="Environment.TickCount64"/>.</param>
    public bool HasReceivedOnOtherConnection(HandshakeInspectingAssociation excluded, long since)
    {
        lock (_gate)
        {
            return _peers.GetValueOrDefault(KeyOf(excluded.Peer!))?.Connections
                .Exists(
                    candidate => candidate != excluded && candidate.IsOpen && candidate.LastReceivedAt > since) == true;
        }
    }

    /// <summary>Announces this system's shutdown on every connection.</summary>
    public void SendShutdown()
    {
        List<HandshakeInspectingAssociation> all;
        lock (_gate) all = [.. _peers.Values.SelectMany(peer => peer.Connections)];
        foreach (var candidate in all) candidate.SendShutdown();
    }

    // The key omits the scheme, because Akka reports the same address as akka.ssl.tcp in one layer and as ssl.tcp in
    // another.
    private static (string, string?, int?) KeyOf(Address address) => (address.System, address.Host, address.Port);

    private sealed class RemoteSystemConnections
    {
        /// <summary>The connections in the order in which they opened.</summary>
        public List<HandshakeInspectingAssociation> Connections { get; } = [];

        /// <summary>
        /// The remote actor of any peer link to this system, to which keep-alives are sent if a connection is lost.
        /// </summary>
        public IActorRef? Link { get; set; }

        /// <summary>Marks the connections that coexist with an unused dial to the same uid.</summary>
        public void MarkSuperseded()
        {
            foreach (var dial in Connections.FindAll(connection => connection.DialDetector.IsUnusedDial))
            {
                foreach (var other in Connections)
                    if (other != dial && other.RemoteUid == dial.RemoteUid) other.DialDetector.MarkSuperseded();
            }
        }
    }
}
