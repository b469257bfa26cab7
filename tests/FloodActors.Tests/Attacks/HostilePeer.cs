using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using FloodActors.Actors;
using FloodActors.Tests.Wire;
using FloodActors.Payloads;
using FloodActors.Wire;

namespace FloodActors.Tests.Attacks;

/// <summary>Arbitrary bytes that a test sends to a node as if they were a serialized protocol message.</summary>
internal sealed record RawLinkMessage(string Manifest, byte[] Bytes);

/// <summary>
/// Wraps the library's Akka serializer so that the bytes of a <see cref="RawLinkMessage"/> are sent unchanged.
/// </summary>
public sealed class RawSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    private readonly FloodSerializer _proper = new(system);

    public override int Identifier => FloodSerializer.Id;

    public override string Manifest(object o) =>
        o is RawLinkMessage raw ? raw.Manifest : _proper.Manifest(new LinkLetter((LinkMessage)o));

    public override byte[] ToBinary(object obj) =>
        obj is RawLinkMessage raw ? raw.Bytes : _proper.ToBinary(new LinkLetter((LinkMessage)obj));

    public override object FromBinary(byte[] bytes, string manifest) =>
        ((LinkLetter)_proper.FromBinary(bytes, manifest)).Message;
}

/// <summary>An actor system that lets tests send arbitrary link protocol messages.</summary>
internal sealed class HostilePeer : IAsyncDisposable
{
    private readonly ActorSystem _system;

    private HostilePeer(ActorSystem system) => _system = system;

    public static HostilePeer Start(string hocon = "") =>
        new(ActorSystem.Create("flood", ConfigurationFactory.ParseString(hocon).WithFallback(
        """
        akka {
          loglevel = WARNING
          stdout-loglevel = OFF
          actor.provider = remote
          remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
          actor {
            serializers.raw = "FloodActors.Tests.Attacks.RawSerializer, FloodActors.Tests"
            serialization-bindings {
              "FloodActors.Wire.LinkMessage, FloodActors.Protocol" = raw
              "FloodActors.Tests.Attacks.RawLinkMessage, FloodActors.Tests" = raw
            }
            serialization-identifiers { "FloodActors.Tests.Attacks.RawSerializer, FloodActors.Tests" = 7463 }
          }
        }
        """)));

    public string Address => _system.OwnAddress().ToString();

    /// <summary>Resolves a local or remote actor path.</summary>
    public IActorRef Find(string path) => ((ExtendedActorSystem)_system).Provider.ResolveActorRef(path);

    /// <summary>Creates a separate sender actor for one attack.</summary>
    public HostilePeerConnection Open(TestNode victim, string name, string protocol = "akka.tcp")
    {
        var inbox = new ConcurrentQueue<(object Message, IActorRef Sender)>();
        var probe = _system.ActorOf(Props.Create(() => new MessageRecordingActor(inbox)));
        return new HostilePeerConnection(
            probe, inbox, _system.ActorSelection($"{protocol}://flood@{victim.Address}{Flood.DefaultPath}"), _system,
            name);
    }

    /// <summary>Encodes the records as the payload of one frame.</summary>
    public static byte[] Records(params LinkRecord[] records) =>
        new RecordWriter(sequenceIds: false).Frames(records).Single().Records().ToArray();

    public static LinkRecord Text(string text) =>
        new(LinkSamples.Message(System.Text.Encoding.UTF8.GetBytes(text), kind: PayloadKind.Text));

    public async ValueTask DisposeAsync() => await _system.Terminate();

    private sealed class MessageRecordingActor(ConcurrentQueue<(object, IActorRef)> inbox) : UntypedActor
    {
        protected override void OnReceive(object message) => inbox.Enqueue((message, Sender));
    }
}

/// <summary>One link of a <see cref="HostilePeer"/>, with its sender actor and the messages received.</summary>
internal sealed class HostilePeerConnection(
    IActorRef probe, ConcurrentQueue<(object Message, IActorRef Sender)> inbox, ActorSelection node, ActorSystem system,
    string name)
{
    private long _seq;

    public string Name => name;

    public IActorRef Probe => probe;

    public ulong HelloSession { get; } = (ulong)Random.Shared.NextInt64();

    /// <summary>The session id that messages to the node's end of the link must carry.</summary>
    public ulong Session { get; private set; }

    public IActorRef? Remote { get; private set; }

    public IEnumerable<LinkMessage> Received => inbox.Select(i => i.Message).OfType<LinkMessage>();

    public NodeHandshakeInfo Info => LinkSamples.Info(
        name, probe.Path.ToStringWithAddress(system.OwnAddress()),
        HelloSession ^ 0x5555) with { Capabilities = ProtocolCapabilities.Probe };

    public void ToNode(object message, IActorRef? inTheNameOf = null) => node.Tell(message, inTheNameOf ?? probe);

    public void ToPath(string path, object message) => system.ActorSelection(path).Tell(message, probe);

    public void Send(object message) => Remote!.Tell(message, probe);

    public void SendRaw(string manifest, params byte[] bytes) => Send(new RawLinkMessage(manifest, bytes));

    /// <summary>Sends the records as the next frame in sequence.</summary>
    public void Frame(byte[] records) => Frame(++_seq, records);

    public void Frame(long seq, byte[] records, int opens = 0) =>
        Send(LinkCodec.EncodeFrame(records, Session, seq, default, push: true, opens));

    /// <summary>
    /// Resends the handshake request until the node accepts it, because an earlier attack may still have the node at
    /// its limit of unfinished handshakes. The caller must then send a ping to complete the handshake.
    /// </summary>
    public async Task WaitForWelcome(NodeHandshakeInfo? info = null)
    {
        var polls = 0;
        await Eventually.Holds(
            () =>
            {
                if (inbox.Any(i => i.Message is Welcome)) return true;
                if (polls++ % 50 == 0) ToNode(new Hello(HelloSession, LinkMessage.Version, info ?? Info));
                return false;
            },
            $"{name} is welcomed");
        var (message, sender) = inbox.First(i => i.Message is Welcome);
        (Remote, Session) = (sender, ((Welcome)message).OwnSession);
    }

    public Task Receives<T>(Func<T, bool>? which = null)
        where T : LinkMessage =>
        Eventually.Holds(
            () => Received.OfType<T>().Any(which ?? (_ => true)),
            $"{name} receives {typeof(T).Name}; it last received "
            + $"{string.Join(", ", Received.TakeLast(5).Select(m => m.GetType().Name))}");
}
