using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Remote;
using FloodActors.Actors;
using FloodActors.Subscriptions;
using FloodActors.Wire;

namespace FloodActors.Remoting;

/// <summary>
/// Lets links bypass Akka.Remote's endpoint actors. Akka passes a message through three actors before writing it and
/// through two after reading it, and each actor copies the message. On the fast path, a link writes directly to the
/// open connection, and received link messages go directly to the link's actor. The wire format is unchanged, so the
/// remote side needs no support. Without an open connection, a message goes through Akka, which dials.
/// </summary>
/// <remarks>
/// <see cref="FloodTransport"/> enables the fast path, which depends on that transport to report connections.
/// </remarks>
internal sealed class TransportFastPath(ExtendedActorSystem system) : IExtension
{
    private readonly ConcurrentDictionary<string, IActorRef> _links = new();

    /// <summary>Whether the system listens with <see cref="FloodTransport"/>.</summary>
    public bool HasTransport { get; set; }

    /// <summary>The monitor of the transport's certificate file; null if it has none.</summary>
    public Sockets.CertificateExpiryMonitor? CertificateExpiry { get; set; }

    /// <summary>The probe that uses the system's transport; null until <see cref="FloodTransport"/> listens.</summary>
    public HandshakeProbe? Probe { get; set; }

    /// <summary>
    /// Whether peer links may read and write connections directly, bypassing Akka.Remote's endpoint actors.
    /// </summary>
    public bool IsOn { get; set; }

    /// <summary>
    /// True once the application's actors (Akka's user guardian) have terminated. Akka closes its connections next.
    /// </summary>
    public bool IsShuttingDown => system.Guardian is LocalActorRef { Cell.IsTerminated: true };

    /// <summary>The connections to remote systems; empty without <see cref="FloodTransport"/>.</summary>
    public RemoteConnectionRegistry Connections { get; } = new(new QuarantinePreventionKeepAlive(system));

    public static TransportFastPath Of(ActorSystem system) =>
        system.WithExtension<TransportFastPath, TransportFastPathProvider>();

    /// <summary>
    /// Registers the actor of a peer link, so that messages received for it bypass Akka.Remote's endpoint actors.
    /// </summary>
    public void Add(IActorRef link) => _links.TryAdd(PathOf(link), link);

    public void Remove(IActorRef link) => _links.TryRemove(PathOf(link), out _);

    /// <summary>
    /// Registers a peer link and returns the object that writes its messages directly to the connection. Returns null
    /// if the peer is in this process or direct writes are disabled.
    /// </summary>
    public FastPathSender? CreateSender(IActorRef link, IActorRef other)
    {
        if (other.Path.Address.HasLocalScope) return null;
        Connections.AddLink(link, other);
        if (!IsOn) return null;
        var envelope = new AkkaRemoteEnvelopeCodec(other.Path.ToSerializationFormat(), PathOf(link));
        return new FastPathSender(Connections, other.Path.Address, envelope);
    }

    /// <summary>Returns the local link actor with the given path, or null.</summary>
    public IActorRef? LinkAt(string path) => _links.GetValueOrDefault(path);

    public IActorRef Resolve(string path) => system.Provider.ResolveActorRef(path);

    private string PathOf(IActorRef link) => link.Path.ToSerializationFormatWithAddress(system.Provider.DefaultAddress);
}

/// <inheritdoc cref="TransportFastPath"/>
internal sealed class TransportFastPathProvider : ExtensionIdProvider<TransportFastPath>
{
    public override TransportFastPath CreateExtension(ExtendedActorSystem system)
    {
        var fastPath = new TransportFastPath(system);
        // Handle the event on the endpoint writer's thread. In a mailbox, it could wait until another dial has opened.
        system.EventStream.Subscribe(
            new InlineActorRef(system.DeadLetters, ev => fastPath.Connections.OnAssociated((AssociatedEvent)ev)),
            typeof(AssociatedEvent));
        return fastPath;
    }
}

/// <summary>Sends one link's messages directly on the connection that the remote side reads.</summary>
internal sealed class FastPathSender(
    RemoteConnectionRegistry connections, Address remote, AkkaRemoteEnvelopeCodec envelope)
{
    private HandshakeInspectingAssociation? _association;
    private long _version = -1;

    /// <summary>The number of bytes to reserve before and after each frame for Akka.Remote's envelope.</summary>
    public TransportEnvelopeOverhead Overhead => envelope.Overhead;

    /// <summary>
    /// Writes a message directly to the open connection.
    /// <para>
    /// Returns false if no connection is open or the remote side may not be reading it. The caller must then also send
    /// the message through Akka, which reconnects. The receiving link discards any duplicate.
    /// </para>
    /// </summary>
    public bool TrySend(LinkMessage message)
    {
        var version = connections.Version;
        if (version != _version) (_version, _association) = (version, connections.Find(remote));
        if (_association is null) return false;
        if (message is Frame frame) frame.OwnsBuffer ??= _association.Copies;
        return _association.WriteDirectly(envelope.Wrap(message)) && !_association.IsUnread;
    }
}

/// <summary>Delivers the link messages of one connection directly to their actors.</summary>
/// <param name="fastPath">The system's fast path.</param>
/// <param name="ownsBuffers">Whether the receiver takes exclusive ownership of the received buffers.</param>
internal sealed class FastPathReader(TransportFastPath fastPath, bool ownsBuffers)
{
    private const int CacheSize = 8;

    private readonly (byte[] Path, IActorRef? Actor)[] _links = new (byte[], IActorRef?)[CacheSize];
    private readonly (byte[] Path, IActorRef? Actor)[] _senders = new (byte[], IActorRef?)[CacheSize];
    private readonly Func<string, IActorRef?> _findLink = fastPath.LinkAt;
    private readonly Func<string, IActorRef?> _findSender = fastPath.Resolve;
    private int _next;

    /// <summary>Delivers a message to its link. Returns false for any other PDU, which Akka must handle.</summary>
    public bool TryDeliver(ReadOnlyMemory<byte> pdu)
    {
        if (!AkkaRemoteEnvelopeCodec.TryOpen(pdu.Span, out var decoded)
            || !MemoryMarshal.TryGetArray(pdu, out var bytes))
            return false;
        if (Find(_links, decoded.Recipient, _findLink) is not { } link) return false;
        var sender = decoded.Sender.IsEmpty ? ActorRefs.NoSender : Find(_senders, decoded.Sender, _findSender);
        var message = LinkCodec.Decode(decoded.Type, bytes.Slice(decoded.Start, decoded.Length));
        if (message is Frame frame) frame.OwnsBuffer = ownsBuffers;
        link.Tell(new LinkLetter(message), sender);
        return true;
    }

    /// <summary>Resolves a path through a small cache, which suffices because a connection carries few links.</summary>
    private IActorRef? Find(
        (byte[] Path, IActorRef? Actor)[] known, ReadOnlySpan<byte> path, Func<string, IActorRef?> find)
    {
        foreach (var (knownPath, knownActor) in known)
            if (knownActor is not null && path.SequenceEqual(knownPath)) return knownActor;
        var actor = find(System.Text.Encoding.UTF8.GetString(path));
        if (actor is null) return null;
        known[_next] = (path.ToArray(), actor);
        _next = (_next + 1) % CacheSize;
        return actor;
    }
}
